/**
 * `GET /v1/schedules`: the schedules of all streams that the caller may read, by stream and name, a page at a time.
 *
 * The table keeps schedules among all other timers, of which there may be millions. So the search pauses every few milliseconds, and its
 * result is remembered. That is still complete if each of its timers is still a schedule, and the table counts no more than those.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { mediaTypes } from '../../api/content.ts';
import { invalid } from '../../api/errors.ts';
import * as api from '../../api/timers.ts';
import type { SortedMap } from '../../database/collections/packedMap.ts';
import { unescaped } from '../../database/schema/jobNames.ts';
import { type Timer, timerKeyOf } from '../../database/schema/timers.ts';
import { send } from '../answer/answer.ts';
import { answered, route } from '../routing/route.ts';
import { lineBytesOf, timerLineOf } from './timers.ts';
import { viewToRead } from './views.ts';

const turnMs = 5;
/** With more schedules than this, each call searches again. */
const maxRememberedKeys = 100_000;

/** The keys of all schedules, as the last complete search found them. */
export interface ScheduleMemory {
  keys: readonly string[];
}
const memories = new WeakMap<object, ScheduleMemory>();

/** Yields each of the `count` schedules once. It yields null for any other work, to allow a pause. */
export function* schedulesIn(
  timers: Pick<SortedMap<string, Timer>, 'get' | 'from'>,
  count: number,
  memory: ScheduleMemory,
): Iterable<Timer | null> {
  const known = memory.keys;
  let isComplete = known.length === count;
  for (let i = 0; isComplete && i < count; i++) {
    isComplete = timers.get(known[i] as string)?.repeats !== undefined;
    yield null;
  }
  if (isComplete) {
    for (const key of known) yield timers.get(key) as Timer;
    return;
  }
  const keys: string[] = [];
  let left = count;
  for (const timer of timers.from('')) {
    if (left === 0) break;
    yield timer.repeats ? timer : null;
    if (!timer.repeats) continue;
    left--;
    if (count <= maxRememberedKeys) keys.push(timerKeyOf(timer));
  }
  memory.keys = keys;
}

type Named = { readonly stream: string; readonly timer: Timer };
const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
const byName = (a: Named, b: Named): number => compare(a.stream, b.stream) || compare(a.timer.name, b.timer.name);

export const listSchedules = route(api.listSchedules, async ({ edge: { node, access }, ctx, turn, query }) => {
  const { prefix, after = '', after_timer: afterTimer, limit } = query;
  if (afterTimer !== undefined && query.after === undefined) throw invalid('after_timer needs after');
  const view = await viewToRead(node, ctx, query);

  const contains = query.contains.toLowerCase();
  const isWanted = ({ stream, timer }: Named): boolean =>
    stream.startsWith(prefix) &&
    (stream > after || (stream === after && afterTimer !== undefined && timer.name > afterTimer)) &&
    [unescaped(stream), timer.name].some((name) => name.toLowerCase().includes(contains)) &&
    !access.refusalOf(ctx, [`read=${stream}`]);

  const { table } = view;
  const memory = memories.getOrInsertComputed(table, () => ({ keys: [] }));
  const snapshot = table.snapshot();
  let page: Named[] = [];
  try {
    let turnEndsAt = performance.now() + turnMs;
    for (const timer of schedulesIn(snapshot.timers, table.timers.schedules, memory)) {
      // The stream is missing if it was deleted during a pause.
      const stream = timer && table.get(timer.stream)?.name;
      if (timer && stream && isWanted({ stream, timer })) page.push({ stream, timer });
      if (page.length === 2 * limit) page = page.sort(byName).slice(0, limit);
      if (performance.now() < turnEndsAt) continue;
      await nextTurn();
      if (ctx.hasLeft) return answered;
      turnEndsAt = performance.now() + turnMs;
    }
  } finally {
    snapshot.release();
  }
  page = page.sort(byName).slice(0, limit);
  await turn.expect(page.reduce((sum, { stream, timer }) => sum + lineBytesOf(stream, timer), 0));
  send(ctx, 200, mediaTypes.ndjson, page.map(({ stream, timer }) => timerLineOf(stream, timer)).join(''));
  return answered;
});
