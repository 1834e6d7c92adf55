/** What a node makes of the bytes of a text. This is the oracle for api/parsing/text.ts. */

/** Throws if the bytes are not UTF-8. Drops a leading byte order mark. */
export const decodeUtf8 = (bytes: Buffer): string => new TextDecoder('utf-8', { fatal: true }).decode(bytes);

/** Prepares a text for sending outside of JSON, where a node drops one leading byte order mark. */
export const asSent = (text: string): string => (text.startsWith('\ufeff') ? `\ufeff${text}` : text);
