/** The batches that this leader has appended but not yet committed, with the replies to send when it does. */
import type { Index, NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { ForwardResult } from '../../../protocol/formats/frames.ts';
import type { Submission } from './submissions.ts';

/** A leader that has lost its majority stops appending at this much uncommitted data. */
const maxBytes = 16 * 1024 * 1024;
/** Beyond this, writes accumulate into larger batches, because a distant follower can take only so many frames per round trip. */
const maxBatches = 256;

export interface UncommittedBatch {
  readonly end: Index;
  readonly ticket: number;
  readonly bytes: number;
  readonly messages: number;
  readonly at: number;
  /** The nodes that received its writes from clients. */
  readonly origins: readonly NodeId[];
  readonly answers: readonly { readonly origin: NodeId; readonly boot: number; readonly result: ForwardResult }[];
}

export class Uncommitted {
  readonly #batches: UncommittedBatch[] = [];
  #bytes = 0;

  get batches(): readonly UncommittedBatch[] {
    return this.#batches;
  }
  get isFull(): boolean {
    return this.#bytes > maxBytes || this.#batches.length >= maxBatches;
  }

  add(
    batch: Batch,
    writes: readonly Submission[],
    { ticket, at, origins }: Pick<UncommittedBatch, 'ticket' | 'at' | 'origins'>,
  ): void {
    // The origin of a stream write reads its result from the log (R44).
    const answers = batch.type === 'data' ? answersTo(batch, writes) : [];
    const { endIndex: end, messageCount: messages, bytes } = batch;
    this.#batches.push({ end, ticket, bytes: bytes.length, messages, at, origins, answers });
    this.#bytes += bytes.length;
  }

  /** Removes and returns the batches up to the commit index. */
  takeUpTo(commit: Index): readonly UncommittedBatch[] {
    const next = this.#batches.findIndex(({ end }) => end > commit);
    const committed = this.#batches.splice(0, next < 0 ? this.#batches.length : next);
    for (const { bytes } of committed) this.#bytes -= bytes;
    return committed;
  }
}

function answersTo(batch: Batch, writes: readonly Submission[]): UncommittedBatch['answers'] {
  let { firstId, baseLamport: firstLamport } = batch;
  return writes.map(({ origin, write: { tag, count } }) => {
    const result = { n: tag.n, firstId, firstLamport, earlier: null };
    firstId += count;
    firstLamport += count;
    return { origin, boot: tag.boot, result };
  });
}
