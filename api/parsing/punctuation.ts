/** Tells whether a JSON text is too costly to parse. Pure. */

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
