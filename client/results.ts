/** Joins the results of a lease by stream, so that they go into the one write that acknowledges it. */
import { type EncodedAppend, encodeAppend } from './streamCalls.ts';
import type { Append } from './types.ts';
import { byteLength } from './write.ts';

/** A write has at most 4 MiB. This leaves room for the receipt and for an error text, whose characters can take six bytes each. */
const maxBytes = 4 * 1024 * 1024 - 2_048;
const maxStreams = 100;
/** A write has at most 10,000 messages and operations. Each stream is an operation, and so is the acknowledgement. */
const maxCount = 9_999;

export class Results {
  readonly #appends: (Append & EncodedAppend)[] = [];
  /** Whether each stream gets bytes or JSON. */
  readonly #isBinary = new Map<string, boolean>();
  #bytes = 0;
  #count = 0;

  /** Adds all results of one message. If they do not fit, it adds none and returns false, and must not be called again. */
  add(appends: readonly Append[]): boolean {
    const isEmpty = ({ values, expected }: Append): boolean => values?.length === 0 && expected === undefined;
    const encoded = appends
      .filter((append) => !isEmpty(append))
      .map((append) => ({ ...append, ...encodeAppend(append) }));
    for (const { stream, expected, values, head, items } of encoded) {
      const isBinary = values[0] instanceof Uint8Array;
      const isNew = !this.#isBinary.has(stream);
      // A node checks `expected` once for the joined values, so it cannot apply to the later ones.
      if (!isNew && (this.#isBinary.get(stream) !== isBinary || expected !== undefined)) return false;
      this.#isBinary.set(stream, isBinary);
      this.#count += items.length + Number(isNew);
      this.#bytes += byteLength(isNew ? `${head}${items}]},` : `,${items}`);
    }
    if (this.#bytes > maxBytes || this.#count > maxCount || this.#isBinary.size > maxStreams) return false;
    this.#appends.push(...encoded);
    return true;
  }

  /** One append for each stream. The first result for a stream decides `expected` and `keep`. */
  joined(): EncodedAppend[] {
    const byStream = new Map<string, EncodedAppend>();
    for (const append of this.#appends) {
      const first = byStream.get(append.stream);
      if (first) first.items.push(...append.items);
      else byStream.set(append.stream, { ...append, items: [...append.items] });
    }
    return [...byStream.values()];
  }
}
