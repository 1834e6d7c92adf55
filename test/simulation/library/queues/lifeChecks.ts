/** What must hold of leases, deaths and unique keys once the nodes are in charge of the queue (L37, L38). */
import type { Position } from '../../../../database/schema/groupRows.ts';
import type { Draft } from './drafts.ts';
import { isExhausted, type Job, type View } from './model/job.ts';
import type { Grant } from './model/model.ts';
import type { QueueWorld } from './world.ts';

/** Without a fault, the leader writes a dead letter within this time. */
const maxDyingMs = 1_000;

/** A lease is only ever granted to run a job. */
export function checkGrant({ model, journal }: QueueWorld, { key, stream, isOwned }: Grant, position: Position): void {
  if (!isOwned) return;
  const job = model.jobs.get(key ?? '');
  const state = job?.outcome?.state ?? 'dead';
  if (!job?.record) journal.report('L38', `${stream} is leased for ${key ?? 'a message'}, which has no record`);
  else if (state !== 'dead') journal.report('L38', `${stream} is leased for job ${key}, which is ${state}`);
  else if (isExhausted(position, model.group)) journal.report('L38', `${stream} is leased for the death of job ${key}`);
}

/** A death waits for no claim, so neither a pause nor a limit delays its letter and its outcome. Call this now and then. */
export function checkDeaths({ model, journal }: QueueWorld): void {
  const since = journal.now - maxDyingMs;
  if (since < model.ownedAt) return;
  for (const { key, history, letter, record, outcome } of model.jobs.values()) {
    const view = history.at(-1);
    if (view?.status.state !== 'dead' || view.from > since) continue;
    const isRecorded = typeof letter?.fate === 'string' && (!record || outcome?.state === 'dead');
    if (!isRecorded && journal.aftermaths('no machine', since).length === 0)
      journal.report('L38', `the death of job ${key} has not been recorded after ${maxDyingMs} ms`);
  }
}

/** A cancelled job leaves no timer that would bring it back. */
export function checkCancelled({ model, journal }: QueueWorld, { job, status }: View): void {
  if (!model.isOwned || status.state !== 'cancelled' || job.history.at(-2)?.status.state === 'cancelled') return;
  if (job.record?.timers.size || model.streams.byName.get(job.line ?? '')?.timers.has(job.name))
    journal.report('L38', `job ${job.key} is cancelled, but still has a timer`);
}

/** The jobs that have held a unique key at some time since then. */
export const holdersOf = ({ model }: QueueWorld, key: string, since: number): Job[] =>
  [...model.jobs.values()].filter(({ draft, keyFreedAt }) => draft?.options.unique === key && keyFreedAt >= since);

/** Call it after the batch that has added the job. */
export function checkUnique(world: QueueWorld, { draft }: Job): void {
  const key = draft?.options.unique;
  const holders = key === undefined ? [] : holdersOf(world, key, Infinity);
  if (holders.length > 1)
    world.journal.report('L37', `the jobs ${holders.map((job) => job.key)} all wait with the unique key ${key}`);
}

/** Whether the library may have added nothing for this job, in a write that was sent at that time. */
export function wasTaken(
  world: QueueWorld,
  { options: { unique, replace } }: Draft,
  id: string,
  since: number,
): boolean {
  if (unique === undefined) return world.model.viewsOf(id, since).some((view) => view !== undefined);
  return !replace && holdersOf(world, unique, since).length > 0;
}
