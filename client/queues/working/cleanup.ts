/** Stores a worker's `keepFinished` in its queue, and says so if the jobs that have finished already are not affected. */
import type { CountedQueue } from '../../wire.ts';
import type { WorkerSet } from '../../workers/plan.ts';
import type { QueueSettings, WorkerContext } from '../context.ts';
import { declareQueue } from '../declaring.ts';
import { askQueue } from '../requests.ts';

export async function declareWithLimits(context: WorkerContext, { signal, warn }: WorkerSet): Promise<QueueSettings> {
  const options = { signal, timeoutMs: Infinity };
  const wanted = context.keepFinished;
  const before = await declareQueue(context, options);
  if (!wanted) return before;

  const after = await declareQueue(context, options, { keep_finished: wanted });
  const { seconds = Infinity, count = Infinity } = before.keep_finished;
  const isLowered = wanted.seconds < seconds || wanted.count < count;
  // A queue that is not ready cannot count its jobs. It is new, or is being restored.
  const finished = isLowered && before.ready ? await countFinished(context, signal) : 0;
  if (finished > 0)
    warn(
      `keepFinished was lowered from ${seconds} seconds and ${count} jobs to ${wanted.seconds} seconds and ${wanted.count} jobs. ` +
        `That holds for later jobs, but not for the ${finished} that have finished already. ` +
        `To delete all finished jobs now, run: distributed-log jobs ${context.layout.name} --clean`,
    );
  return after;
}

/** The limits are stored by now, so a failure here must not stop the worker. */
const countFinished = (context: WorkerContext, signal: WorkerSet['signal']): Promise<number> =>
  askQueue<CountedQueue>(context, { route: '', expects: 'counts' }, { signal }).then(
    ({ counts }) => counts.done + counts.cancelled,
    () => 0,
  );
