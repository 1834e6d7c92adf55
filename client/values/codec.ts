/** Codecs convert between a program's values and the text that the log stores. */
import type { Codec } from '../types.ts';
import { exact, parseJson } from './exact.ts';
import { storable } from './storable.ts';

export const plainText: Codec<string> = { encode: (value) => value, decode: (text) => text };

/**
 * A codec that stores values as JSON, for example `json<Order>()`.
 *
 * @param check Validates each parsed value when it is read, and throws if it is invalid, for example `json(schema.parse)`.
 * Default: no validation.
 */
export const json = <T>(check: (value: unknown) => T = (value) => value as T): Codec<T> => ({
  encode: (value) => {
    const text = JSON.stringify(storable(value));
    if (text === undefined) throw new TypeError(`not valid as JSON: ${String(value)}`);
    return text;
  },
  decode: (text) => check(exact(parseJson(text))),
});
