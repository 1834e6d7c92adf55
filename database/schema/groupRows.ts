/** The rows that the stream table holds for consumer groups, their bounds, and their encoding. Rows are immutable. */

import type { Lamport } from '../../protocol/epoch.ts';
import type { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { type Layout, struct, type ValueOf, varint } from '../../protocol/formats/layouts.ts';
import { isLimit, type Limits, limitLayout, noLimit, type TenantSettings } from './groupLimits.ts';
import { type QueueSettings, readQueueSettings, writeQueueSettings } from './jobMetadata.ts';
import { given, readOptional, readText, type StreamId, writeOptional, writeText } from './rows.ts';

/** Like a stream's id, a group's id is the time of its creation. */
export type GroupId = Lamport;

/** When the leader decides. `now` is its wall time in milliseconds. */
export interface DecisionTime {
  readonly at: Lamport;
  readonly now: number;
  /** The stream clock (R47). */
  readonly clock: number;
}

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

/** A set of settings is a sum of these bits. `keepFinished` stands for a queue's limits for finished jobs. */
export const settingBits = {
  leaseMs: 1,
  backoffMs: 2,
  tries: 4,
  maxBackoffMs: 8,
  limit: { concurrency: 16, rate: 128 },
  tenantLimit: { concurrency: 32, rate: 256 },
  keepFinished: 64,
} as const;

export const groupLimits = {
  groups: 3_600,
  /** The most groups that may cover any one name. Every append updates each of them. */
  groupsOnStream: 16,
  minLeaseMs: 1_000,
  /** The limit for a lease. */
  maxWaitMs: 600_000,
  /** The limit for any back-off, and for a wait that a worker asks for. */
  maxBackoffMs: 30 * 86_400_000,
  /** A single try is enough, because a failure with an unknown culprit cannot use it up (R56). */
  minTries: 1,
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
  /** It is missing unless the group has a limit. */
  readonly limits?: Limits;
  /** It is missing unless the group is that of a declared queue (R89). */
  readonly queue?: QueueSettings;
  /** The `settingBits` of the *managed* settings, whose values come from a worker's code. It is missing if there are none. */
  readonly managed?: number;
}
export const noLimits: Limits = { limit: noLimit, tenantLimit: noLimit };

/** A group's row as it applies to one tenant, whose own limit takes the place of `tenantLimit`. */
export const rowForTenant = (row: GroupRow, settings: TenantSettings | undefined): GroupRow =>
  settings?.limit ? { ...row, limits: { ...(row.limits ?? noLimits), tenantLimit: settings.limit } } : row;

export const limitsConcurrency = ({ limits = noLimits }: GroupRow, tenant: string | undefined): boolean =>
  limits.limit.concurrency > 0 || (tenant !== undefined && limits.tenantLimit.concurrency > 0);

/** Whether a group's `streams` include this name. If the name is a prefix too, whether they include all of it. */
export const covers = (streams: string, name: string): boolean =>
  streams.endsWith('*') ? name.startsWith(streams.slice(0, -1)) : name === streams;

/** A suspended queue is swept only after it has been resumed (R93). */
export const isUnsweptQueue = ({ queue }: GroupRow): boolean =>
  queue !== undefined && queue.phase !== 'active' && queue.phase !== 'suspended';

/** The stream that takes a group's dead letters and its notes of lost messages (R56, R57). */
export const deadLettersOf = (group: string): string => `dead/${group}`;

/** A place in a stream: `count` of its own messages lie at or before `offset`, and the others after it. */
export interface Point {
  readonly offset: Lamport;
  readonly count: number;
}

/**
 * What the worker has said about the other work in its process (R70). It may hold a `shared` lease beside others, or may not have
 * begun it. It has confirmed that it holds nothing besides a lease that is `alone`, or that it has begun a `suspect` beside other work
 * (R87). The order is part of the log format.
 */
export const sharings = ['unstated', 'shared', 'alone', 'suspect'] as const;

export interface Lease {
  /** The Lamport time of the grant, so a later lease always has a higher number. */
  readonly number: Lamport;
  /** The most messages that the worker was given. */
  readonly size: number;
  readonly worker: string;
  readonly sharing: (typeof sharings)[number];
  /** The worker has said that all its messages have started, and they count against the rates (R84). */
  readonly isCharged?: true;
  /** The worker narrows down the suspects of a crash (R87), and releases a revoked lease once its handler has ended (R88). */
  readonly isSupervised?: true;
  /** The lease can settle nothing any more. It only keeps the place of a handler that may still be running (R88). */
  readonly isRevoked?: true;
  /** In a queue, the wall time of the grant. */
  readonly startedAt?: number;
  /** What each of its messages counts against the rates, if that is more than 1. It outlasts the job, which may be deleted meanwhile. */
  readonly cost?: number;
}

export const costOfLease = ({ size, cost = 1 }: Lease): number => size * cost;

export interface Backoff {
  readonly ms: number;
  readonly until: number;
  /** In a queue, the job's worker has asked for this wait, so it is no sign of trouble. */
  readonly isChosen?: true;
}

/** How far a group has come in one stream. */
export interface Position extends Point {
  readonly group: GroupId;
  readonly stream: StreamId;
  /** The failures since the position last moved, and the error of the last one. */
  readonly failures: number;
  readonly error: string | null;
  /** Whether the last failure was a crash, that is, a lease that ran out. It also says if the message ran `alone` then. */
  readonly hasCrashed: boolean | 'alone';
  /** The shared leases that have run out since the position last moved. They are not among the failures (R70). */
  readonly unchargedCrashes: number;
  /** Leases hold one message each until `count` reaches this number (R55). */
  readonly singleTo: number;
  readonly lease: Lease | null;
  /**
   * A back-off follows a failure, or a lease that was postponed because the archive was unavailable. After the last failure, the
   * position is *dying*: it waits for the leader to write the dead letter (R90).
   */
  readonly isBackingOff: boolean | 'forArchive' | 'forLetter';
  /** The back-off's length, and the wall time of its end. It stays until the next lease, and puts the stream ahead of others (R72). */
  readonly backoff: Backoff | null;
  readonly isPaused: boolean;
  /** The worker has given up on the next message, however many tries it has left. */
  readonly isDead: boolean;
  /** If set, the lease and the failures are about this replayed dead letter, instead of the next message (R74). */
  readonly letter: Point | null;
  /** If the stream kept its place in the ready queue when its lease was released, the number of its first lease. Otherwise 0 (R72). */
  readonly place: Lamport;
  /**
   * Only a job that has stored a step or has been parked has this, until the position moves on. If it is more than 0, the job is *parked*
   * until its stream of steps has this many messages (R159).
   */
  readonly wakeCount?: number;
  /** The `tries` of the step that has failed last, which replaces the group's. A position with this also has a `wakeCount`. */
  readonly tries?: number;
}

/** The Lamport time from which a stream has been ready in a group. It gives the stream its place in the ready queue (R128). */
export const readyTimeFields = { group: varint, stream: varint, since: varint };
export const readyTimeLayout = struct(readyTimeFields);
export type ReadyTime = ValueOf<typeof readyTimeLayout>;

/** The position of a group that has no row for this stream. */
export const startOf = (
  group: GroupId,
  stream: StreamId,
  offset = 0,
  count = 0,
  lease: Lease | null = null,
): Position => ({
  group,
  stream,
  offset,
  count,
  failures: 0,
  singleTo: 0,
  isBackingOff: false,
  error: null,
  lease,
  backoff: null,
  isPaused: false,
  isDead: false,
  letter: null,
  hasCrashed: false,
  unchargedCrashes: 0,
  place: 0,
});

export const isParked = ({ wakeCount = 0 }: Position): boolean => wakeCount > 0;

/** Returns a copy of the position without what a job's steps have added to it. */
export function withoutSteps(position: Position): Position {
  if (position.wakeCount === undefined) return { ...position };
  const { wakeCount: _wakeCount, tries: _tries, ...rest } = position;
  return rest;
}

export const isInChosenWait = ({ isBackingOff, backoff }: Position): boolean =>
  isBackingOff === true && backoff?.isChosen === true;
/** Whether the job rests for the back-off of one of its steps (R171). */
export const isResting = (position: Position): boolean => position.tries === 0 && isInChosenWait(position);

/** The error of a crash begins with this text. */
export const crashError = 'the lease ran out';
/** This stands in for the error of a job whose worker has given none. */
export const noReason = 'no reason was given';

/** Names a lease, and a point in its stream. The lease's own receipt stands before its first message (R53). */
export interface Receipt extends Point {
  readonly stream: StreamId;
  readonly lease: Lamport;
}

// ------------------------------------------------------------------------------------------------------- encoding

export const writePoint = (out: ByteWriter, { offset, count }: Point): void => void out.varint(offset).varint(count);
export const readPoint = (from: ByteReader): Point => ({ offset: from.varint(), count: from.varint() });
export const pointLayout: Layout<Point> = { write: writePoint, read: readPoint };
export const pointFields = { offset: varint, count: varint };

/** A format uses bits that are always 0 in the earlier ones to say that more fields follow. A row without them is the same in all. */
const groupHasMore = 128;
const groupFlags = { isPaused: 1, hasLimits: 2, isQueue: 4, hasManaged: 8 };
/** The lowest two bits of a lease's terms are its sharing. */
const leaseFlags = { isCharged: 4, isSupervised: 8, isRevoked: 16, hasStart: 32, hasCost: 64 };
const positionFlags = { hasBackoff: 4, isPaused: 8, isDead: 16, hasLetter: 32, isLongForm: 64, isChosen: 128 };

const needsMore = ({ isPaused, maxBackoffMs, limits, queue, managed }: GroupRow): boolean =>
  isPaused || !!managed || !!queue || !!limits || maxBackoffMs !== defaultSettings.maxBackoffMs;

export function writeGroup(out: ByteWriter, row: GroupRow): void {
  const hasMore = needsMore(row);
  out.varint(row.id).text(row.name).text(row.streams).varint(row.leaseMs).varint(row.backoffMs);
  out.varint(row.tries + (hasMore ? groupHasMore : 0));
  if (!hasMore) return;
  const { isPaused, limits, queue, managed } = row;
  out.varint(row.maxBackoffMs);
  out.u8(
    (isPaused ? groupFlags.isPaused : 0) |
      (limits ? groupFlags.hasLimits : 0) |
      (queue ? groupFlags.isQueue : 0) |
      (managed ? groupFlags.hasManaged : 0),
  );
  if (limits) for (const limit of [limits.limit, limits.tenantLimit]) limitLayout.write(out, limit);
  if (queue) writeQueueSettings(out, queue);
  if (managed) out.varint(managed);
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
  const flags = hasMore ? from.u8() : 0;
  const limits =
    flags & groupFlags.hasLimits ? { limit: limitLayout.read(from), tenantLimit: limitLayout.read(from) } : undefined;
  const queue = flags & groupFlags.isQueue ? readQueueSettings(from) : undefined;
  const managed = flags & groupFlags.hasManaged ? given(from, from.varint()) : undefined;
  const isPaused = (flags & groupFlags.isPaused) > 0;
  const row = {
    id,
    name,
    streams,
    leaseMs,
    backoffMs,
    tries,
    maxBackoffMs,
    isPaused,
    ...(limits && { limits }),
    ...(queue && { queue }),
    ...(managed && { managed }),
  };
  if (flags >= 2 * groupFlags.hasManaged || (limits && !isLimit(limits.limit) && !isLimit(limits.tenantLimit)))
    from.fail();
  if (hasMore !== needsMore(row) || tries >= groupHasMore) from.fail();
  return row;
}

const backoffCodes: readonly Position['isBackingOff'][] = [false, true, 'forArchive', 'forLetter'];
const crashCodes: readonly Position['hasCrashed'][] = [false, true, 'alone'];
/** This bit is added to the code of a crash. */
const hasWakeCount = 4;

const termsOf = ({ sharing, isCharged, isSupervised, isRevoked, startedAt, cost }: Lease): number =>
  sharings.indexOf(sharing) |
  (isCharged ? leaseFlags.isCharged : 0) |
  (isSupervised ? leaseFlags.isSupervised : 0) |
  (isRevoked ? leaseFlags.isRevoked : 0) |
  (startedAt === undefined ? 0 : leaseFlags.hasStart) |
  (cost ? leaseFlags.hasCost : 0);

/** The short form of a position has no field for a crash, and the text of its error stands in for one. */
const impliesCrash = (error: string | null): boolean => error?.startsWith(crashError) ?? false;

/** Whether the short form would be read as a different position. */
const needsLongForm = ({ lease, error, hasCrashed, unchargedCrashes, place, wakeCount }: Position): boolean =>
  (lease !== null && termsOf(lease) > 0) ||
  unchargedCrashes > 0 ||
  place > 0 ||
  wakeCount !== undefined ||
  hasCrashed !== impliesCrash(error);

export function writePosition(out: ByteWriter, position: Position): void {
  const { backoff, letter, wakeCount } = position;
  const flags =
    backoffCodes.indexOf(position.isBackingOff) |
    (backoff ? positionFlags.hasBackoff : 0) |
    (backoff?.isChosen ? positionFlags.isChosen : 0) |
    (position.isPaused ? positionFlags.isPaused : 0) |
    (position.isDead ? positionFlags.isDead : 0) |
    (letter ? positionFlags.hasLetter : 0) |
    (needsLongForm(position) ? positionFlags.isLongForm : 0);
  out.varint(position.group).varint(position.stream).varint(position.offset).varint(position.count);
  out.varint(position.failures).varint(position.singleTo).u8(flags);
  writeOptional(out, position.error, writeText);
  writeOptional(out, position.lease, (_, { number, size, worker }) => out.varint(number).varint(size).text(worker));
  if (backoff) out.varint(backoff.ms).varint(backoff.until);
  if (letter) writePoint(out, letter);
  if (!(flags & positionFlags.isLongForm)) return;
  out.u8(crashCodes.indexOf(position.hasCrashed) | (wakeCount === undefined ? 0 : hasWakeCount));
  out.varint(position.unchargedCrashes).varint(position.place);
  if (wakeCount !== undefined) out.varint(wakeCount).varint((position.tries ?? -1) + 1);
  if (position.lease) out.u8(termsOf(position.lease));
  if (position.lease?.startedAt !== undefined) out.varint(position.lease.startedAt);
  if (position.lease?.cost) out.varint(position.lease.cost);
}
export function readPosition(from: ByteReader): Position {
  const group = from.varint();
  const stream = from.varint();
  const offset = from.varint();
  const count = from.varint();
  const failures = from.varint();
  const singleTo = from.varint();
  const flags = from.u8();
  const isChosen = (flags & positionFlags.isChosen) > 0;
  const error = readOptional(from, readText);
  const lease = readOptional(from, () => ({ number: from.varint(), size: from.varint(), worker: readText(from) }));
  const backoff = flags & positionFlags.hasBackoff ? readBackoff(from, isChosen) : null;
  if (isChosen && !backoff) from.fail();
  const letter = flags & positionFlags.hasLetter ? readPoint(from) : null;
  const hasMore = (flags & positionFlags.isLongForm) > 0;
  const crashCode = hasMore ? from.u8() : 0;
  const hasCrashed = hasMore ? crashCodes[crashCode & ~hasWakeCount] : impliesCrash(error);
  if (hasCrashed === undefined) from.fail();
  const unchargedCrashes = hasMore ? from.varint() : 0;
  const place = hasMore ? from.varint() : 0;
  const ofSteps = crashCode & hasWakeCount ? readFieldsOfSteps(from) : undefined;
  const terms = hasMore && lease ? from.u8() : 0;
  const position = {
    group,
    stream,
    offset,
    count,
    failures,
    singleTo,
    isBackingOff: backoffCodes[flags % 4] ?? false,
    error,
    lease: lease && withTerms(from, lease, terms),
    backoff,
    isPaused: (flags & positionFlags.isPaused) > 0,
    isDead: (flags & positionFlags.isDead) > 0,
    letter,
    hasCrashed: hasCrashed ?? false,
    unchargedCrashes,
    place,
  };
  if (ofSteps) return Object.assign(position, ofSteps);
  if (hasMore && !needsLongForm(position)) from.fail();
  return position;
}
function readFieldsOfSteps(from: ByteReader): Pick<Position, 'wakeCount' | 'tries'> {
  const wakeCount = from.varint();
  const tries = from.varint() - 1;
  return tries < 0 ? { wakeCount } : { wakeCount, tries };
}
function readBackoff(from: ByteReader, isChosen: boolean): Backoff {
  const backoff = { ms: from.varint(), until: from.varint() };
  return isChosen ? { ...backoff, isChosen } : backoff;
}
function withTerms(from: ByteReader, { number, size, worker }: Omit<Lease, 'sharing'>, terms: number): Lease {
  if (terms >= 2 * leaseFlags.hasCost) from.fail();
  const sharing = sharings[terms % sharings.length] as Lease['sharing'];
  const lease: { -readonly [Name in keyof Lease]: Lease[Name] } = { number, size, worker, sharing };
  if (terms & leaseFlags.isSupervised) lease.isSupervised = true;
  if (terms & leaseFlags.isCharged) lease.isCharged = true;
  if (terms & leaseFlags.isRevoked) lease.isRevoked = true;
  if (terms & leaseFlags.hasStart) lease.startedAt = from.varint();
  if (terms & leaseFlags.hasCost) lease.cost = from.varint();
  if (lease.cost === 0) from.fail();
  return lease;
}

export const receiptLayout: Layout<Receipt> = {
  write: (out, { stream, lease, offset, count }) => out.varint(stream).varint(lease).varint(offset).varint(count),
  read: (from) => ({ stream: from.varint(), lease: from.varint(), offset: from.varint(), count: from.varint() }),
};
