/** The states that are reported to `snapshots/NAME/ID`. The write of a plain step carries its own report, and the group makes any other. Pure. */
import type { Append } from '../types.ts';
import { cancelType, type Message, retryType, type StepRecord } from './messages.ts';
import type { StateRecord } from './types.ts';

/** The nodes take a report of 64 KiB, and a character has at most three bytes. */
const maxReportLength = 21_000;

/**
 * The member `handled` for a step's append, if the group `name` would only report its state (R99). With `mayExpire`, the group may
 * also have to give an instance that has ended its time to live.
 */
export function handledJsonOf(name: string, { stream, values }: Append, mayExpire: boolean): string | undefined {
  const messages = values as readonly Message[];
  const record = messages.at(-1)?.$step;
  if (!record || record.deferredAfter !== undefined) return undefined;
  if (messages.some(({ type }) => type === retryType || type === cancelType)) return undefined;
  if (mayExpire && isLastState(record)) return undefined;
  const json = JSON.stringify({ group: name, report: { stream: reportsOf(stream), value: reportedIn(record) } });
  return json.length <= maxReportLength ? json : undefined;
}

export const reportsOf = (stream: string): string => `snapshots/${stream}`;
export const reportedIn = ({ state, status, tasks, error }: StepRecord): Omit<StateRecord, 'offset'> => ({
  state,
  status,
  tasks,
  ...(error !== undefined && { error }),
});
/** A failed instance has not ended, because an operator may retry it. */
export const isLastState = ({ status, tasks }: Omit<StateRecord, 'offset'>): boolean =>
  (status === 'done' || status === 'stopped') && tasks.length === 0;
