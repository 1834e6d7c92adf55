/** `GET /v1/timers/NAME`: the pending timers of a stream, by name, a page at a time. */

import { mediaTypes } from '../../api/content.ts';
import { orThrow } from '../../api/errors.ts';
import * as api from '../../api/timers.ts';
import { timeText } from '../../database/schema/envelopes.ts';
import { type Repetition, type Timer, timersOf } from '../../database/schema/timers.ts';
import { nextAfter } from '../../database/table/streams/streamMap.ts';
import { send } from '../answer/answer.ts';
import { answered, route } from '../routing/route.ts';
import { rowIn, viewToRead } from './views.ts';

/** The value is added as it was stored. */
export function timerLineOf(stream: string, { name, dueAt, value, repeats }: Timer): string {
  const line: Omit<api.ListedTimer, 'value'> = {
    stream,
    timer: name,
    at: timeText(dueAt),
    ...(repeats && fieldsOf(repeats)),
  };
  return `${JSON.stringify(line).slice(0, -1)},"value":${value}}\n`;
}

/** Estimates the size of a timer's line. */
export const lineBytesOf = (stream: string, { name, value }: Timer): number =>
  stream.length + name.length + value.length + 100;

const fieldsOf = ({ schedule, lastAt }: Repetition): Partial<api.ListedTimer> => ({
  ...('cron' in schedule ? { cron: schedule.cron, time_zone: schedule.timeZone } : { every_ms: schedule.everyMs }),
  last_at: lastAt > 0 ? timeText(lastAt) : undefined,
});

export const listTimers = route(api.listTimers, async ({ edge, ctx, turn, params: { name }, query }) => {
  const view = await viewToRead(edge.node, ctx, query);
  const row = orThrow(rowIn(view, name));
  const page: Timer[] = [];
  for (const timer of timersOf(view.table.timers.all, row.id, nextAfter(query.after)))
    if (page.push(timer) === query.limit) break;
  await turn.expect(page.reduce((sum, timer) => sum + lineBytesOf(name, timer), 0));
  send(ctx, 200, mediaTypes.ndjson, page.map((timer) => timerLineOf(name, timer)).join(''));
  return answered;
});
