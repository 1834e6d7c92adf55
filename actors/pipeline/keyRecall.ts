/**
 * What a key had brought when it came first: the table only knows in which batch that stands, the log has the rest.
 *
 * A1. Each batch is read and decoded once for all that ask at the same time, as the frames of a session do that goes on.
 */
import type { Batch } from '../protocol/batch.ts';
import type { Epoch, Index } from '../protocol/epoch.ts';
import { finderIn, type KeyedWrite } from '../protocol/keyedWrites.ts';
import { keyedWrites } from '../protocol/telling.ts';
import { tell } from '../system.ts';
import type { Core } from './core.ts';
import type { Submission } from './submissions.ts';

type Finder = ReturnType<typeof finderIn>;

/** Sessions that go on at the same time, each in a batch of its own. */
const rememberedBatches = 16;

export class KeyRecall {
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #found: (submission: Submission, earlier: KeyedWrite | undefined) => void;
  /** By where their batch begins; the one that was needed last is the last one. */
  readonly #batches = new Map<Index, Finder>();
  readonly #waiting = new Map<Index, Submission[]>();

  constructor(core: Core, epoch: Epoch, answer: (submission: Submission, earlier: KeyedWrite | undefined) => void) {
    this.#core = core;
    this.#epoch = epoch;
    this.#found = answer;
  }

  /** Who waits for a batch that is being read. */
  get waiting(): readonly Submission[] {
    return [...this.#waiting.values()].flat();
  }

  /** Answers at once, or when the batch that begins there has been read, or the entry that tells of it. */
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
    if (!found) return; // The disk has failed, and with it the node.
    const find = finderOf(found);
    this.#keep(batch, find);
    for (const submission of waiting) this.#answer(submission, find);
  }

  #inMemory(batch: Index): Finder | undefined {
    const found = this.#core.log.batchesAfter(batch - 1, 1);
    return found === 'cold' || !found[0] ? undefined : finderOf(found[0]);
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

function finderOf(batch: Batch): Finder {
  const { told } = batch;
  return finderIn(told ? new Map(told.batches.flatMap(({ writes }) => [...writes])) : keyedWrites(batch));
}
