/** Takes JSON apart without parsing its values, so that messages are stored as the client wrote them, large numbers included. */
import { HttpError } from '../answer/errors.ts';
import { hasMorePunctuationThan, jsonFaultAt } from './jsonFault.ts';
import { utf8Of } from './text.ts';

/** Validating a body with more values than this would block the process for too long. */
const maxPunctuation = 1_000_000;
const [quote, backslash, comma, colon, openArray, closeArray, openObject, closeObject] = Buffer.from('"\\,:[]{}');

/** Returns the body as valid JSON in UTF-8, without the white space around it. */
export function checkedJson(body: Buffer): Buffer | HttpError {
  const bytes = utf8Of(body);
  if (bytes instanceof HttpError) return bytes;
  if (hasMorePunctuationThan(maxPunctuation, bytes))
    return new HttpError('BATCH_TOO_LARGE', `a body has at most ${maxPunctuation} JSON values and names`);
  const text = bytes.toString('utf8');
  try {
    JSON.parse(text);
    return trimmed(bytes);
  } catch {
    return new HttpError('MALFORMED_JSON', `the JSON is invalid at character ${jsonFaultAt(text) + 1}`);
  }
}

/** The elements of valid JSON, or undefined if it is not an array. */
export const elementsOf = (json: Buffer | undefined): Buffer[] | undefined =>
  json && json[0] === openArray ? partsOf(json) : undefined;

/** The members of valid JSON, or undefined if it is not an object or has a name twice. */
export function membersOf(json: Buffer): ReadonlyMap<string, Buffer> | undefined {
  if (json[0] !== openObject) return undefined;
  const parts = partsOf(json);
  const members = new Map<string, Buffer>();
  for (let i = 0; i < parts.length; i += 2) members.set(JSON.parse(String(parts[i])), parts[i + 1] as Buffer);
  return members.size * 2 === parts.length ? members : undefined;
}

/** Splits an array or object at its own commas and colons. */
function partsOf(json: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  let [begin, depth, inString] = [1, 0, false];
  for (let at = 1; at < json.length - 1; at++) {
    const byte = json[at];
    if (inString && byte === backslash) at++;
    else if (byte === quote) inString = !inString;
    else if (inString) continue;
    else if (byte === openArray || byte === openObject) depth++;
    else if (byte === closeArray || byte === closeObject) depth--;
    else if (depth === 0 && (byte === comma || byte === colon)) {
      parts.push(trimmed(json.subarray(begin, at)));
      begin = at + 1;
    }
  }
  const last = trimmed(json.subarray(begin, -1));
  return last.length > 0 ? [...parts, last] : parts;
}

const isSpace = (byte: number | undefined): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
function trimmed(bytes: Buffer): Buffer {
  let [begin, end] = [0, bytes.length];
  while (isSpace(bytes[begin])) begin++;
  while (end > begin && isSpace(bytes[end - 1])) end--;
  return bytes.subarray(begin, end);
}
