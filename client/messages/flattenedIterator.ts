/**
 * Flattens an async generator of arrays into an iterator of items. A buffered item costs only the await of `for await` itself.
 */
export class FlattenedIterator<Piece, Item> implements AsyncIterableIterator<Item> {
  readonly #pieces: AsyncGenerator<readonly Piece[]>;
  readonly #made: (piece: Piece) => Item;
  readonly #ended: AbortController;
  #some: readonly Piece[] = [];
  #at = 0;
  #isDone = false;
  #coming: Promise<void> | undefined;

  /** Once `ended` aborts, buffered items are dropped and `pieces` must stop waiting. `return()` aborts it too. */
  constructor(pieces: AsyncGenerator<readonly Piece[]>, made: (piece: Piece) => Item, ended: AbortController) {
    this.#pieces = pieces;
    this.#made = made;
    this.#ended = ended;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
  next(): Promise<IteratorResult<Item>> {
    if (this.#isDone) return Promise.resolve({ done: true, value: undefined });
    if (this.#at < this.#some.length && !this.#ended.signal.aborted)
      return Promise.resolve({ done: false, value: this.#made(this.#some[this.#at++] as Piece) });
    this.#coming ??= this.#come();
    return this.#coming.then(() => this.next());
  }
  async return(): Promise<IteratorResult<Item>> {
    this.#isDone = true;
    this.#ended.abort(); // A generator would take the return only after a pending next().
    await this.#pieces.return(undefined);
    return { done: true, value: undefined };
  }

  async #come(): Promise<void> {
    try {
      const next = await this.#pieces.next();
      [this.#some, this.#at] = [next.value ?? [], 0];
      this.#isDone ||= next.done === true;
    } finally {
      this.#coming = undefined;
    }
  }
}
