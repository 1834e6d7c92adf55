/**
 * Retires the group `QUEUE.dead`, which the library's workers created up to 0.13.0 (R93). It is found in old folders and backups.
 *
 * In log format 7, that group is the only sign that its neighbour is a queue, and its position says which deaths the workers have
 * recorded. So it declares the queue, and stays until the sweep has ended. Then the leader deletes it, and refuses to create it again.
 *
 * Each decision depends only on the table. So a new leader resumes the work, and also deletes what a leader of 0.13.0 has let workers create.
 */
import { isActive, queueNamed } from '../../../reading/jobState.ts';
import { unfinishedRestoreIn } from '../../../reading/restores.ts';
import type { PutGroupRequest } from '../../../schema/groupRequests.ts';
import { deadLettersOf, type GroupRow, type Point } from '../../../schema/groupRows.ts';
import { isBeingDeleted } from '../../../schema/jobMetadata.ts';
import { hasCompanionSettings, legacyDeadGroupName, streamsOf } from '../../../schema/jobNames.ts';
import type { StreamId } from '../../../schema/rows.ts';
import type { Group } from '../../../table/groups/group.ts';
import type { StreamTable } from '../../../table/table.ts';
import type { Journal } from '../../streams/journal.ts';
import { beginPhase, firstPhaseOf, hasStreams } from '../declaring.ts';

type Groups = Pick<StreamTable, 'groups'>;
type Named = Pick<GroupRow, 'name' | 'streams'>;
/** A group, with the settings that a request wants to give it, if any. */
export type WantedGroup = Named & Partial<Pick<PutGroupRequest, 'settings'>>;

/** For the group `QUEUE.dead` that reads `dead/QUEUE`, the name of that queue. */
export function queueOfDeadGroup({ name, streams }: Named): string | undefined {
  const queue = streams.slice(deadLettersOf('').length);
  return name === legacyDeadGroupName(queue) && streams === deadLettersOf(queue) ? queue : undefined;
}

/** The group that has this name and reads the queue's dead letters. It may be a program's own. */
function deadGroupOf({ groups }: Groups, queue: string): Group | undefined {
  const group = groups.named(legacyDeadGroupName(queue));
  return group?.row.streams === deadLettersOf(queue) ? group : undefined;
}

/** The same, but only if it has the settings that the library gave it. */
function librarysGroupOf(table: Groups, queue: string): Group | undefined {
  const group = deadGroupOf(table, queue);
  return group && hasCompanionSettings(group.row) ? group : undefined;
}

function wouldBeLibrarys(table: Groups, queue: string, { settings }: WantedGroup): boolean {
  const known = deadGroupOf(table, queue)?.row;
  return hasCompanionSettings({
    tries: settings?.tries ?? known?.tries,
    maxBackoffMs: settings?.maxBackoffMs ?? known?.maxBackoffMs,
  });
}

/** Whether this group, which is one of the queue's two, would declare the queue together with the other one. */
export function wouldDeclare(table: Groups, queue: string, wanted: WantedGroup): boolean {
  if (wanted.name === queue) return librarysGroupOf(table, queue) !== undefined;
  return table.groups.named(queue)?.row.streams === streamsOf(queue) && wouldBeLibrarys(table, queue, wanted);
}

/** A worker of 0.10.0 recorded a death some time after its letter. This is how far that has come. */
export const recordedIn = (table: Groups, queue: string, letters: StreamId): Point =>
  librarysGroupOf(table, queue)?.positionIn(letters) ?? { offset: Infinity, count: Infinity };

/**
 * A restore pauses the queue before it creates the backup's other groups, and expects them to exist until it resumes the queue. It
 * writes its own stream only after it has created them, but before any stream of the queue.
 */
function mayBeRestoring(table: StreamTable, { row }: Group): boolean {
  return row.isPaused && (!hasStreams(table, row.name) || unfinishedRestoreIn(table) !== undefined);
}

/** Up to 0.13.0, an operator who paused the group `QUEUE.dead` suspended the queue, as a restore does. */
function isSuspendedByPause(table: StreamTable, { queue }: GroupRow, deadGroup: GroupRow | undefined): boolean {
  const isSuspended = queue?.phase === 'suspended' && !isBeingDeleted(queue);
  return isSuspended && deadGroup?.isPaused === true && unfinishedRestoreIn(table) === undefined;
}

const isPastDeadGroup = (table: StreamTable, queue: Group): boolean => isActive(queue) && !mayBeRestoring(table, queue);

/** Whether the request would bring back a group that the leader has retired. Workers of 0.13.0 ask for that, and ignore the refusal. */
export function revivesDeadGroup(table: StreamTable, request: PutGroupRequest): boolean {
  const queue = queueNamed(table, queueOfDeadGroup(request));
  return queue !== undefined && wouldBeLibrarys(table, queue.row.name, request) && isPastDeadGroup(table, queue);
}

type Migration = (journal: Journal) => void;

/** What has to be done next for this group, if it is a queue that has the group `QUEUE.dead`. */
function nextStepFor(table: StreamTable, group: Group): Migration | undefined {
  const { name, streams, queue, isPaused } = group.row;
  const deadGroup = streams === streamsOf(name) ? deadGroupOf(table, name)?.row : undefined;
  if (!deadGroup) return undefined;
  if (isSuspendedByPause(table, group.row, deadGroup) && !mayBeRestoring(table, group))
    return (journal) => {
      if (!isPaused) pause(journal, group);
      beginPhase(journal, group, 'restored');
    };
  if (!hasCompanionSettings(deadGroup)) return undefined;
  if (!queue)
    return (journal) => {
      if (deadGroup.isPaused && !isPaused) pause(journal, group);
      beginPhase(journal, group, firstPhaseOf(table, name));
      migrateQueue(journal, group);
    };
  if (isPastDeadGroup(table, group)) return (journal) => journal.log({ kind: 'ungroup', id: deadGroup.id });
  return undefined;
}

function pause(journal: Journal, { row }: Group): void {
  journal.log({ kind: 'group', row: { ...row, isPaused: true }, isFromNow: false });
}

/** Call this when a queue has become active. */
export function migrateQueue(journal: Journal, group: Group): void {
  nextStepFor(journal.table, group)?.(journal);
}

/** The write with which a new leader begins, if any queue needs one. */
export function migrationOfQueues(table: StreamTable): Migration | undefined {
  if (!table.groups.all.some((group) => nextStepFor(table, group))) return undefined;
  return (journal) => {
    for (const group of table.groups.all) migrateQueue(journal, group);
  };
}

/** Call this when any group has been created, changed or deleted. `before` is its earlier row, if it had one. */
export function migrateAfterChange(journal: Journal, row: GroupRow, before: GroupRow | undefined): void {
  const { table } = journal;
  const owner = queueOfDeadGroup(row);
  const group = table.groups.named(owner ?? row.name);
  if (!group) return;
  // An empty queue whose groups are both paused looks like the beginning of a restore. Resuming either of them releases it.
  const hasPauseEnded = before?.isPaused && !table.groups.get(row.id)?.row.isPaused;
  const deadGroup = owner === undefined ? deadGroupOf(table, row.name)?.row : before;
  if (hasPauseEnded && isSuspendedByPause(table, group.row, deadGroup)) beginPhase(journal, group, 'restored');
  else migrateQueue(journal, group);
}
