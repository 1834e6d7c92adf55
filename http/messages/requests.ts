/**
 * Parses request bodies into messages. Pure.
 *
 * - A message is valid UTF-8 of at most `maxMessageBytes`, stored byte for byte. A JSON string is kept whole, and any other
 *   text loses only a leading byte order mark (api/parsing/text.ts).
 * - An error names the element or line, and also the position if `JSON.parse` reports one.
 * - No body can block the process for long: one that is cheap to send but slow to parse is refused without parsing.
 */

import { isUtf8 } from 'node:buffer';
import { type ErrorFields, HttpError, invalid } from '../../api/errors.ts';
import { maxMessageBytes } from '../../api/messageShapes.ts';
import { explainSyntaxError } from '../../api/parsing/json.ts';
import { hasMorePunctuationThan } from '../../api/parsing/punctuation.ts';
import { ampersandAdvice, nameIn, parseForm } from '../../api/parsing/query.ts';
import { checkMessageBytes, decodeText, loneSurrogate, nulBytesDetail, withoutMark } from '../../api/parsing/text.ts';
import { elementsOf, namesOf } from '../../protocol/formats/json.ts';
import { maxMessagesInWrite } from '../../protocol/formats/write.ts';

/** Roughly the number of JSON values allowed in a body. It is enough for 10,000 messages with a few extra members each. */
const maxMarks = 100_000;

export type BodyType = 'json' | 'ndjson' | 'form' | 'text';

/** No Content-Type means text. */
export function bodyTypeOf(contentType: string | undefined): BodyType | HttpError {
  if (contentType === undefined) return 'text';
  if (contentType === 'application/json') return 'json';
  const [type = '', ...parameters] = contentType.split(';').map((part) => part.trim().toLowerCase());
  for (const parameter of parameters) {
    if (!parameter.startsWith('charset=')) continue;
    const charset = parameter.slice(8).replaceAll('"', '');
    if (charset !== 'utf-8' && charset !== 'utf8' && charset !== 'us-ascii') {
      return new HttpError('MEDIA_TYPE_UNSUPPORTED', `charset ${charset} is not accepted`);
    }
  }
  if (type === 'application/json') return 'json';
  if (type === 'application/x-ndjson') return 'ndjson';
  if (type === 'application/x-www-form-urlencoded') return 'form';
  if (type === 'text/plain') return 'text';
  return new HttpError('MEDIA_TYPE_UNSUPPORTED', `${type} is not accepted`);
}

/** Parses the single message of a `POST /`. */
export function parseMessage(type: BodyType, body: Buffer): Buffer | HttpError {
  const content = type === 'text' ? checkMessageBytes(body) : decodeText(body);
  if (content instanceof HttpError) return content;
  if (content.length === 0) return new HttpError('MESSAGE_MISSING');
  if (typeof content !== 'string') return bounded(content);
  if (type === 'ndjson') return new HttpError('MEDIA_TYPE_UNSUPPORTED', 'send batches to /messages');
  // `curl -d` labels every body as a form. A valid form never starts with a brace, so such a body is parsed as JSON.
  if (type === 'form' && !/^[ \t\r\n]*\{/.test(content)) return messageOfForm(content);
  if (hasMorePunctuationThan(maxMarks, body)) return tooManyValues();
  const value = parseJson(content);
  return value instanceof HttpError ? value : messageOf(value, mayRepeatMessage(content) ? content : undefined);
}

/** A form encodes a line break as %0A, so a literal one at the end comes from the file that was posted, and is dropped. */
function messageOfForm(text: string): Buffer | HttpError {
  let end = text.length;
  while (text[end - 1] === '\n' || text[end - 1] === '\r') end--;
  const form = parseForm(text.slice(0, end));
  if (form instanceof HttpError) return form;
  const message = form.get('message');
  if (message === undefined)
    return text.includes('\0') ? new HttpError('NOT_UTF8', nulBytesDetail) : new HttpError('MESSAGE_MISSING');
  const other = [...form.keys()].find((name) => name !== 'message');
  if (other === undefined) return messageOfField(message);
  const detail = `${nameIn(other)} is not a valid form field; only message is accepted; ${ampersandAdvice}`;
  return new HttpError('UNKNOWN_PARAMETER', detail);
}

/** Takes a message from a form field or query parameter. Programs put whole files there, so it loses a byte order mark too. */
export function messageOfField(text: string): Buffer | HttpError {
  return bounded(withoutMark(Buffer.from(text, 'utf8')));
}

const tooManyValues = (): HttpError =>
  new HttpError('BODY_TOO_LARGE', `more than ${maxMarks} brackets, commas, colons and line breaks outside of strings`);

/** Parses the messages of a `POST /messages`. */
export function parseBatch(type: BodyType, body: Buffer): readonly Buffer[] | HttpError {
  const plain = type === 'ndjson' ? plainLines(body) : undefined;
  if (plain) return plain;
  const text = decodeText(body);
  if (text instanceof HttpError) return text;
  if (hasMorePunctuationThan(maxMarks, body)) return tooManyValues();
  if (type === 'ndjson') return parseLines(text);
  if (type !== 'json') {
    return new HttpError('MEDIA_TYPE_UNSUPPORTED', 'batches must be application/json or application/x-ndjson');
  }
  const value = parseJson(text);
  if (value instanceof HttpError) return value;
  if (!Array.isArray(value)) return new HttpError('BATCH_MALFORMED', 'the body is not an array');
  if (value.length === 0) return new HttpError('BATCH_EMPTY');
  if (value.length > maxMessagesInWrite) return new HttpError('BATCH_TOO_LARGE', `it has ${value.length} messages`);
  const objects = value.filter((each) => typeof each === 'object').length;
  const suspects = objects > 0 && mayRepeatMessage(text, objects) ? elementsOf(text.trim()) : undefined;
  const contents: Buffer[] = [];
  for (let element = 0; element < value.length; element++) {
    const content = messageOf(value[element], suspects?.[element]);
    if (content instanceof HttpError) return at(content, `element ${element}`, { element });
    contents.push(content);
  }
  return contents;
}

/** Matches a line that is one JSON string without escapes. It is applied to UTF-8 bytes decoded as Latin-1. */
const plainLine = /"[ !#-[\]-\xff]*"\n/y;

/** A fast path that slices the messages out of a body of such lines. For anything else it returns undefined, never an error. */
function plainLines(bytes: Buffer): readonly Buffer[] | undefined {
  if (bytes[0] !== 0x22 || bytes.length > maxMessageBytes || !isUtf8(bytes)) return undefined;
  const text = bytes.toString('latin1');
  const contents: Buffer[] = [];
  for (let start = 0; start < text.length; start = plainLine.lastIndex) {
    plainLine.lastIndex = start;
    if (contents.length === maxMessagesInWrite || !plainLine.test(text)) return undefined;
    contents.push(bytes.subarray(start + 1, plainLine.lastIndex - 2));
  }
  return contents;
}

/** Parses NDJSON, counting lines from 1. Skips blank lines, and the byte order marks that concatenating files leaves behind. */
function parseLines(text: string): readonly Buffer[] | HttpError {
  const contents: Buffer[] = [];
  let line = 0;
  for (let start = 0; start < text.length;) {
    let end = text.indexOf('\n', start);
    if (end < 0) end = text.length;
    line++;
    if (text.charCodeAt(start) === byteOrderMark) start++;
    const json = text.slice(start, end);
    start = end + 1;
    if (isBlank(json)) continue;
    if (contents.length === maxMessagesInWrite)
      return new HttpError('BATCH_TOO_LARGE', `line ${line} exceeds the message limit`);
    const value = parseJson(json);
    const content = value instanceof HttpError ? value : messageOf(value, mayRepeatMessage(json) ? json : undefined);
    if (content instanceof HttpError) return at(content, `line ${line}`, { line });
    contents.push(content);
  }
  return contents.length === 0 ? new HttpError('BATCH_EMPTY') : contents;
}

const byteOrderMark = 0xfeff;

/** Only JSON's own white space counts as blank. Other Unicode spaces are an error. */
const isBlank = (line: string): boolean => line === '' || /^[ \t\r]*$/.test(line);

const at = ({ code, detail, fields }: HttpError, place: string, where: ErrorFields): HttpError =>
  new HttpError(code, detail === undefined ? place : `${place}: ${detail}`, { ...where, ...fields });

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const { code, detail = '' } = explainSyntaxError(text, error);
    const [, position] = / at position (\d+) \(line \d+ column \d+\)$/.exec(detail) ?? [];
    return new HttpError(code, detail, position === undefined ? {} : { position: Number(position) });
  }
}

/** A quick test of whether JSON with so many objects names `message` more often than that, perhaps with an escaped letter. */
function mayRepeatMessage(json: string, objects = 1): boolean {
  let count = 0;
  for (let at = json.indexOf('"message"'); at >= 0; at = json.indexOf('"message"', at + 1)) count++;
  return count > objects || /\\u00[67]/.test(json);
}

/** `suspect` is the value's JSON, if that may have `message` twice. `JSON.parse` would drop the first one in silence. */
function messageOf(value: unknown, suspect: string | undefined): Buffer | HttpError {
  let message = value;
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    if (!Object.hasOwn(value, 'message')) return new HttpError('MESSAGE_MISSING');
    if (suspect && namesOf(suspect.trim()).filter((name) => name === 'message').length > 1)
      return invalid('"message" was given twice');
    message = (value as { message: unknown }).message;
  }
  if (typeof message !== 'string') return new HttpError('MESSAGE_NOT_TEXT', `found ${kindOf(message)}`);
  const content = Buffer.from(message, 'utf8');
  // Skip the check for ASCII: only a string that is longer in UTF-8 than in UTF-16 units can contain a surrogate.
  if (content.length > message.length && loneSurrogate.test(message)) {
    return new HttpError('NOT_UTF8', 'it contains an unpaired surrogate');
  }
  return bounded(content);
}

const kindOf = (value: unknown): string => (value === null ? 'null' : Array.isArray(value) ? 'an array' : typeof value);

const bounded = (content: Buffer): Buffer | HttpError =>
  content.length <= maxMessageBytes ? content : new HttpError('MESSAGE_TOO_LARGE', `it has ${content.length} bytes`);
