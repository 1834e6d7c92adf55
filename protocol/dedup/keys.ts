/**
 * Idempotency keys. A write has either one key or a run of keys. In a run each message has its own key: `session:first`,
 * `session:first + 1` and so on (R10e).
 *
 * Keys are looked up by span. Keys that differ only in their last two digits share a stem, and the digits give their place in it.
 *
 * A run covers exactly the places that its keys would cover individually.
 */
import { hash } from 'node:crypto';
import type { ByteReader, ByteWriter } from '../formats/bytes.ts';

export const maxKeyBytes = 128;
export const bodyHashBytes = 16;
/** Limited because a leader may have to split a whole run into single writes in one step. */
export const maxKeysInRun = 1_000;

export interface KeyRun {
  readonly session: string;
  readonly first: number;
  readonly count: number;
}
export type Keys = string | KeyRun;

/** The key of message `i` in a run. */
export const keyIn = ({ session, first }: Pick<KeyRun, 'session' | 'first'>, i: number): string =>
  `${session}:${first + i}`;

/** The index of the run's message that has this key, or -1 if there is none. */
export function indexIn(run: KeyRun, key: string): number {
  const i = Number(key.slice(run.session.length + 1)) - run.first;
  return Number.isInteger(i) && i >= 0 && i < run.count && keyIn(run, i) === key ? i : -1;
}

export function isRun(run: KeyRun): boolean {
  const { first, count } = run;
  if (first < 0 || count < 1 || count > maxKeysInRun || !Number.isSafeInteger(first + count)) return false;
  return Buffer.byteLength(keyIn(run, count - 1)) <= maxKeyBytes;
}
export const writeRun = (out: ByteWriter, { session, first, count }: KeyRun): ByteWriter =>
  out.text(session).varint(first).varint(count);
/** Check `from.ok` for errors. */
export function readRun(from: ByteReader): KeyRun {
  const run = { session: from.text(maxKeyBytes), first: from.varint(), count: from.varint() };
  if (!isRun(run)) from.fail();
  return run;
}

/** A key's place is 0 to 99 if it ends in two digits, 100 to 109 if in one, and 110 if in none. The stem precedes the digits. */
export interface Span {
  readonly stem: string;
  readonly from: number;
  readonly to: number;
}

export function spansOf(keys: Keys): readonly Span[] {
  if (typeof keys === 'string') return [spanOf(keys)];
  const spans: Span[] = [];
  for (let i = 0; i < keys.count;) {
    const { stem, from } = spanOf(keyIn(keys, i));
    const length = Math.min(keys.count - i, (from < 100 ? 100 : 110) - from);
    spans.push({ stem, from, to: from + length - 1 });
    i += length;
  }
  return spans;
}
export function spanOf(key: string): Span {
  const ones = digitAt(key, key.length - 1);
  if (ones < 0) return { stem: key, from: 110, to: 110 };
  const tens = digitAt(key, key.length - 2);
  const place = tens < 0 ? 100 + ones : tens * 10 + ones;
  return { stem: key.slice(0, tens < 0 ? -1 : -2), from: place, to: place };
}
function digitAt(key: string, at: number): number {
  const digit = key.charCodeAt(at) - 48;
  return digit >= 0 && digit <= 9 ? digit : -1;
}

/** Hashes the messages rather than the request body, so that a retry may encode the same message differently. */
export function bodyHashOf(contents: readonly Buffer[]): Buffer {
  const body = Buffer.allocUnsafe(contents.reduce((sum, { length }) => sum + 4 + length, 0));
  let at = 0;
  for (const content of contents) {
    at = body.writeUInt32BE(content.length, at);
    body.set(content, at);
    at += content.length;
  }
  // Hash in one call and go through a string. A Hash object and an unpooled buffer would cost more than the digest itself.
  return Buffer.from(hash('sha256', body, 'binary').slice(0, bodyHashBytes), 'latin1');
}
