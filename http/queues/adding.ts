/** `POST /v1/queues/NAME/jobs`: adds a job, and declares its queue if necessary. */
import { createHash, randomBytes } from 'node:crypto';
import { orThrow } from '../../api/errors.ts';
import * as api from '../../api/jobs.ts';
import { keyOf, streamOf } from '../../database/schema/jobNames.ts';
import type { Edge } from '../edge.ts';
import { errorFor } from '../groups/calls.ts';
import type { Write } from '../request/writes.ts';
import { route } from '../routing/route.ts';
import { commit } from '../streams/calls.ts';
import { denialToAppend, duplicatesOf } from '../streams/transactions.ts';
import { declareQueue } from './calls.ts';
import { appendsForJob } from './newJob.ts';

export const addJob = route(api.addJob, async ({ edge, ctx, params: { name }, body, write }) => {
  const id = body.id ?? newIdFor(edge, write);
  const appends = appendsForJob(name, id, body);
  orThrow(denialToAppend(edge, ctx, appends));
  await declareQueue(edge, ctx, name, write);
  const result = await commit(edge, ctx, appends, write);
  const { head } = result;
  if (head?.kind === 'refused') {
    if (head.reason === 'offsetConflict') return { id, is_new: false };
    throw errorFor(head, name);
  }
  const duplicates = orThrow(await duplicatesOf(edge, { appends, result }));
  const existing = duplicates[streamOf(name, id)];
  return { id: existing ? keyOf(existing) : id, is_new: !existing };
});

/** A repeat with an idempotency key must make the same write at any node, so its id follows from the call. Other ids sort by time. */
export function newIdFor({ node }: Pick<Edge, 'node'>, { key, body }: Write): string {
  if (key !== undefined) return createHash('sha256').update(`${key}\n`).update(body).digest('hex').slice(0, 24);
  const view = node.streams.view();
  const now = view.kind === 'view' ? view.wallClock.now() : Date.now(); // This node's own clock may be wrong (R101).
  return `${Math.floor(now).toString(36)}-${randomBytes(8).toString('hex')}`;
}
