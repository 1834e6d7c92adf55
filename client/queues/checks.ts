/** Checks what applications give to a queue, so that a mistake is an error instead of a lost option or a damaged value. */

import { queueNamePattern } from '../../database/schema/jobNames.ts';
import { tagOf } from '../runtime/realms.ts';
import { rawJson } from '../values/exact.ts';
import { storable } from '../values/storable.ts';

export function checkKey(what: string, key: unknown): asserts key is string {
  if (typeof key !== 'string' || key === '') throw new TypeError(`${what} must be a string that is not empty`);
}

/** Returns a copy, because the caller may change them before they are written. */
export function checkedHeaders<Headers extends object>(headers: Headers | undefined): Headers | undefined {
  if (headers === undefined) return undefined;
  if (tagOf(headers) !== 'Object' || Object.values(headers).some((text) => typeof text !== 'string'))
    throw new TypeError('headers must be a plain object of strings');
  return { ...headers };
}

/** Checks a value that is to be added, and returns what to store. */
export function checkedValue(value: unknown): unknown {
  if (value === undefined) throw new TypeError('a job needs a value; use null if it has none');
  return storable(value);
}

/** Checks what JSON can store, and returns the value as it is now. The caller may change it before it is written. */
export function checkedCopy(value: unknown): unknown {
  const text = JSON.stringify({ value: checkedValue(value) });
  // Only `JSON.rawJSON` makes a number with more digits than a double has, and parsing would round it.
  const keepDigits = (_: string, part: unknown, { source }: { source?: string } = {}): unknown =>
    source !== undefined && part === Number(source) && source !== `${part}` ? rawJson(source) : part;
  return JSON.parse(text, /[\d.]{16}/.test(text) ? keepDigits : undefined).value;
}

/** The name must leave room for that of the group NAME.died. */
export function checkQueueName(name: string): void {
  if (typeof name !== 'string' || !queueNamePattern.test(name))
    throw new TypeError('the name of a queue has 1 to 59 of A-Za-z0-9._@-, and starts with a letter or digit');
}
