/** Reads and checks the fields of a JSON body. Pure. */

import { elementsOf, membersOf, parsed } from '../../actors/protocol/formats/json.ts';
import { nameError } from '../../actors/protocol/streams/limits.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import { checkedJson } from './json.ts';
import { nameIn } from './query.ts';

/** Reads the fields of a body, and remembers the first error. An empty body has no fields, and `null` counts as absent. */
export class Fields {
  readonly #members: ReadonlyMap<string, string>;
  readonly #within: string | undefined;
  error: HttpError | undefined;

  /** @param within The field whose value this is, unless it is the whole body. */
  constructor(body: Buffer, known: readonly string[], within?: string) {
    this.#within = within;
    const json = checkedJson(body.length > 0 ? body : Buffer.from('{}'));
    const members = json instanceof HttpError ? undefined : membersOf(json);
    this.#members = members ?? new Map();
    if (json instanceof HttpError) this.error = json;
    if (!members) this.fail(`the ${within ? 'value' : 'body'} must be a JSON object that has no field twice`);
    for (const name of this.#members.keys())
      if (!known.includes(name))
        this.fail(`${nameIn(name)} is not a field of this call, which accepts ${known.join(', ')}`);
  }

  fail(detail: string): null {
    this.error ??= invalid(this.#within ? `in "${this.#within}", ${detail}` : detail);
    return null;
  }
  has(name: string): boolean {
    return this.#members.has(name);
  }
  raw(name: string): string | undefined {
    const json = this.#members.get(name);
    return json === 'null' ? undefined : json;
  }
  text(name: string): string | null {
    const value = parsed(this.raw(name)) ?? null;
    return value === null || typeof value === 'string' ? value : this.fail(`"${name}" must be a string`);
  }
  boolean(name: string): boolean {
    const value = parsed(this.raw(name)) ?? false;
    return (typeof value === 'boolean' ? value : this.fail(`"${name}" must be true or false`)) ?? false;
  }
  /** Returns the JSON text of each element. */
  list(name: string, max: number): readonly string[] {
    const elements = elementsOf(this.raw(name) ?? '[]');
    if (elements && elements.length <= max) return elements;
    return this.fail(`"${name}" must be a list of at most ${max} elements`) ?? [];
  }
  /** Here `null` is an error. A stream's name that came out as null must not turn a call into one for all streams. */
  stream(): string | null {
    if (!this.has('stream')) return null;
    const name = this.text('stream') ?? '';
    const error = nameError(name);
    return error ? this.fail(`"stream" is invalid: ${error}`) : name;
  }
  integer(name: string, min: number, max: number, accepted = `an integer from ${min} to ${max}`): number | null {
    const value = parsed(this.raw(name)) ?? null;
    const isValid = typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
    return value === null || isValid ? value : this.fail(`"${name}" must be ${accepted}`);
  }
}
