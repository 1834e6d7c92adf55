/**
 * Changes on top of a map that will later get the same ones. The leader sees its uncommitted writes this way, without a second copy of
 * the committed table (R43). Each change has the Lamport time of its write, and is forgotten after the map below has caught up with it.
 */
import type { Lamport } from '../../protocol/epoch.ts';
import { addTo, type Packing, type ReadonlySortedMap, type SortedMap } from './packedMap.ts';

/** A deletion has no value. */
interface Change<K, V> {
  readonly key: K;
  readonly value: V | undefined;
  readonly at: Lamport;
}

export class Changes<K, V> {
  /** The newest change of each key. */
  protected changes = new Map<K, Change<K, V>>();
  /** All changes, oldest first. */
  #history: Change<K, V>[] = [];
  #at: Lamport = 0;

  /** The next changes belong to the write at `at`, and the map below has all writes up to `appliedTo`. */
  begin(at: Lamport, appliedTo: Lamport): void {
    this.#at = at;
    const middle = this.#history[this.#history.length >> 1];
    if (middle && middle.at <= appliedTo) this.#forget(appliedTo);
  }
  /**
   * A change that the map below has too does no harm, so this waits until half of them can go. It builds a new `Map`, because deleting
   * from a long-lived one leaves garbage that only a full collection frees.
   */
  #forget(upTo: Lamport): void {
    this.#history = this.#history.filter(({ at }) => at > upTo);
    this.changes = new Map();
    for (const change of this.#history) this.changes.set(change.key, change);
  }

  change(key: K, value: V | undefined): void {
    const change = { key, value, at: this.#at };
    this.changes.set(key, change);
    this.#history.push(change);
  }
  /** The newest change of a key, if that has not been forgotten. */
  of(key: K): Change<K, V> | undefined {
    return this.changes.get(key);
  }
  get newest(): Iterable<Change<K, V>> {
    return this.changes.values();
  }
  lookUp(key: K, below: { get(key: K): V | undefined }): V | undefined {
    const change = this.changes.get(key);
    return change ? change.value : below.get(key);
  }
}

export class Overlay<V> extends Changes<string, V> implements SortedMap<string, V> {
  readonly #below: ReadonlySortedMap<string, V>;
  readonly #packing: Packing<string, V>;

  constructor(below: ReadonlySortedMap<string, V>, packing: Packing<string, V>) {
    super();
    this.#below = below;
    this.#packing = packing;
  }

  get(key: string): V | undefined {
    return this.lookUp(key, this.#below);
  }
  set(value: V): void {
    this.change(this.#packing.keyOf(value), value);
  }
  delete(key: string): void {
    this.change(key, undefined);
  }

  /** With `high`, it ends before that key. That saves sorting the changes beyond it, and passing the deletions there. */
  *from(low: string, high?: string): Iterable<V> {
    const isBeforeEnd = (key: string): boolean => high === undefined || key < high;
    const keys: string[] = [];
    for (const { key, value } of this.changes.values()) if (value && key >= low && isBeforeEnd(key)) keys.push(key);
    keys.sort();
    let next = 0;
    for (const value of this.#below.from(low)) {
      const key = this.#packing.keyOf(value);
      if (!isBeforeEnd(key)) break;
      while (next < keys.length && (keys[next] as string) <= key) yield this.get(keys[next++] as string) as V;
      if (!this.changes.has(key)) yield value;
    }
    for (const key of keys.slice(next)) yield this.get(key) as V;
  }

  sum(low: string, high: string): number[] {
    const sums = this.#below.sum(low, high);
    for (const { key, value } of this.changes.values()) {
      if (key < low || key >= high) continue;
      const before = this.#below.get(key);
      if (before) addTo(sums, this.#packing.weigh?.(before), -1);
      if (value) addTo(sums, this.#packing.weigh?.(value), 1);
    }
    return sums;
  }
}
