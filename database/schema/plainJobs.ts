/** The two appends to the record of a job that simply succeeds, or is cancelled. They are what `decide` and `markAppends` would give. */
import type { FinishLimits } from './finish.ts';
import { plainMetadata } from './jobMetadata.ts';
import type { AppendOperation } from './operations.ts';
import { type StreamId, usualSettings } from './rows.ts';
import { noTimers } from './timers.ts';

export const plainAdd = (name: string, id: StreamId, time: number): AppendOperation =>
  appendOf(name, id, time, 'waiting', undefined);

export const plainEnd = (
  name: string,
  id: StreamId,
  time: number,
  state: 'done' | 'cancelled',
  keep: FinishLimits,
): AppendOperation => appendOf(name, id, time, state, keep);

const appendOf = (
  name: string,
  id: StreamId,
  time: number,
  state: 'waiting' | 'done' | 'cancelled',
  finish: FinishLimits | undefined,
): AppendOperation => ({
  kind: 'append',
  name,
  id,
  previous: finish ? id + 1 : id,
  earlier: finish ? 1 : 0,
  settings: finish ? null : usualSettings.kept,
  close: false,
  producer: null,
  seq: null,
  time,
  usedAt: 0,
  timers: noTimers,
  keeps: false,
  routing: undefined,
  due: undefined,
  finish,
  job: plainMetadata(state),
});
