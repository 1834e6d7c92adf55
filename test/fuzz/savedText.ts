/** A second implementation of api/parsing/text.ts, written only for clarity, to serve as an oracle. */

/** Throws if the bytes are not valid text. */
export function textOf(bytes: Buffer): string {
  const begin = bytes.toString('hex', 0, 4);
  const utf16 = begin.startsWith('fffe') ? 'utf-16le' : begin.startsWith('feff') ? 'utf-16be' : undefined;
  if (utf16) {
    const rest = bytes.toString('latin1', 2);
    const letters = rest.match(/[a-zA-Z0-9 ]/g)?.length ?? 0;
    if (rest.startsWith('\0\0') || (!rest.includes('\0') && letters > (3 / 4) * rest.length))
      throw new Error('not whole');
  } else if (!begin.startsWith('efbbbf') && isWide([...bytes])) throw new Error('UTF-16');
  return new TextDecoder(utf16 ?? 'utf-8', { fatal: true }).decode(bytes);
}

function isWide(bytes: readonly number[]): boolean {
  const isLow = (byte: number): boolean => byte <= 8;
  const places = bytes.length / 2;
  const isFull = (first: 0 | 1): boolean =>
    bytes.filter((byte, at) => at % 2 === first && isLow(byte)).length > places / 2;
  return places >= 2 && Number.isInteger(places) && bytes.slice(0, 4).some(isLow) && isFull(0) !== isFull(1);
}

/** Prepares a text for sending outside of JSON: adds a byte order mark if it would otherwise be decoded differently. */
export function asSent(text: string): string {
  try {
    if (textOf(Buffer.from(text)) === text) return text;
  } catch {}
  return `\ufeff${text}`;
}
