/** What the pages of queues and schedules share. It does not import the client library. */

import { computed } from '@preact/signals';
import type { GroupSummary, JobState } from '../../client/index.ts';
import { jsonText } from '../../client/stored.ts';
import { errorCode } from '../../protocol/unknown.ts';
import { queueLink } from '../consumers/kinds.ts';
import { words as groupWords } from '../consumers/parts.tsx';
import { LongText } from '../longText.tsx';
import { oneLine } from '../messages/rowWindow.ts';
import { format, wordsOf } from '../preferences.ts';
import { cut, isBeingDeleted, type LimitCause, type Reason, type ShownJob, type Standing } from './jobs.ts';
import { jobWords } from './jobWords.ts';
import { stepWords } from './steps/words.ts';
import { hasEarlierFailures } from './tries.ts';
import { queueWords } from './words.ts';

export const words = computed(() => ({
  ...groupWords.value,
  ...wordsOf(queueWords),
  ...wordsOf(jobWords),
  ...wordsOf(stepWords),
}));

const maxLineLength = 255;

/** A user's text, on one line. */
export const Text = ({ of }: { readonly of: string }) => <bdi>{oneLine(cut(of, maxLineLength))}</bdi>;
/** A user's JSON value, on one line. */
export const ShortValue = ({ of }: { readonly of: unknown }) => (
  <code>
    <Text of={cut(of === undefined ? '' : jsonText(of), 80)} />
  </code>
);
export const Value = ({ of }: { readonly of: unknown }) => <LongText of={jsonText(of, 2)} />;

export const JobLink = ({ queue, id }: { readonly queue: string; readonly id: string }) => (
  <a href={queueLink(queue, id)}>
    <Text of={id} />
  </a>
);

const units = [
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
] as const;
/** Formats a setting in the largest unit that needs no rounding. */
export function spanOf(ms: number): string {
  const [size, unit] = units.find(([each]) => ms % each === 0) ?? [1, 'ms'];
  return `${format.value.count(ms / size)} ${unit}`;
}

/** Formats a measured time, which may be anything from a millisecond to days. */
export const lengthOf = (ms: number): string => (ms < 1_000 ? format.value.duration(ms) : format.value.span(ms));

export const failuresText = (job: ShownJob): string =>
  words.value.failedTimes(job.failures ?? 0) + (hasEarlierFailures(job) ? ` ${words.value.sinceRetry}` : '');

export const stateTones: Partial<Record<JobState, string>> = { done: 'good', dead: 'bad', retrying: 'warn' };
export const toneOf = (state: JobState, count = 0): string =>
  count === 0 ? 'faint' : state === 'dead' ? 'bad' : state === 'retrying' ? 'warn' : '';

/** Names a limit with its size. */
function limitText(group: Standing, cause: LimitCause): string {
  const [w, f] = [words.value, format.value];
  const isTenants = cause.startsWith('tenant_');
  const { concurrency = 0, rate } =
    (isTenants ? (group.position?.tenant_limit ?? group.tenant_limit) : group.limit) ?? {};
  if (cause.endsWith('hold')) return w.waitsForHold(isTenants);
  const size = cause.endsWith('rate')
    ? w.startsPer(f.count(rate?.max ?? 0), spanOf(rate?.per_ms ?? 0))
    : w.atOnce(f.count(concurrency));
  return w.waitsForLimit(isTenants, size);
}

/** Says why workers without steps get no job (R162), if that may be the cause of a stall. */
export const stepsGateText = ({ stalled, jobs_with_steps: count }: GroupSummary): string =>
  stalled?.cause === 'unclaimed' && count ? words.value.stepsGate(format.value.count(count)) : '';

interface ReasonProps {
  readonly queue: string;
  readonly group: Standing | undefined;
  readonly reason: Reason;
}

/** Says what a job, or a run of a schedule, is doing or waiting for. */
export function ReasonText({ queue, group, reason }: ReasonProps) {
  const [w, f] = [words.value, format.value];
  switch (reason.kind) {
    case 'running':
      return (
        <>
          {w.claimedBy} {reason.worker ? <Text of={reason.worker} /> : w.unnamed}.
        </>
      );
    case 'sequence':
      return (
        <>
          {w.waitsForEarlier} {reason.earlier ? <JobLink queue={queue} id={reason.earlier} /> : '…'}
        </>
      );
    case 'backingOff':
      return <>{w.nextTry(f.moment(reason.untilMs))}</>;
    case 'limit':
      return (
        <>
          {group && limitText(group, reason.cause)} {reason.untilMs && w.notBefore(f.moment(reason.untilMs))}
        </>
      );
    case 'noWorker':
      return (
        <>
          {w.noWorker(f.span(reason.seconds * 1000))} {group && stepsGateText(group)}
        </>
      );
    case 'turn':
      return <>{reason.running > 0 ? w.turn(f.count(reason.running)) : w.ready}</>;
    case 'hidden':
      return <>{w.hidden(queue)}</>;
    default:
      return <>{w[reason.kind]}</>;
  }
}

/** Says why a whole queue makes no progress, if that is so. */
export function QueueState({ group }: { readonly group: GroupSummary }) {
  const w = words.value;
  const { paused, stalled, waits_for } = group;
  if (isBeingDeleted(group)) return <small class="bad">{w.beingDeleted}</small>;
  if (paused) return <small class="warn">{w.queuePaused}</small>;
  if (!stalled) return waits_for ? <small class="warn">{w[`all_${waits_for}`]}</small> : null;
  const span = format.value.span(stalled.seconds * 1000);
  return (
    <small class="bad">
      ⚠ {stalled.cause === 'unclaimed' ? w.noWorker(span) : w.noProgress(span)} {stepsGateText(group)}
    </small>
  );
}

/** Says why the nodes do not know the states of a queue's jobs, and leads to the group, which works without them. */
export function WithoutStates({ queue, error }: { readonly queue: string; readonly error: unknown }) {
  const w = words.value;
  return (
    <p class="banner warn">
      {errorCode(error) === 'QUEUE_NOT_READY' ? w.notReady : w.noGroup} <a href={`#consumers/${queue}`}>{w.seeGroup}</a>
    </p>
  );
}
