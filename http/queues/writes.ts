/** Adding a job to a queue. */
import { createHash, randomBytes } from 'node:crypto';
import { keyOf, streamOf } from '../../actors/protocol/jobs/names.ts';
import { refuse, sendJson } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { errorFor } from '../groups/calls.ts';
import { type Call, callOf } from '../request/writes.ts';
import { submit } from '../streams/calls.ts';
import { denialToAppend, duplicatesOf } from '../streams/transactions.ts';
import { declareQueue } from './calls.ts';
import { newJobIn } from './newJob.ts';

export async function postJob(edge: Edge, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const job = newJobIn(name, call.body, () => newIdFor(call));
  if (job instanceof HttpError) return refuse(ctx, job);
  const { id, appends } = job;
  const queue = denialToAppend(edge, ctx, appends) ?? (await declareQueue(edge, ctx, name, call));
  if (queue instanceof HttpError) return refuse(ctx, queue, true);
  const result = await submit(edge, ctx, appends, call);
  if (!result) return;
  const { head } = result;
  if (head?.kind === 'refused')
    return head.reason === 'offsetConflict'
      ? sendJson(ctx, 200, { id, is_new: false })
      : refuse(ctx, errorFor(head, name));
  const duplicates = await duplicatesOf(edge, { appends, result });
  if (duplicates instanceof HttpError) return refuse(ctx, duplicates, call.key !== undefined);
  const existing = duplicates[streamOf(name, id)];
  sendJson(ctx, 200, { id: existing ? keyOf(existing) : id, is_new: !existing });
}

/** A repeat with an idempotency key must make the same write at any node, so its id follows from the call. Other ids sort by time. */
function newIdFor({ key, body }: Call): string {
  if (key === undefined) return `${Date.now().toString(36)}-${randomBytes(8).toString('hex')}`;
  return createHash('sha256').update(`${key}\n`).update(body).digest('hex').slice(0, 24);
}
