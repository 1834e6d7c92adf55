/**
 * Idempotency keys at the leader: the table of the committed log, and over it the keys that are on their way, from the
 * moment when a write is taken for a batch until its commit (PROTOCOL §8).
 *
 * A1. Of the writes with one key at most one is appended; the others join it, and are answered when it is committed.
 * A2. No key is taken for which the table would forget one too soon (R10c).
 * A3. A run is taken only where each of its keys is new and may be taken; else its messages are judged one by one (R10e).
 */
import type { Batch } from '../protocol/batch.ts';
import type { Index, NodeId } from '../protocol/epoch.ts';
import { type Span, spansOf } from '../protocol/keys.ts';
import type { EncodedWrite } from '../protocol/write.ts';
import type { Core } from './core.ts';
import type { Submission } from './submissions.ts';

export type KeyJudgement =
  | { readonly kind: 'new' | 'joined' | 'reused' | 'expired' | 'full' | 'divide' }
  /** Its write is committed; that batch begins there. */
  | { readonly kind: 'known'; readonly batch: Index };

export interface Joined {
  readonly submission: Submission;
  readonly batch: Index;
}

type Keyed = Pick<EncodedWrite, 'key' | 'run' | 'count'>;
/** Keys that a write holds while it is on its way. */
interface Claim extends Span {
  readonly write: Keyed;
  joined: readonly Submission[];
}
interface KeyedBatch {
  readonly begin: Index;
  readonly end: Index;
  readonly claims: readonly Claim[];
  readonly marks: number;
}

const nobody: readonly Submission[] = [];

export class KeyDesk {
  readonly #core: Pick<Core, 'keys' | 'keyRoom' | 'clock'>;
  /** By their stem, oldest first. */
  readonly #claims = new Map<string, Claim[]>();
  /** Appended and not committed, in order; and how many marks they will leave. */
  readonly #batches: KeyedBatch[] = [];
  #marks = 0;
  /** For the next batch: a mark each, as far as is known. */
  #taken: Claim[] = [];

  /** `uncommitted`: what the log holds above the commit when the office begins. */
  constructor(core: Pick<Core, 'keys' | 'keyRoom' | 'clock'>, uncommitted: readonly Batch[]) {
    this.#core = core;
    for (const batch of uncommitted.filter(({ hasKeys }) => hasKeys)) {
      for (const { write } of batch.writes()) {
        const keyed = { key: write.key, run: write.run, count: write.contents.length };
        this.#claim(keyed, spansIn(keyed));
      }
      this.appended(batch);
    }
  }

  /** What is to be done with a write; a new one holds its keys from now on. */
  judge(submission: Submission): KeyJudgement {
    const { write } = submission;
    if (!write.key && !write.run) return { kind: 'new' };
    const spans = spansIn(write);
    const obstacle = this.#obstacle(submission, spans);
    if (!obstacle) {
      this.#claim(write, spans);
      return { kind: 'new' };
    }
    if (write.run) return { kind: 'divide' };
    if ('kind' in obstacle) return obstacle;
    if (differs(obstacle.write, write)) return { kind: 'reused' };
    obstacle.joined = [...obstacle.joined, submission];
    return { kind: 'joined' };
  }

  #obstacle({ firstTry }: Submission, spans: readonly Span[]): Claim | KeyJudgement | null {
    const { keys, keyRoom, clock } = this.#core;
    for (const span of spans) {
      const claim = this.#claims.get(span.stem)?.find(({ from, to }) => from <= span.to && to >= span.from);
      if (claim) return claim;
      const batch = keys.findAny(span);
      if (batch > 0) return { kind: 'known', batch };
    }
    if (keys.mayHaveForgotten(firstTry)) return { kind: 'expired' };
    return keyRoom.isLeft(this.#marks + this.#taken.length + spans.length - 1, clock.now()) ? null : { kind: 'full' };
  }

  #claim(write: Keyed, spans: readonly Span[]): void {
    for (const { stem, from, to } of spans) {
      const claim = { stem, from, to, write, joined: nobody };
      const others = this.#claims.get(stem);
      if (others) others.push(claim);
      else this.#claims.set(stem, [claim]);
      this.#taken.push(claim);
    }
  }
  #release(claim: Claim): void {
    const all = this.#claims.get(claim.stem) ?? [];
    if (all.length > 1) all.splice(all.indexOf(claim), 1);
    else this.#claims.delete(claim.stem);
  }

  /** It holds all that was judged new since the last one. */
  appended(batch: Batch): void {
    if (this.#taken.length === 0) return;
    const marks = this.#core.keys.marksOf(batch).count;
    this.#batches.push({ begin: batch.baseIndex, end: batch.endIndex, claims: this.#taken, marks });
    this.#marks += marks;
    this.#taken = [];
  }

  /** Those that joined a write which is now committed. */
  committedTo(commit: Index): readonly Joined[] {
    const committed: Joined[] = [];
    let count = 0;
    for (const { begin, end, claims, marks } of this.#batches) {
      if (end > commit) break;
      count++;
      this.#marks -= marks;
      for (const claim of claims) {
        this.#release(claim);
        for (const submission of claim.joined) committed.push({ submission, batch: begin });
      }
    }
    this.#batches.splice(0, count);
    return committed;
  }

  /** A write that held keys goes before it was appended: those that had joined it stand for themselves again. */
  free({ write }: Submission): readonly Submission[] {
    const freed = this.#taken.filter((claim) => claim.write === write);
    this.#taken = this.#taken.filter((claim) => claim.write !== write);
    for (const claim of freed) this.#release(claim);
    return freed.flatMap(({ joined }) => joined);
  }

  /** What joined over a connection goes with it: it must not be appended later (R24). */
  dropFrom(origin: NodeId): void {
    for (const claim of [...this.#claims.values()].flat())
      claim.joined = claim.joined.filter((submission) => submission.origin !== origin);
  }

  /** Everybody who has joined another's write. */
  get waiting(): readonly Submission[] {
    return [...this.#claims.values()].flat().flatMap(({ joined }) => joined);
  }
}

function spansIn({ key, run }: Keyed): readonly Span[] {
  const keys = run ?? key?.key;
  return keys === undefined ? [] : spansOf(keys);
}

/** The same key names the same messages. Those of a run have no digests: they are compared once it is committed. */
const differs = (earlier: Keyed, { key, count }: Keyed): boolean =>
  earlier.key !== undefined && !(earlier.count === count && key?.bodyHash.equals(earlier.key.bodyHash));
