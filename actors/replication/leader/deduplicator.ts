/**
 * Deduplication at the leader (PROTOCOL §8). The key table covers the committed log. This class adds the idempotency keys in
 * flight, from the moment a write is selected for a batch until it is committed.
 *
 * - At most one write per key is appended. Duplicates join that write, and are answered when it is committed.
 * - A new key is refused if storing it would make the table forget another key too early (R10c).
 * - A run is accepted whole only if all its keys are new and fit. Otherwise it is split and checked write by write (R10e).
 */

import { type Span, spansOf } from '../../../protocol/dedup/keys.ts';
import type { Index, NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { EncodedWrite } from '../../../protocol/formats/write.ts';
import type { Core } from '../core.ts';
import type { Submission } from './submissions.ts';

export type KeyJudgement =
  | { readonly kind: 'new' | 'joined' | 'reused' | 'expired' | 'full' | 'divide' }
  /** The key's write is already committed, in the batch that starts at this index. */
  | { readonly kind: 'known'; readonly batch: Index };

export interface Joined {
  readonly submission: Submission;
  readonly batch: Index;
}

type Keyed = Pick<EncodedWrite, 'key' | 'run' | 'count' | 'isStreams'>;
/** The keys that a write has reserved while it is in flight. */
interface Reservation extends Span {
  readonly write: Keyed;
  joined: readonly Submission[];
}
interface KeyedBatch {
  readonly begin: Index;
  readonly end: Index;
  readonly reservations: readonly Reservation[];
  readonly marks: number;
}

const nobody: readonly Submission[] = [];

export class Deduplicator {
  readonly #core: Pick<Core, 'keys' | 'keyAge' | 'keyRoom' | 'clock'>;
  /** The reservations by key stem, oldest first. */
  readonly #reservations = new Map<string, Reservation[]>();
  /** The uncommitted batches with keys, in order, and the number of key digests that they will add to the table. */
  readonly #batches: KeyedBatch[] = [];
  #marks = 0;
  /** The reservations for the next batch. Each is estimated to add one digest. */
  #taken: Reservation[] = [];

  /** `uncommitted` holds the batches after the commit index at the time when this node becomes leader. */
  constructor(core: Pick<Core, 'keys' | 'keyAge' | 'keyRoom' | 'clock'>, uncommitted: readonly Batch[]) {
    this.#core = core;
    for (const batch of uncommitted.filter(({ hasKeys }) => hasKeys)) {
      for (const { write } of batch.writes()) {
        const keyed = {
          key: write.key,
          run: write.run,
          count: write.contents.length,
          ...(batch.type === 'streams' && { isStreams: true as const }),
        };
        this.#reserve(keyed, spansIn(keyed));
      }
      this.appended(batch);
    }
  }

  /** Decides what to do with a write. If the write is new, this reserves its keys. */
  judge(submission: Submission): KeyJudgement {
    const { write } = submission;
    if (!write.key && !write.run) return { kind: 'new' };
    const spans = spansIn(write);
    const obstacle = this.#obstacle(submission, spans);
    if (!obstacle) {
      this.#reserve(write, spans);
      return { kind: 'new' };
    }
    if (write.run) return { kind: 'divide' };
    if ('kind' in obstacle) return obstacle;
    if (differs(obstacle.write, write)) return { kind: 'reused' };
    obstacle.joined = [...obstacle.joined, submission];
    return { kind: 'joined' };
  }

  #obstacle({ firstTry }: Submission, spans: readonly Span[]): Reservation | KeyJudgement | null {
    const { keys, keyAge, keyRoom, clock } = this.#core;
    for (const span of spans) {
      const reservation = this.#reservations.get(span.stem)?.find(({ from, to }) => from <= span.to && to >= span.from);
      if (reservation) return reservation;
      const batch = keys.findAny(span);
      if (batch > 0) return { kind: 'known', batch };
      const dropped = keys.findDropped(span);
      if (dropped > 0 && dropped > keyAge.oldTo(clock.now()).index) return { kind: 'expired' };
    }
    if (keys.mayHaveForgotten(firstTry, spans[0]?.stem)) return { kind: 'expired' };
    return keyRoom.isLeft(this.#marks + this.#taken.length + spans.length - 1, clock.now()) ? null : { kind: 'full' };
  }

  #reserve(write: Keyed, spans: readonly Span[]): void {
    for (const { stem, from, to } of spans) {
      const reservation = { stem, from, to, write, joined: nobody };
      const others = this.#reservations.get(stem);
      if (others) others.push(reservation);
      else this.#reservations.set(stem, [reservation]);
      this.#taken.push(reservation);
    }
  }
  #release(reservation: Reservation): void {
    const all = this.#reservations.get(reservation.stem) ?? [];
    if (all.length > 1) all.splice(all.indexOf(reservation), 1);
    else this.#reservations.delete(reservation.stem);
  }

  /** The batch must hold all writes that were found to be new since the previous batch. */
  appended(batch: Batch): void {
    if (this.#taken.length === 0) return;
    const marks = this.#core.keys.marksOf(batch).count;
    this.#batches.push({ begin: batch.baseIndex, end: batch.endIndex, reservations: this.#taken, marks });
    this.#marks += marks;
    this.#taken = [];
  }

  /** Releases the reservations up to the commit index, and returns the duplicates that were waiting for those writes. */
  committedTo(commit: Index): readonly Joined[] {
    const committed: Joined[] = [];
    let count = 0;
    for (const { begin, end, reservations, marks } of this.#batches) {
      if (end > commit) break;
      count++;
      this.#marks -= marks;
      for (const reservation of reservations) {
        this.#release(reservation);
        for (const submission of reservation.joined) committed.push({ submission, batch: begin });
      }
    }
    this.#batches.splice(0, count);
    return committed;
  }

  /** Releases the keys of a write that was dropped before being appended. Returns its duplicates, which must be checked again. */
  free({ write }: Submission): readonly Submission[] {
    const freed = this.#taken.filter((reservation) => reservation.write === write);
    this.#taken = this.#taken.filter((reservation) => reservation.write !== write);
    for (const reservation of freed) this.#release(reservation);
    return freed.flatMap(({ joined }) => joined);
  }

  /** Drops the duplicates that came over a closed connection, because they must not be appended later (R24). */
  dropFrom(origin: NodeId): void {
    for (const reservation of [...this.#reservations.values()].flat())
      reservation.joined = reservation.joined.filter((submission) => submission.origin !== origin);
  }

  /** All duplicates that are waiting for their original to commit. */
  get waiting(): readonly Submission[] {
    return [...this.#reservations.values()].flat().flatMap(({ joined }) => joined);
  }
}

function spansIn({ key, run }: Keyed): readonly Span[] {
  const keys = run ?? key?.key;
  return keys === undefined ? [] : spansOf(keys);
}

/** Whether a key is being reused for other messages. A run has no body hashes, so it is compared only after it is committed. */
const differs = (earlier: Keyed, { key, count, isStreams }: Keyed): boolean =>
  earlier.isStreams !== isStreams ||
  (earlier.key !== undefined &&
    !((isStreams || earlier.count === count) && key?.bodyHash.equals(earlier.key.bodyHash)));
