/**
 * What has become of a group's dead letters (R74). The letters themselves stay in `dead/GROUP`, and are named by their place there.
 *
 *   open --replay--> waits in a lane --acknowledged, or dead again as a new letter--> finished
 *   open --discard--> finished
 *
 * A letter's *lane* is the stream under whose leases it is replayed: the one that it came from or, if that is gone, `dead/GROUP`.
 * Nothing here depends on another row, so it is right even at a node that knows only some streams (R49).
 */
import type { ByteReader, ByteWriter } from '../formats/bytes.ts';
import { readList, type StreamId, writeList } from '../streams/rows.ts';
import { type GroupId, type Point, readPoint, writePoint } from './rows.ts';

/** A letter that is no longer open. A finished one has no lane. */
export interface TakenLetter extends Point {
  readonly lane: StreamId;
}
export const noLane = 0;

/** Some letters of the stream with this id. */
export interface TakenLetters {
  readonly group: GroupId;
  readonly stream: StreamId;
  readonly taken: readonly TakenLetter[];
}
export interface LettersRow extends TakenLetters {
  readonly passed: Point;
}

export class Letters {
  /** The id of `dead/GROUP`, or 0 until a letter is taken. */
  stream: StreamId = 0;
  /** All letters up to here are finished. */
  passed: Point = { offset: 0, count: 0 };
  /** The number of letters that wait in lanes. */
  replaying = 0;
  /** The later letters that have been taken, by their count. */
  readonly taken = new Map<number, TakenLetter>();
  readonly lanes = new Map<StreamId, Set<TakenLetter>>();

  isOpen(count: number): boolean {
    return count > this.passed.count && !this.taken.has(count);
  }
  isReplaying({ offset, count }: Point): boolean {
    const letter = this.taken.get(count);
    return letter?.offset === offset && letter.lane !== noLane;
  }

  take({ stream, taken }: TakenLetters): void {
    this.stream = stream;
    for (const letter of taken) {
      this.taken.set(letter.count, letter);
      if (letter.lane === noLane) continue;
      this.lanes.set(letter.lane, (this.lanes.get(letter.lane) ?? new Set<TakenLetter>()).add(letter));
      this.replaying++;
    }
    this.#pass();
  }

  finish(point: Point): void {
    if (!this.isReplaying(point)) return;
    this.#reopen(this.taken.get(point.count) as TakenLetter);
    this.taken.set(point.count, { lane: noLane, offset: point.offset, count: point.count });
    this.#pass();
  }

  /** The letters that wait in a deleted stream are open again. */
  closeLane(stream: StreamId): void {
    for (const letter of this.lanes.get(stream) ?? []) this.#reopen(letter);
  }

  #reopen(letter: TakenLetter): void {
    const lane = this.lanes.get(letter.lane);
    lane?.delete(letter);
    if (lane?.size === 0) this.lanes.delete(letter.lane);
    this.taken.delete(letter.count);
    this.replaying--;
  }
  #pass(): void {
    for (
      let next = this.taken.get(this.passed.count + 1);
      next?.lane === noLane;
      next = this.taken.get(next.count + 1)
    ) {
      this.taken.delete(next.count);
      this.passed = { offset: next.offset, count: next.count };
    }
  }
}

// ------------------------------------------------------------------------------------------------------- encoding

export function writeTakenLetters(out: ByteWriter, { group, stream, taken }: TakenLetters): void {
  writeList(out.varint(group).varint(stream), taken, (_, letter) => writePoint(out.varint(letter.lane), letter));
}
export const readTakenLetters = (from: ByteReader): TakenLetters => ({
  group: from.varint(),
  stream: from.varint(),
  taken: readList(from, () => ({ lane: from.varint(), offset: from.varint(), count: from.varint() })),
});

export function writeLettersRow(out: ByteWriter, row: LettersRow): void {
  writePoint(out, row.passed);
  writeTakenLetters(out, row);
}
export const readLettersRow = (from: ByteReader): LettersRow => ({
  passed: readPoint(from),
  ...readTakenLetters(from),
});
