const minAdditions = 128;

/** What a `Set` and a `TurnoverSet` have in common. */
export interface SetLike<T> extends Iterable<T> {
  readonly size: number;
  has(thing: T): boolean;
  add(thing: T): unknown;
  delete(thing: T): boolean;
}

/**
 * A set through which many short-lived things pass, such as the calls in flight.
 *
 * A `Set` with such a turnover keeps replacing its table, and V8 links each old table to the next. Once one of them is in the old
 * generation, all that the later ones ever held survives until a full collection. So this class replaces the `Set` now and then.
 *
 * Things may be deleted while it is being iterated, but not added.
 */
export class TurnoverSet<T> implements SetLike<T> {
  #things = new Set<T>();
  #additions = 0;

  get size(): number {
    return this.#things.size;
  }
  has(thing: T): boolean {
    return this.#things.has(thing);
  }
  add(thing: T): void {
    if (++this.#additions > Math.max(minAdditions, this.size)) {
      this.#things = new Set(this.#things);
      this.#additions = 0;
    }
    this.#things.add(thing);
  }
  delete(thing: T): boolean {
    return this.#things.delete(thing);
  }
  [Symbol.iterator](): Iterator<T> {
    return this.#things.values();
  }
}
