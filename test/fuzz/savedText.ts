/** What a node makes of the bytes of a text. This is the oracle for api/parsing/text.ts. */

/** Throws if the bytes are not UTF-8. Drops a leading byte order mark. */
export const decodeUtf8 = (bytes: Buffer): string => new TextDecoder('utf-8', { fatal: true }).decode(bytes);

/**
 * Prepares a text for sending outside of JSON, where a node drops one leading byte order mark. Without a mark, it refuses a text
 * whose first bytes look like UTF-16.
 */
export function asSent(text: string): string {
  const needsMark = text.startsWith('\ufeff') || Buffer.from(text).subarray(0, 2).includes(0);
  return needsMark ? `\ufeff${text}` : text;
}
