/** Creating, changing, pausing and deleting a group, and `ack`, `fail` and `renew`. Each is one write, together with its results (R54). */

import type { ControlRequest } from '../../actors/protocol/groups/requests.ts';
import { type GroupId, groupLimits } from '../../actors/protocol/groups/rows.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import { refuse, sendJson, sendNothing } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { type Call, callOf } from '../request/writes.ts';
import { type Result, submit, type WriteNeeds } from '../streams/calls.ts';
import { denialToAppend, outcomeOf } from '../streams/transactions.ts';
import { controlledStreamIn, putRequestIn, type ReceiptKind, receiptCallIn } from './bodies.ts';
import { denialToUse, errorFor, groupFor, sayFormat } from './calls.ts';
import { settingsOf } from './listing.ts';

export async function putGroup(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx);
  if (!call) return;
  const request = putRequestIn(name, call.body);
  if (request instanceof HttpError) return refuse(ctx, request);
  const denial = denialToUse(edge, ctx, request);
  if (denial) return refuse(ctx, denial);
  const result = await submit(edge, ctx, [{ head: request, messages: [] }], call);
  const head = result?.head;
  if (head) sayFormat(edge, ctx);
  if (head?.kind === 'refused') refuse(ctx, errorFor(head, name));
  else if (head?.kind === 'group') sendJson(ctx, head.row.id === result?.at ? 201 : 200, settingsOf(head.row));
}

export async function deleteGroup(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx);
  if (call && (await writeTo(edge, ctx, name, call, (group) => ({ kind: 'deleteGroup', group })))) sendNothing(ctx);
}

export async function postControl(
  edge: WriteNeeds,
  ctx: Exchange,
  name: string,
  action: ControlRequest['action'],
): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const stream = controlledStreamIn(action, call.body);
  if (stream instanceof HttpError) return refuse(ctx, stream);
  if (await writeTo(edge, ctx, name, call, (group) => ({ kind: 'control', group, action, stream }))) sendNothing(ctx);
}

export async function postReceipt(edge: WriteNeeds, ctx: Exchange, name: string, kind: ReceiptKind): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const wanted = receiptCallIn(kind, call.body);
  if (wanted instanceof HttpError) return refuse(ctx, wanted);
  const { appends, ...fields } = wanted;
  const denial = denialToAppend(edge, ctx, appends);
  if (denial) return refuse(ctx, denial);
  const before = leaseMsOf(edge, name);
  const requestFor = (group: GroupId) => ({ kind, group, ...fields });
  const result = await writeTo(edge, ctx, name, call, requestFor, appends);
  if (!result) return;
  if (kind === 'renew') return sendJson(ctx, 200, { offsets: [], lease_ms: Math.min(before, leaseMsOf(edge, name)) });
  sendJson(ctx, 200, await outcomeOf(edge, appends, result, 1));
}

/** The setting may change before or after a renewal, so the caller takes the shorter time. */
function leaseMsOf({ node }: WriteNeeds, name: string): number {
  const view = node.streams.view();
  return (view.kind === 'view' && view.table.groups.named(name)?.row.leaseMs) || groupLimits.minLeaseMs;
}

/** If the write fails or is refused, this answers the client and resolves to undefined. */
async function writeTo(
  edge: WriteNeeds,
  ctx: Exchange,
  name: string,
  call: Call,
  requestFor: (group: GroupId) => StreamRequest,
  appends: readonly Step<StreamRequest>[] = [],
): Promise<Result | undefined> {
  for (;;) {
    const group = await groupFor(edge, ctx, name, { timeoutMs: call.timeoutMs });
    if (group instanceof HttpError) return void refuse(ctx, group);
    const result = await submit(edge, ctx, [{ head: requestFor(group.row.id), messages: [] }, ...appends], call);
    if (result?.head?.kind !== 'refused') return result;
    // This node may have been behind, and a newer group may have the name by now.
    if (result.head.reason !== 'groupNotFound') return void refuse(ctx, errorFor(result.head, name));
  }
}
