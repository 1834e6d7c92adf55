/** `GET /v1/queues/NAME/activity`: how many jobs have ended lately, how long they took, and the newest failures. */

import { deadLettersOf } from '../../actors/protocol/groups/rows.ts';
import {
  type ActivityRange,
  ActivityStep,
  activityRanges,
  type Durations,
} from '../../actors/protocol/jobs/activity.ts';
import { timeText } from '../../actors/protocol/streams/envelopes.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { nameIn, parametersOf } from '../request/query.ts';
import { denialToRead, type Queue, queueToRead, sendRead, streamsFor } from './calls.ts';
import { newestFailures } from './failures.ts';

const isRange = (word: string): word is ActivityRange => Object.hasOwn(activityRanges, word);
const emptyStep = new ActivityStep();

export async function getActivity(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['range', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const range = query.get('range') ?? 'hour';
  if (!isRange(range)) return refuse(ctx, invalid(`range must be hour or day, but it is ${nameIn(range)}`));
  const queue = denialToRead(edge, ctx, name) ?? (await queueToRead(edge, ctx, name, query));
  if (queue instanceof HttpError) return refuse(ctx, queue);
  const figures = figuresOf(queue, range);
  const mayReadLetters = !edge.access.refusalOf(ctx.req, [`read=${deadLettersOf(name)}`]);
  const failures = await newestFailures(streamsFor(edge, query), queue, mayReadLetters);
  if (failures instanceof HttpError) return refuse(ctx, failures);
  sendRead(edge, ctx, JSON.stringify({ ...figures, failures }));
}

function figuresOf({ view, group }: Queue, range: ActivityRange): object {
  const { activity } = view.table;
  const { stepMs, steps: length } = activityRanges[range];
  const now = view.wallClock.now();
  const first = Math.floor(now / stepMs) - length + 1;
  const series = activity.of(group)[range];
  const steps = Array.from({ length }, (_, i) => series.get(first + i) ?? emptyStep);
  return {
    from: timeText(first * stepMs),
    step_ms: stepMs,
    known_since: timeText(Math.max(activity.since ?? now, first * stepMs)),
    done: steps.map(({ done }) => done),
    failed: steps.map(({ failed }) => failed),
    dead: steps.map(({ dead }) => dead),
    waiting: summaryOf(steps.map(({ waiting }) => waiting)),
    running: summaryOf(steps.map(({ running }) => running)),
  };
}

function summaryOf(parts: readonly Durations[]): object | undefined {
  const jobs = parts.reduce((sum, { count }) => sum + count, 0);
  if (jobs === 0) return undefined;
  const totalMs = parts.reduce((sum, { sumMs }) => sum + sumMs, 0);
  return {
    jobs,
    mean_ms: Math.round(totalMs / jobs),
    max_ms: Math.round(Math.max(...parts.map(({ maxMs }) => maxMs))),
  };
}
