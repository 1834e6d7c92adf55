/**
 * Decides what is *live* in a committed batch, that is, what some call can still return (R132). What is dead stays dead, because a
 * stream's id is never used again, and its truncation never moves back.
 *
 *   the messages of an append    while their stream has a row, even that of a deleted source of forks, and one of them is not truncated
 *   those of a bulk operation    the same, for each job
 *   a time mark                  while it stands for its stream's first message, or the last truncated one (R146)
 *   a part of a copy             while a row names it, or may yet do so
 *   an idempotency key           while the key table keeps it (R138)
 *   a reply                      while the key of its write is live
 *
 * All else only changes the table, so a later checkpoint has its effect.
 */
import { keyRecordsOf } from '../../protocol/dedup/keyCheckpoint.ts';
import type { KeyedWrite } from '../../protocol/dedup/keyedWrites.ts';
import type { KeyPolicy, KeyRecord } from '../../protocol/dedup/keyPolicy.ts';
import type { Index, Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { type LiveStep, wholeMsOf } from '../../protocol/formats/compactedBatch.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import type { AddSlots, EndSlots } from '../schema/bulkOperations.ts';
import { appendOfJob } from '../schema/folding.ts';
import { type AppendOperation, type LoggedOperation, operationCodec } from '../schema/operations.ts';
import type { StreamId } from '../schema/rows.ts';
import { contentsIn, messageCountIn } from '../schema/steps.ts';
import { noTimers } from '../schema/timers.ts';
import type { StreamTable } from '../table/table.ts';
import type { NamedParts } from './namedParts.ts';

export interface Judge {
  /** A complete, committed table, and the commit index at which it stands right now. */
  readonly table: Pick<StreamTable, 'stored' | 'appliedTo'>;
  readonly asOf: Index;
  /** With null, every part of a copy counts as live. */
  readonly namedParts: NamedParts | null;
  readonly keys: KeyPolicy;
}

/** What a `streams` batch or a compacted one holds for readers. Its wall times are those of all its writes. */
export interface Holdings {
  readonly steps: readonly LiveStep[];
  readonly keyRecords: readonly KeyRecord[];
  readonly firstTime: number;
  readonly lastTime: number;
}

/** All that may be live. */
export function holdingsOf(batch: Batch): Holdings {
  const keyRecords = keyRecordsOf(batch);
  if (batch.compacted) {
    const { steps, firstTime, lastTime } = batch.compacted;
    return { steps, keyRecords, firstTime, lastTime };
  }
  const { bytes, baseIndex, baseLamport } = batch;
  const steps: LiveStep[] = [];
  let firstTime = 0;
  let lastTime = 0;
  let entries = 0;
  for (const write of batch.outlines()) {
    const time = wholeMsOf(write.physicalSeconds);
    firstTime ||= time;
    lastTime = Math.max(lastTime, time);
    const from = new ByteReader(bytes, write.contentsAt);
    for (const end = entries + write.count; entries < end;) {
      const begin = from.at;
      const count = 1 + messageCountIn(from.bytes());
      for (let left = count - 1; left > 0; left--) from.skip(from.varint());
      const index = baseIndex + entries;
      if (count > 1)
        steps.push({ index, at: baseLamport + entries, count, time, contents: bytes.subarray(begin, from.at) });
      entries += count;
    }
    invariant(from.ok, 'R132', `batch ${baseIndex} holds a malformed operation`);
  }
  return { steps, keyRecords, firstTime, lastTime };
}

/** The live part of what the batch holds. */
export function liveIn(batch: Batch, judge: Judge, all: Holdings = holdingsOf(batch)): Holdings {
  const hasApplied = judge.asOf >= batch.endIndex && judge.table.appliedTo >= batch.endLamport;
  invariant(hasApplied, 'R132', 'a batch was judged by a table that is older than it');
  const keyRecords = all.keyRecords
    .map((record) => liveKeysOf(record, judge.keys))
    .filter(({ writes }) => writes.size > 0);
  const hasLiveKey = keyFinderOf(keyRecords);
  const steps: LiveStep[] = [];
  for (const step of all.steps) steps.push(...liveStepsOf(step, judge, hasLiveKey));
  return { steps, keyRecords, firstTime: all.firstTime, lastTime: all.lastTime };
}

function liveKeysOf(record: KeyRecord, policy: KeyPolicy): KeyRecord {
  const { baseIndex, endIndex, endLamport, version } = record;
  const writes = new Map<string, KeyedWrite>();
  for (const [key, write] of record.writes) if (policy.keeps(key, record)) writes.set(key, write);
  return { baseIndex, endIndex, endLamport, version, writes };
}

/** Returns a test of whether one of these writes has a Lamport time. It must be asked in ascending order. */
function keyFinderOf(records: readonly KeyRecord[]): (at: Lamport) => boolean {
  let ahead: KeyedWrite[] | undefined;
  return (at) => {
    ahead ??= records.flatMap(({ writes }) => [...writes.values()]).reverse();
    for (let write = ahead.at(-1); write && write.firstLamport <= at; write = ahead.at(-1)) {
      if (at < write.firstLamport + write.count) return true;
      ahead.pop();
    }
    return false;
  };
}

function liveStepsOf(step: LiveStep, { table, namedParts }: Judge, hasLiveKey: (at: Lamport) => boolean): LiveStep[] {
  const head = operationCodec.decodeHead(new ByteReader(step.contents).bytes());
  if (head === 'malformed') invariant(false, 'R132', `entry ${step.index} is a malformed operation`);
  switch (head.kind) {
    case 'append':
      if (!table.stored.hasMessage(head.name, head.id, step.at + step.count - 1)) return timeMarkOf(step, head, table);
      // The values of timers are in the table, and must not outlive their timers.
      return [head.timers.length === 0 ? step : partOf(step, { ...head, timers: noTimers }, 0, step.count)];
    case 'addSlots':
    case 'endSlots':
      return liveJobsOf(step, head, table);
    case 'leaseSlots':
    case 'dropSlots':
      return [];
    case 'copy':
      return namedParts?.lacks(step) ? [] : [step];
    case 'reply':
      return hasLiveKey(step.at) ? [step] : [];
    default:
      invariant(false, 'R132', `nothing says when the messages of "${head.kind}" are live`);
  }
}

/**
 * What stays of an append that is no longer live: nothing, or a *time mark*. That is an append without messages, in the place of one
 * truncated message. It tells a search by time when that message was written.
 */
function timeMarkOf(step: LiveStep, head: AppendOperation, { stored }: Judge['table']): LiveStep[] {
  const truncated = stored.truncatedCountOf(head.id);
  if (truncated === 0) return [];
  const isMark = step.count === 1;
  const messages = isMark ? 1 : step.count - 1;
  const isFirst = head.earlier === 0;
  if (!isFirst && head.earlier + messages !== truncated) return [];
  if (isMark) return [step];
  const place = isFirst ? 1 : messages;
  const { kind, name, id, previous, time } = head;
  const earlier = head.earlier + place - 1;
  const noEffect = {
    settings: null,
    close: false,
    producer: null,
    seq: null,
    timers: noTimers,
    usedAt: 0,
    keeps: false,
  };
  return [partOf(step, { kind, name, id, previous, earlier, time, ...noEffect }, place, place + 1, [])];
}

/** Each run of live jobs becomes a bulk operation of its own. A job takes two entries: a head or a tag, and its message. */
function liveJobsOf(step: LiveStep, head: AddSlots | EndSlots, table: Judge['table']): LiveStep[] {
  const jobs = head.keys.length;
  const atOf = (job: number): Lamport => step.at + 2 * job;
  const idOf = (job: number): StreamId => (head.kind === 'addSlots' ? atOf(job) : (head.ids[job] as StreamId));
  const runs: LiveStep[] = [];
  let contents: readonly Buffer[] | undefined;
  for (let from = 0, to = 0; from < jobs; from = ++to) {
    while (to < jobs && table.stored.hasMessage(head.prefix, idOf(to), atOf(to) + 1)) to++;
    if (to - from === jobs) return [step];
    if (to > from) {
      const keys = head.keys.slice(from, to);
      const own = head.kind === 'addSlots' ? { ...head, keys } : { ...head, keys, ids: head.ids.slice(from, to) };
      contents ??= contentsIn(step.contents);
      runs.push(partOf(step, own, 2 * from, 2 * to, contents));
    }
    if (to < jobs && table.stored.truncatedCountOf(idOf(to)) > 0) {
      const dead = { ...step, index: step.index + 2 * to, at: atOf(to), count: 2 };
      runs.push(...timeMarkOf(dead, appendOfJob(head, to, idOf(to)), table));
    }
  }
  return runs;
}

/** The entries of a step from `from` up to but not including `to`, with a new head in place of the first. */
function partOf(
  { index, at, time, contents: encoded }: LiveStep,
  head: LoggedOperation,
  from: number,
  to: number,
  contents: readonly Buffer[] = contentsIn(encoded),
): LiveStep {
  const out = new ByteWriter();
  operationCodec.write(out, [{ head, messages: contents.slice(from + 1, to) }]);
  return { index: index + from, at: at + from, count: to - from, time, contents: out.finish() };
}
