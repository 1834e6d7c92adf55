/** The rows that the stream table holds for consumer groups, their bounds, and their encoding. Rows are immutable. */
import type { Lamport } from '../epoch.ts';
import type { ByteReader, ByteWriter } from '../formats/bytes.ts';
import { readOptional, readText, type StreamId, writeOptional, writeText } from '../streams/rows.ts';

/** Like a stream's id, a group's id is the time of its creation. */
export type GroupId = Lamport;

export interface GroupSettings {
  readonly leaseMs: number;
  /** The wait after a first failure. It doubles with each further one (R55). */
  readonly backoffMs: number;
  /** After this many failures, a message becomes a dead letter (R56). With 0, it never does. */
  readonly tries: number;
}
export const defaultSettings: GroupSettings = { leaseMs: 30_000, backoffMs: 1_000, tries: 10 };

export const groupLimits = {
  groups: 256,
  /** The most groups that may cover any one name. Every append updates each of them. */
  groupsOnStream: 16,
  minLeaseMs: 1_000,
  /** The limit for a lease, and for a back-off after doubling. */
  maxWaitMs: 600_000,
  /** A failure with an unknown culprit counts against the lease's first message, so one try is too few (R56). */
  minTries: 2,
  maxTries: 100,
  leaseMessages: 1_000,
  claimLeases: 256,
} as const;

export interface GroupRow extends GroupSettings {
  readonly id: GroupId;
  readonly name: string;
  /** The name of one stream, or a prefix such as `orders/*`. */
  readonly streams: string;
}

/** Whether a group's `streams` include this name. If the name is a prefix too, whether they include all of it. */
export const covers = (streams: string, name: string): boolean =>
  streams.endsWith('*') ? name.startsWith(streams.slice(0, -1)) : name === streams;

/** The stream that takes a group's dead letters and its notes of lost messages (R56, R57). */
export const deadLettersOf = (group: string): string => `dead/${group}`;

/** A place in a stream: `count` of its own messages lie at or before `offset`, and the others after it. */
export interface Point {
  readonly offset: Lamport;
  readonly count: number;
}

export interface Lease {
  /** The Lamport time of the grant, so a later lease always has a higher number. */
  readonly number: Lamport;
  /** The most messages that the worker was given. */
  readonly size: number;
  readonly worker: string;
}

/** How far a group has come in one stream. */
export interface Position extends Point {
  readonly group: GroupId;
  readonly stream: StreamId;
  /** The failures since the position last moved, and the error of the last one. */
  readonly failures: number;
  readonly error: string | null;
  /** Leases hold one message each until `count` reaches this number (R55). */
  readonly singleTo: number;
  readonly lease: Lease | null;
  /** A back-off follows a failure, or a lease that was postponed because the archive was unavailable. */
  readonly isBackingOff: boolean | 'forArchive';
}

/** The position of a group that has no row for this stream. */
export const startOf = (group: GroupId, stream: StreamId): Position => ({
  group,
  stream,
  offset: 0,
  count: 0,
  failures: 0,
  singleTo: 0,
  isBackingOff: false,
  error: null,
  lease: null,
});

/** Names a lease, and a point in its stream. The lease's own receipt stands before its first message (R53). */
export interface Receipt extends Point {
  readonly stream: StreamId;
  readonly lease: Lamport;
}

// ------------------------------------------------------------------------------------------------------- encoding

export function writeGroup(out: ByteWriter, { id, name, streams, leaseMs, backoffMs, tries }: GroupRow): void {
  out.varint(id).text(name).text(streams).varint(leaseMs).varint(backoffMs).varint(tries);
}
export const readGroup = (from: ByteReader): GroupRow => ({
  id: from.varint(),
  name: readText(from),
  streams: readText(from),
  leaseMs: from.varint(),
  backoffMs: from.varint(),
  tries: from.varint(),
});

const backoffCodes: readonly Position['isBackingOff'][] = [false, true, 'forArchive'];

function readBackoff(from: ByteReader): Position['isBackingOff'] {
  const code = from.varint();
  if (code >= backoffCodes.length) from.fail();
  return backoffCodes[code] ?? false;
}

export function writePosition(out: ByteWriter, position: Position): void {
  out.varint(position.group).varint(position.stream).varint(position.offset).varint(position.count);
  out.varint(position.failures).varint(position.singleTo).varint(backoffCodes.indexOf(position.isBackingOff));
  writeOptional(out, position.error, writeText);
  writeOptional(out, position.lease, (_, { number, size, worker }) => out.varint(number).varint(size).text(worker));
}
export const readPosition = (from: ByteReader): Position => ({
  group: from.varint(),
  stream: from.varint(),
  offset: from.varint(),
  count: from.varint(),
  failures: from.varint(),
  singleTo: from.varint(),
  isBackingOff: readBackoff(from),
  error: readOptional(from, readText),
  lease: readOptional(from, () => ({ number: from.varint(), size: from.varint(), worker: readText(from) })),
});

export function writeReceipt(out: ByteWriter, { stream, lease, offset, count }: Receipt): void {
  out.varint(stream).varint(lease).varint(offset).varint(count);
}
export const readReceipt = (from: ByteReader): Receipt => ({
  stream: from.varint(),
  lease: from.varint(),
  offset: from.varint(),
  count: from.varint(),
});
