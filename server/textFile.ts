/** Reads files of settings and secrets, in whichever Unicode encoding an editor saved them. */
import { readFileSync } from 'node:fs';
import { HttpError } from '../api/errors.ts';
import { utf8Of } from '../api/parsing/text.ts';
import { explainDiskError } from '../storage/diskErrors.ts';

/** Throws if the file cannot be read or is not valid text. */
export const textIn = (path: string): string => textOf(bytesIn(path));

/** Throws if the bytes are not valid text. */
export function textOf(bytes: Buffer): string {
  const text = utf8Of(bytes);
  if (text instanceof HttpError) throw new Error(`not UTF-8: ${text.detail}`);
  return text.toString('utf8');
}

function bytesIn(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new Error(explainDiskError(error as NodeJS.ErrnoException, path), { cause: error });
  }
}
