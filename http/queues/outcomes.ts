/** `POST /v1/queues/NAME/outcomes`: a read that waits until some of many jobs have finished. */

import type { StreamsFacade } from '../../actors/facade.ts';
import type { ReadQuery } from '../../api/common.ts';
import { HttpError, orThrow } from '../../api/errors.ts';
import type { outcome as outcomeShape } from '../../api/jobStatus.ts';
import * as api from '../../api/jobs.ts';
import { defaultTimeoutMs } from '../../api/parsing/query.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';
import { outcomeIn } from '../../database/reading/jobMessages.ts';
import { isOpen } from '../../database/schema/jobMetadata.ts';
import { requireNeeds } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { answered, JsonText, route } from '../routing/route.ts';
import { type Queue, readyQueue } from './calls.ts';
import { errorOfDead, findDeadJobById, hasRecordNow } from './deadJobs.ts';
import { endingOf } from './jobJson.ts';
import { type FinishedJob, JobWait } from './jobWait.ts';
import { objectJson } from './objectJson.ts';
import { readPiece } from './pieces.ts';
import { finishRead, queueToRead, streamsFor } from './reads.ts';
import { readOutcome } from './snapshots.ts';

type Outcome = TypeOf<typeof outcomeShape>;

export const awaitJobs = route(api.awaitJobs, async ({ edge, ctx, turn, params, query, body }) => {
  const finished = await waitForJobs(edge, ctx, params.name, body.ids, query);
  if (ctx.hasLeft) return answered;
  const streams = turn.counting(streamsFor(edge, query.timeout));
  const queue = (): Queue => orThrow(readyQueue(edge, params.name));
  const recorded = [...finished].filter((entry): entry is [string, FinishedJob] => entry[1] !== null);
  const piece = await readPiece(
    turn,
    recorded,
    ([, job]) => job.record.bytes,
    async ([id, job]) => (await outcomeJson(streams, id, job)) ?? outcomeInLetter(streams, queue(), id),
  );
  const byId = new Map(piece.map((outcome, i) => [recorded[i]?.[0], outcome]));
  // The sizes of letters are not known beforehand, so they are read one at a time.
  for (const [id, job] of finished) {
    const outcome = job ? undefined : await outcomeInLetter(streams, queue(), id);
    if (outcome && !hasRecordNow(streams, queue(), id)) byId.set(id, outcome);
  }
  const outcomes = [...finished.keys()].flatMap((id) => byId.get(id) ?? []);
  return finishRead(edge, ctx, new JsonText(`{"outcomes":[${outcomes}]}`));
});

/** Waits until some of the jobs have finished or the query's `timeout` has passed, and resolves with those that have. */
export async function waitForJobs(
  edge: Edge,
  ctx: Exchange,
  name: string,
  ids: readonly string[],
  { consistency, timeout: waitMs }: ReadQuery,
): Promise<JobWait['finished']> {
  const deadline = performance.now() + waitMs;
  // As for a claim, the timeout is about the wait. A short one must leave time to ask the leader.
  await queueToRead(edge, ctx, name, { consistency, timeout: defaultTimeoutMs }, ids);
  let waiting: Promise<JobWait['finished'] | HttpError> | undefined;
  // One reply from the leader can let many calls go on, and each looks up all its ids.
  await edge.turns.run(() => {
    waiting = watchJobs(edge, ctx, name, ids, deadline - performance.now());
  });
  const finished = await (waiting as NonNullable<typeof waiting>);
  requireNeeds(edge, ctx, api.needsToFollow(name, ids)); // The token may have lost a right meanwhile.
  return orThrow(finished);
}

async function watchJobs(
  edge: Edge,
  ctx: Exchange,
  name: string,
  ids: readonly string[],
  waitMs: number,
): Promise<JobWait['finished'] | HttpError> {
  const { liveCalls, limits } = edge;
  const queue = readyQueue(edge, name);
  if (queue instanceof HttpError) return queue;
  const wait = new JobWait(edge, queue, ids);
  if (wait.isComplete || waitMs <= 0 || ctx.hasLeft) return wait.finished;
  if (liveCalls.counts.jobWaits >= limits.maxJobWaits) {
    if (wait.finished.size > 0) return wait.finished;
    const detail = `a node lets at most ${limits.maxJobWaits} calls wait for jobs`;
    const hint = 'Try again in a moment, or wait for many jobs in one call to /outcomes.';
    return new HttpError('TOO_MANY_TAILS', detail, { hint }, { outcome: 'not_done', retryAfterMs: 1_000 });
  }
  ctx.onClose(wait.end);
  const leave = liveCalls.enter('jobWaits', ctx, wait.end);
  await wait.run(waitMs).finally(leave);
  return wait.finished;
}

async function outcomeInLetter(streams: StreamsFacade, queue: Queue, id: string): Promise<string> {
  const dead = (await findDeadJobById(streams, queue, id))?.listed;
  if (!dead) return JSON.stringify({ id, state: 'unknown' } satisfies Outcome);
  return objectJson<Outcome>({ id, state: 'dead', error: errorOfDead(dead) }, { failures: dead.failures });
}

async function outcomeJson(streams: StreamsFacade, id: string, job: FinishedJob): Promise<string | undefined> {
  const { record, status, last } = job;
  const state = status.state as Outcome['state'];
  if (state === 'cancelled' || isOpen(record.job))
    return objectJson<Outcome>({ id, state }, endingOf(status, undefined));
  const handed = last && outcomeIn(last);
  const outcome = handed?.state === state ? handed : await readOutcome(streams, job);
  // If the outcome has been removed, the job must not look as if it had succeeded without a result.
  return outcome && objectJson<Outcome>({ id, state }, endingOf(status, outcome));
}
