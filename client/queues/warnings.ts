/** Warns a producer of options that do not have the effect that it expects. Only the full client has this. */

import { keyOf, queueNameOf } from '../../database/schema/jobNames.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { lacksRight, type StreamSource } from '../streams/calls.ts';
import { listings } from '../streams/listings.ts';
import { warnOfSchedules } from '../streams/scheduleWarnings.ts';
import { warnUser } from '../streams/warning.ts';
import type { Append, CallOptions } from '../types.ts';
import type { CountedQueue } from '../wire.ts';
import type { QueueSettings, WorkerContext } from './context.ts';
import { askQueue } from './requests.ts';

/** The write has succeeded, so its caller must not wait long for a warning. */
const lookupMs = 1_000;

/**
 * Only workers store `keepFinished`. A producer that sets it alone would rely on ids and results that are deleted earlier than it thinks.
 * Resolves with false if it is too early to tell, because the queue's first worker may still bring the setting.
 */
export async function checkCleanup(
  context: WorkerContext,
  queue: QueueSettings,
  options: CallOptions,
): Promise<boolean> {
  const wanted = context.keepFinished;
  const { seconds = Infinity, count = Infinity } = queue.keep_finished;
  if (context.ownJobs || !wanted || (wanted.seconds <= seconds && wanted.count <= count)) return true;
  try {
    const { counts } = await askQueue<CountedQueue>(context, { route: '', expects: 'counts' }, options);
    if (counts.done + counts.dead + counts.running === 0) return false;
  } catch (error) {
    if (!lacksRight(error)) throw error;
  }
  warnUser(
    context.source(),
    `the queue ${context.layout.name} deletes a finished job after ${seconds} seconds or ${count} later jobs, which is sooner than ` +
      'the keepFinished of this process. Only workers store that option, so pass it to queue() where you call work()',
  );
  return true;
}

/** Call this after a schedule was set. It never rejects. */
export async function checkSchedule(source: StreamSource, append: Append, options: CallOptions): Promise<void> {
  const title = `the schedule ${JSON.stringify(keyOf(append.stream))} of the queue ${queueNameOf(append.stream)}`;
  await warnOfSchedules(source, [append], options, title);
  if (append.tenant !== undefined) return;
  // A token may lack the right to read the stream.
  const [listed] = await listings
    .listStreams(source, {
      ...(options.signal && { signal: options.signal }),
      prefix: append.stream,
      limit: 1,
      timeoutMs: lookupMs,
    })
    .catch(() => []);
  const { stream, tenant } = asRecord(listed);
  if (stream === append.stream && tenant !== undefined)
    warnUser(
      source,
      `${title} keeps its tenant ${JSON.stringify(tenant)}. To run it without one, end it, and set it under another name`,
    );
}
