/**
 * A priority queue whose items can go out of date. Nobody removes those: they are dropped when they come first, or when the queue has
 * doubled in size. It is a binary heap, so the children of item i are at 2i + 1 and 2i + 2, and none comes before its parent.
 */
export class Heap<T> {
  readonly #isBefore: (a: T, b: T) => boolean;
  readonly #isCurrent: (item: T) => boolean;
  #items: T[] = [];
  #tidyAt = 0;

  constructor(isBefore: (a: T, b: T) => boolean, isCurrent: (item: T) => boolean, items: T[] = []) {
    this.#isBefore = isBefore;
    this.#isCurrent = isCurrent;
    this.#rebuild(items);
  }

  get first(): T | undefined {
    while (this.#items.length > 0 && !this.#isCurrent(this.#items[0] as T)) this.#removeFirst();
    return this.#items[0];
  }
  takeFirst(): T | undefined {
    const { first } = this;
    this.#removeFirst();
    return first;
  }

  add(item: T): void {
    if (this.#items.length >= this.#tidyAt) this.#rebuild(this.#items.filter(this.#isCurrent));
    const items = this.#items;
    let at = items.length;
    for (let above = (at - 1) >> 1; at > 0 && this.#isBefore(item, items[above] as T); above = (at - 1) >> 1) {
      items[at] = items[above] as T;
      at = above;
    }
    items[at] = item;
  }

  #rebuild(items: T[]): void {
    this.#items = items;
    this.#tidyAt = 2 * items.length + 1_000;
    for (let at = (items.length >> 1) - 1; at >= 0; at--) this.#sink(items[at] as T, at);
  }
  #removeFirst(): void {
    const last = this.#items.pop() as T;
    if (this.#items.length > 0) this.#sink(last, 0);
  }
  #sink(item: T, from: number): void {
    const items = this.#items;
    let at = from;
    for (let below = 2 * at + 1; below < items.length; below = 2 * at + 1) {
      if (below + 1 < items.length && this.#isBefore(items[below + 1] as T, items[below] as T)) below++;
      if (!this.#isBefore(items[below] as T, item)) break;
      items[at] = items[below] as T;
      at = below;
    }
    items[at] = item;
  }
}
