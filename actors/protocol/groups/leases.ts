/** How a lease begins and ends: granted, acknowledged, failed or run out (R52, R53, R55). Pure. */
import type { Lamport } from '../epoch.ts';
import { shortened } from '../streams/limits.ts';
import type { StreamRow } from '../streams/rows.ts';
import type { Group } from './group.ts';
import type { GroupRefusalReason, PositionOperation } from './operations.ts';
import type { ClaimRequest, Failure, ReceiptRequest } from './requests.ts';
import type { GroupSettings, Point, Position } from './rows.ts';

/** When the leader decides. `now` is its wall time in milliseconds, or 0 while the log format cannot hold times. */
export interface Moment {
  readonly at: Lamport;
  readonly now: number;
}

type Decision = PositionOperation | GroupRefusalReason;
const placed = (position: Position): PositionOperation => ({ kind: 'position', position });
const withoutFailures = { failures: 0, error: null, isDead: false, letter: null } as const;

/** A replayed letter goes before the stream's next message, unless that has already failed and so holds the count of failures. */
export function grant(group: Group, { worker, max }: ClaimRequest, at: Lamport): Decision {
  const stream = group.ready.first;
  if (stream === undefined) return 'nothingReady';
  let position = group.positionIn(stream);
  if (position.letter && !group.letters.isReplaying(position.letter)) position = { ...position, ...withoutFailures };
  const [next] = group.letters.waiting.get(stream) ?? [];
  const letter = position.failures > 0 ? position.letter : next ? { offset: next.offset, count: next.count } : null;
  const lag = (group.lags.get(stream) ?? 1) - (group.letters.waiting.get(stream)?.size ?? 0);
  const size = letter || position.count < position.singleTo ? 1 : Math.min(max, lag);
  return placed({ ...position, lease: { number: at, size, worker }, letter, backoff: null });
}

/** The receipt of a replayed letter has the letter's offset, and counts it like the stream's next message. */
export const pointAfterLetter = ({ count }: Point, { offset }: Point): Point => ({ offset, count: count + 1 });

export function settle(group: Group, stream: StreamRow | undefined, request: ReceiptRequest, moment: Moment): Decision {
  const { receipt } = request;
  const position = group.positionIn(receipt.stream);
  const { letter } = position;
  if (!stream || position.lease?.number !== receipt.lease) return 'leaseLost';
  const isValid = letter
    ? isSame(receipt, position) || isSame(receipt, pointAfterLetter(position, letter))
    : isBetween(position, receipt, { offset: stream.tail, count: stream.count });
  if (!isValid) return 'receiptInvalid';
  const namesMessage = receipt.count > position.count;
  switch (request.kind) {
    case 'renew':
      return placed(position);
    case 'postpone':
      return placed({ ...position, lease: null, isBackingOff: 'forArchive' });
    case 'ack':
      if (!letter || !namesMessage) return placed({ ...(letter ? position : movedTo(position, receipt)), lease: null });
      return { kind: 'position', position: { ...position, ...withoutFailures, lease: null }, finished: letter };
    case 'fail': {
      if (!namesMessage && request.isPermanent && position.lease.size > 1) return 'receiptInvalid';
      if (!namesMessage || letter) return placed(failed(group.row, position, request, moment));
      const before = movedTo(position, { offset: receipt.offset - 1, count: receipt.count - 1 });
      return placed(failed(group.row, before, request, moment, receipt.count));
    }
  }
}

const isSame = (a: Point, b: Point): boolean => a.offset === b.offset && a.count === b.count;
/** Each message has an offset of its own, so the count cannot grow faster than the offset. The tail is a message's offset. */
const isBetween = (position: Point, point: Point, tail: Point): boolean =>
  follows(position, point) && follows(point, tail) && (point.count < tail.count || point.offset === tail.offset);
const follows = (first: Point, second: Point): boolean =>
  second.count >= first.count && second.offset - first.offset >= second.count - first.count;

const movedTo = (position: Position, { offset, count }: Point): Position =>
  count === position.count ? position : { ...position, offset, count, failures: 0, error: null, isDead: false };

// -------------------------------------------------------------------------------------------------------- failures

/** Ends the lease with a failure. `culprit` is the count of the message that failed; by default, any in the lease may have. */
function failed(
  settings: GroupSettings,
  position: Position,
  { error, retryAfterMs, isPermanent = false }: Failure,
  { at, now }: Moment,
  culprit = position.count + (position.lease?.size ?? 1),
): Position {
  const failures = position.failures + 1;
  const isLast = isPermanent || isLastFailure(settings, failures);
  const waitMs = isLast ? 0 : (retryAfterMs ?? backoffMsOf(settings, failures, at));
  return {
    ...position,
    failures,
    error,
    singleTo: Math.max(position.singleTo, culprit),
    lease: null,
    isDead: isPermanent,
    isBackingOff: waitMs > 0,
    backoff: now > 0 && (isLast || waitMs > 0) ? { ms: waitMs, until: now + waitMs } : null,
  };
}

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
  if (!position.lease) return { ...position, isBackingOff: false };
  // No worker got this lease: a node was going to write the dead letter (R56). That must still name the worker's last error.
  if (hasUsedAllTries(settings, position)) return { ...position, lease: null };
  // Anything else in its worker may have caused a crash, so a message's last try counts only if it ran alone (R70).
  const isSpared = isLastFailure(settings, position.failures + 1) && !mustRunAlone(settings, position);
  const failures = position.failures - Number(isSpared);
  return failed(settings, { ...position, failures }, { error: ranOutAfter(position.error) }, moment);
}

const ranOut = 'the lease ran out';
/** The handler's last error usually says more, so it is kept. */
const ranOutAfter = (error: string | null): string =>
  !error ? ranOut : error.startsWith(ranOut) ? error : shortened(`${ranOut}; before that: ${error}`);

/** Whether the next message is suspected of killing its workers: a lease has run out, and it is not the first failure (R70). */
export const mustRunAlone = (settings: GroupSettings, { failures, error }: Position): boolean =>
  error?.startsWith(ranOut) === true && (failures >= 2 || isLastFailure(settings, failures + 1));
