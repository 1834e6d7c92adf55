/** `POST /v1/queues/NAME/retry`, `…/cancel` and `…/job/cancel` (R92). */

import { orThrow } from '../../api/errors.ts';
import * as api from '../../api/jobs.ts';
import { asJob, isActive, queueNamed } from '../../database/reading/jobState.ts';
import { storedStateOf } from '../../database/schema/jobNames.ts';
import type { ActionRequest } from '../../database/schema/jobRequests.ts';
import type { Group } from '../../database/table/groups/group.ts';
import { bodyHashOf } from '../../protocol/dedup/keys.ts';
import { objectIn } from '../../protocol/formats/json.ts';
import type { Exchange } from '../exchange.ts';
import { errorFor } from '../groups/calls.ts';
import { unwrittenLettersError, waitForAllLetters } from '../groups/deaths.ts';
import type { Write } from '../request/writes.ts';
import { type Input, JsonText, route } from '../routing/route.ts';
import { setHeaders } from '../streams/answers.ts';
import { type WriteNeeds, write } from '../streams/calls.ts';
import { replyTo } from '../streams/replies.ts';
import { viewAt } from '../streams/views.ts';
import { activeQueue } from './access.ts';
import { choose, includesDead } from './choosing.ts';
import { requireDeadJob } from './deadJobs.ts';
import { cursorText, filterOf, parseCursor } from './filter.ts';
import { beginStep } from './pacing.ts';
import { streamsFor } from './reads.ts';

type Step = Pick<ActionRequest, 'action'> & Partial<ActionRequest>;

/**
 * Resolves with the leader's reply, which is JSON with `count` and `cursor`. It resolves with null if a chosen record has been cleaned
 * up meanwhile, so that the caller must choose again.
 */
export async function writeStep(
  edge: WriteNeeds,
  ctx: Exchange,
  { row }: Group,
  step: Step,
  call: Write,
): Promise<string | null> {
  const head: ActionRequest = {
    kind: 'actOnJobs',
    group: row.id,
    state: null,
    upTo: 0,
    jobs: [],
    letters: [],
    cursor: null,
    ...step,
  };
  const identity = bodyHashOf([Buffer.from(`${row.name} ${step.action}`), call.body]);
  const result = orThrow(await write(edge, [{ head, messages: [identity] }], call));
  setHeaders(ctx, { 'Lamport-Time': result.token });
  if (result.head?.kind === 'refused') {
    if (result.head.reason === 'notFound') return null;
    throw errorFor(result.head, row.name);
  }
  return orThrow(await replyTo(edge, result)).toString();
}

export const retryJobs = route(api.retryJobs, (input) => actOnJobs('retry', input));
export const cancelJobs = route(api.cancelJobs, (input) => actOnJobs('cancel', input));

/** The response is the leader's reply as the log holds it, so that a repeat of its idempotency key gets the same. */
async function actOnJobs(
  action: Step['action'],
  { edge, ctx, params: { name }, body, write: call }: Input<typeof api.retryJobs | typeof api.cancelJobs>,
): Promise<JsonText> {
  const filter = filterOf(name, action, body);
  const { state } = filter;
  const { timeoutMs } = call;
  const streams = streamsFor(edge, timeoutMs);
  let cursor = body.cursor === undefined ? undefined : parseCursor(filter, body.cursor);
  for (let isFirstTry = true; ; isFirstTry = false) {
    // A later step needs only the jobs that were there when the call began.
    const view = orThrow(await viewAt(edge.node, { timeoutMs, linearizable: !cursor, lamportTime: cursor?.upTo ?? 0 }));
    const known = queueNamed(view.table, name);
    if (known && !cursor && includesDead(filter)) orThrow(await waitForAllLetters(edge.node, known, timeoutMs));
    const queue = await activeQueue(edge, name, view, timeoutMs);
    cursor ??= { upTo: queue.view.commit, after: [0, 0] };
    const rest = beginStep(queue.view.table, queue.group);
    const { jobs, letters, next } = await choose(streams, queue.view, queue.group, filter, cursor, isFirstTry);
    // The leader need not tell parked jobs from delayed ones, because it leaves out every job whose state is newer than `upTo`.
    const stored = state && storedStateOf(state);
    const step = { action, state: stored, upTo: cursor.upTo, jobs, letters, cursor: next && cursorText(filter, next) };
    const reply = await writeStep(edge, ctx, queue.group, step, call);
    if (!next && state === 'dead') orThrow(unwrittenLettersError(edge.node, queue.group));
    if (next) await rest();
    if (reply !== null) return new JsonText(reply);
  }
}

/** Responds with the state in which the job has ended. So it is safe to repeat, and its write needs no key. */
export const cancelJob = route(api.cancelJob, async ({ edge, ctx, params: { name }, body: { id }, write: call }) => {
  const { timeoutMs, lamportTime, body } = call;
  for (;;) {
    const view = orThrow(await viewAt(edge.node, { timeoutMs, linearizable: true }));
    const group = queueNamed(view.table, name);
    const queue = group && isActive(group) ? { view, group } : await activeQueue(edge, name, view, timeoutMs);
    setHeaders(ctx, { 'Lamport-Time': queue.view.commit });
    const record = asJob(queue.view.table.named(api.recordToFind(name, id)));
    if (!record) {
      if (await requireDeadJob(streamsFor(edge, timeoutMs), queue, id)) return { state: 'dead' as const };
      continue;
    }
    const { state } = record.job;
    if (state === 'done' || state === 'cancelled') return { state };
    if (state === 'dying' || state === 'dead') return { state: 'dead' as const };
    const step: Step = { action: 'cancel', jobs: [record.id] };
    const reply = await writeStep(edge, ctx, queue.group, step, { timeoutMs, lamportTime, body });
    if (countIn(reply) > 0) return { state: 'cancelled' as const };
  }
});

export const countIn = (reply: string | null): number => Number(objectIn(reply ?? '').count ?? 0);
