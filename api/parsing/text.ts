/**
 * Decodes text from users: a body, a frame, a field or a settings file. Pure.
 *
 * - Text is UTF-8, or UTF-16 if a byte order mark says so. The mark is not part of the text.
 * - Anything else is refused, with the position of the error. Characters are never replaced.
 * - UTF-16 without a mark usually passes for UTF-8 in which every other byte is a control character, so we refuse that pattern. A
 *   client that really means those characters can send them as JSON, or start with a UTF-8 byte order mark.
 */
import { isUtf8 } from 'node:buffer';
import { HttpError } from '../errors.ts';

/** Matches a lone surrogate. JSON and UTF-16 can express one, but UTF-8 cannot. */
export const loneSurrogate = /\p{Surrogate}/u;

const newline = 0x0a;
const markBytes = 3;

/** Returns the text as UTF-8 without a byte order mark. Bytes that are already in that form are not copied. */
export function utf8Of(bytes: Buffer): Buffer | HttpError {
  const first = bytes[0];
  const second = bytes[1];
  if (first === 0xff && second === 0xfe) return fromUtf16(bytes);
  if (first === 0xfe && second === 0xff) return fromUtf16(bytes.length % 2 === 0 ? Buffer.from(bytes).swap16() : bytes);
  const isMarked = first === 0xef && second === 0xbb && bytes[2] === 0xbf;
  if (!isMarked && isWide(bytes))
    return new HttpError('NOT_UTF8', 'it looks like UTF-16 without a byte order mark; if it is not, send it as JSON');
  if (!isUtf8(bytes)) return refusedAt(bytes);
  return isMarked ? bytes.subarray(markBytes) : bytes;
}

/** Expects little-endian UTF-16, including its byte order mark. */
function fromUtf16(bytes: Buffer): Buffer | HttpError {
  if (bytes.length % 2 === 1 || isStripped(bytes))
    return new HttpError(
      'NOT_UTF8',
      'it is UTF-16 with bytes missing; with curl, use --data-binary to send the whole file',
    );
  if (bytes.length >= 4 && bytes.readUInt16LE(2) === 0) return new HttpError('NOT_UTF8', 'it is UTF-32');
  const text = bytes.toString('utf16le', 2);
  const half = text.search(loneSurrogate);
  if (half < 0) return Buffer.from(text, 'utf8');
  const { line } = positionAfter(Buffer.from(text.slice(0, half), 'utf8'));
  return new HttpError('NOT_UTF8', `line ${line} of this UTF-16 text contains an unpaired surrogate`, { line });
}

/** `curl --data @file` drops NULs and line ends, after which English in UTF-16 would decode as Chinese. */
const isStripped = (bytes: Buffer): boolean =>
  !bytes.includes(0) && bytes.toString('latin1', 2).replace(/[a-z\d ]/gi, '').length < (bytes.length - 2) / 4;

/** The highest high byte of Latin, Greek, Cyrillic, Hebrew and Arabic letters in UTF-16. */
const upperHalfMax = 8;

/** Detects UTF-16 without a mark: such high bytes fill most even positions or most odd positions, but not both. */
function isWide(bytes: Buffer): boolean {
  if (bytes.length < 4 || bytes.length % 2 === 1) return false;
  // The first two characters are nearly always enough to rule it out.
  if (Math.min(bytes[0] as number, bytes[1] as number, bytes[2] as number, bytes[3] as number) > upperHalfMax)
    return false;
  let [even, odd] = [0, 0];
  for (let at = 0; at < bytes.length; at += 2) {
    if ((bytes[at] as number) <= upperHalfMax) even++;
    if ((bytes[at + 1] as number) <= upperHalfMax) odd++;
  }
  const half = bytes.length / 4;
  return even > half !== odd > half;
}

/** Locates the first invalid byte. Decoding and re-encoding turns it into U+FFFD, and leaves everything before it unchanged. */
function refusedAt(bytes: Buffer): HttpError {
  const mended = Buffer.from(bytes.toString('utf8'), 'utf8');
  let at = 0;
  while (bytes[at] === mended[at]) at++;
  while (((mended[at] as number) & 0xc0) === 0x80) at--;
  const { line, byte } = positionAfter(bytes.subarray(0, at));
  return new HttpError('NOT_UTF8', `byte ${byte} of line ${line} is not UTF-8`, { line });
}

/** The position just after `bytes`. Lines and bytes count from 1. */
function positionAfter(bytes: Buffer): { readonly line: number; readonly byte: number } {
  let [line, start] = [1, 0];
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] !== newline) continue;
    line++;
    start = at + 1;
  }
  return { line, byte: bytes.length - start + 1 };
}
