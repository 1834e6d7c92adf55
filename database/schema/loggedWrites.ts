/**
 * Decodes the stream writes in a batch, at most once at each node.
 *
 * The leader has them when it encodes a batch, and a follower decodes them to check it. The table needs them when it is committed, and
 * the index after that. So they are kept until the index releases them: they take several times as much memory as their batch.
 */
import type { Lamport } from '../../protocol/epoch.ts';
import { varintBytes } from '../../protocol/formats/bytes.ts';
import type { LiveStep } from '../../protocol/formats/compactedBatch.ts';
import type { Write, WriteTag } from '../../protocol/formats/write.ts';
import { isBulkOperation } from './bulkOperations.ts';
import { expand, stepOfJob } from './folding.ts';
import { type LoggedOperation, type Operation, operationCodec } from './operations.ts';
import { contentsIn, type Step } from './steps.ts';

/** What the leader has logged for a write and, if it has them at hand, the operations that this stands for. */
export interface Logged {
  readonly storedSteps: readonly Step<LoggedOperation>[];
  readonly steps?: readonly Step<Operation>[];
}

export class LoggedWrite {
  readonly tag: WriteTag;
  /** The Lamport time of its first content. */
  readonly firstAt: Lamport;
  /** Where its contents begin in the batch's bytes. Each content follows its length. */
  readonly contentsAt: number;
  /** Its steps as they stand in the log. Only the table and the index read these, because they may be bulk operations (R97). */
  readonly storedSteps: readonly Step<LoggedOperation>[];
  #steps: readonly Step<Operation>[] | undefined;

  constructor(tag: WriteTag, firstAt: Lamport, contentsAt: number, { storedSteps, steps }: Logged) {
    this.tag = tag;
    this.firstAt = firstAt;
    this.contentsAt = contentsAt;
    this.storedSteps = storedSteps;
    this.#steps = steps;
  }

  /** Its operations, with all bulk operations expanded. The getters below need not expand them. */
  get steps(): readonly Step<Operation>[] {
    this.#steps ??= expand(this.storedSteps, this.firstAt);
    return this.#steps;
  }
  get firstStep(): Step<Operation> {
    const first = this.storedSteps[0] as Step<LoggedOperation>;
    return isBulkOperation(first.head)
      ? stepOfJob(first.head, first.messages, this.firstAt, 0)
      : (first as Step<Operation>);
  }
  /** The number of messages that it appends to streams. */
  get messageCount(): number {
    let count = 0;
    for (const { head, messages } of this.storedSteps)
      if (head.kind === 'append') count += messages.length;
      else if (head.kind === 'addSlots' || head.kind === 'endSlots') count += head.keys.length;
    return count;
  }
}

/** The leader's own writes have the origin 0. This tag tells those for jobs, dead letters and expiries from timers and deadlines. */
export const followUpTag: WriteTag = { origin: 0, boot: 0, n: 1 };
export const isFollowUp = ({ origin, n }: WriteTag): boolean => origin === followUpTag.origin && n === followUpTag.n;

/** What is needed of a batch. The batches' own module uses this one to check them. */
interface Batch {
  readonly bytes: Buffer;
  writes(): Iterable<{ readonly write: Write; readonly firstLamport: Lamport }>;
}

const kept = new WeakMap<Batch, readonly LoggedWrite[]>();

/** The contents of the write must be views of `batch`. */
export function loggedWriteOf(batch: Buffer, { tag, contents }: Write, firstAt: Lamport): LoggedWrite | 'malformed' {
  const storedSteps = operationCodec.decode(contents);
  const [first] = contents;
  if (storedSteps === 'malformed' || !first) return 'malformed';
  return new LoggedWrite(tag, firstAt, first.byteOffset - batch.byteOffset - varintBytes(first.length), {
    storedSteps,
  });
}

const noTag: WriteTag = { origin: 0, boot: 0, n: 0 };
const kindsForReaders: ReadonlySet<LoggedOperation['kind']> = new Set([
  'append',
  'addSlots',
  'endSlots',
  'copy',
  'reply',
]);

/** Decodes a step of the compacted batch with these bytes, as if it were a whole write. No table may apply that (R134). */
export function loggedWriteOfStep(batch: Buffer, { at, count, contents }: LiveStep): LoggedWrite | 'malformed' {
  const storedSteps = operationCodec.decode(contentsIn(contents));
  const step = storedSteps !== 'malformed' && storedSteps.length === 1 ? storedSteps[0] : undefined;
  if (!step || !kindsForReaders.has(step.head.kind) || step.messages.length !== count - 1) return 'malformed';
  return new LoggedWrite(noTag, at, contents.byteOffset - batch.byteOffset, { storedSteps: [step] });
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
    const logged = loggedWriteOf(batch.bytes, write, firstLamport);
    if (logged === 'malformed') return logged;
    writes.push(logged);
  }
  return writes;
}
