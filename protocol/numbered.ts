/**
 * A map with numeric keys, stored as two sorted arrays. It is fast when keys mostly increase and the oldest are deleted first.
 *
 * We avoid `Map` here. With high turnover it keeps allocating new tables, and V8 links each old table to the next, so
 * everything they held survives young-generation garbage collection.
 */
export class SortedNumberMap<Thing extends object> {
  #numbers: number[] = [];
  /** A deleted entry leaves `undefined`. */
  #things: (Thing | undefined)[] = [];
  /** All entries before this position are deleted. */
  #from = 0;
  #isSorted = true;
  #size = 0;

  get size(): number {
    return this.#size;
  }
  get all(): readonly Thing[] {
    return [...this.inOrder()];
  }
  /** Iterates in key order. Entries may be deleted during the iteration, but not added. */
  *inOrder(): Iterable<Thing> {
    if (!this.#isSorted) this.#tidy();
    for (let at = this.#from; at < this.#things.length; at++) {
      const thing = this.#things[at];
      if (thing) yield thing;
    }
  }

  /** The key must not be in the map already. */
  set(number: number, thing: Thing): void {
    if (this.#things.length > 4 * this.#size + 64) this.#tidy();
    const { length } = this.#numbers;
    if (length > 0 && number <= (this.#numbers[length - 1] as number)) this.#isSorted = false;
    this.#numbers.push(number);
    this.#things.push(thing);
    this.#size++;
  }
  get(number: number): Thing | undefined {
    const at = this.#placeOf(number);
    return at >= 0 && this.#numbers[at] === number ? this.#things[at] : undefined;
  }
  /** Returns the entry with the greatest key up to `number`. May return undefined if a closer entry has been deleted. */
  upTo(number: number): Thing | undefined {
    const at = this.#placeOf(number);
    return at < 0 ? undefined : this.#things[at];
  }
  delete(number: number): void {
    const at = this.#placeOf(number);
    if (at < 0 || this.#numbers[at] !== number || !this.#things[at]) return;
    this.#things[at] = undefined;
    this.#size--;
    while (this.#from < this.#things.length && !this.#things[this.#from]) this.#from++;
  }

  /** Binary search for the position of this key or, if it is absent, of the next lower key. */
  #placeOf(number: number): number {
    if (!this.#isSorted) this.#tidy();
    let low = this.#from;
    let high = this.#numbers.length;
    for (let at = low; low < high; at = (low + high) >>> 1) {
      const there = this.#numbers[at] as number;
      if (there === number) return at;
      if (there < number) low = at + 1;
      else high = at;
    }
    return low - 1;
  }

  #tidy(): void {
    const [numbers, things] = [this.#numbers, this.#things];
    const places: number[] = [];
    for (let at = this.#from; at < things.length; at++) if (things[at]) places.push(at);
    if (!this.#isSorted) places.sort((a, b) => (numbers[a] as number) - (numbers[b] as number));
    this.#numbers = places.map((at) => numbers[at] as number);
    this.#things = places.map((at) => things[at]);
    this.#from = 0;
    this.#isSorted = true;
  }
}
