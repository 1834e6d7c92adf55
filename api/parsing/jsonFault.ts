/** What `JSON.parse` cannot tell us: whether a text is too costly to parse, and where it stops being JSON (RFC 8259). */

const [quote, backslash] = [0x22, 0x5c];
const marks = new Uint8Array(256);
for (const mark of Buffer.from('[{,:\n')) marks[mark] = 1;

/**
 * Checks whether there are more than `max` opening brackets, commas, colons and line breaks outside of strings. Each of them can
 * make the parser allocate, so a few megabytes of nothing else would block the whole process for a second.
 */
export function hasMorePunctuationThan(max: number, json: Buffer): boolean {
  if (json.length <= max) return false;
  let count = 0;
  let inString = false;
  for (let at = 0; at < json.length && count <= max; at++) {
    const byte = json[at] as number;
    if (inString) {
      if (byte === backslash) at++;
      else if (byte === quote) inString = false;
    } else if (byte === quote) inString = true;
    else count += marks[byte] as number;
  }
  return count > max;
}

/** Matches one token and the white space before it: a string, another scalar, or punctuation. */
const token =
  /[ \t\n\r]*(?:("(?:[^"\\\p{Cc}]|\u007f|[\u0080-\u009f]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*")|(-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)|([[\]{},:]))/uy;
const space = /[ \t\n\r]*/y;

type Wanted = 'value' | 'first value' | 'name' | 'first name' | 'colon' | 'rest';

/** For text that `JSON.parse` rejected: the index of the first invalid token, or the length if the text ends too early. */
export function jsonFaultAt(text: string): number {
  /** The closing brackets still expected, innermost last. An explicit stack, so that deep nesting needs no recursion. */
  const due: string[] = [];
  let wanted: Wanted | undefined = 'value';
  for (let at = 0; ; at = token.lastIndex) {
    space.lastIndex = at;
    space.test(text);
    const start = space.lastIndex;
    if (wanted === 'rest' && due.length === 0) return start;
    token.lastIndex = start;
    const found = token.exec(text);
    if (found === null) return start;
    wanted = step(wanted, found[3] ?? (found[1] === undefined ? 'scalar' : 'string'), due);
    if (wanted === undefined) return start;
  }
}

/** Returns what may follow this token, or undefined if the token is not allowed here. */
function step(wanted: Wanted, kind: string, due: string[]): Wanted | undefined {
  switch (wanted) {
    case 'first value':
      return kind === ']' ? close(due) : begin(kind, due);
    case 'value':
      return begin(kind, due);
    case 'first name':
    case 'name':
      if (kind === '}' && wanted === 'first name') return close(due);
      return kind === 'string' ? 'colon' : undefined;
    case 'colon':
      return kind === ':' ? 'value' : undefined;
    case 'rest':
      if (kind === due.at(-1)) return close(due);
      if (kind !== ',') return undefined;
      return due.at(-1) === '}' ? 'name' : 'value';
  }
}

function begin(kind: string, due: string[]): Wanted | undefined {
  if (kind === 'string' || kind === 'scalar') return 'rest';
  if (kind !== '{' && kind !== '[') return undefined;
  due.push(kind === '{' ? '}' : ']');
  return kind === '{' ? 'first name' : 'first value';
}

function close(due: string[]): Wanted {
  due.pop();
  return 'rest';
}
