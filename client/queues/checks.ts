/** Checks what applications give to a queue, so that a mistake is an error instead of a lost option or a damaged value. */

import { queueNamePattern } from '../../database/schema/jobNames.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import { isThenable } from '../common/options.ts';
import { tagOf } from '../runtime/realms.ts';
import type { StandardSchema, Validation } from './types.ts';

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

/** Throws if JSON would lose a part of the value without a word, as it does with a `Map`, bytes or NaN. */
export function checkJson(value: unknown, path: string, parents: unknown[] = []): void {
  if (value == null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return;
  const tag = tagOf(value);
  if (tag === 'Date' && Number.isNaN(+value))
    throw new TypeError(`${path} is an invalid date, which JSON cannot store`);
  if (typeof asRecord(value).toJSON === 'function' && !ArrayBuffer.isView(value)) return;
  if (tag !== 'Object' && tag !== 'Array')
    throw new TypeError(`${path} is ${tag === 'Number' ? value : `of the type ${tag}`}, which JSON cannot store`);
  if (parents.includes(value)) throw new TypeError(`${path} refers to itself, which JSON cannot store`);
  parents.push(value);
  for (const key in value) checkJson((value as Record<string, unknown>)[key], `${path}.${key}`, parents);
  parents.pop();
}

export type Schema = StandardSchema<unknown, unknown>;

/** Returns the schema's output, as a promise only if the schema is asynchronous. */
export function validated(schema: Schema, value: unknown): unknown {
  const validation = schema['~standard'].validate(value);
  return isThenable(validation) ? Promise.resolve(validation).then(outputOf) : outputOf(validation);
}

function outputOf(validation: Validation<unknown>): unknown {
  if (!validation.issues) return validation.value;
  const issues = validation.issues.map(({ message, path = [] }) => {
    const keys = path.map((part) => String(typeof part === 'object' ? part.key : part));
    return keys.length > 0 ? `${keys.join('.')}: ${message}` : message;
  });
  throw new LogError('JOB_INVALID', `the value does not match the queue's schema: ${issues.join('; ')}`, {
    outcome: 'not_done',
    cause: validation.issues,
  });
}

/** Checks a value that is to be added. The schema sees it as a worker will, so a `Date` is a string. */
export function checkValue(value: unknown, schema: Schema | undefined): Promise<unknown> | undefined {
  if (value === undefined) throw new TypeError('a job needs a value; use null if it has none');
  checkJson(value, 'value');
  const output = schema && validated(schema, JSON.parse(JSON.stringify(value)));
  return isThenable(output) ? Promise.resolve(output) : undefined;
}

/** Checks what JSON can store, and returns the value as it is now. The caller may change it before it is written. */
export function checkedCopy(value: unknown): unknown {
  checkValue(value, undefined);
  const text = JSON.stringify({ value });
  // Only `JSON.rawJSON` makes a number with more digits than a double has, and parsing would round it.
  const keepDigits = (_: string, part: unknown, { source }: { source?: string } = {}): unknown =>
    source !== undefined && part === Number(source) && source !== `${part}`
      ? (JSON as JSON & RawJson).rawJSON(source)
      : part;
  return JSON.parse(text, /[\d.]{16}/.test(text) ? keepDigits : undefined).value;
}

/** The name must leave room for that of the group NAME.died. */
export function checkQueueName(name: string): void {
  if (typeof name !== 'string' || !queueNamePattern.test(name))
    throw new TypeError('the name of a queue has 1 to 59 of A-Za-z0-9._@-, and starts with a letter or digit');
}

/** ES2023 lacks this function. Every runtime that gives a reviver the `source` has it. */
interface RawJson {
  rawJSON(text: string): unknown;
}
