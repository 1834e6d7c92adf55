/**
 * Idempotency keys at the leader: the table of the committed log, and over it the keys that are on their way, from the
 * moment when a write is taken for a batch until its commit (PROTOCOL §8).
 *
 * A1. Of the writes with one key at most one is appended; the others join it, and are answered when it is committed.
 * A2. No key is taken for which the table would forget one too soon (R10c).
 */
import type { Batch } from '../protocol/batch.ts';
import type { Index, NodeId } from '../protocol/epoch.ts';
import type { KeyedWrite } from '../protocol/keyedWrites.ts';
import { keyedWrites } from '../protocol/telling.ts';
import type { Core } from './core.ts';
import type { Submission } from './submissions.ts';

export type KeyJudgement =
  | { readonly kind: 'new' | 'joined' | 'reused' | 'expired' | 'full' }
  /** Its write is committed; that batch begins there. */
  | { readonly kind: 'known'; readonly batch: Index };

export interface Joined {
  readonly submission: Submission;
  readonly batch: Index;
}

type UnderWay = Pick<KeyedWrite, 'bodyHash' | 'count'>;
interface KeyedBatch {
  readonly begin: Index;
  readonly end: Index;
  readonly keys: readonly string[];
  readonly marks: number;
}

export class KeyDesk {
  readonly #core: Pick<Core, 'keys' | 'keyRoom' | 'clock'>;
  readonly #underWay = new Map<string, UnderWay>();
  readonly #joined = new Map<string, Submission[]>();
  /** Appended and not committed, in order; and how many marks they will leave. */
  readonly #batches: KeyedBatch[] = [];
  #marks = 0;
  /** Keys for the next batch: a mark each, as far as is known. */
  #taken = 0;

  /** `uncommitted`: what the log holds above the commit when the office begins. */
  constructor(core: Pick<Core, 'keys' | 'keyRoom' | 'clock'>, uncommitted: readonly Batch[]) {
    this.#core = core;
    for (const batch of uncommitted) {
      const writes = keyedWrites(batch);
      for (const [key, write] of writes) this.#underWay.set(key, write);
      this.appended(batch, [...writes.keys()]);
    }
  }

  /** What is to be done with a write; a new one holds its key from now on. */
  judge(submission: Submission): KeyJudgement {
    const { write, firstTry } = submission;
    if (!write.key) return { kind: 'new' };
    const { key, bodyHash } = write.key;
    const { keys, keyRoom, clock } = this.#core;
    const underWay = this.#underWay.get(key);
    if (underWay) {
      if (!isSame(underWay, write)) return { kind: 'reused' };
      this.#joined.set(key, [...(this.#joined.get(key) ?? []), submission]);
      return { kind: 'joined' };
    }
    const batch = keys.find(key);
    if (batch > 0) return { kind: 'known', batch };
    if (keys.mayHaveForgotten(firstTry)) return { kind: 'expired' };
    if (!keyRoom.isLeft(this.#marks + this.#taken, clock.now())) return { kind: 'full' };
    this.#underWay.set(key, { bodyHash: bodyHash.toString('latin1'), count: write.count });
    this.#taken++;
    return { kind: 'new' };
  }

  /** A batch with these keys. */
  appended(batch: Batch, keys: readonly string[]): void {
    this.#taken = 0;
    if (keys.length === 0) return;
    const marks = this.#core.keys.marksOf(batch, keys).count;
    this.#batches.push({ begin: batch.baseIndex, end: batch.endIndex, keys, marks });
    this.#marks += marks;
  }

  /** Those that joined a write which is now committed. */
  committedTo(commit: Index): readonly Joined[] {
    const committed: Joined[] = [];
    let count = 0;
    for (const { begin, end, keys, marks } of this.#batches) {
      if (end > commit) break;
      count++;
      this.#marks -= marks;
      for (const key of keys) {
        this.#underWay.delete(key);
        if (this.#joined.size === 0) continue;
        for (const submission of this.#joined.get(key) ?? []) committed.push({ submission, batch: begin });
        this.#joined.delete(key);
      }
    }
    this.#batches.splice(0, count);
    return committed;
  }

  /** A write that held its key goes before it was appended: those that had joined it stand for themselves again. */
  free({ write }: Submission): readonly Submission[] {
    if (!write.key) return [];
    const { key } = write.key;
    const joined = this.#joined.get(key) ?? [];
    this.#underWay.delete(key);
    this.#joined.delete(key);
    return joined;
  }

  /** What joined over a connection goes with it: it must not be appended later (R24). */
  dropFrom(origin: NodeId): void {
    for (const [key, joined] of this.#joined)
      this.#joined.set(
        key,
        joined.filter((submission) => submission.origin !== origin),
      );
  }

  /** Everybody who has joined another's write. */
  get waiting(): readonly Submission[] {
    return [...this.#joined.values()].flat();
  }
}

/** The same key names the same messages. */
export const isSame = (earlier: UnderWay, { key, count }: Submission['write']): boolean =>
  earlier.count === count && earlier.bodyHash === key?.bodyHash.toString('latin1');
