/**
 * A checkpoint of the stream table, written into the log in parts while clients go on writing (R49).
 *
 *   the groups --> the streams, by name --> the timers --> the windows of the groups' rates, with the tenants' settings
 *
 * Each part must be taken from the table at the end of the log, at the moment when it is appended. A row from the committed
 * table would undo the writes between the commit and that part. Streams that are created meanwhile need no part, because their
 * creation follows the first one. Timers come last: until a starting node has all streams, it may skip the write that sets one.
 */

import type { Lamport } from '../../protocol/epoch.ts';
import { ByteWriter, writeList } from '../../protocol/formats/bytes.ts';
import type { WindowRow } from '../schema/groupLimits.ts';
import type { ReadyTime } from '../schema/groupRows.ts';
import { streamSizes } from '../schema/limits.ts';
import type { CheckpointOperation } from '../schema/operations.ts';
import { encodedOf, type Stream } from '../schema/packing.ts';
import { producerRowLayout } from '../schema/rows.ts';
import { type Timer, timerKeyOf } from '../schema/timers.ts';
import { type NameRange, rangeBelow } from './streams/streamMap.ts';
import type { StreamTable } from './table.ts';

/** Each row counts this much more than its size, so that a part of small rows takes only a few milliseconds (R76). */
const rowBytes = 200;
const readyTimeBytes = 24;

export class Checkpoint {
  readonly #table: StreamTable;
  readonly #partBytes: number;
  /** The time of the last write before the first part, and the same for the first timer. Newer rows are left out. */
  #streamsUpTo: Lamport | undefined;
  #timersUpTo: Lamport | undefined;
  /** What is still to be written. */
  #streams: NameRange | null = rangeBelow('');
  #timers: string | null = '';
  #windows: Pick<WindowRow, 'group' | 'tenant'>[] | undefined;
  /** The estimated size of the current part. */
  #bytes = 0;

  constructor(table: StreamTable, partBytes = streamSizes.partBytes) {
    this.#table = table;
    this.#partBytes = partBytes;
  }

  get isComplete(): boolean {
    return this.#windows?.length === 0;
  }

  nextPart(): CheckpointOperation {
    const { groups, appliedTo, clock, firstTime, erasures } = this.#table;
    const isFirst = this.#streamsUpTo === undefined;
    this.#streamsUpTo ??= appliedTo;
    this.#bytes = 0;
    const packed = new ByteWriter();
    const readyTimes: ReadyTime[] = [];
    const listsTimes = groups.readyTimeCount > 0;
    this.#takeStreams((stream) => {
      this.#pack(packed, stream);
      if (listsTimes) this.#addReadyTimes(readyTimes, stream);
    });
    const timers = this.#streams || this.#timers === null ? [] : this.#takeTimers();
    const windows = this.#timers === null ? this.#takeWindows() : [];
    return {
      kind: 'checkpoint',
      groups: isFirst ? groups.all.map(({ row }) => row) : [],
      summary: isFirst ? { ...groups.summary, clock, firstTime, erasures } : null,
      streams: [],
      packed: packed.finish(),
      timers,
      ...(windows.length > 0 && { windows }),
      ...(readyTimes.length > 0 && { readyTimes }),
    };
  }

  #takeStreams(take: (stream: Stream) => void): void {
    const range = this.#streams;
    this.#streams = null;
    for (const stream of range ? this.#table.streams.within(range) : []) {
      if (this.#bytes >= this.#partBytes) {
        this.#streams = { ...(range as NameRange), low: stream.row.name };
        return;
      }
      if (stream.row.id <= (this.#streamsUpTo as Lamport)) take(stream);
      else this.#bytes += rowBytes / 2;
    }
  }
  #pack(out: ByteWriter, stream: Stream): void {
    const before = out.length;
    writeList(
      out.bytes(encodedOf(stream)),
      [...this.#table.producersOf(stream.row.id).values()],
      producerRowLayout.write,
    );
    this.#bytes += out.length - before + rowBytes;
  }
  #addReadyTimes(readyTimes: ReadyTime[], { row }: Stream): void {
    const times = this.#table.groups.readyTimesIn(row);
    readyTimes.push(...times);
    this.#bytes += readyTimeBytes * times.length;
  }

  #takeTimers(): Timer[] {
    const timers: Timer[] = [];
    const from = this.#timers ?? '';
    this.#timers = null;
    this.#timersUpTo ??= this.#table.appliedTo;
    for (const timer of this.#table.timers.all.from(from)) {
      if (this.#bytes >= this.#partBytes) {
        this.#timers = timerKeyOf(timer);
        break;
      }
      const isOld = timer.setAt <= this.#timersUpTo;
      if (isOld) timers.push(timer);
      this.#bytes += isOld ? rowBytes + Buffer.byteLength(timer.name + timer.value) : rowBytes / 2;
    }
    return timers;
  }

  /** A window that opens after the first call has had all its starts since the checkpoint began. */
  #takeWindows(): WindowRow[] {
    const { groups } = this.#table;
    this.#windows ??= groups.all.flatMap(({ row, limiter }) =>
      limiter.tenants.map((tenant) => ({ group: row.id, tenant })),
    );
    const windows: WindowRow[] = [];
    while (this.#windows.length > 0 && this.#bytes < this.#partBytes) {
      const { group, tenant } = this.#windows.pop() as WindowRow;
      const window = groups.get(group)?.limiter.rowOf(tenant);
      if (window) windows.push(window);
      this.#bytes += rowBytes + 8 * (window?.starts.length ?? 0);
    }
    return windows;
  }
}
