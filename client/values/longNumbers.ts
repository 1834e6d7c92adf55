/** Finds the numbers in JSON that have more digits than JavaScript can hold. Other languages write them, for example as 64-bit ids. Pure. */

/** An escape, a quote or a number. A pattern for whole strings could run out of stack. */
const token = /\\.|"|-?\d[\d.eE+-]*/g;
/** Any number with fewer digits and a shorter exponent keeps its value. */
const long = /^.{16}|e[+-]?\d{3}/i;

/** Replaces each long number that `JSON.parse` and `JSON.stringify` would change. */
export function replaceLongNumbers(json: string, replace: (digits: string) => string): string {
  let isInString = false;
  return json.replace(token, (text) => {
    if (text === '"') isInString = !isInString;
    return !isInString && long.test(text) && `${+text}` !== text ? replace(text) : text;
  });
}
