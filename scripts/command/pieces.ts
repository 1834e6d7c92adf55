/**
 * Groups messages into writes. The boundaries must never change: a restore that is resumed, even by another release, repeats
 * its writes with the same idempotency keys.
 */
const messagesMax = 5_000;
const bytesMax = 1024 * 1024;

export class Pieces {
  #texts: string[] = [];
  #size = 0;

  /** The piece before this message, once that is full. */
  add(text: string): readonly string[] | undefined {
    const { length } = JSON.stringify(text);
    const isFull = this.#texts.length === messagesMax || (this.#texts.length > 0 && this.#size + length > bytesMax);
    const piece = isFull ? this.end() : undefined;
    this.#texts.push(text);
    this.#size += length;
    return piece;
  }

  /** What is left. */
  end(): readonly string[] {
    const piece = this.#texts;
    [this.#texts, this.#size] = [[], 0];
    return piece;
  }
}

/** All of them at once. */
export function piecesOf(texts: Iterable<string>): (readonly string[])[] {
  const pieces = new Pieces();
  const found = [...texts].flatMap((text) => {
    const piece = pieces.add(text);
    return piece === undefined ? [] : [piece];
  });
  const rest = pieces.end();
  return rest.length === 0 ? found : [...found, rest];
}
