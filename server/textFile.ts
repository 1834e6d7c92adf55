/** Reads files of settings and secrets, which must be UTF-8. */
import { readFileSync } from 'node:fs';
import { HttpError } from '../api/errors.ts';
import { decodeText, nulBytesDetail } from '../api/parsing/text.ts';
import { explainDiskError } from '../storage/diskErrors.ts';

/** Throws if the file cannot be read or is not valid text. */
export const readTextFile = (path: string): string => decodeFile(readBytes(path));

/** Throws if the bytes are not valid text. */
export function decodeFile(bytes: Buffer): string {
  const text = decodeText(bytes);
  if (text instanceof HttpError) throw new Error(`${text.detail}; save the file as UTF-8`);
  if (text.includes('\0')) throw new Error(`${nulBytesDetail}; save the file as UTF-8`);
  return text;
}

function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new Error(explainDiskError(error as NodeJS.ErrnoException, path), { cause: error });
  }
}
