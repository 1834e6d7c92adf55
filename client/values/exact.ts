/**
 * Keeps an integer that JavaScript would round, such as a 64-bit id of another language, from becoming another one.
 *
 * One response can hold the values of many jobs, so parsing never fails for it. The integer becomes a `JSON.rawJSON`, which keeps its
 * digits in listings and in JSON. Whatever hands a value to a handler, a reducer or a reader calls `exact` first.
 */
import { LogError } from '../common/errors.ts';

/** Each such integer, and each object that holds one at any depth, with its digits. */
const holders = /* @__PURE__ */ new WeakMap<object, string>();

export const longIntegerIn = (value: unknown): string | undefined => holders.get(value as object);

/** ES2023 lacks this function. Every runtime that gives a reviver the `source` has it. */
export const rawJson = (text: string): object => (JSON as JSON & { rawJSON(text: string): object }).rawJSON(text);

function keepDigits(this: object, _: string, part: unknown, { source = '' } = {}): unknown {
  const isRounded = /^-?\d{16,}$/.test(source) && source !== `${part}`;
  const kept = isRounded ? rawJson(source) : part;
  const digits = isRounded ? source : longIntegerIn(part);
  if (digits) holders.set(this, digits).set(kept as object, digits);
  return kept;
}

/** V8 searches three times as fast for this as for `\d{15}`. */
const longRun = /* @__PURE__ */ new RegExp(`[1-9]${'\\d'.repeat(15)}`);

/** Like `JSON.parse`. A reviver is slow, so most texts take only one quick search. */
export function parseJson(text: string): ReturnType<typeof JSON.parse> {
  try {
    if (longRun.test(text) && /(^|[\s:,[])-?(9|\d\d)\d{15}/.test(text)) return JSON.parse(text, keepDigits);
  } catch {
    // The text is invalid, or thousands of levels deep, which is too deep for a reviver.
  }
  return JSON.parse(text);
}

/** Returns a part of what `parseJson` has returned, unless it holds such an integer. */
export function exact<T>(value: T, subject = 'the value'): T {
  const digits = longIntegerIn(value);
  if (!digits) return value;
  const problem = `${subject} has the integer ${digits.slice(0, 40)}, which JavaScript would round`;
  throw new LogError('JSON_UNREADABLE', `${problem}. Make its writer send it as a string`);
}
