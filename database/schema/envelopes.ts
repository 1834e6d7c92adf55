/** The text form of a message with its stream, offset and time. Clients get it, and dead letters store it. */
import type { Lamport } from '../../protocol/epoch.ts';
import { mediaTypeOf, type StreamRow } from './rows.ts';

export interface Envelope {
  /** The stream that is being read, even if it has inherited the message. */
  readonly row: StreamRow;
  readonly offset: Lamport;
  readonly value: Buffer;
  readonly time: number;
  readonly due?: number | undefined;
}

/** Clients compare offsets as text, so the Lamport time is padded to a fixed width. */
const digits = 16;
const suffix = `_${'0'.repeat(digits)}`;

export const offsetText = (offset: Lamport): string => String(offset).padStart(digits, '0') + suffix;

/** Returns undefined unless the text has the form of `offsetText`. Requests encode `offset + 1`, which must be a safe integer. */
export function parseOffset(text: string): Lamport | undefined {
  const offset = /^\d{16}_0{16}$/.test(text) ? Number(text.slice(0, digits)) : Number.NaN;
  return Number.isSafeInteger(offset + 1) ? offset : undefined;
}

/** The messages of a write share their time, and formatting it takes longer than the rest of an envelope. */
let last = { ms: 0, text: new Date(0).toISOString() };
export function timeText(ms: number): string {
  if (ms !== last.ms) last = { ms, text: new Date(ms).toISOString() };
  return last.text;
}

const jsonType = 'application/json';
export const isJson = (contentType: string): boolean =>
  contentType === jsonType || mediaTypeOf(contentType) === jsonType;

/** The members of a message's envelope as JSON, without the braces around them. */
export function envelopeFieldsOf({ row, offset, time, due, value }: Envelope): string {
  const content = isJson(row.settings.contentType) ? `"value":${value}` : `"base64":"${value.toString('base64')}"`;
  return `"stream":${JSON.stringify(row.name)},"offset":"${offsetText(offset)}",${time > 0 ? `"time":"${timeText(time)}",` : ''}${due ? `"due":"${timeText(due)}",` : ''}${content}`;
}
