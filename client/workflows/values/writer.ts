/** Turns a value into its stored form (forms.ts). Pure. */
import { stringify } from 'devalue';
import { asRecord } from '../../../protocol/unknown.ts';
import type { Classes } from '../types.ts';
import {
  errorFields,
  type HoleStore,
  type Key,
  type Pairs,
  type Stored,
  type Tagged,
  type ValueScope,
} from './forms.ts';
import { followsLineage, LostClassError, lineages } from './lineage.ts';
import { lossOf } from './losses.ts';
import { classesOf, classOf, isField, isPlainArray, ownNamesOf, peek, type Shape, shapeOf } from './shapes.ts';
import { isData, isIntact, jsonOf, needsCare, standInOf } from './standIns.ts';

type Place = { readonly parent: Place; readonly key: Key } | null;

interface Exact {
  readonly holes: HoleStore;
  readonly where: string;
}

/** Stores a value that can be computed again, such as a context. Each part that would change becomes a hole. `where` names the value. */
export const storeExactly = (value: unknown, scope: ValueScope, where: string): Stored =>
  new Writer(scope, { holes: scope.holes as HoleStore, where }).write(value, null);

/** Stores a value that came from outside, such as a task's output. Each part that would change gets a stand-in (standIns.ts). */
export const store = (value: unknown, scope: ValueScope = {}): Stored => new Writer(scope).write(value, null);

class Writer {
  readonly #scope: ValueScope;
  /** Only a writer that is exact has this. */
  readonly #exact: Exact | undefined;
  readonly #classes: readonly [string, Classes[string]][];
  readonly #places = new Map<object, Place>();

  constructor(scope: ValueScope, exact?: Exact) {
    this.#scope = scope;
    this.#exact = exact;
    this.#classes = Object.entries(scope.ignoresClasses ? {} : (scope.classes ?? {}));
  }

  write(value: unknown, place: Place): Stored {
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
    if (Number.isFinite(value) && !Object.is(value, -0)) return value;
    if (!isData(value)) return this.#exact ? this.#holeOf(value, place, this.#exact) : leafOf(undefined);
    if (typeof value !== 'object') return leafOf(value);
    const id = this.#scope.idOf?.(value);
    if (id !== undefined) return { $: 'actor', id };
    const first = this.#places.get(value);
    if (first !== undefined) return { $: 'same', path: pathOf(first) };
    this.#places.set(value, place);
    for (const [name, { type, save }] of this.#classes)
      if (isOfClass(value, type))
        return { $: 'class', name, data: this.write(save(value as never), { parent: place, key: 'data' }) };

    if (isPlainArray(value)) return value.map((item, key) => this.write(item, { parent: place, key }));
    const shape = shapeOf(value, this.#scope.ignoresClasses);
    if (this.#exact) {
      // A method may use its object as `this`, so the two stay together. But a whole context or input is never given up for one field.
      const isWhole = place === null && !('getInitialSnapshot' in value);
      return isIntact(value, shape, (field) => isWhole || typeof field !== 'function')
        ? this.#writeObject(value, shape, place)
        : this.#holeOf(value, place, this.#exact);
    }
    if (isIntact(value, shape, isData) && !needsCare(value, shape)) return this.#writeObject(value, shape, place);
    const tested = classesOf(value, shape.base).find(
      (type) => this.#scope.testedClasses?.has(type.name) && !followsLineage(type),
    );
    if (tested)
      throw new LostClassError(`the machine tests for the class ${tested.name}, which a workflow does not store`);
    const json = jsonOf(value, shape);
    if (json === value) return this.#writeObject(standInOf(value, shape), shape, place);
    this.#places.delete(value);
    return this.write(json, place);
  }

  /** The value is intact, or a stand-in. */
  #writeObject(value: object, shape: Shape, place: Place): Stored {
    if (shape.kind === 'leaf') return leafOf(value);
    if (shape.kind !== 'object') return this.#writeBuiltIn(value, shape, place);
    const loss = lossOf(value);
    if (Object.getPrototypeOf(value) === null)
      return { $: 'dictionary', entries: this.#writePairs(Object.entries(value), place) };
    if (loss || Object.hasOwn(value, '$') || Object.hasOwn(value, '__proto__'))
      return { $: 'object', ...loss, entries: this.#writePairs(Object.entries(value), place) };
    const stored: Record<string, Stored> = {};
    for (const key of Object.keys(value)) stored[key] = this.write(Reflect.get(value, key), { parent: place, key });
    return stored;
  }

  #writeBuiltIn(value: object, { kind }: Shape, place: Place): Stored {
    const loss = lossOf(value);
    const inner = { parent: place, key: 'base' };
    if (kind === 'Error') {
      if (!loss || loss.onlyMethods) return { ...this.#writeError(value, place), ...(loss && { lost: loss.lost }) };
      return { $: 'extended', ...loss, base: this.#writeError(value, inner), entries: [] };
    }
    const keys = Object.keys(value);
    const names =
      Array.isArray(value) && keys.at(-1) === `${value.length - 1}`
        ? []
        : ownNamesOf(value).filter((key) => isField(value, key));
    const entries = (all: readonly string[]): Pairs =>
      this.#writePairs(
        all.map((key) => [key, peek(value, key)]),
        place,
      );
    if (Array.isArray(value) && keys.length - names.length < value.length)
      return { $: 'extended', ...loss, base: [], length: value.length, entries: entries(keys) };
    if (!loss && names.length === 0) return this.#writeItems(value, kind, place);
    return { $: 'extended', ...loss, base: this.#writeItems(value, kind, inner), entries: entries(names) };
  }

  #writeItems(value: object, kind: Shape['kind'], place: Place): Stored {
    if (kind === 'Map') return { $: 'Map', entries: this.#writePairs(value as Map<unknown, unknown>, place) };
    if (kind === 'Array') return this.#writeAll(value as unknown[], place);
    return { $: 'Set', items: this.#writeAll(value as Set<unknown>, { parent: place, key: 'items' }) };
  }

  #writeError(error: object, place: Place): Tagged {
    const lost = lossOf(error)?.lost ?? [];
    const keys = new Set([
      'name',
      ...errorFields.filter((key) => key in error && !lost.includes(key)),
      ...Object.keys(error),
    ]);
    const fields = Array.from(keys, (key) => [key, peek(error, key)] as const);
    const lineage = lineages.get(error);
    return { $: 'Error', class: classOf(error), entries: this.#writePairs(fields, place), ...(lineage && { lineage }) };
  }

  #writePairs(pairs: Iterable<readonly [unknown, unknown]>, owner: Place): Pairs {
    const parent = { parent: owner, key: 'entries' };
    return Array.from(pairs, (pair, key) => this.#writeAll(pair, { parent, key }) as [Stored, Stored]);
  }

  #writeAll(items: Iterable<unknown>, parent: Place): Stored[] {
    return Array.from(items, (item, key) => this.write(item, { parent, key }));
  }

  #holeOf(value: unknown, place: Place, { holes, where }: Exact): Tagged {
    this.#places.delete(value as object);
    return { $: 'hole', id: holes.idOf(value, [where, ...pathOf(place)].join('.')) };
  }
}

/** An instance of a subclass does not count. But a class that recognizes its own instances may give them a twin's prototype, as Zod does. */
const isOfClass = (value: object, type: Classes[string]['type']): boolean =>
  Object.getPrototypeOf(value) === type.prototype ||
  (Object.hasOwn(type, Symbol.hasInstance) &&
    classOf(value) === asRecord(type).name &&
    value instanceof (type as NewableFunction));

function leafOf(value: unknown): Tagged {
  const type = classOf(asRecord(value)) === 'Buffer' ? 'Buffer' : 'devalue';
  const own = ArrayBuffer.isView(value) ? windowOf(value, type === 'Buffer') : value;
  return { $: type, data: JSON.parse(stringify(own)) };
}

/** A view may show a small part of a shared buffer, and the rest must not get into the log. */
function windowOf(view: ArrayBufferView, asBytes: boolean): ArrayBufferView {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice();
  return asBytes ? bytes : Reflect.construct(view.constructor, [bytes.buffer]);
}

const pathOf = (place: Place): Key[] => (place ? [...pathOf(place.parent), place.key] : []);
