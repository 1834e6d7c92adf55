/**
 * The background task that keeps finished dead letters from counting as kept bytes (R74).
 *
 * A copy replaces a finished letter with a stub, so that is all that it should add to the kept bytes. The table does not know the
 * sizes of single messages. So the leader reads the other letters, and logs the row's `settledBytes` in a truncation that removes nothing.
 * All limits and sums follow from the row.
 */

import type { Task } from '../../../protocol/task.ts';
import type { GroupId, Point } from '../../schema/groupRows.ts';
import { erasedLetter, noStream } from '../../schema/letters.ts';
import type { StreamId, StreamRow } from '../../schema/rows.ts';
import { Letters } from '../../table/groups/letters.ts';
import type { BackgroundTaskPorts } from '../streams/journal.ts';

const pauseMs = { betweenRounds: 250, betweenReads: 2 };

/** Runs until the leader's term ends. */
export function* measureLetters(ports: BackgroundTaskPorts): Task {
  const { committed } = ports;
  const meters = new Map<StreamId, Meter>();
  for (;;) {
    for (const { row, letters } of committed.groups.shortlists.get('withLetters'))
      if (meters.get(letters.stream)?.group !== row.id) meters.set(letters.stream, new Meter(ports, row.id));
    for (const [id, meter] of meters) {
      const row = committed.get(id);
      if (!row || row.isDeleted || meter.isDone) meters.delete(id);
      else if (meter.group !== null && !committed.groups.get(meter.group)) meters.set(id, new Meter(ports, null));
      else if (row.settings.keep) yield* meter.update(row);
    }
    yield* ports.pause(pauseMs.betweenRounds);
  }
}

/** Measures one stream of letters. It remembers their sizes, so that it reads each only once. */
class Meter {
  /** It is null if the group has been deleted. All its letters are then open again, and are measured one last time. */
  readonly group: GroupId | null;
  readonly #ports: BackgroundTaskPorts;
  /** The last letter that has been read, and the running totals of the sizes up to it. Only their differences mean something. */
  #last: Point = { offset: 0, count: 0 };
  #totals = [0];
  /** How many letters were finished and truncated when the size was last known to be right. */
  #measured: { readonly finished: number; readonly truncated: number } | undefined;

  constructor(ports: BackgroundTaskPorts, group: GroupId | null) {
    this.#ports = ports;
    this.group = group;
  }

  get isDone(): boolean {
    return this.group === null && this.#measured !== undefined;
  }

  *update(row: StreamRow): Task {
    const { committed, write } = this.#ports;
    const { id, cut } = row;
    const letters = committed.groups.get(this.group ?? 0)?.letters ?? new Letters();
    const { finished } = letters;
    if (this.#measured?.finished === finished && this.#measured.truncated === cut.count) return;

    // A replay of many letters need not read them all before any has been finished.
    if (this.group !== null && finished + cut.count + row.settledBytes === 0) return;

    const start = letters.passed.count > cut.count ? letters.passed : cut;
    const finishedAhead = letters.row.taken.filter(({ waitsIn, count }) => waitsIn === noStream && count > start.count);
    this.#skipTo(start);
    if (!(yield* this.#readAll(row, letters))) return;
    let bytes = erasedLetter.length * (start.count - cut.count) + this.#bytesBetween(start.count, row.count);
    for (const { count } of finishedAhead) bytes += erasedLetter.length - this.#bytesBetween(count - 1, count);

    this.#measured = { finished, truncated: cut.count };
    const settledBytes = Math.max(0, row.bytes - bytes);
    if (settledBytes === row.settledBytes) return;
    yield* write((journal) => {
      const latest = journal.table.get(id);
      // Letters that were appended meanwhile count in full. After a truncation, the next round measures again.
      if (latest?.cut.count !== cut.count) this.#measured = undefined;
      else journal.log({ kind: 'truncate', id, cut, bytes: latest.bytes, settledBytes, time: 0 });
    });
  }

  #skipTo(start: Point): void {
    if (start.count > this.#last.count) this.#last = start;
    this.#totals.splice(0, this.#totals.length - 1 - (this.#last.count - start.count));
  }

  /** Returns false if some letters cannot be read, or if the group finishes them faster than we read. The next round skips those. */
  *#readAll({ id, count }: StreamRow, letters: Letters): Task<boolean> {
    const { read, pause, sizes } = this.#ports;
    while (this.#last.count < count) {
      if (letters.passed.count > this.#last.count) return false;
      const messages = yield* read(id, this.#last.offset, sizes.partBytes);
      if (messages[0]?.count !== this.#last.count + 1) return false;
      for (const letter of messages) {
        this.#totals.push((this.#totals.at(-1) as number) + letter.value.length);
        this.#last = { offset: letter.offset, count: letter.count };
      }
      yield* pause(pauseMs.betweenReads);
    }
    return true;
  }

  #bytesBetween(after: number, upTo: number): number {
    const totalAt = (count: number): number => this.#totals.at(count - this.#last.count - 1) as number;
    return totalAt(upTo) - totalAt(after);
  }
}
