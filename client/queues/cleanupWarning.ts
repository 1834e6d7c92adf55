/**
 * Only workers store `keepFinished`. A producer that sets it alone would rely on ids and results that are deleted earlier than it
 * thinks, so it gets a warning. Only the full client has this.
 */
import { lacksRight } from '../streams/calls.ts';
import { warnUser } from '../streams/warning.ts';
import type { CallOptions } from '../types.ts';
import type { QueueSettings, WorkerContext } from './context.ts';
import { askQueue } from './requests.ts';
import type { JobCounts } from './types.ts';

/** Resolves with false if it is too early to tell, because the queue's first worker may still bring the setting. */
export async function checkCleanup(
  context: WorkerContext,
  queue: QueueSettings,
  options: CallOptions,
): Promise<boolean> {
  const wanted = context.keepFinished;
  const { seconds = Infinity, count = Infinity } = queue.keep_finished;
  if (!wanted || (wanted.seconds <= seconds && wanted.count <= count)) return true;
  try {
    const { counts } = await askQueue<{ counts: JobCounts }>(context, { route: '', expects: 'counts' }, options);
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
