/** `GET /v1/timers/NAME`: the pending timers of a stream, by name, a page at a time. */
import type { Timer } from '../../actors/protocol/streams/timers.ts';
import { refuse, send } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { integerOf, parametersOf } from '../request/query.ts';
import { timeText } from '../request/times.ts';
import { firstOf } from './listingPage.ts';
import { rowIn, viewFor } from './views.ts';

export const maxListedTimers = 1_000;

export const timerLineOf = (stream: string, { name, dueAt, value }: Timer): string =>
  `{"stream":${JSON.stringify(stream)},"timer":${JSON.stringify(name)},"at":"${timeText(dueAt)}","value":${value}}\n`;

export async function listTimers({ node }: Pick<Edge, 'node'>, ctx: Exchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['after', 'limit', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const limit = integerOf(query, 'limit', { min: 1, max: maxListedTimers, otherwise: maxListedTimers });
  if (limit instanceof HttpError) return refuse(ctx, limit);
  const view = await viewFor(node, ctx, query);
  if (view instanceof HttpError) return refuse(ctx, view);
  const row = rowIn(view, name);
  if (row instanceof HttpError) return refuse(ctx, row);
  const after = query.get('after') ?? '';
  const later = [...view.table.timers.of(row.id)].filter((timer) => timer.name > after);
  const page = firstOf(later, limit, (a, b) => (a.name < b.name ? -1 : 1));
  send(ctx, 200, 'application/x-ndjson', page.map((timer) => timerLineOf(name, timer)).join(''));
}
