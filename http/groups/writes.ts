/** Creating, changing, pausing and deleting a group. */

import type { ControlRequest } from '../../actors/protocol/groups/requests.ts';
import type { GroupId } from '../../actors/protocol/groups/rows.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import { refuse, sendJson, sendNothing } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange, LiveExchange } from '../answer/exchange.ts';
import { putQueues, suspensionFor } from '../queues/restoring.ts';
import { Fields } from '../request/fields.ts';
import { type Call, callOf } from '../request/writes.ts';
import { type Result, submit, type WriteNeeds } from '../streams/calls.ts';
import { putRequestIn } from './bodies.ts';
import { denialToUse, errorFor, groupFor, sayFormat } from './calls.ts';
import { settingsOf } from './listing.ts';
import { refusalToResume } from './restoreGuard.ts';
import { retryAll } from './retryAll.ts';

export async function putGroup(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx);
  if (!call) return;
  const request = putRequestIn(name, call.body);
  if (request instanceof HttpError) return refuse(ctx, request);
  const denial = denialToUse(edge, ctx, request);
  if (denial) return refuse(ctx, denial);
  const suspension = await suspensionFor(edge, request, call);
  if (suspension instanceof HttpError) return refuse(ctx, suspension);
  if (suspension && !(await putQueues(edge, ctx, [suspension], call))) return;
  const result = await submit(edge, ctx, [{ head: request, messages: [] }], call);
  const head = result?.head;
  if (head) sayFormat(edge, ctx);
  if (head?.kind === 'refused') refuse(ctx, errorFor(head, name));
  else if (head?.kind === 'group')
    sendJson(ctx, suspension || head.row.id === result?.at ? 201 : 200, settingsOf(head.row));
}

export async function deleteGroup(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx);
  if (call && (await writeTo(edge, ctx, name, call, (group) => ({ kind: 'deleteGroup', group })))) sendNothing(ctx);
}

export async function postControl(
  edge: WriteNeeds,
  ctx: LiveExchange,
  name: string,
  action: ControlRequest['action'],
): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const stream = controlledStreamIn(action, call.body);
  if (stream instanceof HttpError) return refuse(ctx, stream);
  if (action === 'retry' && stream === null) return retryAll(edge, ctx, name, call);
  if (await writeTo(edge, ctx, name, call, (group) => ({ kind: 'control', group, action, stream }))) sendNothing(ctx);
}

/** Returns null if the call is about the whole group. */
function controlledStreamIn(action: ControlRequest['action'], body: Buffer): string | null | HttpError {
  const fields = new Fields(body, action === 'retry' ? ['stream', 'all'] : ['stream']);
  const stream = fields.stream();
  const isForAll = fields.boolean('all');
  if (isForAll && stream !== null) fields.fail('only one of "stream" and "all" can be given');
  if (action === 'retry' && stream === null && !isForAll)
    fields.fail('"stream" must name the stream whose back-off is to end, or "all" must be true');
  return fields.error ?? stream;
}

/** If the write fails or is refused, this answers the client and resolves to undefined. */
export async function writeTo(
  edge: WriteNeeds,
  ctx: Exchange,
  name: string,
  call: Call,
  requestFor: (group: GroupId) => StreamRequest,
): Promise<Result | undefined> {
  for (;;) {
    const group = await groupFor(edge, ctx, name, { timeoutMs: call.timeoutMs });
    if (group instanceof HttpError) return void refuse(ctx, group);
    const head = requestFor(group.row.id);
    const resumesGroup = head.kind === 'control' && head.action === 'resume' && head.stream === null;
    const refusal = resumesGroup && (await refusalToResume(edge, call));
    if (refusal) return void refuse(ctx, refusal);
    const result = await submit(edge, ctx, [{ head, messages: [] }], call);
    if (result?.head?.kind !== 'refused') return result;
    // This node may have been behind, and a newer group may have the name by now.
    if (result.head.reason !== 'groupNotFound') return void refuse(ctx, errorFor(result.head, name));
  }
}
