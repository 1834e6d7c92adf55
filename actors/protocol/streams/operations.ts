/**
 * The operations that the leader logs for streams. They are results: their conditions have been checked and left out (R43).
 *
 * An operation says everything about its effect on each row, so applying it never looks at another row. A node that starts in
 * the middle of a checkpoint knows only some of the streams, and must still keep those right (R49).
 *
 * The fields of format 6 come last, and are left out while they are empty. So an operation without them is one of format 5.
 */
import type { Lamport } from '../epoch.ts';
import type { ByteReader } from '../formats/bytes.ts';
import { type LettersRow, readLettersRow, writeLettersRow } from '../groups/letters.ts';
import { type GroupOperation, groupOperationCodecs, groupRefusalReasons } from '../groups/operations.ts';
import { type GroupRow, type Position, readGroup, readPosition, writeGroup, writePosition } from '../groups/rows.ts';
import {
  type Copy,
  given,
  type Producer,
  type ProducerRow,
  readCopy,
  readList,
  readNumber,
  readOptional,
  readProducer,
  readProducerRow,
  readRow,
  readSettings,
  readText,
  type Settings,
  type StreamId,
  type StreamRow,
  writeCopy,
  writeList,
  writeNumber,
  writeOptional,
  writeProducer,
  writeProducerRow,
  writeRow,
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
}

export interface DeleteOperation {
  readonly kind: 'delete';
  readonly id: StreamId;
  /** The rows that leave the table: none if the stream has forks, otherwise its own and those of deleted sources it held. */
  readonly removed: readonly StreamId[];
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
] as const;
export type RefusalReason = (typeof refusalReasons)[number];

/** A refusal is logged too, so that it is answered from the committed log like any result (R44). */
export interface Refusal {
  readonly kind: 'refused';
  readonly reason: RefusalReason;
  /** The first stream of the write that failed. It is empty if a request to a group did. */
  readonly name: string;
  /** That stream as the leader saw it, or null if it was missing. */
  readonly stream: Pick<StreamRow, 'id' | 'tail' | 'isClosed'> | null;
  /** The last accepted position of the write's producer, if it has one. */
  readonly producer: Producer | null;
}

export interface CheckpointedStream {
  readonly row: StreamRow;
  readonly producers: readonly ProducerRow[];
  readonly positions: readonly Position[];
}

export type Operation =
  | AppendOperation
  | DeleteOperation
  | Refusal
  | GroupOperation
  | { readonly kind: 'touch'; readonly id: StreamId }
  | { readonly kind: 'forget'; readonly id: StreamId; readonly producer: string }
  /** A part of a kept stream's copy. Its one message holds the encoded chunks (chunks.ts). */
  | { readonly kind: 'copy' }
  | { readonly kind: 'copied'; readonly id: StreamId; readonly copy: Copy }
  /** A part of a checkpoint. The first part has all groups and their letters. Timers come after all streams. */
  | {
      readonly kind: 'checkpoint';
      readonly groups: readonly GroupRow[];
      readonly streams: readonly CheckpointedStream[];
      readonly letters: readonly LettersRow[];
      readonly timers: readonly Timer[];
    };

function readReason(from: ByteReader): RefusalReason {
  const reason = refusalReasons[from.u8()];
  if (!reason) from.fail();
  return reason ?? 'notFound';
}

export const operationCodec = new StepCodec<Operation>({
  ...groupOperationCodecs,
  append: {
    code: 1,
    hasMessages: true,
    write: (out, append) => {
      out.text(append.name).varint(append.id).varint(append.previous).varint(append.earlier).bool(append.close);
      writeOptional(out, append.settings, writeSettings);
      writeOptional(out, append.producer, writeProducer);
      writeOptional(out, append.seq, writeText);
      if (append.time > 0 || append.timers.length > 0) out.varint(append.time);
      if (append.timers.length > 0) writeList(out, append.timers, writeTimerChange);
    },
    read: (from) => ({
      kind: 'append',
      name: readText(from),
      id: from.varint(),
      previous: from.varint(),
      earlier: from.varint(),
      close: from.bool(),
      settings: readOptional(from, readSettings),
      producer: readOptional(from, readProducer),
      seq: readOptional(from, readText),
      time: from.left > 0 ? given(from, from.varint()) : 0,
      timers: from.left > 0 ? given(from, readList(from, readTimerChange)) : noTimers,
    }),
  },
  delete: {
    code: 2,
    write: (out, { id, removed }) => writeList(out.varint(id), removed, writeNumber),
    read: (from) => ({ kind: 'delete', id: from.varint(), removed: readList(from, readNumber) }),
  },
  touch: {
    code: 3,
    write: (out, { id }) => out.varint(id),
    read: (from) => ({ kind: 'touch', id: from.varint() }),
  },
  forget: {
    code: 4,
    write: (out, { id, producer }) => out.varint(id).text(producer),
    read: (from) => ({ kind: 'forget', id: from.varint(), producer: readText(from) }),
  },
  refused: {
    code: 5,
    write: (out, { reason, name, stream, producer }) => {
      out.u8(refusalReasons.indexOf(reason)).text(name);
      writeOptional(out, stream, (_, { id, tail, isClosed }) => out.varint(id).varint(tail).bool(isClosed));
      writeOptional(out, producer, writeProducer);
    },
    read: (from) => ({
      kind: 'refused',
      reason: readReason(from),
      name: readText(from),
      stream: readOptional(from, () => ({ id: from.varint(), tail: from.varint(), isClosed: from.bool() })),
      producer: readOptional(from, readProducer),
    }),
  },
  copy: { code: 7, hasMessages: true, write: () => {}, read: () => ({ kind: 'copy' }) },
  copied: {
    code: 8,
    write: (out, { id, copy }) => writeCopy(out.varint(id), copy),
    read: (from) => ({ kind: 'copied', id: from.varint(), copy: readCopy(from) }),
  },
  checkpoint: {
    code: 6,
    write: (out, { groups, streams, letters, timers }) => {
      writeList(out, groups, writeGroup);
      writeList(out, streams, (_, { row, producers, positions }) => {
        writeRow(out, row);
        writeList(out, producers, writeProducerRow);
        writeList(out, positions, writePosition);
      });
      if (letters.length + timers.length > 0) writeList(out, letters, writeLettersRow);
      if (timers.length > 0) writeList(out, timers, writeTimer);
    },
    read: (from) => ({
      kind: 'checkpoint',
      groups: readList(from, readGroup),
      streams: readList(from, () => ({
        row: readRow(from),
        producers: readList(from, readProducerRow),
        positions: readList(from, readPosition),
      })),
      letters: from.left > 0 ? given(from, readList(from, readLettersRow)) : [],
      timers: from.left > 0 ? given(from, readList(from, readTimer)) : noTimers,
    }),
  },
});
