/**
 * What the jobs of each queue have done in the last day, for the dashboard. Every node derives this from the appends that it commits,
 * so it survives a failover. It is in no image or checkpoint, and after a restart it begins with the writes that the node applies again.
 *
 * It holds only numbers and the ids of streams, so nothing of an erased job stays here.
 */

import { timeText } from '../../schema/envelopes.ts';
import { isOpen, type JobMetadata } from '../../schema/jobMetadata.ts';
import { folderOf, queueNameOf } from '../../schema/jobNames.ts';
import type { StreamId, StreamRow } from '../../schema/rows.ts';
import type { Group } from '../groups/group.ts';

/** The length of a step and their number, for each range of time. */
export const activityRanges = {
  hour: { stepMs: 60_000, steps: 60 },
  day: { stepMs: 1_800_000, steps: 48 },
} as const;
export type ActivityRange = keyof typeof activityRanges;

export const maxRecentFailures = 100;

export class Durations {
  count = 0;
  sumMs = 0;
  maxMs = 0;

  /** Two leaders may have taken the two times, so the difference can be negative. */
  add(ms: number): void {
    this.count++;
    this.sumMs += Math.max(0, ms);
    this.maxMs = Math.max(this.maxMs, ms);
  }
}

export class ActivityStep {
  done = 0;
  /** This counts the tries that have failed or crashed, and the other two count jobs. */
  failed = 0;
  dead = 0;
  readonly waiting = new Durations();
  readonly running = new Durations();
}

/** A ring of steps. A step's *number* is its start, divided by its length. */
class Series {
  readonly #range: (typeof activityRanges)[ActivityRange];
  readonly #ring: { readonly number: number; readonly step: ActivityStep }[] = [];

  constructor(range: ActivityRange) {
    this.#range = activityRanges[range];
  }

  get(number: number): ActivityStep | undefined {
    const entry = this.#ring[number % this.#range.steps];
    return entry?.number === number ? entry.step : undefined;
  }
  stepAt(time: number): ActivityStep {
    const number = Math.floor(time / this.#range.stepMs);
    const known = this.get(number);
    if (known) return known;
    const step = new ActivityStep();
    this.#ring[number % this.#range.steps] = { number, step };
    return step;
  }
}

export class QueueActivity {
  readonly hour = new Series('hour');
  readonly day = new Series('day');
  /** The streams of attempts that have grown last, oldest first. */
  readonly recentFailures = new Set<StreamId>();

  /** `record` is the job's row before its outcome. */
  noteSuccess({ job, time: dueAt }: StreamRow, outcome: Buffer, time: number): void {
    const startedAt = startOfSuccess(outcome);
    // Otherwise the time would include a back-off, or a delay that the record does not show.
    const hasOnlyWaited = !job?.hasAttempts && !job?.letter && job?.line === undefined;
    for (const step of this.#stepsAt(time)) {
      step.done++;
      if (startedAt === undefined) continue;
      step.running.add(time - startedAt);
      if (hasOnlyWaited) step.waiting.add(startedAt - dueAt);
    }
  }
  noteFailure(attempts: StreamId, time: number): void {
    for (const step of this.#stepsAt(time)) step.failed++;
    const recent = this.recentFailures;
    recent.delete(attempts);
    if (recent.add(attempts).size > maxRecentFailures) recent.delete(recent.values().next().value as StreamId);
  }
  noteDeath(time: number): void {
    for (const step of this.#stepsAt(time)) step.dead++;
  }

  #stepsAt(time: number): ActivityStep[] {
    return [this.hour.stepAt(time), this.day.stepAt(time)];
  }
}

/** What the table has just appended to a stream. */
interface Appended extends Pick<StreamRow, 'id' | 'name' | 'time'> {
  readonly job?: JobMetadata | null | undefined;
}

export class Activity {
  readonly #groups: { named(name: string): Group | undefined };
  readonly #queues = new WeakMap<Group, QueueActivity>();
  #since = 0;

  constructor(groups: { named(name: string): Group | undefined }) {
    this.#groups = groups;
  }

  /** The time of the first append that was noted. */
  get since(): number | undefined {
    return this.#since || undefined;
  }

  of(group: Group): QueueActivity {
    if (!this.#queues.has(group)) this.#queues.set(group, new QueueActivity());
    return this.#queues.get(group) as QueueActivity;
  }

  /** `before` is the row of the stream before the append. */
  note({ id, name, job, time }: Appended, message: Buffer | undefined, before: StreamRow): void {
    this.#since ||= time;
    if (!message) return;
    if (isOpen(before.job)) {
      if (job?.state === 'done') this.#ofStream(name)?.noteSuccess(before, message, time);
      if (job?.state === 'dead') this.#ofStream(name)?.noteDeath(time);
    } else if (!job && queueNameOf(name) && folderOf(name) === 'attempts' && hasFailedAt(message, time))
      this.#ofStream(name)?.noteFailure(id, time);
  }

  #ofStream(stream: string): QueueActivity | undefined {
    const group = this.#groups.named(queueNameOf(stream) ?? '');
    return group?.row.queue && this.of(group);
  }
}

const attemptStart = Buffer.from(',"attempt":[');

/** When the try in a `doneOutcome` (messages.ts) began. The result before it may be large, so it is not parsed. An outcome that a client has appended has no try. */
function startOfSuccess(outcome: Buffer): number | undefined {
  // The outcome ends in `",START,END]}`.
  const end = outcome.length - 2;
  const beforeEnd = beforeDigits(outcome, end);
  const beforeStart = beforeDigits(outcome, beforeEnd);
  const isClosed = outcome[end] === closingBracket && outcome[end + 1] === closingBrace;
  const hasTimes = beforeStart + 1 < beforeEnd && beforeEnd + 1 < end && outcome[beforeEnd] === comma;
  const followsText = outcome[beforeStart] === comma && outcome[beforeStart - 1] === quote;
  if (!isClosed || !hasTimes || !followsText || outcome.lastIndexOf(attemptStart) <= 0) return undefined;
  let time = 0;
  for (let at = beforeStart + 1; at < beforeEnd; at++) time = 10 * time + ((outcome[at] as number) - zero);
  return time;
}
const [quote, comma, zero, closingBracket, closingBrace] = [0x22, 0x2c, 0x30, 0x5d, 0x7d];

/** The place of the last byte before `end` that is no digit, within the length of a time. */
function beforeDigits(bytes: Buffer, end: number): number {
  let at = end - 1;
  while (at > end - 17 && (bytes[at] ?? 0) >= zero && (bytes[at] as number) <= zero + 9) at--;
  return at;
}

/** Tells a try that has just failed from one that a replay or a restore appends again. */
const hasFailedAt = (attempt: Buffer, time: number): boolean => attempt.includes(`"ended_at":"${timeText(time)}"`);
