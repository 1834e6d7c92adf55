/**
 * The operations that the leader logs for streams. They are results: their conditions have been checked and left out (R43).
 *
 * An operation says everything about its effect on each row, so applying it never looks at another row. A node that starts in
 * the middle of a checkpoint knows only some of the streams, and must still keep those right (R49).
 *
 * The fields of format 6 come last, and are left out while they are empty. So an operation without them is one of format 5.
 */

import type { Lamport } from '../../protocol/epoch.ts';
import { type ByteReader, readList, writeList } from '../../protocol/formats/bytes.ts';
import {
  bool,
  type KindsOf,
  kinds,
  list,
  nullable,
  oneOf,
  struct,
  trailing,
  type ValueOf,
  varint,
} from '../../protocol/formats/layouts.ts';
import { type BulkOperation, bulkOperationCodecs } from './bulkOperations.ts';
import { erasuresLayout } from './erasures.ts';
import { type FinishLimits, readFinishLimits, writeFinishLimits } from './finish.ts';
import { readWindow, type WindowRow, writeWindow } from './groupLimits.ts';
import { type GroupOperation, groupOperationCodecs, groupRefusalReasons } from './groupOperations.ts';
import {
  type GroupRow,
  pointLayout,
  type ReadyTime,
  readGroup,
  readPosition,
  readyTimeLayout,
  writeGroup,
  writePosition,
} from './groupRows.ts';
import { type JobMetadata, readMetadata, writeMetadata } from './jobMetadata.ts';
import { lettersLayout } from './letters.ts';
import {
  copyLayout,
  given,
  lastNumber,
  oldRowLayout,
  type Producer,
  producerLayout,
  producerRowLayout,
  type Routing,
  readOptional,
  readRouting,
  readSettings,
  readText,
  type Settings,
  type StreamId,
  settingsLayout,
  shortText,
  writeOptional,
  writeRouting,
  writeSettings,
  writeText,
} from './rows.ts';
import { StepCodec } from './steps.ts';
import {
  noTimers,
  readTimer,
  readTimerChange,
  type Timer,
  type TimerChange,
  writeTimer,
  writeTimerChange,
} from './timers.ts';

export interface AppendOperation {
  readonly kind: 'append';
  readonly name: string;
  readonly id: StreamId;
  /** The stream's tail and message count before this write. Readers follow them to find earlier writes and gaps (R50). */
  readonly previous: Lamport;
  readonly earlier: number;
  /** Set if this operation creates the stream. */
  readonly settings: Settings | null;
  readonly close: boolean;
  readonly producer: Producer | null;
  readonly seq: string | null;
  /** The leader's wall time in milliseconds, or 0 before format 6 (R75). */
  readonly time: number;
  readonly timers: readonly TimerChange[];
  /** The stream clock, if the stream has a time to live (R47). */
  readonly usedAt: number;
  /** Set if this operation makes an existing stream a kept one. */
  readonly keeps: boolean;
  /** Set if this operation changes the routing of an existing stream. */
  readonly routing?: Routing | undefined;
  /** If a schedule appends the message, the time for which it was planned. */
  readonly due?: number | undefined;
  /** Set if this operation finishes the stream (R86). */
  readonly finish?: FinishLimits | undefined;
  /** The job's metadata from now on. Without it, messages remove the old metadata, which may no longer be true (R89). */
  readonly job?: JobMetadata | undefined;
}

/** The order of these reasons is part of the log format. The first three mean that there was nothing to do. */
export const refusalReasons = [
  'alreadyCreated',
  'alreadyClosed',
  'alreadyAppended',
  'notFound',
  'deleted',
  'settingsDiffer',
  'closed',
  'typeDiffers',
  'staleEpoch',
  'epochNotFromZero',
  'sequenceGap',
  'seqNotHigher',
  'offsetConflict',
  'sourceNotFound',
  'sourceDeleted',
  'forkBeyondTail',
  'tooManyStreams',
  'forkTooDeep',
  'streamFull',
  ...groupRefusalReasons,
  'tooManyTimers',
  'partlyGone',
  'hasForks',
  'notIdle',
  'tenantDiffers',
  'timerNotPending',
  'queueNotReady',
  'queueUnavailable',
  'notJob',
  'jobNotFound',
  'jobFinished',
  'notEvent',
  'stepsFull',
  'stepsNameTaken',
  'notChild',
  'expiryDiffers',
  'scheduleDiffers',
  'firstRunInPast',
  'notEmitted',
  'outputNameTaken',
  'relayTooDeep',
  'tooManyTenants',
] as const;
export type RefusalReason = (typeof refusalReasons)[number];

const checkpointedStream = struct({
  row: oldRowLayout,
  producers: list(producerRowLayout),
  positions: list({ write: writePosition, read: readPosition }),
});
export type CheckpointedStream = ValueOf<typeof checkpointedStream>;

/** What the table holds besides its rows. */
const summaryLayout = struct({
  clock: varint,
  firstTime: varint,
  fromNow: list(varint),
  letters: list(lettersLayout),
  erasures: list(erasuresLayout),
});
export type Summary = ValueOf<typeof summaryLayout>;

/** A part of a checkpoint (checkpoint.ts). The first has the groups and the summary. Format 5 has `streams`, and format 6 `packed`. */
export interface CheckpointOperation {
  readonly kind: 'checkpoint';
  readonly groups: readonly GroupRow[];
  readonly streams: readonly CheckpointedStream[];
  readonly summary: Summary | null;
  readonly packed: Buffer;
  readonly timers: readonly Timer[];
  /** The windows of the groups' rates. */
  readonly windows?: readonly WindowRow[];
  /** The times at which this part's streams became ready, where their rows do not tell them (R128). */
  readonly readyTimes?: readonly ReadyTime[];
}

const declaredOperations = kinds({
  /** The rows in `removed` leave the table: none if the stream has forks, otherwise its own and those of deleted sources it held. */
  delete: { code: 2, fields: { id: varint, removed: list(varint), time: lastNumber } },
  /** With the id 0, it only records the stream clock. */
  touch: { code: 3, fields: { id: varint, usedAt: lastNumber } },
  forget: { code: 4, fields: { id: varint, producer: shortText } },
  /** A refusal is logged too, so that it is answered from the committed log like any result (R44). */
  refused: {
    code: 5,
    fields: {
      reason: oneOf(refusalReasons),
      /** The first stream of the write that failed. It is empty if a request to a group did. */
      name: shortText,
      /** That stream as the leader saw it, or null if it was missing. */
      stream: nullable(struct({ id: varint, tail: varint, isClosed: bool })),
      /** The last accepted position of the write's producer, if it has one. */
      producer: nullable(producerLayout),
    },
  },
  /** A part of a kept stream's copy. Its one message holds the encoded chunks (chunks.ts). */
  copy: { code: 7, hasMessages: true, fields: {} },
  copied: { code: 8, fields: { id: varint, copy: copyLayout } },
  /** It has `settledBytes` if the leader has measured the stream's finished dead letters. */
  truncate: {
    code: 13,
    fields: { id: varint, time: varint, bytes: varint, cut: pointLayout, settledBytes: trailing(varint, undefined) },
  },
  change: { code: 14, fields: { id: varint, usedAt: varint, settings: settingsLayout } },
  /** It changes nothing. Its first message is the answer to a request, and can be read again if the request's key is repeated (R92). */
  reply: { code: 16, hasMessages: true, fields: {} },
});
export type DeleteOperation = ValueOf<typeof declaredOperations.delete>;
export type Refusal = ValueOf<typeof declaredOperations.refused>;
export type TruncateOperation = ValueOf<typeof declaredOperations.truncate>;

export type Operation =
  | AppendOperation
  | CheckpointOperation
  | GroupOperation
  | { readonly kind: 'mark'; readonly id: StreamId; readonly job: JobMetadata }
  | KindsOf<typeof declaredOperations>;

/** What the log holds. Nearly all code sees only the expansion of bulk operations (R97). */
export type LoggedOperation = Operation | BulkOperation;

const noBytes = Buffer.alloc(0);
const readLastNumber = (from: ByteReader): number => (from.left > 0 ? given(from, from.varint()) : 0);

/** In format 6, this byte is only `keeps`. */
const appendFlags = { keeps: 1, hasRouting: 2, hasDue: 4, finishes: 8, hasMetadata: 16 };

/** A due time of 0 is left out, together with its flag. */
function readDue(from: ByteReader): number {
  const due = from.varint();
  if (due === 0) from.fail();
  return due;
}

function readAppend(from: ByteReader): AppendOperation {
  const append: { -readonly [Name in keyof AppendOperation]: AppendOperation[Name] } = {
    kind: 'append',
    name: readText(from),
    id: from.varint(),
    previous: from.varint(),
    earlier: from.varint(),
    close: from.bool(),
    settings: readOptional(from, readSettings),
    producer: readOptional(from, producerLayout.read),
    seq: readOptional(from, readText),
    time: readLastNumber(from),
    usedAt: readLastNumber(from),
    timers: from.left > 0 ? given(from, readList(from, readTimerChange)) : noTimers,
    keeps: false,
  };
  if (from.left === 0) return append;
  const flags = from.u8();
  if (flags === 0 || flags >= 2 * appendFlags.hasMetadata) from.fail();
  append.keeps = (flags & appendFlags.keeps) > 0;
  if (flags & appendFlags.hasRouting) append.routing = readRouting(from);
  if (flags & appendFlags.hasDue) append.due = readDue(from);
  if (flags & appendFlags.finishes) append.finish = readFinishLimits(from);
  if (flags & appendFlags.hasMetadata) append.job = readMetadata(from);
  return append;
}

function readWindows(from: ByteReader): Pick<CheckpointOperation, 'windows'> {
  const windows = given(from, readList(from, readWindow));
  return windows.length > 0 ? { windows } : {};
}

export const operationCodec = new StepCodec<LoggedOperation>({
  ...groupOperationCodecs,
  ...bulkOperationCodecs,
  ...declaredOperations,
  append: {
    code: 1,
    hasMessages: true,
    write: (out, append) => {
      out.text(append.name).varint(append.id).varint(append.previous).varint(append.earlier).bool(append.close);
      writeOptional(out, append.settings, writeSettings);
      writeOptional(out, append.producer, producerLayout.write);
      writeOptional(out, append.seq, writeText);
      const { time, usedAt, timers, keeps, routing, due, finish, job } = append;
      const flags =
        (keeps ? appendFlags.keeps : 0) |
        (routing ? appendFlags.hasRouting : 0) |
        (due ? appendFlags.hasDue : 0) |
        (finish ? appendFlags.finishes : 0) |
        (job ? appendFlags.hasMetadata : 0);
      if (time > 0 || usedAt > 0 || timers.length > 0 || flags > 0) out.varint(time);
      if (usedAt > 0 || timers.length > 0 || flags > 0) out.varint(usedAt);
      if (timers.length > 0 || flags > 0) writeList(out, timers, writeTimerChange);
      if (flags > 0) out.u8(flags);
      if (routing) writeRouting(out, routing);
      if (due) out.varint(due);
      if (finish) writeFinishLimits(out, finish);
      if (job) writeMetadata(out, job);
    },
    read: readAppend,
  },
  mark: {
    code: 15,
    write: (out, { id, job }) => writeMetadata(out.varint(id), job),
    read: (from) => ({ kind: 'mark', id: from.varint(), job: readMetadata(from) }),
  },
  checkpoint: {
    code: 6,
    write: (out, { groups, streams, summary, packed, timers, windows = [], readyTimes = [] }) => {
      writeList(out, groups, writeGroup);
      writeList(out, streams, checkpointedStream.write);
      const last = [summary ? 1 : 0, packed.length, timers.length, windows.length, readyTimes.length].findLastIndex(
        Boolean,
      );
      if (last >= 0) writeOptional(out, summary, summaryLayout.write);
      if (last >= 1) out.bytes(packed);
      if (last >= 2) writeList(out, timers, writeTimer);
      if (last >= 3) writeList(out, windows, writeWindow);
      if (last >= 4) writeList(out, readyTimes, readyTimeLayout.write);
    },
    read: (from) => ({
      kind: 'checkpoint',
      groups: readList(from, readGroup),
      streams: readList(from, checkpointedStream.read),
      summary: from.left > 0 ? given(from, readOptional(from, summaryLayout.read)) : null,
      packed: from.left > 0 ? given(from, from.bytes()) : noBytes,
      timers: from.left > 0 ? given(from, readList(from, readTimer)) : noTimers,
      ...(from.left > 0 && readWindows(from)),
      ...(from.left > 0 && { readyTimes: given(from, readList(from, readyTimeLayout.read)) }),
    }),
  },
});
