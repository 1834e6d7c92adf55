/** `POST /v1/queues/NAME/retry`, `…/cancel` and `…/job/cancel` (R92). */

import { bodyHashOf } from '../../actors/protocol/dedup/keys.ts';
import { objectIn } from '../../actors/protocol/formats/json.ts';
import type { Group } from '../../actors/protocol/groups/group.ts';
import { isOpen } from '../../actors/protocol/jobs/marks.ts';
import { prefixOf, streamOf } from '../../actors/protocol/jobs/names.ts';
import type { ActionRequest } from '../../actors/protocol/jobs/requests.ts';
import { asJob, isActive, queueNamed } from '../../actors/protocol/jobs/state.ts';
import { jsonType, refuse, send, sendJson } from '../answer/answer.ts';
import { archiveWaitFor, withArchiveWait } from '../answer/archiveWait.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { requireRights } from '../auth/routeRights.ts';
import { denialToUse, errorFor } from '../groups/calls.ts';
import { unwrittenLettersError, waitForAllLetters } from '../groups/deaths.ts';
import { Fields } from '../request/fields.ts';
import { type Call, callOf, type WriteOptions } from '../request/writes.ts';
import { setHeaders } from '../streams/answers.ts';
import { type WriteNeeds, write } from '../streams/calls.ts';
import { firstMessageAt } from '../streams/replies.ts';
import { viewAt } from '../streams/views.ts';
import { activeQueue } from './access.ts';
import { choose } from './choosing.ts';
import { cursorText, filterIn } from './filter.ts';
import { beginStep } from './pacing.ts';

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
  call: WriteOptions & Pick<Call, 'body'>,
): Promise<string | HttpError | null> {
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
  const result = await write(edge, [{ head, messages: [identity] }], call);
  if (result instanceof HttpError) return result;
  setHeaders(ctx, { 'Lamport-Time': result.token });
  if (result.head?.kind === 'refused')
    return result.head.reason === 'notFound' ? null : errorFor(result.head, row.name);
  const reply = result.steps?.[0]?.messages[0] ?? (await firstMessageAt(edge, result.at));
  return reply instanceof HttpError ? reply : reply.toString();
}

export async function postAction(edge: WriteNeeds, ctx: Exchange, name: string, action: Step['action']): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const wanted = filterIn(name, action, call.body);
  if (wanted instanceof HttpError) return refuse(ctx, wanted);
  const prefix = prefixOf(name);
  const denial =
    requireRights(edge, ctx, [`write:${prefix}`]) ?? denialToUse(edge, ctx, { name, streams: `${prefix}*` });
  if (denial) return refuse(ctx, denial);
  const { filter } = wanted;
  const { timeoutMs } = call;
  const streams = withArchiveWait(edge.node.streams, archiveWaitFor(timeoutMs));
  for (let { cursor } = wanted, isFirstTry = true; ; isFirstTry = false) {
    // A later step needs only the jobs that were there when the call began.
    const view = await viewAt(edge.node, { timeoutMs, linearizable: !cursor, lamportTime: cursor?.upTo ?? 0 });
    if (view instanceof HttpError) return refuse(ctx, view, true);
    const known = queueNamed(view.table, name);
    if (known && !cursor && filter.state === 'dead') await waitForAllLetters(streams, known);
    const queue = await activeQueue(edge, name, view, timeoutMs);
    if (queue instanceof HttpError) return refuse(ctx, queue, true);
    cursor ??= { upTo: queue.view.commit, after: [0, 0] };
    const rest = beginStep(queue.view.table, queue.group);
    const chosen = await choose(streams, queue.view, queue.group, filter, cursor, isFirstTry);
    if (chosen instanceof HttpError) return refuse(ctx, chosen, true);
    const { jobs, letters, next } = chosen;
    const step = {
      action,
      state: filter.state,
      upTo: cursor.upTo,
      jobs,
      letters,
      cursor: next && cursorText(filter, next),
    };
    const reply = await writeStep(edge, ctx, queue.group, step, call);
    if (reply instanceof HttpError) return refuse(ctx, reply, call.key !== undefined || reply.outcome === 'not_done');
    const unwritten = !next && filter.state === 'dead' && unwrittenLettersError(edge.node, queue.group);
    if (unwritten) return refuse(ctx, unwritten);
    if (next) await rest();
    if (reply !== null) return send(ctx, 200, jsonType, `${reply}\n`);
  }
}

/** Answers with the state in which the job has ended. It is safe to repeat without a key. */
export async function postCancelJob(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const fields = new Fields(call.body, ['id']);
  const id = fields.text('id') || fields.fail('"id" must be the id of a job');
  if (id === null || fields.error) return refuse(ctx, fields.error as HttpError);
  const stream = streamOf(name, id);
  const denialToRead = edge.access.tokenFor === 'all' ? requireRights(edge, ctx, [`read=${stream}`]) : undefined;
  const denial = denialToRead ?? requireRights(edge, ctx, [`write=${stream}`]);
  if (denial) return refuse(ctx, denial);
  const state = await cancelJob(edge, ctx, name, stream, call);
  if (state instanceof HttpError) refuse(ctx, state, true);
  else sendJson(ctx, 200, { state });
}

async function cancelJob(
  edge: WriteNeeds,
  ctx: Exchange,
  name: string,
  stream: string,
  call: Call,
): Promise<string | HttpError> {
  const { timeoutMs, lamportTime, body } = call;
  for (;;) {
    const view = await viewAt(edge.node, { timeoutMs, linearizable: true });
    if (view instanceof HttpError) return view;
    const group = queueNamed(view.table, name);
    const queue = group && isActive(group) ? { view, group } : await activeQueue(edge, name, view, timeoutMs);
    if (queue instanceof HttpError) return queue;
    setHeaders(ctx, { 'Lamport-Time': queue.view.commit });
    const record = asJob(queue.view.table.named(stream));
    if (!record)
      return new HttpError('JOB_NOT_FOUND', `${stream} was never added, or has finished and been cleaned up`, {
        stream,
      });
    const { state } = record.job;
    if (state === 'dying' || !isOpen(record.job)) return state === 'dying' ? 'dead' : state;
    const reply = await writeStep(
      edge,
      ctx,
      queue.group,
      { action: 'cancel', jobs: [record.id] },
      { timeoutMs, lamportTime, body },
    );
    if (reply instanceof HttpError) return reply;
    if (countIn(reply) > 0) return 'cancelled';
  }
}

export const countIn = (reply: string | null): number => Number(objectIn(reply ?? '').count ?? 0);
