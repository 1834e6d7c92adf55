/** Takes JSON apart without parsing its values, so that messages stay as the client wrote them, large numbers included. */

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

/** The names of the members of a valid JSON object, including those that are repeated. */
export const namesOf = (json: string): unknown[] =>
  partsOf(json)
    .filter((_, i) => i % 2 === 0)
    .map(parsed);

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

/** Returns undefined unless the text is JSON. */
export function valueIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The members of a stored message, or undefined if it is not a JSON object. */
export function membersIn(message: Buffer): ReadonlyMap<string, string> | undefined {
  const text = message.toString().trim();
  return valueIn(text) === undefined ? undefined : membersOf(text);
}

/** The parsed members of a stored message. It has none unless it is a JSON object. */
export function objectIn(message: Buffer | string): Readonly<Record<string, unknown>> {
  const value = valueIn(message.toString());
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Record<string, unknown>) : {};
}

/** The inverse of `membersOf`. It leaves out the members that are undefined. */
export function objectText(members: ReadonlyMap<string, string | undefined>): string {
  const given = [...members].filter(([, json]) => json !== undefined);
  return `{${given.map(([name, json]) => `${JSON.stringify(name)}:${json}`)}}`;
}
