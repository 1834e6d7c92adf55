/** How a lease begins and ends: granted, acknowledged, failed or run out (R52, R53, R55). Pure. */
import type { Lamport } from '../epoch.ts';
import { formatOfSharedLeases, shortened } from '../streams/limits.ts';
import type { StreamRow } from '../streams/rows.ts';
import type { StreamTable } from '../streams/table.ts';
import type { Group } from './group.ts';
import type { GroupRefusalReason, PositionOperation } from './operations.ts';
import type { ClaimRequest, Failure, Pacing, ReceiptRequest } from './requests.ts';
import {
  crashError,
  type GroupSettings,
  groupLimits,
  isCrashBeforeFormat7,
  type Lease,
  type Point,
  type Position,
} from './rows.ts';

/** When the leader decides. `now` is its wall time in milliseconds, or 0 while the log format cannot hold times. */
export interface Moment {
  readonly at: Lamport;
  readonly now: number;
  /** The log format in which the decision is written. */
  readonly format: number;
  /** The stream clock (R47). Like `now`, it is 0 before format 6. */
  readonly clock: number;
}

type Decision = PositionOperation | GroupRefusalReason;
const placed = (position: Position): PositionOperation => ({ kind: 'position', position });
const noFailures = { failures: 0, error: null, isDead: false, hasCrashed: false, unchargedCrashes: 0 } as const;
const noLetter = { ...noFailures, letter: null } as const;
/** Every end of a lease gives up the stream's place in the ready queue, unless the worker asks to keep it. */
const noLease = { lease: null, place: 0 } as const;

/** A replayed letter goes before the stream's next message, unless that has already failed and so holds the count of failures. */
export function grant(group: Group, { worker, max, isShared }: ClaimRequest, { at, clock }: Moment): Decision {
  const turn = group.nextTurn(clock);
  if (!turn) return 'nothingReady';
  const { stream, allowance } = turn;
  let position = group.positionIn(stream);
  if (position.letter && !group.letters.isReplaying(position.letter)) position = { ...position, ...noLetter };
  const [next] = group.letters.waiting.get(stream) ?? [];
  const hasFailed = position.failures > 0 || position.hasCrashed;
  const letter = hasFailed ? position.letter : next ? { offset: next.offset, count: next.count } : null;
  const lag = (group.lags.get(stream) ?? 1) - (group.letters.waiting.get(stream)?.size ?? 0);
  const size = letter || position.count < position.singleTo ? 1 : Math.min(max, lag, allowance);
  const lease: Lease = { number: at, size, worker, sharing: isShared ? 'shared' : 'unstated' };
  const granted = { ...position, lease, letter, backoff: null };
  if (!group.hasRate) return placed(granted);
  // If the stream is deleted during the lease, its messages are charged from this reading of the clock.
  return { kind: 'position', position: granted, charge: { clock, tenant: '', count: 0, at: 0, hold: null } };
}

/** The receipt of a replayed letter has the letter's offset, and counts it like the stream's next message. */
export const pointAfterLetter = ({ count }: Point, { offset }: Point): Point => ({ offset, count: count + 1 });

export function settle(table: StreamTable, group: Group, request: ReceiptRequest, moment: Moment): Decision {
  const { receipt } = request;
  const stream = table.get(receipt.stream);
  const position = group.positionIn(receipt.stream);
  const { lease, letter } = position;
  if (!stream || lease?.number !== receipt.lease) return 'leaseLost';
  const isValid = letter
    ? isSame(receipt, position) || isSame(receipt, pointAfterLetter(position, letter))
    : isBetween(position, receipt, { offset: stream.tail, count: stream.count });
  if (!isValid) return 'receiptInvalid';
  const decision = decideReceipt(table, group, position, request, moment);
  if (typeof decision === 'string' || !(group.hasRate || request.hold)) return decision;
  const handled = Math.min(lease.size, receipt.count - position.count);
  const coversAll =
    request.kind === 'renew' ? request.startedMsAgo !== undefined : request.kind === 'fail' && handled === 0;
  return charged(group, stream, position, decision, coversAll ? lease.size : handled, moment, request);
}

/** Adds what a lease's messages cost its group's rates, and the hold that its worker asks for (R84). */
export function charged(
  group: Group,
  { settings }: StreamRow,
  before: Position,
  operation: PositionOperation,
  started: number,
  { clock }: Moment,
  { startedMsAgo = 0, hold, retryAfterMs }: Pacing & Pick<Failure, 'retryAfterMs'> = {},
): PositionOperation {
  // No worker gets the lease of a message that has used all its tries (R56).
  const count = group.hasRate && !before.lease?.isCharged && !hasUsedAllTries(group.row, before) ? started : 0;
  if (count === 0 && !hold && !operation.position.lease) return operation;
  const { position, finished } = operation;
  const charge = {
    clock,
    tenant: settings.tenant ?? '',
    count,
    at: Math.max(0, clock + 1 - startedMsAgo), // The clock is rounded down.
    hold: hold ? { scope: hold, until: clock + 1 + (retryAfterMs ?? 0) } : null,
  };
  const lease = position.lease && count > 0 && ({ ...position.lease, isCharged: true } as const);
  return { kind: 'position', position: lease ? { ...position, lease } : position, finished, charge };
}

function decideReceipt(
  table: StreamTable,
  group: Group,
  position: Position,
  request: ReceiptRequest,
  moment: Moment,
): Decision {
  const { receipt } = request;
  const { letter } = position;
  const lease = position.lease as Lease;
  const namesMessage = receipt.count > position.count;
  switch (request.kind) {
    case 'renew':
      if (!request.isAlone) return placed(position);
      if (isWithdrawn(table, group, position)) return 'leaseLost';
      return placed({ ...position, lease: { ...lease, sharing: 'alone' } });
    case 'postpone':
      return placed({ ...position, ...noLease, isBackingOff: 'forArchive' });
    case 'ack':
      if (request.keepsPlace)
        return namesMessage
          ? 'receiptInvalid'
          : placed({ ...position, lease: null, place: position.place || lease.number });
      if (!letter || !namesMessage) return placed(released(letter ? position : movedTo(position, receipt)));
      return { kind: 'position', position: { ...position, ...noLetter, ...noLease }, finished: letter };
    case 'fail': {
      if (!namesMessage && request.isPermanent && lease.size > 1) return 'receiptInvalid';
      const isKnown = namesMessage && !letter;
      const before = isKnown ? movedTo(position, { offset: receipt.offset - 1, count: receipt.count - 1 }) : position;
      if (request.hold) return placed({ ...before, lease: null, place: position.place || lease.number });
      return placed(afterFailure(group.row, before, isKnown ? 1 : lease.size, request, moment));
    }
  }
}

/** Whether an operator has taken back the work of a lease since it was granted: by a pause, or by removing its next message. */
function isWithdrawn(
  table: StreamTable,
  { row, letters }: Group,
  { stream, count, letter, isPaused }: Position,
): boolean {
  if (row.isPaused || isPaused) return true;
  const truncatedIn = (id: number): number => table.get(id)?.cut.count ?? 0;
  if (!letter) return truncatedIn(stream) > count;
  return !letters.isReplaying(letter) || truncatedIn(letters.stream) >= letter.count;
}

const isSame = (a: Point, b: Point): boolean => a.offset === b.offset && a.count === b.count;
/** Each message has an offset of its own, so the count cannot grow faster than the offset. The tail is a message's offset. */
export const isBetween = (position: Point, point: Point, tail: Point): boolean =>
  follows(position, point) && follows(point, tail) && (point.count < tail.count || point.offset === tail.offset);
const follows = (first: Point, second: Point): boolean =>
  second.count >= first.count && second.offset - first.offset >= second.count - first.count;

const movedTo = (position: Position, { offset, count }: Point): Position =>
  count === position.count ? position : Object.assign({ ...position }, noFailures, { offset, count });
/** Every job passes here and through `movedTo`. An object with a second spread would take many times as long to build. */
const released = (position: Position): Position => Object.assign({ ...position }, noLease);

// -------------------------------------------------------------------------------------------------------- failures

/**
 * The position after a worker has reported a failure. `suspects` is the number of messages after the position that may have caused
 * it. If there are several, the failure counts against the first, which may be healthy, and so never uses its last try (R56).
 */
function afterFailure(
  settings: GroupSettings,
  position: Position,
  suspects: number,
  { error, retryAfterMs, isPermanent = false }: Failure,
  moment: Moment,
): Position {
  const isSpared = suspects > 1 && isLastFailure(settings, position.failures + 1);
  const failures = isSpared ? position.failures : position.failures + 1;
  const hasCrashed = moment.format < formatOfSharedLeases && isCrashBeforeFormat7(error);
  const failed = { ...position, failures, error, hasCrashed, isDead: isPermanent };
  return backingOff(settings, failed, suspects, moment, retryAfterMs);
}

/** Ends the lease of a position whose failure has been counted. The suspects are then leased one by one (R55). */
function backingOff(
  settings: GroupSettings,
  failed: Position,
  suspects: number,
  { at, now }: Moment,
  retryAfterMs?: number | null,
): Position {
  const isLast = hasUsedAllTries(settings, failed);
  const waitMs = isLast ? 0 : (retryAfterMs ?? backoffMsOf(settings, Math.max(1, setbacksOf(failed)), at));
  return {
    ...failed,
    ...noLease,
    singleTo: Math.max(failed.singleTo, failed.count + suspects),
    isBackingOff: waitMs > 0,
    backoff: now > 0 && (isLast || waitMs > 0) ? { ms: waitMs, until: now + waitMs } : null,
  };
}

/** Uncharged crashes cost no try, but they lengthen the back-off and raise suspicion just as failures do. */
const setbacksOf = ({ failures, unchargedCrashes }: Position): number => failures + unchargedCrashes;

const maxJitter = 0.2;

/** Jitter keeps streams that failed together from retrying together. Multiples of the golden ratio spread it evenly. */
export function backoffMsOf({ backoffMs, maxBackoffMs }: GroupSettings, failures: number, seed = 0): number {
  const jitter = maxJitter * ((seed * 0.618_033_988_75) % 1);
  const ms = backoffMs * 2 ** Math.min(failures - 1, 40);
  return Math.ceil(ms < maxBackoffMs ? Math.min(maxBackoffMs, ms * (1 + jitter)) : maxBackoffMs * (1 - jitter));
}

const isLastFailure = ({ tries }: GroupSettings, failures: number): boolean => tries > 0 && failures >= tries;
export const hasUsedAllTries = (settings: GroupSettings, { failures, isDead }: Position): boolean =>
  isDead || isLastFailure(settings, failures);

/** What the leader logs when a position's deadline has passed: its lease has run out, or its back-off is over (R55). */
export function afterDeadline(settings: GroupSettings, position: Position, moment: Moment): Position {
  const { lease } = position;
  if (!lease) return { ...position, isBackingOff: false };
  // No worker got this lease: a node was going to write the dead letter (R56). That must still name the worker's last error.
  if (hasUsedAllTries(settings, position)) return { ...position, ...noLease };
  const counts = countsAfterCrash(settings, position, lease);
  const crashed = { ...position, ...counts, error: crashErrorOf(position), hasCrashed: true };
  return backingOff(settings, crashed, lease.size, moment);
}

/** Anything else in its worker may have caused a crash, so what a crash costs depends on what else the worker held (R70). */
function countsAfterCrash(
  settings: GroupSettings,
  position: Position,
  { sharing, size }: Lease,
): Pick<Position, 'failures' | 'unchargedCrashes'> {
  const { failures, unchargedCrashes } = position;
  if (sharing === 'shared')
    return { failures, unchargedCrashes: Math.min(unchargedCrashes + 1, groupLimits.unchargedCrashes) };
  // Only a message that ran by itself can lose its last try. If the worker has not said so, we trust that it heeded the mark.
  const ranAlone = sharing === 'alone' ? size === 1 : mustRunAlone(settings, position);
  const maxFailures = settings.tries === 0 ? Number.POSITIVE_INFINITY : settings.tries - (ranAlone ? 0 : 1);
  if (sharing === 'unstated') return { failures: Math.min(failures + 1, maxFailures), unchargedCrashes };
  return { failures: Math.min(failures + unchargedCrashes + 1, maxFailures), unchargedCrashes: 0 };
}

/** The handler's last error usually says more, so it is kept. */
function crashErrorOf({ error, hasCrashed }: Position): string {
  if (!error) return crashError;
  return hasCrashed ? error : shortened(`${crashError}; before that: ${error}`);
}

/** Whether the next message is suspected of killing its workers: it has just crashed, and has failed before or has one try left (R70). */
export const mustRunAlone = (settings: GroupSettings, position: Position): boolean =>
  position.hasCrashed && (setbacksOf(position) >= 2 || isLastFailure(settings, setbacksOf(position) + 1));
