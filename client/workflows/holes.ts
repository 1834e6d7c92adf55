/**
 * A *hole* is a part of an instance that cannot be stored, such as a function, or an instance of a class that is not in `classes`. The
 * record has its id in its place, and a check of its content. A process gets its value by taking the events again (replay.ts). Pure.
 *
 * Only the hole's value is taken from that replay. An inline function that `enqueueActions` has made is a hole until it has run.
 */

import { asRecord, hasIdentity } from '../../protocol/unknown.ts';
import { hashOf } from '../streams/calls.ts';
import { type Actor, type Hole, type Instance, liveValues } from './instance.ts';
import { plainTextOf, tokenOf } from './matching/texts.ts';
import { mismatch } from './mismatch.ts';
import { withSharedLists } from './sharedLists.ts';
import { type HoleStore, store } from './values.ts';

const isCode = (value: unknown): value is object =>
  typeof value === 'function' || typeof asRecord(value).getInitialSnapshot === 'function';

/** How often each object has become a new hole. Taking a step again makes new objects, so only the program's own are seen twice. */
const sightings = new WeakMap<object, number>();

/** Whether the object says what its content is, as a Decimal does. */
const isValue = (value: object): boolean =>
  typeof asRecord(value).toJSON === 'function' ||
  (typeof value.valueOf === 'function' && !hasIdentity(value.valueOf()));

/** Whether it is an object of the program, such as a database client. Its content may change at any time, and is not the instance's. */
export const isService = (value: unknown): boolean =>
  hasIdentity(value) && (sightings.get(value) ?? 0) > 1 && !isValue(value);

export function holeOf(value: unknown): Hole {
  if (isCode(value)) return { what: 'a function', check: tokenOf(value), length: plainTextOf(value).length };
  const what =
    typeof value === 'symbol'
      ? 'a symbol'
      : `an instance of ${Object.getPrototypeOf(value)?.constructor?.name || 'a class'}`;
  return {
    what: what.replace('an instance of Object', 'an object with methods'),
    check: isService(value) ? 0 : checkOf(value),
  };
}

/** The names of classes and members are left out, because a minifier changes them. Only a hash is kept, because it may hold secrets. */
function checkOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return hashOf(String(value));
  function withoutNames(this: object, key: string, part: unknown): unknown {
    if ('$' in this && ['class', 'lost', 'lineage'].includes(key)) return undefined;
    return asRecord(part).$ === 'object' ? (asRecord(part).json ?? part) : part;
  }
  try {
    const isOpaque = Object.keys(value).length === 0 && typeof asRecord(value).toJSON !== 'function';
    const content = isOpaque ? [`${value}`, value.valueOf(), gettersOf(value)] : value;
    return hashOf(JSON.stringify(store(content, { ignoresClasses: true }), withoutNames));
  } catch {
    return 0;
  }
}

/** An object with only private fields shows its content through these. */
const gettersOf = (value: object): unknown[] =>
  Object.values(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value))).flatMap(({ get }) =>
    get ? [get.call(value)] : [],
  );

/** The holes of an instance during one step. */
export class Holes implements HoleStore {
  readonly #values: Map<string, unknown>;
  readonly #ids: Map<unknown, string>;
  readonly #count: number;
  readonly #warn: ((text: string) => void) | undefined;
  #next = 0;

  constructor(instance?: Pick<Instance, 'count' | typeof liveValues>, warn?: (text: string) => void) {
    this.#values = new Map(instance?.[liveValues]);
    this.#ids = new Map([...this.#values].map(([id, value]) => [value, id]));
    this.#count = instance?.count ?? 0;
    this.#warn = warn;
  }

  idOf(value: unknown, where: string): string {
    const known = this.#ids.get(value);
    if (known !== undefined) return known;
    while (this.#values.has(`${this.#count}.${this.#next}`)) this.#next++;
    const id = `${this.#count}.${this.#next}`;
    this.#values.set(id, value);
    this.#ids.set(value, id);
    if (hasIdentity(value)) sightings.set(value, (sightings.get(value) ?? 0) + 1);
    const advice = isCode(value)
      ? 'give it a name in `setup()`'
      : 'add its class to the option `classes`, or use plain data';
    this.#warn?.(
      `${where.replace(/\.\d+\b/g, '[]')} is ${holeOf(value).what} that cannot be stored. While an instance has it, each step takes ` +
        `the earlier events again, and the instance waits if a deploy changes the result. To avoid that, ${advice}`,
    );
    return id;
  }

  valueOf(id: string): unknown {
    if (this.#values.has(id)) return this.#values.get(id);
    throw mismatch('a value of the instance is not stored, and has not been computed again');
  }

  /** The holes that these actors still have. A step may have changed the content of one. */
  usedBy(actors: readonly Actor[]): Pick<Instance, 'holes' | typeof liveValues> {
    const json = this.#values.size > 0 ? JSON.stringify(withSharedLists({ actors } as Instance)) : '';
    const found = json ? json.matchAll(/"\$":"hole","id":"([\d.]+)"/g) : [];
    const ids = new Set(Array.from(found, ([, id]) => id));
    const used = [...this.#values].filter(([id]) => ids.has(id));
    if (used.length === 0) return { holes: undefined, [liveValues]: undefined };
    return { holes: Object.fromEntries(used.map(([id, value]) => [id, holeOf(value)])), [liveValues]: new Map(used) };
  }
}
