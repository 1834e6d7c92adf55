/** Reads the tries of a job. Anyone who may write to the queue can store anything as one, so nothing relies on their form. Pure. */

import { asRecord } from '../../protocol/unknown.ts';
import type { ShownJob } from './jobs.ts';

export interface Try {
  readonly kind: 'succeeded' | 'failed' | 'crashed' | 'running';
  readonly worker: string;
  readonly startedAt: number;
  readonly endedAt?: number;
  /** The error and then its causes, each with its stack. */
  readonly traces: readonly string[];
}

const maxTraces = 6;
const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');

/** The oldest comes first. */
export function triesOf({ attempts = [], state, worker = '', started_at }: ShownJob): Try[] {
  const ended = attempts.flatMap(endedTry);
  if (state !== 'running' || !started_at) return ended;
  return [...ended, { kind: 'running', worker, startedAt: Date.parse(started_at), traces: [] }];
}

function endedTry(attempt: unknown): Try[] {
  const { worker, started_at, ended_at, error } = asRecord(attempt);
  const startedAt = Date.parse(textOf(started_at));
  const endedAt = Math.max(startedAt, Date.parse(textOf(ended_at)));
  if (Number.isNaN(endedAt)) return [];
  const kind = !error ? 'succeeded' : asRecord(error).name === 'WorkerCrashed' ? 'crashed' : 'failed';
  const traces: string[] = [];
  for (let each = error; each && traces.length < maxTraces; each = asRecord(each).cause) traces.push(traceOf(each));
  return [{ kind, worker: textOf(worker), startedAt, endedAt, traces }];
}

export const titleOf = (name: string, message: string): string =>
  message.startsWith(`${name}:`) ? message : [name, message].filter(Boolean).join(': ');

/** Retrying a dead job starts its count of failures again, but it keeps its tries. */
export const hasEarlierFailures = (job: ShownJob): boolean =>
  triesOf(job).filter(({ kind }) => kind === 'failed').length > (job.failures ?? 0);

/** V8 begins a stack with the error's name and message, but other engines and languages do not. */
function traceOf(error: unknown): string {
  const { name, message = error, stack } = asRecord(error);
  const title = titleOf(textOf(name), textOf(message));
  return textOf(stack).includes(title) ? textOf(stack) : `${title}\n${textOf(stack)}`.trimEnd();
}
