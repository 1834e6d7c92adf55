import { prefixOf } from '../../actors/protocol/jobs/names.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import { refuse, sendJson, sendNothing } from '../answer/answer.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { putRequestIn } from '../groups/bodies.ts';
import { denialToUse, sayFormat } from '../groups/calls.ts';
import { writeTo } from '../groups/writes.ts';
import { Fields } from '../request/fields.ts';
import { nextToken } from '../request/lamportTime.ts';
import { callOf } from '../request/writes.ts';
import { changeQueue, declareQueue, denialToAdd, denialToWork, findQueue } from './calls.ts';
import { objectJson } from './objectJson.ts';
import { keepFinishedIn, queueSettingsOf } from './settings.ts';

const groupSettings = ['lease_ms', 'backoff_ms', 'max_backoff_ms', 'tries', 'limit', 'tenant_limit'];

export async function putQueue(edge: Edge, ctx: Exchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx);
  if (!call) return;
  const changes = changesIn(name, call.body);
  if (changes instanceof HttpError) return refuse(ctx, changes);
  const denial = changes.length > 0 ? denialToWork(edge, ctx, name) : denialToAdd(edge, ctx, name);
  let queue = denial ?? (await declareQueue(edge, ctx, name, call, true));
  for (const change of changes) if (!(queue instanceof HttpError)) queue = await changeQueue(edge, name, change, call);
  sayFormat(edge, ctx);
  if (queue instanceof HttpError) return refuse(ctx, queue, true);
  sendJson(ctx, 200, queueSettingsOf(queue.group.row), [
    'Lamport-Time',
    `${nextToken(call.lamportTime, queue.view.commit)}`,
  ]);
}

/** Each change takes a write of its own, because no two requests of a write may change the same group. */
function changesIn(name: string, body: Buffer): StreamRequest[] | HttpError {
  const fields = new Fields(body, ['keep_finished', ...groupSettings]);
  const keep = keepFinishedIn(fields);
  if (fields.error) return fields.error;
  const changes: StreamRequest[] = keep ? [{ kind: 'putQueue', name, keep, isRestoring: null }] : [];
  if (groupSettings.every((setting) => fields.raw(setting) === undefined)) return changes;
  const settings = Object.fromEntries(groupSettings.map((setting) => [setting, fields.raw(setting)]));
  const request = putRequestIn(name, Buffer.from(objectJson({ streams: `${prefixOf(name)}*` }, settings)));
  return request instanceof HttpError ? request : [request, ...changes];
}

export async function postPause(edge: Edge, ctx: Exchange, name: string, action: 'pause' | 'resume'): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  if (new Fields(call.body, []).error)
    return refuse(ctx, invalid(`${action} applies to the whole queue, so its body must be empty or {}`));
  const denial = denialToUse(edge, ctx, { name, streams: `${prefixOf(name)}*` });
  if (denial) return refuse(ctx, denial);
  const queue = await (action === 'pause' ? declareQueue(edge, ctx, name, call) : findQueue(edge, name, call));
  if (queue instanceof HttpError) return refuse(ctx, queue, true);
  if (await writeTo(edge, ctx, name, call, (group) => ({ kind: 'control', group, action, stream: null })))
    sendNothing(ctx);
}
