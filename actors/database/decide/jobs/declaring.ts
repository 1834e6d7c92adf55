/**
 * How a group becomes a queue, and how that changes its phase (R93). A stream's name alone never makes it a job.
 *
 * A request can declare a queue. So does the legacy group `QUEUE.dead`, if it has the settings that the library's workers give it.
 * Once the queue is active, the leader keeps that group at the tail of the dead letters.
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import { withLimits } from '../../reading/jobCleanup.ts';
import { isActive } from '../../reading/jobState.ts';
import type { FinishLimits } from '../../schema/finish.ts';
import type { GroupOperation, GroupRefusalReason } from '../../schema/groupOperations.ts';
import type { PutGroupRequest } from '../../schema/groupRequests.ts';
import { type DecisionTime, deadLettersOf, type GroupRow } from '../../schema/groupRows.ts';
import type { QueuePhase } from '../../schema/jobMetadata.ts';
import {
  defaultKeep,
  hasCompanionSettings,
  legacyDeadGroupName,
  prefixOf,
  queueNamePattern,
} from '../../schema/jobNames.ts';
import type { PutQueueRequest } from '../../schema/jobRequests.ts';
import { atTailOf } from '../../schema/packing.ts';
import type { Group } from '../../table/groups/group.ts';
import { rangeBelow } from '../../table/streams/streamMap.ts';
import type { StreamTable } from '../../table/table.ts';
import { decideForGroup } from '../groups/decide.ts';
import { roomIn } from '../groups/room.ts';
import type { Journal } from '../streams/journal.ts';

/** The request that creates a queue's group, and leaves an existing one as it is. */
export const newGroupOf = (queue: string): PutGroupRequest => ({
  kind: 'putGroup',
  name: queue,
  streams: `${prefixOf(queue)}*`,
  isFromNow: false,
  settings: { leaseMs: null, backoffMs: null, tries: null, maxBackoffMs: null },
});

/** The second group of a queue that one of the library's workers has worked on. */
export function companionIn({ groups }: Pick<StreamTable, 'groups'>, queue: string): Group | undefined {
  const group = groups.named(legacyDeadGroupName(queue));
  return group?.row.streams === deadLettersOf(queue) ? group : undefined;
}

/** The `restore` of 0.10.0 knows no queues, but it pauses all groups while it writes. */
function firstPhaseOf(table: StreamTable, queue: string): QueuePhase {
  if (companionIn(table, queue)?.row.isPaused) return 'suspended';
  const [stream] = table.streams.within(rangeBelow(prefixOf(queue)));
  return stream || table.named(deadLettersOf(queue)) ? 'sweeping' : 'active';
}

const withPhase = (row: GroupRow, phase: QueuePhase, since: Lamport): GroupRow => ({
  ...row,
  queue: { keep: defaultKeep, ...row.queue, phase, since },
});
const withKeep = (row: GroupRow, keep: FinishLimits | null, decisionTime: DecisionTime): GroupRow =>
  keep && row.queue ? { ...row, queue: withLimits(row.queue, keep, decisionTime) } : row;

export function declarationOf(
  table: StreamTable,
  { name, keep, isRestoring }: Omit<PutQueueRequest, 'kind'>,
  decisionTime: DecisionTime,
): GroupOperation | GroupRefusalReason {
  if (!queueNamePattern.test(name)) return 'groupDiffers';
  const put = decideForGroup(table, newGroupOf(name), decisionTime);
  if (typeof put === 'string' || put.kind !== 'group') return put;
  // A worker creates the group before it declares the queue, so a new one is a producer's.
  const isProducers = isRestoring === null && !table.groups.named(name);
  if (isProducers && table.groups.size >= roomIn(decisionTime.format).forProducers) return 'tooManyGroups';
  const known = put.row.queue?.phase;
  const isReleased = isRestoring === false && (known ?? 'suspended') === 'suspended';
  const phase = isRestoring ? 'suspended' : isReleased ? 'restored' : (known ?? firstPhaseOf(table, name));
  return {
    ...put,
    row: withKeep(phase === known ? put.row : withPhase(put.row, phase, decisionTime.at), keep, decisionTime),
  };
}

/** Beginning a sweep ends one that is under way. */
export function beginPhase(journal: Journal, group: Group, phase: QueuePhase): void {
  journal.log({ kind: 'group', row: withPhase(group.row, phase, journal.moment.at), isFromNow: false });
  drainLegacyDeadGroup(journal, group);
}

/** Call this after a change that may concern more jobs than one batch can hold. */
export const sweepAgain = (journal: Journal, group: Group): void =>
  beginPhase(journal, group, group.row.queue?.phase === 'restored' ? 'restored' : 'sweeping');

export const isUndeclaredPair = (table: StreamTable, { row }: Group): boolean =>
  !row.queue &&
  row.streams === `${prefixOf(row.name)}*` &&
  hasCompanionSettings(companionIn(table, row.name)?.row ?? {});

export function declareIfPair(journal: Journal, group: Group): void {
  if (isUndeclaredPair(journal.table, group)) beginPhase(journal, group, firstPhaseOf(journal.table, group.row.name));
}

/** Call this when any group has been created, changed or deleted. `before` is its earlier row, if it had one. */
export function groupChanged(journal: Journal, { id, name, streams }: GroupRow, before: GroupRow | undefined): void {
  const { groups } = journal.table;
  const owner = streams.slice(deadLettersOf('').length);
  const isLegacyDeadGroup = name === legacyDeadGroupName(owner) && streams === deadLettersOf(owner);
  const group = groups.named(isLegacyDeadGroup ? owner : name);
  if (!group) return;
  const { queue } = group.row;
  if (!queue) return declareIfPair(journal, group);
  if (!isLegacyDeadGroup) return;
  const isPaused = groups.get(id)?.row.isPaused;
  if (isPaused && !before?.isPaused) beginPhase(journal, group, 'suspended');
  else if (!isPaused && before?.isPaused && queue.phase === 'suspended') beginPhase(journal, group, 'restored');
  else drainLegacyDeadGroup(journal, group);
}

/** A worker of 0.10.0 starts no replay while the legacy dead group has lag. The leader has recorded those deaths already. */
export function drainLegacyDeadGroup(journal: Journal, group: Group): void {
  const { name } = group.row;
  const legacyDeadGroup = isActive(group) ? companionIn(journal.table, name) : undefined;
  const dead = legacyDeadGroup && journal.table.named(deadLettersOf(name));
  if (!legacyDeadGroup || !dead || dead.isDeleted) return;
  const { count, isPaused } = legacyDeadGroup.positionIn(dead.id);
  if (count < dead.count)
    journal.log({ kind: 'position', position: { ...atTailOf(legacyDeadGroup.row.id, dead), isPaused } });
}

const isDefault = ({ keepSeconds, keepStreams }: FinishLimits): boolean =>
  keepSeconds === defaultKeep.keepSeconds && keepStreams === defaultKeep.keepStreams;

/** A worker of 0.10.0 reports its cleanup limits only with its results. They must hold for the outcomes that the leader writes too. */
export function adoptLimits(journal: Journal, { row }: Group, keep: FinishLimits): void {
  if (isDefault(keep) || !row.queue || !isDefault(row.queue.keep) || !companionIn(journal.table, row.name)) return;
  journal.log({ kind: 'group', row: withKeep(row, keep, journal.moment), isFromNow: false });
}
