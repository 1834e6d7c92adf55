/**
 * Groups messages into writes. The boundaries must never change: a restore that is resumed, even by another release, repeats
 * its writes with the same idempotency keys.
 */
const messagesMax = 5_000;
const bytesMax = 1024 * 1024;

export class Pieces {
  #texts: string[] = [];
  #size = 0;

  /** Adds a message. If it does not fit in the current batch, returns that batch and starts a new one. */
  add(text: string): readonly string[] | undefined {
    const { length } = JSON.stringify(text);
    const isFull = this.#texts.length === messagesMax || (this.#texts.length > 0 && this.#size + length > bytesMax);
    const piece = isFull ? this.end() : undefined;
    this.#texts.push(text);
    this.#size += length;
    return piece;
  }

  /** Returns the current batch and starts a new one. */
  end(): readonly string[] {
    const piece = this.#texts;
    [this.#texts, this.#size] = [[], 0];
    return piece;
  }
}

/** Splits all of `texts` into batches. */
export function piecesOf(texts: Iterable<string>): (readonly string[])[] {
  const pieces = new Pieces();
  const found = [...texts].flatMap((text) => {
    const piece = pieces.add(text);
    return piece === undefined ? [] : [piece];
  });
  const rest = pieces.end();
  return rest.length === 0 ? found : [...found, rest];
}
