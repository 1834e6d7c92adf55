/**
 * What has become of a group's dead letters (R74). The letters themselves stay in `dead/GROUP`, and are named by their place there.
 *
 *   open --replay--> waits in a stream --acknowledged, or dead again as a new letter--> finished
 *   open --discard--> finished
 *
 * A letter is replayed under the leases of a stream: the one that it came from or, if that is gone, `dead/GROUP`.
 * Nothing here depends on another row, so it is right even at a node that knows only some streams (R49).
 *
 * Invariants: `taken` has only letters after `passed`, and the one right after it is not finished. `waiting` has exactly the taken
 * letters that are not finished, and `replaying` counts them.
 */
import { invariant } from '../../../protocol/logicalLog.ts';
import type { Point, Position } from '../../schema/groupRows.ts';
import { erasedLetter, type LettersRow, noStream, type TakenLetter } from '../../schema/letters.ts';
import { type StreamId, type StreamRow, unsettledBytesOf } from '../../schema/rows.ts';

export class Letters {
  /** The id of `dead/GROUP`, or 0 until a letter is taken. */
  stream: StreamId = 0;
  /** All letters up to here are finished. */
  passed: Point = { offset: 0, count: 0 };
  /** The number of letters that wait for their replay. */
  replaying = 0;
  /** The later letters that have been taken, by their count. */
  readonly taken = new Map<number, TakenLetter>();
  readonly waiting = new Map<StreamId, Set<TakenLetter>>();

  constructor(row?: Omit<LettersRow, 'group'>) {
    if (row) this.take(row);
  }

  get row(): Omit<LettersRow, 'group'> {
    return { stream: this.stream, passed: this.passed, taken: [...this.taken.values()] };
  }
  get finished(): number {
    return this.passed.count + this.taken.size - this.replaying;
  }
  countWaitingIn(stream: StreamId): number {
    return this.replaying === 0 ? 0 : (this.waiting.get(stream)?.size ?? 0);
  }
  isFinished(count: number): boolean {
    return count <= this.passed.count || this.taken.get(count)?.waitsIn === noStream;
  }
  isOpen(count: number): boolean {
    return count > this.passed.count && !this.taken.has(count);
  }
  /** The number of open letters in `dead/GROUP`, which has this row. */
  countOpenIn(dead: StreamRow | undefined): number {
    if (!dead || dead.isDeleted) return 0;
    if (dead.cut.count <= this.passed.count) return dead.count - this.passed.count - this.taken.size;
    return dead.count - dead.cut.count - [...this.taken.keys()].filter((count) => count > dead.cut.count).length;
  }
  /** The size of `dead/GROUP` without the stubs of finished letters. It lags until the leader has measured the stream (measuring.ts). */
  unfinishedBytesIn(dead: StreamRow | undefined): number {
    if (!dead || dead.isDeleted) return 0;
    const stubs = Math.max(0, this.finished - dead.cut.count);
    return Math.max(0, unsettledBytesOf(dead) - erasedLetter.length * stubs);
  }
  isReplaying({ offset, count }: Point): boolean {
    const letter = this.taken.get(count);
    return letter?.offset === offset && letter.waitsIn !== noStream;
  }
  /** A replayed letter goes before the stream's next message, unless that has begun its steps, or has failed and so holds the count of failures. */
  nextAt({ stream, failures, unchargedCrashes, hasCrashed, letter, wakeCount }: Position): Point | null {
    if (failures + unchargedCrashes > 0 || hasCrashed || wakeCount !== undefined) return letter;
    const [next] = this.waiting.get(stream) ?? [];
    return next ? { offset: next.offset, count: next.count } : null;
  }

  /** Returns the streams whose waiting letters have changed. A queue's letter can be taken again, which ends or moves its replay. */
  take({ stream, passed, taken }: Omit<LettersRow, 'group'>): StreamId[] {
    this.stream = stream;
    // Somebody may have truncated the stream beyond the finished letters.
    const gone = passed.count > this.passed.count ? this.row.taken.filter(({ count }) => count <= passed.count) : [];
    for (const { count } of taken) if (this.taken.has(count)) gone.push(this.taken.get(count) as TakenLetter);
    for (const letter of gone) this.#reopen(letter);
    if (passed.count > this.passed.count) this.passed = passed;
    for (const letter of taken) {
      this.taken.set(letter.count, letter);
      if (letter.waitsIn === noStream) continue;
      this.waiting.set(letter.waitsIn, (this.waiting.get(letter.waitsIn) ?? new Set<TakenLetter>()).add(letter));
      this.replaying++;
    }
    this.#pass();
    return [...gone, ...taken].map(({ waitsIn }) => waitsIn);
  }

  finish(point: Point): void {
    if (!this.isReplaying(point)) return;
    this.#reopen(this.taken.get(point.count) as TakenLetter);
    this.taken.set(point.count, { waitsIn: noStream, offset: point.offset, count: point.count });
    this.#pass();
  }

  /** The letters that wait in a deleted stream are open again. */
  reopenWaitingIn(stream: StreamId): void {
    for (const letter of this.waiting.get(stream) ?? []) this.#reopen(letter);
  }

  check(): void {
    const taken = [...this.taken.values()];
    const isAhead = taken.every(({ count }) => count > this.passed.count);
    invariant(isAhead, 'R74', 'a group has kept a letter that it has passed');
    invariant(!this.isFinished(this.passed.count + 1), 'R74', 'a group has not passed a finished letter');
    const unfinished = taken.filter(({ waitsIn }) => waitsIn !== noStream);
    const waiting = [...this.waiting.values()].reduce((sum, { size }) => sum + size, 0);
    const areWaiting = unfinished.every((letter) => this.waiting.get(letter.waitsIn)?.has(letter));
    invariant(areWaiting && waiting === unfinished.length, 'R74', 'the waiting letters are not the unfinished ones');
    invariant(this.replaying === waiting, 'R74', 'a group has miscounted the letters that it replays');
  }

  #reopen(letter: TakenLetter): void {
    const letters = this.waiting.get(letter.waitsIn);
    letters?.delete(letter);
    if (letters?.size === 0) this.waiting.delete(letter.waitsIn);
    this.taken.delete(letter.count);
    if (letters) this.replaying--;
  }
  #pass(): void {
    for (
      let next = this.taken.get(this.passed.count + 1);
      next?.waitsIn === noStream;
      next = this.taken.get(next.count + 1)
    ) {
      this.taken.delete(next.count);
      this.passed = { offset: next.offset, count: next.count };
    }
  }
}
