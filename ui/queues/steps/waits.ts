/** Says what a parked job waits for. */
import type { Step } from '../../../database/schema/stepEntries.ts';
import { oneLine } from '../../messages/rowWindow.ts';
import { format } from '../../preferences.ts';
import type { ShownJob } from '../jobs.ts';
import { words } from '../parts.tsx';

export interface Wait extends Pick<Step, 'name' | 'kind' | 'events' | 'until'> {
  readonly queue?: string | undefined;
  /** How many of how many children have yet to end, if that is known. */
  readonly children?: { readonly missing: number; readonly size: number } | undefined;
}

export const waitOf = ({ name, kind, events, until, call }: Step): Wait => ({
  name,
  kind,
  events,
  until,
  queue: call?.queue,
  children: call,
});

/** The first open waits, as far as the node has listed them with the job. */
export const waitsIn = ({ awaits = [] }: ShownJob): Wait[] =>
  awaits.map((wait) => ({ ...wait, until: wait.until ? Date.parse(wait.until) : undefined }));

export function describeWait({ kind, events = [], until, queue = '', children }: Wait): string {
  const w = words.value;
  const { moment, count } = format.value;
  if (kind === 'waitFor') {
    const timeout = until === undefined ? '' : ` ${w.timesOut(moment(until))}`;
    return w.waitsForEvent(events.map(oneLine)) + timeout;
  }
  if (kind === 'sleep') return until === undefined ? w.sleeps : w.sleepsUntil(moment(until));
  if (kind === 'call') return w.waitsForChild(oneLine(queue));
  if (!children) return w.waitsForChildren(oneLine(queue));
  return w.waitsForSomeChildren(count(children.missing), count(children.size), oneLine(queue));
}
