/**
 * Turns the values of a workflow into JSON and back, with their types. Pure.
 *
 * What is JSON already stays as it is, so that people can read it in the log. Anything else becomes an object with a `$` field. We walk
 * the containers ourselves, because a patch (patches.ts) must be able to reach into them. devalue handles the values that have no parts.
 */
import { stringify, unflatten } from 'devalue';
import { hashOf } from '../streams/calls.ts';
import { reasonOf } from '../workers/reasons.ts';
import { isMismatch, mismatch } from './mismatch.ts';
import type { Classes } from './types.ts';

/** A value in its stored form, which is JSON. */
export type Stored = unknown;

/** What a record has in place of a whole value that is too large for it. Records of 0.10.0 have it, without a check, for any with a hole. */
export const unstoredOf = (stored: Stored): { readonly $: 'unstored'; readonly check: number } => ({
  $: 'unstored',
  check: hashOf(JSON.stringify(stored ?? null)),
});
export const isUnstored = (stored: Stored): boolean => (stored as Tagged | null | undefined)?.$ === 'unstored';
export const isHole = (stored: Stored): boolean => (stored as Tagged | null | undefined)?.$ === 'hole';
export const hasHole = (stored: Stored): boolean =>
  isUnstored(stored) || `${JSON.stringify(stored)}`.includes('"$":"hole"');

/** Holds the parts that cannot be stored (holes.ts). */
export interface HoleStore {
  /** `where` is for people, such as `context.price`. */
  idOf(value: unknown, where: string): string;
  valueOf(id: string): unknown;
}

/** What values can refer to. */
export interface ValueScope {
  /** These two translate between references to the actors of an instance and their ids. */
  idOf?(value: object): string | undefined;
  refOf?(id: string): object;
  readonly classes?: Classes | undefined;
  readonly holes?: HoleStore | undefined;
}

type Pairs = readonly (readonly [Stored, Stored])[];
type Tagged =
  | { readonly $: 'unstored' }
  | { readonly $: 'devalue' | 'Buffer'; readonly data: number | unknown[] }
  | { readonly $: 'actor' | 'hole'; readonly id: string }
  /** An instance of one of the application's `classes`. */
  | { readonly $: 'class'; readonly name: string; readonly data: Stored }
  /** The same object as the one at this path of the stored form. */
  | { readonly $: 'same'; readonly path: readonly Key[] }
  | { readonly $: 'Set'; readonly items: readonly Stored[] }
  | { readonly $: 'Map' | 'dictionary'; readonly entries: Pairs }
  /** `lost` names the methods and accessors of an instance of the class. */
  | { readonly $: 'object'; readonly entries: Pairs; readonly class?: string; readonly lost?: readonly string[] }
  | { readonly $: 'Error'; readonly entries: Pairs; readonly class: string };

type Key = string | number;
type Place = { readonly parent: Place; readonly key: Key } | null;

const errorClasses = /^(Eval|Range|Reference|Syntax|Type|URI)?Error$/;
const devalueClasses =
  /^(Date|RegExp|URL|URLSearchParams|ArrayBuffer|DataView|Buffer|(Big)?(Int|Uint|Float)\d+\w*Array)$/;
/** These fields of an error are not enumerable. */
const errorFields = ['message', 'cause', 'errors'];

/** What the objects that were read without their methods have lost, so that they can be stored again. */
const losses = new WeakMap<object, { readonly class: string; readonly lost: readonly string[] }>();

interface Exact {
  readonly holes: HoleStore;
  readonly where: string;
}

/** Stores a value that can be computed again, such as a context. Each part that would change becomes a hole. `where` names the value. */
export const storeExactly = (value: unknown, scope: ValueScope, where: string): Stored =>
  new Writer(scope, { holes: scope.holes as HoleStore, where }).write(value, null);

/**
 * Stores a value that came from outside, such as a task's output. An instance of a class is stored as its `toJSON()`, or else as its own
 * fields. Using any other member of it then throws.
 */
export const store = (value: unknown, scope: ValueScope = {}): Stored => new Writer(scope).write(value, null);

class Writer {
  readonly #scope: ValueScope;
  /** Only a writer that is exact has this. */
  readonly #exact: Exact | undefined;
  readonly #places = new Map<object, Place>();

  constructor(scope: ValueScope, exact?: Exact) {
    this.#scope = scope;
    this.#exact = exact;
  }

  write(value: unknown, place: Place): Stored {
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
    if (Number.isFinite(value) && !Object.is(value, -0)) return value;
    if (typeof value === 'function' || typeof value === 'symbol')
      return this.#inexactly(value, place, () => leafOf(undefined));
    if (typeof value !== 'object') return leafOf(value);
    const id = this.#scope.idOf?.(value);
    if (id !== undefined) return { $: 'actor', id };
    const first = this.#places.get(value);
    if (first !== undefined) return { $: 'same', path: pathOf(first) };
    this.#places.set(value, place);
    for (const [name, { type, save }] of Object.entries(this.#scope.classes ?? {}))
      if (Object.getPrototypeOf(value) === type.prototype)
        return { $: 'class', name, data: this.write(save(value as never), { parent: place, key: 'data' }) };
    return this.#writeObject(value, place);
  }

  #writeObject(value: object, place: Place): Stored {
    const prototype = Object.getPrototypeOf(value);
    const name: string = prototype?.constructor?.name ?? '';
    const entries = (pairs: Iterable<readonly [unknown, unknown]>): Pairs =>
      Array.from(
        pairs,
        (pair, i) => this.#writeAll(pair, { parent: { parent: place, key: 'entries' }, key: i }) as [Stored, Stored],
      );

    if (prototype === null) return { $: 'dictionary', entries: entries(Object.entries(value)) };
    if (name === 'Array') return this.#writeAll(value as unknown[], place);
    if (name === 'Set')
      return { $: 'Set', items: this.#writeAll(value as Set<unknown>, { parent: place, key: 'items' }) };
    if (name === 'Map') return { $: 'Map', entries: entries(value as Map<unknown, unknown>) };
    if (devalueClasses.test(name)) return leafOf(value);
    if (value instanceof Error || errorClasses.test(name)) {
      const stored = (type: string): Tagged => ({
        $: 'Error',
        class: type,
        entries: entries(this.#fieldsOfError(value as Error)),
      });
      return errorClasses.test(name) ? stored(name) : this.#inexactly(value, place, () => stored('Error'));
    }

    const fields = Object.entries(value);
    const isPlain = Object.getPrototypeOf(prototype) === null && Object.getOwnPropertySymbols(value).length === 0;
    // A method may use its object as `this`, so the two stay together. But a whole context or input is never given up for one field.
    const hasMethods =
      fields.some(([, field]) => typeof field === 'function') && !(this.#exact && place === null && !isLogic(value));
    if (!isPlain || hasMethods)
      return this.#inexactly(value, place, () => {
        if ('toJSON' in value && typeof value.toJSON === 'function') {
          const json = value.toJSON();
          this.#places.delete(value);
          if (json !== value) return this.write(json, place);
          this.#places.set(value, place);
        }
        if (Array.isArray(value)) return this.#writeAll(value, place);
        const data = fields.filter(([, field]) => typeof field !== 'function');
        return { $: 'object', class: name, lost: membersOf(value), entries: entries(data) };
      });
    const loss = losses.get(value);
    if (loss || Object.hasOwn(value, '$') || Object.hasOwn(value, '__proto__'))
      return { $: 'object', ...loss, entries: entries(fields) };
    const stored: Record<string, Stored> = {};
    for (const [key, field] of fields) stored[key] = this.write(field, { parent: place, key });
    return stored;
  }

  #writeAll(items: Iterable<unknown>, parent: Place): Stored[] {
    return Array.from(items, (item, key) => this.write(item, { parent, key }));
  }

  /** The errors of some libraries refer to their sockets and requests, with all their secrets. Such fields are left out. */
  #fieldsOfError(error: Error): [string, unknown][] {
    const own = Object.entries(error).filter(
      ([, field]) => this.#exact || field instanceof Error || !isCircular(field),
    );
    const hidden = errorFields.filter((key) => key in error).map((key) => [key, Reflect.get(error, key)] as const);
    return [...new Map([['name', error.name], ...hidden, ...own])];
  }

  #inexactly(value: unknown, place: Place, write: () => Stored): Stored {
    if (!this.#exact) return write();
    this.#places.delete(value as object);
    return { $: 'hole', id: this.#exact.holes.idOf(value, [this.#exact.where, ...pathOf(place)].join('.')) };
  }
}

const isLogic = (value: object): boolean => 'getInitialSnapshot' in value;

function leafOf(value: unknown): Tagged {
  const type = Object(value).constructor.name === 'Buffer' ? 'Buffer' : 'devalue';
  // A view may show a small part of a shared buffer, and the rest must not get into the log.
  const own =
    ArrayBuffer.isView(value) && 'length' in value ? Reflect.apply(Uint8Array.prototype.slice, value, []) : value;
  return { $: type, data: JSON.parse(stringify(type === 'Buffer' ? new Uint8Array(own as Uint8Array) : own)) };
}

const pathOf = (place: Place): Key[] => (place ? [...pathOf(place.parent), place.key] : []);

function isCircular(value: unknown): boolean {
  try {
    JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? null : part));
    return false;
  } catch {
    return true;
  }
}

/** The names of an object's own functions, and of all that it inherits from its classes. */
function membersOf(value: object): string[] {
  const names = Object.keys(value).filter((key) => typeof Reflect.get(value, key) === 'function');
  for (let up = Object.getPrototypeOf(value); Object.getPrototypeOf(up); up = Object.getPrototypeOf(up))
    names.push(...Object.getOwnPropertyNames(up).filter((key) => !Object.hasOwn(value, key)));
  // JavaScript itself looks for these.
  return [...new Set(names)].filter((key) => !/^(constructor|then|toJSON|toString|valueOf)$/.test(key));
}

/** Returns a new copy of the value, which the caller may change. Only the values of holes are shared. It throws if this process cannot read it. */
export function restore(root: Stored, scope: ValueScope = {}): unknown {
  const values = new Map<Stored, unknown>();
  /** A container is known before its parts are read, because they may refer to it. */
  const known = <T>(stored: Stored, value: T): T => {
    values.set(stored, value);
    return value;
  };
  const fill = (object: object, pairs: Pairs, hidden: readonly unknown[] = []): object => {
    for (const [key, field] of pairs)
      Object.defineProperty(object, `${key}`, {
        value: read(field),
        enumerable: !hidden.includes(key),
        writable: true,
        configurable: true,
      });
    return object;
  };

  function read(stored: Stored): unknown {
    if (typeof stored !== 'object' || stored === null) return stored;
    if (Array.isArray(stored)) {
      const items = known(stored, [] as unknown[]);
      for (const item of stored) items.push(read(item));
      return items;
    }
    if ('$' in stored) return readTagged(stored as Tagged);
    const fields = known(stored, {} as Record<string, unknown>);
    for (const [key, field] of Object.entries(stored)) if (key !== '__proto__') fields[key] = read(field);
    return fields;
  }

  function readTagged(stored: Tagged): unknown {
    switch (stored.$) {
      case 'devalue':
        return known(stored, unflatten(stored.data));
      case 'Buffer': {
        const bytes = unflatten(stored.data);
        return known(stored, Reflect.get(globalThis, 'Buffer')?.from(bytes) ?? bytes);
      }
      case 'actor':
        return scope.refOf?.(stored.id);
      case 'class':
        return known(stored, loaded(stored.name, read(stored.data), scope.classes));
      case 'hole':
      case 'unstored':
        if (stored.$ === 'hole' && scope.holes) return scope.holes.valueOf(stored.id);
        throw mismatch('a value of the instance is not stored, and has not been computed again');
      case 'same':
        return values.get(stored.path.reduce<Stored>((parent, key) => Object(parent)[key], root));
      case 'Set': {
        const set = known(stored, new Set());
        for (const item of stored.items) set.add(read(item));
        return set;
      }
      case 'Map': {
        const map = known(stored, new Map());
        for (const [key, value] of stored.entries) map.set(read(key), read(value));
        return map;
      }
      case 'dictionary':
        return fill(known(stored, Object.create(null)), stored.entries);
      case 'object':
        return fill(known(stored, withLostMembers(stored.class, stored.lost)), stored.entries);
      case 'Error': {
        const type = errorClasses.test(stored.class) ? Reflect.get(globalThis, stored.class) : Error;
        return fill(known(stored, new type()), stored.entries, errorFields);
      }
      default:
        throw mismatch('a value of the instance was stored by a newer release of the library', 'update this process');
    }
  }
  return read(root);
}

function loaded(name: string, data: unknown, classes: Classes = {}): unknown {
  const advice = 'give `workflows` the same `classes` in every process';
  if (!Object.hasOwn(classes, name))
    throw mismatch(`the instance has a value of the class ${name}, which this process lacks`, advice);
  try {
    return classes[name]?.load(data as never);
  } catch (error) {
    throw isMismatch(error) ? error : mismatch(`this process cannot load a stored ${name}: ${reasonOf(error)}`, advice);
  }
}

function withLostMembers(name = 'Object', lost: readonly string[] = []): object {
  const object = {};
  if (lost.length > 0) losses.set(object, { class: name, lost });
  for (const key of lost)
    Object.defineProperty(object, key, {
      configurable: true,
      get(): never {
        throw new TypeError(
          `a workflow stores only the own data of a ${name}, so "${key}" is gone; pass plain data instead`,
        );
      },
    });
  return object;
}
