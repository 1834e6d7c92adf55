/**
 * Looks up the original write for a duplicate idempotency key. The key table knows only which batch holds the write, so the
 * rest is read from the log.
 *
 * A batch is read and decoded once for all concurrent lookups. That matters when a session resumes and resends many writes.
 */

import { keyRecordsOf } from '../../../protocol/dedup/keyCheckpoint.ts';
import { finderIn, type KeyedWrite } from '../../../protocol/dedup/keyedWrites.ts';
import type { Epoch, Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { tell } from '../../runtime/system.ts';
import type { Core } from '../core.ts';
import type { Submission } from './submissions.ts';

type Finder = ReturnType<typeof finderIn>;

/** The cache size: enough for this many sessions that resume at once, each from a different batch. */
const rememberedBatches = 16;

export class DuplicateLookup {
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #found: (submission: Submission, earlier: KeyedWrite | undefined) => void;
  /** An LRU cache of decoded batches by first index, with the most recently used last. */
  readonly #batches = new Map<Index, Finder>();
  readonly #waiting = new Map<Index, Submission[]>();

  constructor(core: Core, epoch: Epoch, answer: (submission: Submission, earlier: KeyedWrite | undefined) => void) {
    this.#core = core;
    this.#epoch = epoch;
    this.#found = answer;
  }

  /** The writes that are waiting for a batch to be read. */
  get waiting(): readonly Submission[] {
    return [...this.#waiting.values()].flat();
  }

  /**
   * Answers from the batch that starts at `first` or, if that is gone, from its key record or checkpoint. This may need a disk read.
   */
  ask(submission: Submission, first: Index): void {
    const batch = this.#core.keys.placeOf(first);
    const waiting = this.#waiting.get(batch);
    if (waiting) {
      waiting.push(submission);
      return;
    }
    const find = this.#batches.get(batch) ?? this.#inMemory(batch);
    if (find) {
      this.#keep(batch, find);
      return this.#answer(submission, find);
    }
    this.#waiting.set(batch, [submission]);
    const epoch = this.#epoch;
    const { scope, self: peer } = this.#core;
    const after = batch - 1;
    tell(scope, 'writer', {
      type: 'log.read',
      after,
      maxBytes: 1,
      reply: (batches) =>
        tell(scope, 'pipeline', { type: 'log.read-back', peer, purpose: 'key', epoch, after, batches }),
    });
  }

  readBack(batch: Index, [found]: readonly Batch[]): void {
    const waiting = this.#waiting.get(batch) ?? [];
    this.#waiting.delete(batch);
    if (!found) return; // The batch has been deleted, so the outcome stays unknown.
    const find = finderOf(found, batch);
    this.#keep(batch, find);
    for (const submission of waiting) this.#answer(submission, find);
  }

  #inMemory(batch: Index): Finder | undefined {
    const found = this.#core.log.batchesAfter(batch - 1, 1);
    return found === 'cold' || !found[0] ? undefined : finderOf(found[0], batch);
  }

  #keep(batch: Index, find: Finder): void {
    this.#batches.delete(batch);
    this.#batches.set(batch, find);
    const [oldest] = this.#batches.keys();
    if (this.#batches.size > rememberedBatches && oldest !== undefined) this.#batches.delete(oldest);
  }

  #answer(submission: Submission, find: Finder): void {
    this.#found(submission, find(submission.write.key?.key ?? ''));
  }
}

/** `batch` holds the index `first`. If it is compacted, it stands for other batches too, which may have had the same key. */
function finderOf(batch: Batch, first: Index): Finder {
  const records = batch.told?.batches ?? keyRecordsOf(batch).filter(({ baseIndex }) => baseIndex === first);
  return finderIn(new Map(records.flatMap(({ writes }) => [...writes])));
}
