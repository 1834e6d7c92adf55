/**
 * Decodes the stream writes in a batch, once at each node.
 *
 * A follower decodes them to check a batch, the table needs them when it is committed, and the index after that. So the first two keep
 * them, and the index releases them: they take several times as much memory as their batch.
 */
import type { Lamport } from '../epoch.ts';
import type { Write, WriteTag } from '../formats/write.ts';
import { type Operation, operationCodec } from './operations.ts';
import type { Step } from './steps.ts';

export interface LoggedWrite {
  readonly tag: WriteTag;
  /** The Lamport time of its first content. */
  readonly firstAt: Lamport;
  /** The steps as they are encoded. These are views of the batch. */
  readonly contents: readonly Buffer[];
  readonly steps: readonly Step<Operation>[];
}

/** The leader's own writes have the origin 0. This tag tells those for jobs and dead letters from timers, deadlines and expiries. */
export const followUpTag: WriteTag = { origin: 0, boot: 0, n: 1 };
export const isFollowUp = ({ origin, n }: WriteTag): boolean => origin === followUpTag.origin && n === followUpTag.n;

/** What is needed of a batch. The batches' own module uses this one to check them. */
interface Batch {
  writes(): Iterable<{ readonly write: Write; readonly firstLamport: Lamport }>;
}

const kept = new WeakMap<Batch, readonly LoggedWrite[]>();

export function loggedWriteOf({ tag, contents }: Write, firstAt: Lamport): LoggedWrite | 'malformed' {
  const steps = operationCodec.decode(contents);
  return steps === 'malformed' ? steps : { tag, firstAt, contents, steps };
}

export function keepWrites(batch: Batch, writes: readonly LoggedWrite[]): void {
  kept.set(batch, writes);
}
export function releaseWrites(batch: Batch): void {
  kept.delete(batch);
}

export function writesIn(batch: Batch): readonly LoggedWrite[] | 'malformed' {
  const known = kept.get(batch);
  if (known) return known;
  const writes: LoggedWrite[] = [];
  for (const { write, firstLamport } of batch.writes()) {
    const logged = loggedWriteOf(write, firstLamport);
    if (logged === 'malformed') return logged;
    writes.push(logged);
  }
  return writes;
}
