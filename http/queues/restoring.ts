/**
 * Suspends queues while a restore writes their streams, and releases them afterwards (R93).
 *
 * Today's command asks for both with `queues` in `POST /v1/restore`. The command of 0.10.0 knows no queues, but it creates each group with
 * the settings in the backup, and ends with a `resume`. So a backup's listing marks each queue as `restoring`, and those two calls do the rest.
 */
import type { StreamsView } from '../../actors/facade.ts';
import { objectIn } from '../../actors/protocol/formats/json.ts';
import type { PutGroupRequest } from '../../actors/protocol/groups/requests.ts';
import { companionOf, prefixOf, queueNamePattern } from '../../actors/protocol/jobs/names.ts';
import type { PutQueueRequest } from '../../actors/protocol/jobs/requests.ts';
import { formatOfJobs } from '../../actors/protocol/streams/limits.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { errorFor } from '../groups/calls.ts';
import { Fields } from '../request/fields.ts';
import type { Call } from '../request/writes.ts';
import { submit, type WriteNeeds } from '../streams/calls.ts';
import { viewAt } from '../streams/views.ts';
import { denialToWork } from './calls.ts';
import { keepFinishedIn } from './settings.ts';

/**
 * Each queue takes a write of its own, because the leader checks the limit on groups against the table before a write. If one fails,
 * this answers the client and resolves to false.
 */
export async function putQueues(
  edge: WriteNeeds,
  ctx: Exchange,
  requests: readonly PutQueueRequest[],
  call: Call,
): Promise<boolean> {
  const denial = requests.map(({ name }) => denialToWork(edge, ctx, name)).find(Boolean);
  if (denial) {
    refuse(ctx, denial);
    return false;
  }
  for (const head of requests) {
    const result = await submit(edge, ctx, [{ head, messages: [] }], call);
    if (result?.head?.kind === 'refused') refuse(ctx, errorFor(result.head, head.name));
    if (result?.head?.kind !== 'group') return false;
  }
  return true;
}

/** The suspension that the `PUT` of a group asks for, if any. An existing group is never suspended, because it may be in use. */
export async function suspensionFor(
  { node }: WriteNeeds,
  { name, streams }: PutGroupRequest,
  { body, timeoutMs }: Call,
): Promise<PutQueueRequest | undefined | HttpError> {
  const { queue } = objectIn(body);
  if (Object(queue).restoring !== true || streams !== `${prefixOf(name)}*` || !queueNamePattern.test(name))
    return undefined;
  const fields = new Fields(Buffer.from(JSON.stringify(queue)), ['ready', 'keep_finished', 'restoring'], 'queue');
  const keep = keepFinishedIn(fields);
  const view = fields.error ?? (await viewAt(node, { timeoutMs, linearizable: true }));
  if (view instanceof HttpError) return view;
  if (view.format < formatOfJobs || view.table.groups.named(name)) return undefined;
  return { kind: 'putQueue', name, keep, isRestoring: true };
}

/** The releases that a `resume` implies. A queue whose companion group is paused is released when that is resumed. */
export function releasesFor(edge: WriteNeeds, ctx: Exchange, { table: { groups } }: StreamsView): PutQueueRequest[] {
  return groups.all
    .filter(({ row }) => row.queue?.phase === 'suspended' && !groups.named(companionOf(row.name))?.row.isPaused)
    .filter(({ row }) => !denialToWork(edge, ctx, row.name))
    .map(({ row }) => ({ kind: 'putQueue', name: row.name, keep: null, isRestoring: false }));
}
