/** Decides a request to a consumer group against the table at the end of the leader's log (R52, R53, R55). No clock takes part. */
import type { Lamport } from '../epoch.ts';
import { shortened } from '../streams/limits.ts';
import type { StreamRow } from '../streams/rows.ts';
import type { StreamTable } from '../streams/table.ts';
import type { GroupOperation, GroupRefusalReason } from './operations.ts';
import type { ClaimRequest, GroupRequest, PutGroupRequest, ReceiptRequest } from './requests.ts';
import { covers, defaultSettings, type GroupSettings, groupLimits, type Point, type Position } from './rows.ts';
import type { Group, GroupTable } from './table.ts';

export function decideForGroup(
  table: StreamTable,
  request: GroupRequest,
  at: Lamport,
): GroupOperation | GroupRefusalReason {
  if (request.kind === 'putGroup') return put(table.groups, request, at);
  const group = table.groups.get(request.group);
  if (!group) return 'groupNotFound';
  if (request.kind === 'deleteGroup') return { kind: 'ungroup', id: request.group };
  const position =
    request.kind === 'claim' ? grant(group, request, at) : settle(group, table.get(request.receipt.stream), request);
  return typeof position === 'string' ? position : { kind: 'position', position };
}

function put(groups: GroupTable, request: PutGroupRequest, at: Lamport): GroupOperation | GroupRefusalReason {
  const { name, streams, settings } = request;
  const known = groups.named(name)?.row;
  if (known && known.streams !== streams) return 'groupDiffers';
  if (!known && !hasRoomFor(groups, streams)) return 'tooManyGroups';
  const { leaseMs, backoffMs, tries } = known ?? defaultSettings;
  const row = {
    id: known?.id ?? at,
    name,
    streams,
    leaseMs: settings.leaseMs ?? leaseMs,
    backoffMs: settings.backoffMs ?? backoffMs,
    tries: settings.tries ?? tries,
  };
  return { kind: 'group', row, isFromNow: request.isFromNow && !known };
}

/** The name that the most groups would cover lies under the new group's own `streams`, or under those of a group within them. */
function hasRoomFor(groups: GroupTable, streams: string): boolean {
  const all = [...groups.all.map(({ row }) => row.streams), streams];
  const isCrowded = (inner: string): boolean =>
    all.filter((outer) => covers(outer, inner)).length > groupLimits.groupsOnStream;
  return all.length <= groupLimits.groups && !all.some((inner) => covers(streams, inner) && isCrowded(inner));
}

function grant(group: Group, { worker, max }: ClaimRequest, at: Lamport): Position | GroupRefusalReason {
  const stream = group.firstReady;
  if (stream === undefined) return 'nothingReady';
  const position = group.positionIn(stream);
  const size = position.count < position.singleTo ? 1 : Math.min(max, group.lags.get(stream) ?? 1);
  return { ...position, lease: { number: at, size, worker } };
}

function settle(group: Group, stream: StreamRow | undefined, request: ReceiptRequest): Position | GroupRefusalReason {
  const { receipt } = request;
  const position = group.positionIn(receipt.stream);
  if (!stream || position.lease?.number !== receipt.lease) return 'leaseLost';
  if (!isBetween(position, receipt, { offset: stream.tail, count: stream.count })) return 'receiptInvalid';
  if (request.kind === 'renew') return position;
  if (request.kind === 'postpone') return { ...position, lease: null, isBackingOff: 'forArchive' };
  if (request.kind === 'ack') return { ...movedTo(position, receipt), lease: null };
  if (receipt.count === position.count) return failed(group.row, position, request.error);
  const before = movedTo(position, { offset: receipt.offset - 1, count: receipt.count - 1 });
  return failed(group.row, before, request.error, receipt.count);
}

/** Each message has an offset of its own, so the count cannot grow faster than the offset. The tail is a message's offset. */
const isBetween = (position: Point, point: Point, tail: Point): boolean =>
  follows(position, point) && follows(point, tail) && (point.count < tail.count || point.offset === tail.offset);
const follows = (first: Point, second: Point): boolean =>
  second.count >= first.count && second.offset - first.offset >= second.count - first.count;

const movedTo = (position: Position, { offset, count }: Point): Position =>
  count === position.count ? position : { ...position, offset, count, failures: 0, error: null };

/** Ends the lease with a failure. `culprit` is the count of the message that failed; by default, any in the lease may have. */
function failed(
  settings: GroupSettings,
  position: Position,
  error: string | null,
  culprit = position.count + (position.lease?.size ?? 1),
): Position {
  const failures = position.failures + 1;
  const isBackingOff = settings.backoffMs > 0 && !hasUsedAllTries(settings, failures);
  return { ...position, failures, error, singleTo: Math.max(position.singleTo, culprit), lease: null, isBackingOff };
}

export const hasUsedAllTries = ({ tries }: GroupSettings, failures: number): boolean => tries > 0 && failures >= tries;

/** What the leader logs when a position's deadline has passed: its lease has run out, or its back-off is over (R55). */
export function afterDeadline(settings: GroupSettings, position: Position): Position {
  if (!position.lease) return { ...position, isBackingOff: false };
  // No worker got this lease: a node was going to write the dead letter (R56). That must still name the worker's last error.
  if (hasUsedAllTries(settings, position.failures)) return { ...position, lease: null };
  // Anything else in its worker may have caused a crash, so a message's last try counts only if it ran alone (R70).
  const isSpared = hasUsedAllTries(settings, position.failures + 1) && !mustRunAlone(settings, position);
  const failures = position.failures - Number(isSpared);
  return failed(settings, { ...position, failures }, ranOutAfter(position.error));
}

const ranOut = 'the lease ran out';
/** The handler's last error usually says more, so it is kept. */
const ranOutAfter = (error: string | null): string =>
  !error ? ranOut : error.startsWith(ranOut) ? error : shortened(`${ranOut}; before that: ${error}`);

/** Whether the next message is suspected of killing its workers: a lease has run out, and it is not the first failure (R70). */
export const mustRunAlone = (settings: GroupSettings, { failures, error }: Position): boolean =>
  error?.startsWith(ranOut) === true && (failures >= 2 || hasUsedAllTries(settings, failures + 1));
