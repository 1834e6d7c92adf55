/** Turns a message, as a node sends it, into the envelope that the library returns. */
import type { Envelope } from '../types.ts';

/** Outside JSON streams, nodes send `base64` instead of `value`. */
export function envelopeOf<V>({
  stream,
  offset,
  time,
  due,
  value: json,
  base64,
}: ReturnType<typeof JSON.parse>): Envelope<V> {
  const value = base64 ? Uint8Array.from(atob(base64), (char) => char.charCodeAt(0)) : json;
  if (due) return { stream, offset, time: new Date(time), due: new Date(due), value };
  return time ? { stream, offset, time: new Date(time), value } : { stream, offset, value };
}
