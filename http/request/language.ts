/** Chooses the language of a page by the `Accept-Language` header (RFC 9110 §12.5.4, RFC 4647 §3.4). Pure. */

/** Returns the offered language that the reader prefers, or the first one if none is acceptable. */
export function languageOf<L extends string>(accept: string | undefined, offered: readonly [L, ...L[]]): L {
  let [best] = offered;
  let bestQuality = 0;
  for (const part of (accept ?? '').split(',', 50)) {
    const [range = '', ...parameters] = part.split(';').map((word) => word.trim().toLowerCase());
    // `es-MX` matches `es`, and `*` matches the first language offered.
    const found = range === '*' ? offered[0] : offered.find((one) => one === range.split('-', 1)[0]);
    const q = parameters.find((parameter) => parameter.startsWith('q='));
    const quality = q === undefined ? 1 : Number(q.slice(2));
    if (found !== undefined && quality > bestQuality && quality <= 1) [best, bestQuality] = [found, quality];
  }
  return best;
}
