/**
 * Calls `onDead` for each of a queue's dead letters. The nodes write those, also after a crash. The workers that have the callback share
 * a consumer group on them, so one of those workers is notified of each death, even if it starts much later.
 *
 * The callback's `job` is like a handler's, without `signal`, `progress` and `attach`. Its `error` has the stored `name`, `message`,
 * `stack` and `cause` of the last try. After ten calls that have failed, the worker reports that it gives up, and goes on to the next
 * death.
 */
import { deathsGroupOf, folderOf, keyOf } from '../../../database/schema/jobNames.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import type { DeadLetter, Delivery } from '../../types.ts';
import type { AttemptJson } from '../../wire.ts';
import type { GroupWork, LeaseControl } from '../../workers/plan.ts';
import { reasonOf } from '../../workers/reasons.ts';
import { validated } from '../checks.ts';
import type { WorkerContext } from '../context.ts';
import { isJob, type JobMessage } from '../layout.ts';
import type { DeadJob, QueueWorkerOptions } from '../types.ts';
import { crashError } from './crashes.ts';

/** Later deaths wait for a call that fails, so the worker gives up after this many. Their back-offs add up to eight and a half minutes. */
const maxCalls = 10;

interface Letter extends DeadLetter<JobMessage & { readonly replay_of?: string }> {
  /** A letter lacks this if its job died before the queue was ready. */
  readonly job?: {
    readonly id: string;
    readonly tenant?: string;
    readonly added_at: string;
    readonly due?: string;
    readonly attempts: readonly AttemptJson[];
  };
}

/** Anybody may append to a stream of dead letters, and an erased letter names no stream. */
function isLetterFrom(prefix: string, value: unknown): value is Letter & { readonly stream: string } {
  const { stream } = asRecord(value);
  return typeof stream === 'string' && stream.startsWith(prefix);
}

type Options = QueueWorkerOptions<never, never>;

export function deathsWork(
  context: WorkerContext,
  onDead: NonNullable<Options['onDead']>,
  { leaseMs, handlerMs, worker }: Options,
): GroupWork {
  const { layout, schema } = context;
  const handle = async (message: Delivery<unknown>, lease: LeaseControl): Promise<void> => {
    const letter = message.value;
    const job = isLetterFrom(layout.prefix, letter) && jobIn(letter, letter.stream);
    if (!job) return; // It has been erased, or never was a job.
    if (lease.isFirst(message) && message.failures >= maxCalls)
      return lease.warn(
        `still holds the dead job ${job.id}, but onDead has failed ${maxCalls} times, and gives up on it`,
      );
    // The schema may be what the job has died of.
    const value = schema ? await (async () => validated(schema, job.value))().catch(() => job.value) : job.value;
    try {
      await onDead({ ...job, value: value as never }, errorIn(letter));
    } catch (cause) {
      throw new Error(`onDead has failed for the job ${job.id}: ${reasonOf(cause)}`, { cause });
    }
  };
  // With `tries`, the group would get dead letters of its own, and erasing a job would miss the copy in those.
  const options = { streams: `dead/${layout.name}`, tries: 0, leaseMs, handlerMs, worker };
  return { group: deathsGroupOf(layout.name), options, handle };
}

function jobIn({ value: stored, time, failures = 0, job }: Letter, stream: string): DeadJob<unknown> | undefined {
  if (!isJob(stored)) return undefined;
  const key = keyOf(stream);
  const idInStream = folderOf(stream) === 'schedules' ? `${key}@${time}` : (stored.id ?? key);
  return {
    id: stored.replay_of ?? job?.id ?? idInStream,
    value: stored.value,
    headers: stored.headers ?? {},
    tenant: job?.tenant,
    failures,
    addedAt: new Date(job?.added_at ?? time ?? 0),
    due: job?.due ? new Date(job.due) : undefined,
  };
}

/** A letter has no attempts if the queue's letters take up much space. */
function errorIn({ error, job }: Letter): Error {
  const message = error ?? 'no reason was given';
  const thrown = job?.attempts?.at(-1)?.error ?? {
    name: message.startsWith(crashError) ? 'WorkerCrashed' : 'Error',
    message,
  };
  return Object.assign(new Error(thrown.message), { stack: `${thrown.name}: ${thrown.message}` }, thrown);
}
