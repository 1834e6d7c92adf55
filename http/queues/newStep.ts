/** Turns a new step or an event into the appends that the library would send for it, so that either can continue the other's job. Pure. */

import type { BodyOf } from '../../api/call.ts';
import { HttpError, invalid, orThrow } from '../../api/errors.ts';
import { appendsForJob } from '../../api/mapping/newJob.ts';
import type { sendEvent, storeStep } from '../../api/steps.ts';
import { type BackoffSettings, backoffMsOf, backoffOfStep } from '../../database/schema/backoff.ts';
import { timeText } from '../../database/schema/envelopes.ts';
import { siblingOf, streamOf } from '../../database/schema/jobNames.ts';
import { maxStreamsInWrite, nameError, shortened } from '../../database/schema/limits.ts';
import { keptAppend } from '../../database/schema/requests.ts';
import {
  type CallEntry,
  digestValues,
  type EndEntry,
  type EventEntry,
  type FailedTryEntry,
  missedWaitOf,
  type StepError,
  type UnreadEntry,
  type WaitEntry,
} from '../../database/schema/stepEntries.ts';
import { noTimers, type TimerRequest } from '../../database/schema/timers.ts';
import { membersOf, oneLine } from '../../protocol/formats/json.ts';
import { thrownOf } from '../groups/thrown.ts';
import { type AppendStep, type Appends, appendsOf } from '../streams/appends.ts';
import { objectJson } from './objectJson.ts';

type NewStep = BodyOf<typeof storeStep>;

/** The job that stores a step. */
export interface Owner {
  /** The name of its record. */
  readonly record: string;
  /** The JSON of the headers that its children inherit. */
  readonly headers: string | undefined;
  /** The settings of its queue, and a number that chooses the jitter of a back-off. */
  readonly backoff: BackoffSettings;
  readonly seed: number;
  /** Whether the step is a wait that would take an event from after its time. */
  readonly isTooLate: boolean;
  /** Makes an id for the child at this place of the list. */
  newId(index: number): string;
}

export function appendsForStep(owner: Owner, step: NewStep, attachments: Appends): Appends {
  const stream = siblingOf(owner.record, 'steps');
  if (nameError(stream)) throw new HttpError('STREAM_NAME_INVALID', "the job's id is too long to store its steps");
  if (step.job) {
    const { queue, id = owner.newId(0) } = step.job;
    const headers = mergeHeaders(owner.headers, step.job.headers);
    const entry: CallEntry = { call: step.name, queue, jobs: [id] };
    const job = {
      ...step.job,
      headers,
      unique: undefined,
      replace: false,
      max_wait_ms: undefined,
      parent: owner.record,
      relay: step.job.relay ? step.name : undefined,
    };
    return [appendOf(stream, JSON.stringify(entry)), ...orThrow(appendsForJob(queue, id, job))];
  }
  if (step.all) return appendsForAll(owner, stream, step.name, step.all);
  if (step.failed) return [appendOf(stream, failedTryEntryOf(owner, step, step.failed))];
  if (attachments.length > 0) return withEntry(stream, endEntryOf(step), attachments);
  if (owner.isTooLate) return [appendOf(stream, JSON.stringify(missedWaitOf(step.name)))];
  const isWait = (step.events ?? step.after_ms ?? step.at) !== undefined;
  return [isWait ? appendOf(stream, waitEntryOf(step), timersOf(step)) : appendOf(stream, endEntryOf(step))];
}

function appendsForAll(owner: Owner, stream: string, name: string, all: NonNullable<NewStep['all']>): Appends {
  const { from, of } = all;
  // The library learns the name of a queue from its jobs, so it stores none for an empty list.
  const queue = of > 0 ? all.queue : '';
  if (from + all.jobs.length > of) throw invalid('"of" must count all children, including those of this call');
  const ids: string[] = [];
  const appends = all.jobs.map((json, index) => {
    const { id, ...given } = Object.fromEntries(
      [...(membersOf(json) ?? [])].filter(([key, text]) => key === 'value' || text !== 'null'),
    );
    ids.push(id === undefined ? owner.newId(index) : JSON.parse(id));
    const link = { parent: owner.record, fail_fast: all.fail_fast ? name : undefined };
    const job = objectJson<Record<string, unknown>>(link, {
      ...given,
      headers: mergeHeaders(owner.headers, given.headers),
    });
    return objectJson({ stream: streamOf(queue, ids[index] as string) }, { job });
  });
  const isWhole = all.jobs.length === of;
  const digest = all.digest ?? (isWhole ? digestValues(all.jobs.map((json) => JSON.parse(json).value)) : undefined);
  const mode = { fail_fast: all.fail_fast || undefined, settled: all.settled || undefined };
  const entry: CallEntry = { call: name, queue, jobs: ids, from, of, digest, ...mode };
  return withEntry(stream, JSON.stringify(entry), parseAppends(appends));
}

/** Both are JSON, and the child's own headers win. */
const mergeHeaders = (inherited: string | undefined, own: string | undefined): string | undefined =>
  inherited && own ? JSON.stringify({ ...JSON.parse(inherited), ...JSON.parse(own) }) : (own ?? inherited);

/** Their write also has the renewal, and the append to the steps with its entry. */
export const parseAppends = (list: readonly string[]): Appends => orThrow(appendsOf(list, { otherOperations: 3 }));

function withEntry(stream: string, entry: string, appends: Appends): Appends {
  if (appends.some(({ head }) => head.name === stream)) throw invalid("a step cannot append to its own job's steps");
  if (appends.length >= maxStreamsInWrite)
    throw new HttpError(
      'BATCH_TOO_LARGE',
      `a step adds at most ${maxStreamsInWrite - 1} jobs, sequences and other streams`,
    );
  return [appendOf(stream, entry), ...appends];
}

export const appendForEvent = (stream: string, { event, data, event_id: id }: BodyOf<typeof sendEvent>): AppendStep =>
  appendOf(stream, objectJson<EventEntry>({ event }, { data, id: JSON.stringify(id) }));

export const appendForUnread = (record: string, unread: readonly string[]): AppendStep =>
  appendOf(siblingOf(record, 'steps'), JSON.stringify({ step: null, unread } satisfies UnreadEntry));

const appendOf = (stream: string, entry: string, timers: readonly TimerRequest[] = noTimers): AppendStep => ({
  head: keptAppend(stream, { timers }),
  messages: [Buffer.from(oneLine(entry))],
});

function endEntryOf({ name: step, result, error, ms, kind, count }: NewStep): string {
  if (!error) return objectJson<EndEntry>({ step }, { result, ms: JSON.stringify(ms) });
  return JSON.stringify({ step, error: shortenError(error), ms, after: count, kind } satisfies EndEntry);
}

/** It has no absolute time, so that the repeat of a keyed call makes the same write. */
function failedTryEntryOf(owner: Owner, { name, ms }: NewStep, failed: NonNullable<NewStep['failed']>): string {
  const usualMs = backoffMsOf(backoffOfStep(owner.backoff, failed.backoff_ms), failed.try, owner.seed);
  const afterMs = failed.last ? undefined : (failed.retry_after_ms ?? usualMs);
  const entry: FailedTryEntry = {
    step: null,
    failed: name,
    try: failed.try,
    error: shortenError(failed),
    ms,
    after_ms: afterMs,
  };
  return JSON.stringify(entry);
}

const shortenError = ({ name, message }: StepError): StepError => ({
  name: shortened(name),
  message: JSON.parse(thrownOf(JSON.stringify(message))).message,
});

const waitEntryOf = ({ name, events, after_ms, at }: NewStep): string =>
  JSON.stringify({ wait: name, events, after_ms, at: at === undefined ? undefined : timeText(at) } satisfies WaitEntry);

function timersOf({ name, after_ms, at }: NewStep): readonly TimerRequest[] {
  const ms = at ?? after_ms;
  const value = JSON.stringify({ step: name } satisfies EndEntry);
  return ms === undefined ? noTimers : [{ name, value, ms, isDelay: at === undefined }];
}
