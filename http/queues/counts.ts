/** `GET /v1/queues` and `GET /v1/queues/NAME`: the settings of queues, and how many jobs they have in each state. */
import { countsOf, isActive } from '../../actors/protocol/jobs/state.ts';
import { refuse, send } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { denialToLook } from '../groups/calls.ts';
import { parametersOf } from '../request/query.ts';
import { viewFor } from '../streams/views.ts';
import { denialToRead, type Queue, queueToRead, sendRead, withQueues } from './calls.ts';
import { queueSettingsOf } from './settings.ts';

const parameters = ['consistency', 'timeout'];

const summaryOf = ({ view, group }: Queue): object => ({
  ...queueSettingsOf(group.row),
  counts: isActive(group) ? countsOf(view.table, group) : undefined,
});

/** Lists the queues whose jobs the caller may read. */
export async function listQueues(edge: Edge, ctx: LiveExchange): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', parameters);
  if (query instanceof HttpError) return refuse(ctx, query);
  const view = withQueues(await viewFor(edge.node, ctx, query));
  if (view instanceof HttpError) return refuse(ctx, view);
  const lines = view.table.groups.all
    .filter(({ row }) => row.queue && !denialToLook(edge, ctx, row))
    .sort((a, b) => (a.row.name < b.row.name ? -1 : 1))
    .map((group) => `${JSON.stringify(summaryOf({ view, group }))}\n`);
  send(ctx, 200, 'application/x-ndjson', lines.join(''));
}

export async function getQueue(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', parameters);
  if (query instanceof HttpError) return refuse(ctx, query);
  const queue = denialToRead(edge, ctx, name) ?? (await queueToRead(edge, ctx, name, query));
  if (queue instanceof HttpError) return refuse(ctx, queue);
  sendRead(edge, ctx, JSON.stringify(summaryOf(queue)));
}
