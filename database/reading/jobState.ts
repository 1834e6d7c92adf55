/** Gives a job's state and its reason, and counts and lists the jobs of a queue (R89). Nothing else decides what a job's state is. Pure. */

import { deadLettersOf, isParked, noReason, type Point, type Position } from '../schema/groupRows.ts';
import { workerOf } from '../schema/holders.ts';
import { isBeingDeleted, isOpen, type JobMetadata, type StoredState } from '../schema/jobMetadata.ts';
import { lastPartOf, ownTimer, prefixOf, queueNameOf, type ShownState, siblingOf } from '../schema/jobNames.ts';
import type { StreamLimits } from '../schema/limits.ts';
import type { StreamId, StreamRow } from '../schema/rows.ts';
import { type Timer, timersOf } from '../schema/timers.ts';
import type { Group } from '../table/groups/group.ts';
import { type LimitCause, tenantWaitOf } from '../table/groups/waits.ts';
import { stateAt } from '../table/jobs/table.ts';
import { nextAfter, rangeBelow } from '../table/streams/streamMap.ts';
import type { StreamTable } from '../table/table.ts';

export type Table = Pick<StreamTable, 'get' | 'named' | 'streams' | 'stored' | 'groups' | 'timers' | 'jobs' | 'sizes'>;

/** The row of a job's record. */
export type JobRow = StreamRow & { readonly job: JobMetadata };

export const asJob = (row: StreamRow | undefined): JobRow | undefined => (row?.job ? (row as JobRow) : undefined);
export const asOpenJob = (row: StreamRow | undefined): JobRow | undefined =>
  isOpen(row?.job) ? (row as JobRow) : undefined;

/** The group of a declared queue. */
export function queueNamed({ groups }: Pick<Table, 'groups'>, name: string | undefined): Group | undefined {
  const group = name === undefined ? undefined : groups.named(name);
  return group?.row.queue && group;
}

/** Whether the leader keeps the metadata of this group's jobs true. */
export const keepsJobs = (group: Group | undefined): group is Group =>
  group?.row.queue !== undefined && group.row.queue.phase !== 'suspended';
export const isActive = (group: Group | undefined): boolean => group?.row.queue?.phase === 'active';
/** Whether every open job is known, with its copy or its letter. */
export const isLinked = (group: Group): boolean => isActive(group) || group.row.queue?.phase === 'linked';

/** The queue of which this is a stream, unless that is suspended. */
export function queueOf(table: Table, stream: string): Group | undefined {
  const group = queueNamed(table, queueNameOf(stream));
  return keepsJobs(group) ? group : undefined;
}

/** The queue of which this is a stream, if that is being deleted. */
export function deletingQueueOf(table: Table, stream: string): Group | undefined {
  const group = queueNamed(table, queueNameOf(stream));
  return isBeingDeleted(group?.row.queue) ? group : undefined;
}

/** The open job that a position's lease and failures are about. */
export function jobAt(table: Table, { stream, count, letter }: Position): JobRow | undefined {
  const row = table.get(stream);
  if (row?.job) {
    const isOwn = row.job.line === undefined && (!letter || letter.offset === row.job.letter?.offset);
    return isOwn ? asOpenJob(row) : undefined;
  }
  const id = letter ? table.jobs.withLetter(letter.offset) : table.jobs.withCopy(stream, count + 1);
  return id === undefined ? undefined : asOpenJob(table.get(id));
}

/** Whether the job is open and plain, and its record has space for this outcome. */
export function canEndPlainly({ streams }: Table, id: StreamId, outcome: Buffer, { keptBytes }: StreamLimits): boolean {
  const job = streams.plainJob(id);
  return job !== undefined && !job.keep && job.bytes + outcome.length <= keptBytes;
}

/** The group's position in the stream from which an open job is delivered. */
export const positionOf = (group: Group, { id, job }: JobRow): Position => group.positionIn(job.line || id);

/** The timer that makes an open job due. */
export function timerOf({ timers }: Table, { id, name, job }: JobRow): Timer | undefined {
  if (timers.size === 0 || job.copy || job.letter) return undefined;
  return timers.get(id, ownTimer) ?? (job.line ? timers.get(job.line, lastPartOf(name)) : undefined);
}

/** The row of a job's stream of steps, if it has one. */
export function stepsOf(table: Table, { name, job }: JobRow): StreamRow | undefined {
  const row = job.hasSteps && table.named(siblingOf(name, 'steps'));
  return row && !row.job && !row.isDeleted ? row : undefined;
}

/** The state that follows from an open job's timer and position. Between two batches, its metadata has this state. */
export function stateOf(table: Table, group: Group, record: JobRow): StoredState {
  const isDue = group.positionIn(record.id).count < record.count;
  if (!isDue && timerOf(table, record)) return 'delayed';
  const position = positionOf(group, record);
  return jobAt(table, position)?.id === record.id ? stateAt(position) : 'waiting';
}

/** A delayed job in a sequence has a timer, whereas the position there may be that of another job which is parked. */
export function shownStateOf(table: Table, group: Group, record: JobRow): ShownState {
  const { state } = record.job;
  if (state === 'dying') return 'dead';
  return state === 'delayed' && !timerOf(table, record) && isParked(positionOf(group, record)) ? 'parked' : state;
}

/** All jobs of a sequence share the tenant of its stream. */
export const tenantOf = (table: Table, { settings, job }: StreamRow): string | undefined =>
  settings.tenant ?? (job?.line ? table.get(job.line)?.settings.tenant : undefined);

/** The error that the status of an open job shows. Once the job is dead, that is in its outcome and its letter. */
export function errorOf(group: Group, record: JobRow): string | undefined {
  const { state } = record.job;
  return state === 'retrying' || state === 'dying' ? (positionOf(group, record).error ?? noReason) : undefined;
}

export interface JobStatus {
  readonly state: ShownState;
  /** The wall time at which a delay or a back-off ends, or at which the next timer of a parked job fires. */
  readonly until?: number | undefined;
  /** What holds back a waiting job. A retrying one has it only under a pause. */
  readonly waitsFor?: 'sequence' | 'pause' | 'limit' | 'worker' | undefined;
  readonly limit?: LimitCause | undefined;
  readonly worker?: string | undefined;
  /** The wall time at which a running job got its lease. */
  readonly startedAt?: number | undefined;
  /** Once the record has an outcome, these two are only in that message. */
  readonly failures?: number | undefined;
  readonly error?: string | undefined;
  /** A dead job's letter, unless that has been discarded. */
  readonly letter?: Point | undefined;
}

/** `row` must have job metadata. `clock` is the stream clock. */
export function statusOf(table: Table, group: Group, row: StreamRow, clock: number): JobStatus {
  const record = row as JobRow;
  const { state } = record.job;
  if (state === 'done' || state === 'cancelled') return { state };
  if (state === 'dead') return { state, letter: openLetterOf(table, group, record) };
  if (state === 'delayed') return statusOfDelayed(table, group, record);
  const position = positionOf(group, record);
  const { lease, backoff, failures } = position;
  const error = position.error ?? undefined;
  const isPaused = group.row.isPaused || position.isPaused || group.limiter.isPaused(tenantOf(table, record));
  if (state === 'dying') return { state: 'dead', failures, error };
  if (state === 'running')
    return { state, worker: lease ? workerOf(lease) : undefined, startedAt: lease?.startedAt, failures };
  if (state === 'retrying')
    return { state, until: backoff?.until, failures, error, waitsFor: isPaused ? 'pause' : undefined };
  if (isPaused) return { state, waitsFor: 'pause' };
  if (record.job.line && !isNextInSequence(table, group, record, position)) return { state, waitsFor: 'sequence' };
  const limit = group.isLimited(clock) ? tenantWaitOf(group, tenantOf(table, record) ?? '', clock)?.cause : undefined;
  return { state, waitsFor: limit ? 'limit' : 'worker', limit };
}

function statusOfDelayed(table: Table, group: Group, record: JobRow): JobStatus {
  if (shownStateOf(table, group, record) === 'delayed')
    return { state: 'delayed', until: timerOf(table, record)?.dueAt };
  const steps = stepsOf(table, record);
  let until = Infinity;
  for (const { dueAt } of steps ? timersOf(table.timers.all, steps.id) : []) until = Math.min(until, dueAt);
  return { state: 'parked', until: until < Infinity ? until : undefined };
}

export function openLetterOf(table: Table, { row, letters }: Group, { job: { letter } }: JobRow): Point | undefined {
  const dead = table.named(deadLettersOf(row.name));
  if (!letter || !dead || dead.isDeleted) return undefined;
  return letter.offset > dead.id && letter.count > dead.cut.count && letters.isOpen(letter.count) ? letter : undefined;
}

function isNextInSequence(table: Table, group: Group, record: JobRow, position: Position): boolean {
  const letter = position.lease ? position.letter : group.letters.nextAt(position);
  return jobAt(table, { ...position, letter })?.id === record.id;
}

/** The dead jobs are those with an open letter, whether their records still exist or not. */
export function countsOf(table: Table, { row: { name }, letters }: Group): Record<ShownState, number> {
  const count = (state: StoredState): number => table.jobs.countOf(name, state);
  const parked = table.jobs.countParked(name);
  return {
    delayed: count('delayed') - parked,
    waiting: count('waiting'),
    running: count('running'),
    retrying: count('retrying'),
    parked,
    done: count('done'),
    dead: count('dying') + letters.countOpenIn(table.named(deadLettersOf(name))),
    cancelled: count('cancelled'),
  };
}

/**
 * The records in a state, by name, after the stream named `after`. The table must
 * be a committed one, and must not change while they are being read.
 */
export function* recordsIn(table: Table, queue: string, state: StoredState, after = ''): Iterable<JobRow> {
  const { low, high } = rangeBelow(prefixOf(queue));
  let left = table.jobs.countOf(queue, state);
  if (left === 0) return;
  for (const { row } of table.stored.inState({ low: after < low ? low : nextAfter(after), high }, state)) {
    yield row as JobRow;
    if (--left === 0) return;
  }
}
