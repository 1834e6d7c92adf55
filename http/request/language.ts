/** Chooses the language of a page by the `Accept-Language` header (RFC 9110 §12.5.4, RFC 4647 §3.4). Pure. */
import { rangeOf } from './accept.ts';

/** Returns the offered language that the reader prefers, or the first one if none is acceptable. */
export function languageOf<L extends string>(accept: string | undefined, offered: readonly [L, ...L[]]): L {
  let [best] = offered;
  let bestQuality = 0;
  for (const part of (accept ?? '').split(',', 50)) {
    const { type: range, quality } = rangeOf(part);
    // `es-MX` matches `es`, and `*` matches the first language offered.
    const found = range === '*' ? offered[0] : offered.find((one) => one === range.split('-', 1)[0]);
    if (found !== undefined && quality > bestQuality) [best, bestQuality] = [found, quality];
  }
  return best;
}
