/** Helpers for tests of the on-disk log: a disk that can crash, a batch generator, and calls that advance the clock. */

import type { Disk } from '../../actors/ports.ts';
import {
  defaultSegments,
  type LogItem,
  type Recovered,
  SegmentedLog,
  type WriteOutcome,
} from '../../actors/store/segments/segments.ts';
import type { CheckpointEntry } from '../../protocol/dedup/keyedWrites.ts';
import { bodyHashBytes } from '../../protocol/dedup/keys.ts';
import { epochOf, type Index, type Position, start } from '../../protocol/epoch.ts';
import { type Batch, type BatchType, encodeBatch } from '../../protocol/formats/batch.ts';
import { encodeWrite } from '../../protocol/formats/write.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import { CrashDisk, type CrashDiskOptions } from './crashDisk.ts';
import { SeededRandom } from './seededRandom.ts';

export interface DiskWorld {
  readonly clock: VirtualClock;
  readonly random: SeededRandom;
  readonly platter: CrashDisk;
}

export function aDiskWorld(seed: string | number = 1, options: Partial<CrashDiskOptions> = {}): DiskWorld {
  const clock = new VirtualClock();
  const random = new SeededRandom(seed);
  return { clock, random, platter: new CrashDisk({ clock, random: () => random.next(), ...options }) };
}

/** Makes a call and advances time until it calls back. */
export function call<T>(clock: VirtualClock, begin: (done: (value: T) => void) => void): T {
  const answers: T[] = [];
  begin((value) => answers.push(value));
  while (answers.length === 0 && clock.runNext());
  if (answers.length !== 1) throw new Error(`${answers.length} answers`);
  return answers[0] as T;
}

/** Generates the batches of one log, and tracks which of them the log should contain. */
export class BatchGenerator {
  items: LogItem[] = [];
  #round = 1;
  #n = 0;

  get end(): Position {
    return this.items.at(-1)?.batch.end ?? start;
  }

  /** Appends one batch of `count` messages, each `bytes` bytes long. */
  next(count = 1, bytes = 20, fill = 97, hasKey = false): LogItem {
    const last = this.items.at(-1)?.batch;
    const tag = { origin: 1, boot: 1, n: ++this.#n };
    const content = Buffer.alloc(bytes, fill);
    const key = hasKey && { key: { key: `key ${this.#n}`, bodyHash: Buffer.alloc(bodyHashBytes) } };
    const write = encodeWrite({
      tag,
      stream: 'messages',
      seen: 0,
      physicalSeconds: 1,
      contents: Array<Buffer>(count).fill(content),
      ...key,
    });
    return this.#put(
      encodeBatch(
        {
          epoch: epochOf(this.#round, 1),
          type: 'data',
          baseIndex: this.end.index + 1,
          baseLamport: (last?.endLamport ?? 0) + 1,
          firstId: last?.nextId ?? 1,
          count,
        },
        [{ bytes: write, tag, count, ...key }],
      ),
    );
  }

  barrier(): LogItem {
    return this.#empty('barrier');
  }
  /** The entry that agrees on format 2. */
  configuration(): LogItem {
    return this.#empty('config');
  }
  /** A key checkpoint entry, which preserves the idempotency keys of messages that are about to be trimmed. */
  keys(told: CheckpointEntry): LogItem {
    return this.#empty('keys', told);
  }
  #empty(type: BatchType, told: CheckpointEntry | null = null): LogItem {
    const last = this.items.at(-1)?.batch;
    return this.#put(
      encodeBatch(
        {
          epoch: epochOf(this.#round, 1),
          type,
          baseIndex: this.end.index + 1,
          baseLamport: (last?.endLamport ?? 0) + 1,
          firstId: last?.nextId ?? 1,
          count: 1,
        },
        [],
        told,
      ),
    );
  }

  /** Appends several batches, as for one group commit. */
  group(count: number, bytes = 20, fill = 97): LogItem[] {
    return Array.from({ length: count }, () => this.next(1, bytes, fill));
  }

  /** Simulates a new leader that will replace the last `batches` batches. */
  cut(batches: number): void {
    this.items.length -= batches;
    this.#round++;
  }

  /** Truncates the expected log to the end that recovery found, and continues in a new epoch. */
  resume(last: Position): void {
    const kept = this.items.findIndex(({ batch }) => batch.endIndex > last.index);
    if (kept >= 0) this.items.length = kept;
    this.#round++;
  }

  get batches(): readonly Batch[] {
    return this.items.map(({ batch }) => batch);
  }

  #put(batch: Batch): LogItem {
    const item = { previous: this.end, batch };
    this.items.push(item);
    return item;
  }
}

export const smallSegments = { segmentBytes: 16 * 1024, cacheBytes: 4 * 1024 };
export const growingSegments = { ...smallSegments, firstSegmentBytes: 1024 };

export interface OpenedLog {
  readonly log: SegmentedLog;
  readonly recovered: Recovered;
  /** The batches that recovery reported, without those that it later reported as replaced. */
  readonly reported: readonly Batch[];
}

/** Starts a process on this disk and recovers its log. */
export function openLog(clock: VirtualClock, disk: Disk, options = smallSegments): OpenedLog {
  const log = new SegmentedLog(disk, { ...defaultSegments, ...options });
  const reported: Batch[] = [];
  const outcome = call(clock, (done: Parameters<SegmentedLog['recover']>[1]) => {
    log.recover(
      {
        onBatch: (batch) => reported.push(batch),
        onReplaced: (after) => {
          while ((reported.at(-1)?.endIndex ?? 0) > after) reported.pop();
        },
        onBeginning: () => reported.splice(0),
      },
      done,
    );
  });
  if (outcome.kind === 'failed') throw new Error(outcome.error.message);
  return { log, recovered: outcome, reported };
}

export function writeGroup(
  clock: VirtualClock,
  log: SegmentedLog,
  items: readonly LogItem[],
  commit: Index = 0,
): WriteOutcome {
  return call<WriteOutcome>(clock, (done) => log.write(items, commit, done));
}

/** Reads the log from `after` to its end, in steps of about `maxBytes`. */
export function readAll(clock: VirtualClock, log: SegmentedLog, after: Index = 0, maxBytes = 1000): Batch[] {
  const found: Batch[] = [];
  for (let from = after; ;) {
    const outcome = call(clock, (done: Parameters<SegmentedLog['read']>[2]) => log.read(from, maxBytes, done));
    if (outcome.kind !== 'batches') throw new Error(`read: ${JSON.stringify(outcome)}`);
    const last = outcome.batches.at(-1);
    if (!last) return found;
    found.push(...outcome.batches);
    from = last.endIndex;
  }
}

/** Describes each batch in a string, for comparing two logs. */
export const namesOf = (batches: readonly Batch[]): string[] =>
  batches.map(({ epoch, baseIndex, count, crc }) => `${epoch}/${baseIndex}+${count}#${crc}`);
