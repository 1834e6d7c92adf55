/** `GET /v1/timers/NAME`: the pending timers of a stream, by name, a page at a time. */

import { timeText } from '../../actors/protocol/streams/envelopes.ts';
import { nextAfter } from '../../actors/protocol/streams/streamMap.ts';
import { type Repetition, type Timer, timersOf } from '../../actors/protocol/streams/timers.ts';
import { refuse, send } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { integerOf, parametersOf } from '../request/query.ts';
import { rowIn, viewFor } from './views.ts';

export const maxListedTimers = 1_000;

export const timerLineOf = (stream: string, { name, dueAt, value, repeats }: Timer): string =>
  `${JSON.stringify({ stream, timer: name, at: timeText(dueAt), ...(repeats && fieldsOf(repeats)) }).slice(0, -1)},"value":${value}}\n`;

const fieldsOf = ({ schedule, lastAt }: Repetition): object => ({
  ...('cron' in schedule ? { cron: schedule.cron, time_zone: schedule.timeZone } : { every_ms: schedule.everyMs }),
  last_at: lastAt > 0 ? timeText(lastAt) : undefined,
});

export async function listTimers({ node }: Pick<Edge, 'node'>, ctx: Exchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['after', 'limit', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const limit = integerOf(query, 'limit', { min: 1, max: maxListedTimers, otherwise: maxListedTimers });
  if (limit instanceof HttpError) return refuse(ctx, limit);
  const view = await viewFor(node, ctx, query);
  if (view instanceof HttpError) return refuse(ctx, view);
  const row = rowIn(view, name);
  if (row instanceof HttpError) return refuse(ctx, row);
  const lines: string[] = [];
  for (const timer of timersOf(view.table.timers.all, row.id, nextAfter(query.get('after') ?? '')))
    if (lines.push(timerLineOf(name, timer)) === limit) break;
  send(ctx, 200, 'application/x-ndjson', lines.join(''));
}
