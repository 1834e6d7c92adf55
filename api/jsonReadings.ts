/** Lets a search find text that JSON has escaped, such as a quotation mark, or the `ñ` that Python writes as `\u00f1`. Pure. */

const jsonEscape = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g;
/** A JSON string may hold JSON again, as when a job's value is the body of a webhook. */
const maxLevels = 3;

/** The text as it is stored, and then with each level of escapes resolved. */
export function readingsOf(text: string, levels = maxLevels): string[] {
  const resolved = levels > 0 ? text.replace(jsonEscape, (escaped) => JSON.parse(`"${escaped}"`)) : text;
  return resolved === text ? [text] : [text, ...readingsOf(resolved, levels - 1)];
}
