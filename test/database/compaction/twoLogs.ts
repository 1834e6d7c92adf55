/** A leader's table with two logs in memory: the original one, and one that a test compacts. Both are read through the real index and search. */

import type { StreamsFacade, StreamsView } from '../../../actors/facade.ts';
import { type Located, search } from '../../../actors/store/streams/search.ts';
import { Compaction } from '../../../database/compaction/compaction.ts';
import type { Judge } from '../../../database/compaction/judge.ts';
import { sweepNamedParts } from '../../../database/compaction/namedParts.ts';
import { encodedWriteOf } from '../../../database/decide/jobs/followUpWrites.ts';
import { decide } from '../../../database/decide/streams/decide.ts';
import type { DecisionContext } from '../../../database/decide/streams/lifetime.ts';
import { needsCopy, StreamCopy } from '../../../database/decide/streams/streamCopy.ts';
import { chunksIn } from '../../../database/reading/entries.ts';
import type { StreamRange } from '../../../database/reading/reading.ts';
import { SegmentIndex } from '../../../database/reading/segmentIndex.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import { streamLimits, streamSizes } from '../../../database/schema/limits.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamRequest } from '../../../database/schema/requests.ts';
import type { StreamRow } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import { StreamTable } from '../../../database/table/table.ts';
import { KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import { bodyHashOf } from '../../../protocol/dedup/keys.ts';
import { type Batch, type BatchType, decodeBatch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { newestFormat } from '../../../protocol/formats/logFormats.ts';
import type { EncodedWrite } from '../../../protocol/formats/write.ts';

export function valid<T>(decoded: T | 'malformed'): T {
  if (decoded === 'malformed') throw new Error('malformed');
  return decoded;
}

class File {
  readonly batches: readonly Batch[];
  readonly bytes: Buffer;
  readonly index = new SegmentIndex();

  constructor(batches: readonly Batch[]) {
    this.batches = batches.map(({ bytes }) => valid(decodeBatch(bytes)));
    this.bytes = Buffer.concat(batches.map(({ bytes }) => bytes));
    let offset = 0;
    for (const batch of this.batches) {
      this.index.add(batch, offset);
      offset += batch.bytes.length;
    }
  }
}

export class Log {
  files: File[] = [];
  readonly streams: StreamsFacade;
  readonly view: () => StreamsView;
  /** Runs once, when the next read of a stream has begun. */
  overtake: (() => void) | undefined;

  constructor(view: () => StreamsView) {
    const streams: Partial<StreamsFacade> = {
      view,
      read: async (range) => this.read(range),
      scan: async (after, maxBytes) => this.#scan(after, maxBytes),
    };
    this.streams = streams as StreamsFacade;
    this.view = view;
  }

  get batches(): Batch[] {
    return this.files.flatMap(({ batches }) => batches);
  }
  replace(from: number, to: number, batches: readonly Batch[]): void {
    this.files.splice(from, to - from, new File(batches));
  }

  read(range: StreamRange): StreamChunk[] {
    const { overtake } = this;
    this.overtake = undefined;
    overtake?.();
    const { files } = this;
    let entries: Located[] = [];
    search(
      range,
      (time) => files.findLastIndex(({ index }) => index.from <= time),
      (at, id, take) => take(at, files[at]!.index.find(id)),
      (found) => {
        entries = found;
      },
    );
    return entries.flatMap((entry) =>
      valid(chunksIn(files[entry.segment]!.bytes.subarray(entry.fileOffset, entry.fileOffset + entry.bytes), entry)),
    );
  }
  #scan(after: number, maxBytes: number): Batch[] {
    const found: Batch[] = [];
    let bytes = 0;
    for (const batch of this.batches) {
      if (batch.endIndex <= after || bytes >= maxBytes) continue;
      found.push(batch);
      bytes += batch.bytes.length;
    }
    return found;
  }
}

export class TwoLogs {
  readonly table = new StreamTable({ ...streamSizes, sweepRows: 3, cachedRows: 8, slotsInBlock: 16 });
  readonly original = new Log(() => this.view);
  readonly compacted = new Log(() => this.view);
  /** The original log as if it had never been trimmed. */
  readonly untrimmed = new Log(() => ({ ...this.view, start: 0, startIndex: 1, localStart: 0, localStartIndex: 1 }));
  keys = new KeyPolicy();
  now = 1_000_000;
  epoch = 1;
  start = { index: 1, lamport: 0 };
  /** The Lamport time of the next entry. */
  at = 1;
  commitIndex = 0;
  #commit = 0;
  #writes: EncodedWrite[] = [];

  get view(): StreamsView {
    const { table, commitIndex } = this;
    const { index: startIndex, lamport: start } = this.start;
    const view: Partial<StreamsView> = { kind: 'view', table, commit: this.#commit, commitIndex, start, startIndex };
    return { ...view, localStart: start, localStartIndex: startIndex } as StreamsView;
  }
  get moment(): DecisionContext {
    const { at, now } = this;
    return { at, now, latest: now, clock: 1, start: this.start.lamport };
  }
  get rows(): StreamRow[] {
    return Array.from(this.table.streams.within(rangeBelow('')), ({ row }) => row);
  }
  row(name: string): StreamRow {
    return this.table.named(name)!;
  }

  /** Adds a write to the next batch. */
  log(steps: readonly Step<Operation>[], key?: string): void {
    const submitted = { tag: { origin: 8001, boot: 1, n: 1 }, seen: 7 };
    const ownKey = key === undefined ? undefined : { key, bodyHash: bodyHashOf([Buffer.from(key)]) };
    const write = encodedWriteOf(submitted, ownKey, steps, this.moment);
    this.table.apply(write.decided!.storedSteps, this.at);
    this.#writes.push(write);
    this.at += write.count;
  }
  decide(requests: readonly Step<StreamRequest>[], key?: string): void {
    this.log(decide(this.table, requests, this.moment, streamLimits), key);
  }
  /** Commits a batch with these requests. */
  write(...requests: Step<StreamRequest>[]): void {
    this.decide(requests);
    this.commit();
  }
  truncate(name: string, offset: number, count: number): void {
    this.write({ head: { kind: 'truncate', name, id: this.row(name).id, cut: { offset, count } }, messages: [] });
  }

  /** Ends the batch. Without writes, it is a new leader's barrier. */
  commit({ beginsFile = true, skippedTimes = 0 } = {}): void {
    const writes = this.#writes.splice(0);
    const type: BatchType = writes.length > 0 ? 'streams' : 'barrier';
    const count = writes.reduce((sum, write) => sum + write.count, 0) || 1;
    if (type === 'barrier') {
      this.epoch++;
      this.at++;
    }
    const header = { epoch: this.epoch, type, baseIndex: this.commitIndex + 1, baseLamport: this.at - count, count };
    const batch = encodeBatch({ ...header, firstId: 1 }, writes, null, newestFormat);
    for (const log of [this.original, this.compacted, this.untrimmed]) {
      const { length } = log.files;
      const last = beginsFile ? undefined : log.files.at(-1);
      log.replace(last ? length - 1 : length, length, [...(last?.batches ?? []), batch]);
    }
    this.commitIndex = batch.endIndex;
    this.#commit = batch.endLamport;
    this.at += skippedTimes;
  }

  /** Copies the kept streams for a start at this time (R51). */
  copyFor(start: number): void {
    for (const row of this.rows.filter((each) => needsCopy(each, start))) {
      const copy = new StreamCopy(row, { start, commit: this.#commit, partBytes: 100, fillBytes: 100 });
      while (!copy.isDone) copy.take(this.original.read(copy.rangeIn(this.start.lamport)));
      for (const { head, messages } of copy.writes) this.log([{ head: head(this.moment), messages }]);
      this.commit();
    }
  }

  get judge(): Judge {
    const { table, keys, commitIndex: asOf } = this;
    for (const sweep = sweepNamedParts(table, asOf + 1); ;) {
      const { done, value: namedParts } = sweep.next();
      if (done) return { table, asOf, keys, namedParts };
    }
  }
  /** Rewrites a run of files into one. */
  compact(from = 0, to = this.compacted.files.length, targetBytes = 1000): void {
    const { judge } = this;
    const compaction = new Compaction(targetBytes);
    const run = this.compacted.files.slice(from, to).flatMap(({ batches }) => batches);
    this.compacted.replace(from, to, [...run.flatMap((batch) => compaction.add(batch, judge)), ...compaction.finish()]);
  }
}
