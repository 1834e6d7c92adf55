/** Takes JSON apart without parsing its values, so that messages are stored as the client wrote them, large numbers included. */
import { HttpError } from '../answer/errors.ts';
import { hasMorePunctuationThan, jsonFaultAt } from './jsonFault.ts';
import { utf8Of } from './text.ts';

/** Validating a body with more values than this would block the process for too long. */
const maxPunctuation = 1_000_000;

/** Returns the body as valid JSON, without the white space around it. */
export function checkedJson(body: Buffer): string | HttpError {
  const bytes = utf8Of(body);
  if (bytes instanceof HttpError) return bytes;
  if (hasMorePunctuationThan(maxPunctuation, bytes))
    return new HttpError('BATCH_TOO_LARGE', `a body has at most ${maxPunctuation} JSON values and names`);
  const text = bytes.toString('utf8');
  try {
    JSON.parse(text);
    return text.trim();
  } catch {
    return new HttpError('MALFORMED_JSON', `the JSON is invalid at character ${jsonFaultAt(text) + 1}`);
  }
}

/** The value of valid JSON. Most names and values here are strings without escapes, which need no parser. */
export const parsed = (json: string | undefined): unknown =>
  json?.[0] === '"' && !json.includes('\\') ? json.slice(1, -1) : json && JSON.parse(json);

/** JSON has line breaks only between its tokens, so removing them changes no value. */
export const oneLine = (json: string): string => json.replace(/[\r\n][ \t]*/g, '');

/** The elements of valid JSON, or undefined if it is not an array. */
export const elementsOf = (json: string | undefined): string[] | undefined =>
  json?.[0] === '[' ? partsOf(json) : undefined;

/** The members of valid JSON, or undefined if it is not an object or has a name twice. */
export function membersOf(json: string): ReadonlyMap<string, string> | undefined {
  if (json[0] !== '{') return undefined;
  const parts = partsOf(json);
  const members = new Map<string, string>();
  for (let i = 0; i < parts.length; i += 2) members.set(parsed(parts[i]) as string, parts[i + 1] as string);
  return members.size * 2 === parts.length ? members : undefined;
}

const quote = 0x22;
const comma = 0x2c;
const colon = 0x3a;
const openBracket = 0x5b;
const closeBracket = 0x5d;
const openBrace = 0x7b;
const closeBrace = 0x7d;

/** Splits an array or object at its own commas and colons. */
function partsOf(json: string): string[] {
  const parts: string[] = [];
  let begin = 1;
  for (let at = 1, depth = 0; at < json.length - 1; at++) {
    const code = json.charCodeAt(at);
    if (code === quote) at = endOfString(json, at);
    else if (code === openBracket || code === openBrace) depth++;
    else if (code === closeBracket || code === closeBrace) depth--;
    else if (depth === 0 && (code === comma || code === colon)) {
      parts.push(json.slice(begin, at).trim());
      begin = at + 1;
    }
  }
  const last = json.slice(begin, -1).trim();
  if (last) parts.push(last);
  return parts;
}

/** A quote ends the string unless an odd number of backslashes stands before it. */
function endOfString(json: string, start: number): number {
  for (let end = json.indexOf('"', start + 1); ; end = json.indexOf('"', end + 1)) {
    let before = end - 1;
    while (json[before] === '\\') before--;
    if ((end - before) % 2 === 1) return end;
  }
}
