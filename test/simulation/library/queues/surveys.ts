/** Counts and lists the queue's jobs, and compares the answers with the model (L34). */
import { isDeepStrictEqual } from 'node:util';
import type { JobFilter, ListedJob } from '../../../../client/types.ts';
import { all } from '../../../client/outcomes.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import { type RunId, schedule, tenantNames, type Value } from './drafts.ts';
import { type Job, states, type View, viewsSince } from './model/job.ts';
import { callOwnedQueue } from './ownedCalls.ts';
import { describeStatus, describeViews, isExact } from './statusChecks.ts';
import type { QueueWorld } from './world.ts';

export async function checkCounts(world: QueueWorld, process: AppProcess): Promise<void> {
  const { model, journal } = world;
  const since = journal.now;
  const counts = await callOwnedQueue(world, process, 'counts()', ampleMs, (queue, options) => queue.counts(options));
  if (!counts) return;
  journal.counts.queueCounts++;
  const expected = model.countsSince(since);
  if (!expected.some((each) => isDeepStrictEqual({ ...each, parked: 0 }, { ...counts })))
    journal.report('L34', `counts() says ${JSON.stringify(counts)}, but the queue has had ${JSON.stringify(expected)}`);
}

/** About half of the failures have this in their error. */
export const someErrors = 'has failed';

export function drawFilter({ random, isOld }: AppProcess): JobFilter {
  const state = random.chance(0.9) && random.pick(states);
  if (random.chance(0.3)) return { ...(state && { state }), tenant: random.pick(tenantNames) };
  if (state) return { state };
  return isOld ? {} : random.pick([{}, { error: someErrors }]);
}

export function matches({ isCounted, status, job }: View, { state, tenant, error }: JobFilter): boolean {
  if (error && !status.error?.includes(error)) return false;
  return isCounted && status.state === (state ?? status.state) && job.tenant === (tenant ?? job.tenant);
}

/** A letter that was written before the nodes took charge of the queue does not say the job's tenant. */
export const mayLackTenant = ({ hasOldTries, letter }: Job): boolean => hasOldTries && letter !== undefined;

/** A listing has several pages. So it must have each job that matches throughout exactly once, and may have those that match at times. */
export async function checkListing(world: QueueWorld, process: AppProcess, filter: JobFilter): Promise<void> {
  const { model, journal } = world;
  const since = journal.now;
  const call = `jobs(${JSON.stringify(filter)})`;
  const listing = await callOwnedQueue(world, process, call, 30 * ampleMs, (queue, options) =>
    all(queue.jobs(filter, options)),
  );
  if (!listing) return;
  journal.counts.queueListed += listing.length;
  const listedJobs = listing.map(({ id, value }) => model.jobs.get(value?.n ?? id));
  for (const [i, listed] of listing.entries()) {
    const job = listedJobs[i];
    const views = job ? viewsSince(job, since) : [];
    const isRight = (view: View): boolean =>
      matches(view, filter) && isListedAs(view, listed.id) && isExact(world, listed.status, view, since);
    if (!job || !views.some(isRight))
      journal.report(
        'L34',
        `${call} has ${listed.id} as ${describeStatus(listed.status)}, but it was ${describeViews(views)}`,
      );
    else if (!hasOptionsOf(listed, job))
      journal.report('L34', `${call} has job ${job.key} as ${JSON.stringify({ ...listed, value: undefined })}`);
  }
  for (const job of model.jobs.values()) {
    const views = viewsSince(job, since);
    const count = listedJobs.filter((each) => each === job).length;
    // A job that dies again during the call has a new letter.
    const hasMoved =
      views.some(({ status }) => status.state === 'dead') && views.some(({ status }) => status.state !== 'dead');
    if (count > 1 && !hasMoved) journal.report('L34', `${call} has job ${job.key} ${count} times`);
    if (count === 0 && !hasMoved && matchesThroughout(job, filter, since))
      journal.report('L34', `${call} lacks job ${job.key}, which was ${describeViews(views)}`);
  }
}

export function matchesThroughout(job: Job, filter: JobFilter, since: number): boolean {
  const views = viewsSince(job, since);
  if (filter.tenant && mayLackTenant(job)) return false;
  return views.some(({ from }) => from < since) && views.every((view) => matches(view, filter));
}

const isListedAs = ({ name, isDisplaced }: View, id: string): boolean =>
  isDisplaced ? id.startsWith(`${name}~`) : id === name;

function hasOptionsOf(listed: ListedJob<Value, RunId>, job: Job): boolean {
  const { value = {}, options } = job.draft ?? {};
  return (
    isDeepStrictEqual(listed.value, value) &&
    listed.sequence === options?.sequence &&
    listed.schedule === (job.draft ? undefined : schedule.name) &&
    isDeepStrictEqual({ ...listed.headers }, { ...options?.headers }) &&
    (mayLackTenant(job) || (listed.tenant === job.tenant && +listed.addedAt === job.addedAt))
  );
}
