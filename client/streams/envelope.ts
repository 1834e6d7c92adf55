/** Turns a message, as a node sends it, into the envelope that the library returns. */
import type { Envelope } from '../types.ts';

/** The messages of a write share their time, and parsing it takes longer than the rest of an envelope. */
let last = { text: '', ms: Number.NaN };
function dateOf(text: string): Date {
  if (text !== last.text) last = { text, ms: new Date(text).getTime() };
  return new Date(last.ms);
}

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
  if (due) return { stream, offset, time: dateOf(time), due: new Date(due), value };
  return time ? { stream, offset, time: dateOf(time), value } : { stream, offset, value };
}
