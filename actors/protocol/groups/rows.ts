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
  /** The limit for a back-off after doubling. */
  readonly maxBackoffMs: number;
}
export const defaultSettings: GroupSettings = { leaseMs: 30_000, backoffMs: 1_000, tries: 10, maxBackoffMs: 600_000 };

export const groupLimits = {
  groups: 256,
  /** The most groups that may cover any one name. Every append updates each of them. */
  groupsOnStream: 16,
  minLeaseMs: 1_000,
  /** The limit for a lease, and for a first back-off. */
  maxWaitMs: 600_000,
  /** The limit for `maxBackoffMs`, and for a wait that a worker asks for. */
  maxBackoffMs: 30 * 86_400_000,
  /** A failure with an unknown culprit counts against the lease's first message, so one try is too few (R56). */
  minTries: 2,
  maxTries: 100,
  leaseMessages: 1_000,
  claimLeases: 256,
  /** The dead letters of all groups that are being replayed, or are finished while an older one is not. One entry holds them all. */
  takenLetters: 100_000,
} as const;

export interface GroupRow extends GroupSettings {
  readonly id: GroupId;
  readonly name: string;
  /** The name of one stream, or a prefix such as `orders/*`. */
  readonly streams: string;
  readonly isPaused: boolean;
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
  /** The back-off's length, and the wall time of its end. It stays until the next lease, and puts the stream ahead of others (R72). */
  readonly backoff: { readonly ms: number; readonly until: number } | null;
  readonly isPaused: boolean;
  /** The worker has given up on the next message, however many tries it has left. */
  readonly isDead: boolean;
  /** If set, the lease and the failures are about this replayed dead letter, instead of the next message (R74). */
  readonly letter: Point | null;
}

/** The position of a group that has no row for this stream. */
export const startOf = (group: GroupId, stream: StreamId, offset = 0, count = 0): Position => ({
  group,
  stream,
  offset,
  count,
  failures: 0,
  singleTo: 0,
  isBackingOff: false,
  error: null,
  lease: null,
  backoff: null,
  isPaused: false,
  isDead: false,
  letter: null,
});

/** Names a lease, and a point in its stream. The lease's own receipt stands before its first message (R53). */
export interface Receipt extends Point {
  readonly stream: StreamId;
  readonly lease: Lamport;
}

// ------------------------------------------------------------------------------------------------------- encoding

export const writePoint = (out: ByteWriter, { offset, count }: Point): void => void out.varint(offset).varint(count);
export const readPoint = (from: ByteReader): Point => ({ offset: from.varint(), count: from.varint() });

/** Format 6 uses bits that are always 0 in format 5 to say that more fields follow. A row without them is the same in both. */
const groupHasMore = 128;
const positionFlags = { hasBackoff: 4, isPaused: 8, isDead: 16, hasLetter: 32 };

const needsMore = ({ isPaused, maxBackoffMs }: GroupRow): boolean =>
  isPaused || maxBackoffMs !== defaultSettings.maxBackoffMs;

export function writeGroup(out: ByteWriter, row: GroupRow): void {
  const hasMore = needsMore(row);
  out.varint(row.id).text(row.name).text(row.streams).varint(row.leaseMs).varint(row.backoffMs);
  out.varint(row.tries + (hasMore ? groupHasMore : 0));
  if (hasMore) out.varint(row.maxBackoffMs).bool(row.isPaused);
}
export function readGroup(from: ByteReader): GroupRow {
  const [id, name, streams, leaseMs, backoffMs] = [
    from.varint(),
    readText(from),
    readText(from),
    from.varint(),
    from.varint(),
  ];
  const code = from.varint();
  const hasMore = code >= groupHasMore;
  const tries = hasMore ? code - groupHasMore : code;
  const maxBackoffMs = hasMore ? from.varint() : defaultSettings.maxBackoffMs;
  const row = { id, name, streams, leaseMs, backoffMs, tries, maxBackoffMs, isPaused: hasMore && from.bool() };
  if (hasMore !== needsMore(row) || tries >= groupHasMore) from.fail();
  return row;
}

const backoffCodes: readonly Position['isBackingOff'][] = [false, true, 'forArchive'];

export function writePosition(out: ByteWriter, position: Position): void {
  const { backoff, letter } = position;
  const flags =
    backoffCodes.indexOf(position.isBackingOff) |
    (backoff ? positionFlags.hasBackoff : 0) |
    (position.isPaused ? positionFlags.isPaused : 0) |
    (position.isDead ? positionFlags.isDead : 0) |
    (letter ? positionFlags.hasLetter : 0);
  out.varint(position.group).varint(position.stream).varint(position.offset).varint(position.count);
  out.varint(position.failures).varint(position.singleTo).u8(flags);
  writeOptional(out, position.error, writeText);
  writeOptional(out, position.lease, (_, { number, size, worker }) => out.varint(number).varint(size).text(worker));
  if (backoff) out.varint(backoff.ms).varint(backoff.until);
  if (letter) writePoint(out, letter);
}
export function readPosition(from: ByteReader): Position {
  const group = from.varint();
  const stream = from.varint();
  const offset = from.varint();
  const count = from.varint();
  const failures = from.varint();
  const singleTo = from.varint();
  const flags = from.u8();
  if (flags % 4 >= backoffCodes.length || flags >= 2 * positionFlags.hasLetter) from.fail();
  return {
    group,
    stream,
    offset,
    count,
    failures,
    singleTo,
    isBackingOff: backoffCodes[flags % 4] ?? false,
    error: readOptional(from, readText),
    lease: readOptional(from, () => ({ number: from.varint(), size: from.varint(), worker: readText(from) })),
    backoff: flags & positionFlags.hasBackoff ? { ms: from.varint(), until: from.varint() } : null,
    isPaused: (flags & positionFlags.isPaused) > 0,
    isDead: (flags & positionFlags.isDead) > 0,
    letter: flags & positionFlags.hasLetter ? readPoint(from) : null,
  };
}

export function writeReceipt(out: ByteWriter, { stream, lease, offset, count }: Receipt): void {
  out.varint(stream).varint(lease).varint(offset).varint(count);
}
export const readReceipt = (from: ByteReader): Receipt => ({
  stream: from.varint(),
  lease: from.varint(),
  offset: from.varint(),
  count: from.varint(),
});
