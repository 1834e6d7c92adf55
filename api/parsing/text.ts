/**
 * Text from users is UTF-8: a body, a frame, a query or a file of settings. A leading byte order mark is not part of the text, and
 * other encodings are refused, so that no character is ever replaced. Pure.
 */
import { isUtf8 } from 'node:buffer';
import { HttpError } from '../errors.ts';

/** Matches a lone surrogate. JSON can express one, but UTF-8 cannot. */
export const loneSurrogate = /\p{Surrogate}/u;

/** UTF-16 without a byte order mark is often valid UTF-8, but it has NUL bytes, which JSON and settings never have. */
export const nulBytesDetail = 'it contains NUL bytes, as UTF-16 does';

const utf8 = new TextDecoder('utf-8', { fatal: true });
const newline = 0x0a;

export function decodeText(bytes: Buffer): string | HttpError {
  try {
    return utf8.decode(bytes);
  } catch {
    return notUtf8(bytes);
  }
}

export const withoutMark = (bytes: Buffer): Buffer =>
  bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? bytes.subarray(3) : bytes;

/** A message may have NUL bytes. But if it begins with two characters that each have one, it is UTF-16 without a mark. */
function beginsAsUtf16(bytes: Buffer): boolean {
  const isLittleEndian = bytes[1] === 0 && bytes[3] === 0;
  const isBigEndian = bytes[0] === 0 && bytes[2] === 0;
  return bytes.length >= 4 && isLittleEndian !== isBigEndian;
}

/** Checks a message that is sent without JSON around it. It is stored as bytes, so decoding it would only cost time. */
export function checkMessageBytes(bytes: Buffer): Buffer | HttpError {
  if (!isUtf8(bytes)) return notUtf8(bytes);
  if (beginsAsUtf16(bytes)) return new HttpError('NOT_UTF8', `${nulBytesDetail}. If they are meant, send it as JSON`);
  return withoutMark(bytes);
}

/** Names the line of the first invalid byte. Decoding and encoding again changes that byte, and none before it. */
function notUtf8(bytes: Buffer): HttpError {
  const repaired = Buffer.from(bytes.toString());
  let line = 1;
  for (let at = 0; at < bytes.length && bytes[at] === repaired[at]; at++) if (bytes[at] === newline) line++;
  return new HttpError('NOT_UTF8', `line ${line} is not UTF-8`, { line });
}
