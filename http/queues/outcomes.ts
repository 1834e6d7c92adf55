/** `POST /v1/queues/NAME/outcomes`: a read that waits until some of many jobs have finished. */
import type { StreamsFacade } from '../../actors/facade.ts';
import { parsed } from '../../actors/protocol/formats/json.ts';
import { isOpen } from '../../actors/protocol/jobs/marks.ts';
import { outcomeIn } from '../../actors/protocol/jobs/messages.ts';
import { abandon, refuse } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { readBody } from '../request/body.ts';
import { Fields } from '../request/fields.ts';
import { defaultTimeoutMs, integerOf, parametersOf, type Query, timeouts } from '../request/query.ts';
import { maxBatchBodyBytes } from '../request/writes.ts';
import { denialToFollow, queueToRead, readyQueue, sendRead, streamsFor } from './calls.ts';
import { endingOf } from './jobJson.ts';
import { type FinishedJob, JobWait } from './jobWait.ts';
import { objectJson } from './objectJson.ts';
import { readPiece } from './pieces.ts';
import { readOutcome } from './snapshots.ts';

export const maxAwaitedJobs = 1_000;

export async function postOutcomes(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const bounds = { maxBytes: maxBatchBodyBytes, stallMs: edge.limits.stallMs, room: edge.bodyRoom };
  const body = ctx.whole ?? (await readBody(ctx.req, ctx.res, bounds));
  if (body === undefined) return abandon(ctx);
  const ids = body instanceof HttpError ? body : idsIn(body);
  if (ids instanceof HttpError) return refuse(ctx, ids);
  const finished = await awaitJobs(edge, ctx, name, ids, query);
  if (finished instanceof HttpError) return refuse(ctx, finished);
  if (ctx.res.closed) return abandon(ctx);
  const streams = streamsFor(edge, query);
  const outcomes = await edge.jobWaits.answers.run(() =>
    readPiece(
      [...finished],
      ([, job]) => job?.record.bytes ?? 0,
      ([id, job]) => outcomeJson(streams, id, job),
    ),
  );
  if (outcomes instanceof HttpError) return refuse(ctx, outcomes);
  sendRead(edge, ctx, `{"outcomes":[${outcomes}]}`);
}

function idsIn(body: Buffer): string[] | HttpError {
  const fields = new Fields(body, ['ids']);
  const given = fields.list('ids', maxAwaitedJobs).map(parsed);
  const ids = given.filter((id): id is string => typeof id === 'string' && id !== '');
  if (fields.raw('ids') === undefined || ids.length < given.length)
    fields.fail('"ids" must list the ids of jobs, as strings that are not empty');
  return fields.error ?? ids;
}

/** Waits until some of the jobs have finished or the query's `timeout` has passed, and resolves with those that have. */
export async function awaitJobs(
  edge: Edge,
  ctx: LiveExchange,
  name: string,
  ids: readonly string[],
  query: Query,
): Promise<JobWait['finished'] | HttpError> {
  const waitMs = integerOf(query, 'timeout', { ...timeouts, min: 0 });
  if (waitMs instanceof HttpError) return waitMs;
  const deadline = performance.now() + waitMs;
  // As for a claim, the timeout is about the wait. A short one must leave time to ask the leader.
  const readQuery = new Map(query).set('timeout', `${defaultTimeoutMs}`);
  const found = denialToFollow(edge, ctx, name, ids) ?? (await queueToRead(edge, ctx, name, readQuery, ids));
  if (found instanceof HttpError) return found;
  let waiting: Promise<JobWait['finished'] | HttpError> | undefined;
  // One answer of the leader can let many calls go on, and each looks up all its ids.
  await edge.turns.run(() => {
    waiting = watchJobs(edge, ctx, name, ids, deadline - performance.now());
  });
  const finished = await (waiting as NonNullable<typeof waiting>);
  return denialToFollow(edge, ctx, name, ids) ?? finished; // The token may have lost a right meanwhile.
}

async function watchJobs(
  edge: Edge,
  ctx: LiveExchange,
  name: string,
  ids: readonly string[],
  waitMs: number,
): Promise<JobWait['finished'] | HttpError> {
  const { liveCalls, limits } = edge;
  const queue = readyQueue(edge, name);
  if (queue instanceof HttpError) return queue;
  const wait = new JobWait(edge, queue, ids);
  if (wait.isComplete || waitMs <= 0 || ctx.res.closed) return wait.finished;
  if (liveCalls.counts.jobWaits >= limits.maxJobWaits) {
    if (wait.finished.size > 0) return wait.finished;
    const detail = `a node lets at most ${limits.maxJobWaits} calls wait for jobs`;
    const hint = 'Try again in a moment, or wait for many jobs in one call to /outcomes.';
    return new HttpError('TOO_MANY_TAILS', detail, { hint }, { outcome: 'not_done', retryAfterMs: 1_000 });
  }
  ctx.res.on('close', wait.end);
  const leave = liveCalls.enter('jobWaits', ctx, wait.end);
  await wait.run(waitMs).finally(leave);
  return wait.finished;
}

async function outcomeJson(streams: StreamsFacade, id: string, job: FinishedJob | null): Promise<string | HttpError> {
  if (!job) return JSON.stringify({ id, state: 'unknown' });
  const { record, status, last } = job;
  const { state } = status;
  if (state === 'cancelled' || isOpen(record.job)) return objectJson({ id, state }, endingOf(status, undefined));
  const handed = last && outcomeIn(last);
  const outcome = handed?.state === state ? handed : await readOutcome(streams, job);
  if (outcome instanceof HttpError) return outcome;
  // If the outcome has been removed, the job must not look as if it had succeeded without a result.
  return outcome ? objectJson({ id, state }, endingOf(status, outcome)) : outcomeJson(streams, id, null);
}
