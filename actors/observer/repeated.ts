/**
 * A list of recent events in which each kind appears once, with a count and the time of its last occurrence. This keeps rare
 * events visible among those that happen fifty times per second.
 */
export class Repeated<Thing> {
  readonly #max: number;
  /** Ordered by last occurrence, newest last. */
  readonly #kinds = new Map<string, { readonly thing: Thing; times: number; wallMs: number; number: number }>();

  constructor(max: number) {
    this.#max = max;
  }

  add(kind: string, wallMs: number, number: number, make: () => Thing): void {
    const known = this.#kinds.get(kind) ?? { thing: make(), times: 0, wallMs, number };
    known.times++;
    known.wallMs = wallMs;
    known.number = number;
    this.#kinds.delete(kind);
    this.#kinds.set(kind, known);
    if (this.#kinds.size <= this.#max) return;
    for (const oldest of this.#kinds.keys()) {
      this.#kinds.delete(oldest);
      return;
    }
  }

  read(): (Thing & { readonly times: number; readonly wallMs: number; readonly number: number })[] {
    return [...this.#kinds.values()].map(({ thing, ...when }) => ({ ...thing, ...when }));
  }
}
