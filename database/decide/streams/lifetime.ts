/** Decides how long a stream's messages stay: changes of `keep` and the time to live, truncation and deletion (R77). */

import type { Lamport } from '../../../protocol/epoch.ts';
import type { Table } from '../../reading/jobState.ts';
import { finishOf } from '../../schema/finish.ts';
import type { DecisionTime } from '../../schema/groupRows.ts';
import type { StreamLimits } from '../../schema/limits.ts';
import type { DeleteOperation, Operation, RefusalReason, TruncateOperation } from '../../schema/operations.ts';
import type { Stream } from '../../schema/packing.ts';
import type { AppendRequest, ChangeRequest, TruncateRequest } from '../../schema/requests.ts';
import { type Routing, type Settings, type StreamId, type StreamRow, withRouting } from '../../schema/rows.ts';
import type { StreamTable } from '../../table/table.ts';
import { isBusy } from './expiry.ts';

export interface DecisionContext extends DecisionTime {
  /** Messages before this time have been trimmed, or are about to be. */
  readonly start: Lamport;
  /** The wall time from which a delay counts. It is later than `now` only while the clocks disagree (R101). */
  readonly latest?: number | undefined;
  /** The log's format. Default: the floor. */
  readonly format?: number | undefined;
}

/** The same context for another step of a batch. Every field is named, because spreading takes several times as long. */
export function momentAt({ now, clock, start, latest, format }: DecisionContext, at: Lamport): DecisionContext {
  return { at, now, clock, start, latest, format };
}

export const usedAtOf = ({ ttlSeconds }: Settings, { clock }: DecisionContext): number =>
  ttlSeconds === null ? 0 : clock;

/** A fork and its source share messages, so neither may decide alone how long those stay. */
const sharesMessages = (table: StreamTable, { id, settings }: StreamRow): boolean =>
  settings.fork !== null || table.forkCountOf(id) > 0;

export function obstacleToKeeping(
  table: StreamTable,
  row: StreamRow,
  { start }: DecisionContext,
): RefusalReason | null {
  if (sharesMessages(table, row)) return 'hasForks';
  return row.count > row.cut.count && Math.max(row.first, row.cut.offset + 1) < start ? 'partlyGone' : null;
}

/** A stream that has a tenant keeps it. Otherwise its lease could take another tenant beyond its limit. */
export const changesTenant = ({ settings }: StreamRow, { tenant }: Routing): boolean =>
  tenant !== undefined && tenant !== (settings.tenant ?? tenant);

/** An append cannot change when its stream expires. One that begins to keep the stream must name its time to live, or it expects none. */
export function changesExpiry({ settings }: StreamRow, { ttlSeconds = null, ifMissing }: AppendRequest): boolean {
  if (ttlSeconds !== null) return ttlSeconds !== settings.ttlSeconds;
  return !!ifMissing?.keep && !settings.keep && (settings.ttlSeconds ?? settings.expiresAt) !== null;
}

/** A change counts as a use, so a new time to live begins now. */
export function changeOf(
  table: StreamTable,
  row: StreamRow,
  { keep, ttl, routing = {} }: ChangeRequest,
  context: DecisionContext,
  limits: StreamLimits,
): Operation | RefusalReason {
  const expiry = ttl && { ttlSeconds: ttl.seconds, expiresAt: null };
  if (changesTenant(row, routing)) return 'tenantDiffers';
  const settings = { ...withRouting(row.settings, routing), ...expiry, keep: keep ?? row.settings.keep };
  const change = { kind: 'change', id: row.id, settings, usedAt: usedAtOf(settings, context) } as const;
  if (settings.keep === row.settings.keep) return change;
  if (!settings.keep) return sharesMessages(table, row) ? 'hasForks' : change;
  return obstacleToKeeping(table, row, context) ?? (row.bytes > limits.keptBytes ? 'streamFull' : change);
}

export function truncate(
  table: StreamTable,
  row: StreamRow,
  { id, cut }: TruncateRequest,
  time: number,
): TruncateOperation | RefusalReason {
  // The cut comes from the committed log, which may be ahead of a leader that has been deposed.
  if (row.id !== id || cut.count > row.count) return 'notFound';
  return sharesMessages(table, row) ? 'hasForks' : truncationOf(row, cut, time);
}

/** The leader cannot read messages while it decides, so it takes those that are left to be of average size. */
export function truncationOf(row: StreamRow, wanted: StreamRow['cut'], time: number): TruncateOperation {
  const cut = wanted.count > row.cut.count ? wanted : row.cut;
  const bytes = Math.ceil((row.bytes * (row.count - cut.count)) / (row.count - row.cut.count || 1));
  return { kind: 'truncate', id: row.id, cut, bytes, time: cut === row.cut ? 0 : time };
}

/**
 * A stream is idle if nobody has written to it since that wall time, and nothing is left to do in it. One that is finished without limits
 * waits for a later message, as the record of a job in a sequence does (R86).
 */
export function isIdle(table: Table & Pick<StreamTable, 'firstTime'>, stream: Stream, since: number): boolean {
  const writtenAt = stream.row.time || table.firstTime;
  const finish = finishOf(stream.row);
  const waits = finish !== null && finish.keepSeconds === null && finish.keepStreams === null;
  return writtenAt > 0 && writtenAt <= since && !waits && !isBusy(table, stream);
}

export function deleteIfIdle(
  table: StreamTable,
  row: StreamRow,
  idleSince: number,
  { now }: DecisionTime,
): DeleteOperation | RefusalReason {
  const isSpared = idleSince > 0 && !isIdle(table, table.streams.named(row.name) as Stream, idleSince);
  return isSpared ? 'notIdle' : deletionOf(table, row, now);
}

/** Deleting the last fork of a deleted source removes that source too, and so on up the chain (R48). */
export function deletionOf(table: StreamTable, row: StreamRow, time: number): DeleteOperation {
  const removed: StreamId[] = [];
  if (table.forkCountOf(row.id) === 0) {
    removed.push(row.id);
    for (let up = table.sourceOf(row); up?.isDeleted && table.forkCountOf(up.id) === 1; up = table.sourceOf(up))
      removed.push(up.id);
  }
  return { kind: 'delete', id: row.id, removed, time };
}
