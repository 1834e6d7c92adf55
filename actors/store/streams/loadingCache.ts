/** Keeps the values that were used last. Callers who miss the same key at the same time share one load. */
export class LoadingCache<Value> {
  readonly #capacity: number;
  /** The least recently used comes first. */
  readonly #values = new Map<string, Value>();
  readonly #waiting = new Map<string, ((value: Value | 'malformed') => void)[]>();
  #newestKey = '';

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** A load that yields 'malformed' is not kept. */
  get(
    key: string,
    load: (done: (value: Value | 'malformed') => void) => void,
    take: (value: Value | 'malformed') => void,
  ): void {
    const known = this.#values.get(key);
    if (known !== undefined) {
      if (key !== this.#newestKey) this.#keep(key, known);
      return take(known);
    }
    const waiting = this.#waiting.get(key);
    if (waiting) return void waiting.push(take);
    const all = [take];
    this.#waiting.set(key, all);
    load((value) => {
      this.#waiting.delete(key);
      if (value !== 'malformed') this.#keep(key, value);
      for (const each of all) each(value);
    });
  }

  forget(key: string): void {
    this.#values.delete(key);
  }

  clear(): void {
    this.#values.clear();
  }

  #keep(key: string, value: Value): void {
    this.#newestKey = key;
    this.#values.delete(key);
    this.#values.set(key, value);
    const [oldest = ''] = this.#values.keys();
    if (this.#values.size > this.#capacity) this.#values.delete(oldest);
  }
}
