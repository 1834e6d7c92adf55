/** Implements a queue's `work()` and `workAll()`, as a worker of the group NAME on `jobs/NAME/*`. Only the full client has it. */

import { folderOf } from '../../../database/schema/jobNames.ts';
import { within } from '../../runtime/waiting.ts';
import { askLines } from '../../streams/lines.ts';
import type { Consumer, Delivery } from '../../types.ts';
import { checkInteger, workerOptions } from '../../workers/options.ts';
import type { Completion, LeaseControl, LeasedJob, Restart } from '../../workers/plan.ts';
import { OwnJobs } from '../adding/ownJobs.ts';
import type { QueueContext } from '../context.ts';
import { asJobError } from '../failures.ts';
import { JobHandle } from '../job.ts';
import { checkWithHints } from '../optionHints.ts';
import { outcomeOf } from '../outcomes.ts';
import type { Work, WorkAll } from '../queue.ts';
import { jobNotFound } from '../responses.ts';
import { Batches } from './batches.ts';
import { Deadlocks } from './deadlocks.ts';
import { cancellationsWork } from './onCancelled.ts';
import { deathsWork } from './onDead.ts';
import { Readiness } from './readiness.ts';
import { knowsStepsKey } from './run.ts';
import { jobIn, Runner } from './runner.ts';

const defaultConcurrency = 10;
const callbacks = ['onDone', 'onFailed', 'onDead', 'onCancelled'] as const;
const workOptions = [...workerOptions.filter((name) => !['streams', 'from', 'max'].includes(name)), ...callbacks];

export function workOnQueue(...[context, handle, options]: Parameters<Work>): Consumer {
  if (typeof handle !== 'function') throw new TypeError('work takes a handler first, and then its options');
  checkWithHints('work', options, workOptions);
  return startWorker([context, handle, options]);
}

export function workOnBatches(...[context, handle, options]: Parameters<WorkAll>): Consumer {
  if (typeof handle !== 'function') throw new TypeError('workAll takes a handler first, and then its options');
  checkWithHints('workAll', options, [...workOptions, 'max', 'waitMs']);
  const { max = 100, waitMs = 0, concurrency = 1, ...settings } = options;
  checkInteger('concurrency', concurrency, 1, 1_000);
  checkInteger('max', max, 1, 1_000);
  checkInteger('waitMs', waitMs, 0, 3_600_000);
  const batching = { max, waitMs, concurrency, isLimitReached: () => isLimitReached(context) };
  const batches = new Batches(context.source().runtime, handle, batching);
  return startWorker([context, batches.join, { ...settings, concurrency: max * concurrency }], batches);
}

/** It lists the groups of the queue's prefix, because describing the group would go through all its jobs. */
async function isLimitReached({ source, layout }: QueueContext): Promise<boolean> {
  const groups = await askLines(source(), 'GET /v1/groups', { query: { stream: layout.prefix }, names: ['group'] }, {});
  const cause = groups.find(({ group }) => group === layout.name)?.waits_for;
  return ['rate', 'concurrency', 'tenant_rate', 'tenant_concurrency'].includes(cause ?? '');
}

function startWorker([context, handle, options]: Parameters<Work>, batching?: Batches): Consumer {
  for (const name of callbacks)
    if (options[name] !== undefined && typeof options[name] !== 'function')
      throw new TypeError(`${name} must be a function`);
  const { layout, source } = context;
  const { name, prefix } = layout;
  const { concurrency = defaultConcurrency, onDone, onFailed, onDead, onCancelled, ...settings } = options;
  const { limit, tenantLimit } = settings;
  const slots = Math.min(concurrency, limit?.concurrency ?? Infinity, tenantLimit?.concurrency ?? Infinity);
  const deadlocks = new Deadlocks(context, slots);
  const knowsSteps = knowsStepsKey in handle;
  const runner = new Runner(context, { handle, onDone, onFailed, notesStart: knowsSteps || !!batching }, deadlocks);
  const readiness = new Readiness(context, settings.leaseMs);
  // The nodes note a job's start and its cancellation only once the group for `onCancelled` exists, so no job may begin before that.
  let onPut = (): void => {};
  const isPut = new Promise<void>((resolve) => {
    onPut = resolve;
  });
  const { runtime } = source();
  context.ownJobs ??= new OwnJobs();
  const consumer = source().startWorkers({
    title: `queue ${name}`,
    reword: (error) => asJobError(name, error),
    groups: [
      {
        group: name,
        options: { ...settings, streams: `${prefix}*`, concurrency },
        isSingle: true,
        knowsSteps,
        batching,
        takers: context.ownJobs.takers,
        // Any other job is the only one in its stream.
        keepsOrder: (stream) => folderOf(stream) !== undefined,
        async untilReady(workerSet) {
          if (onCancelled) await within(runtime, Infinity, isPut, workerSet.signal);
          await readiness.wait(workerSet);
        },
        handle: (message, lease) => runJob(context, runner, message, lease),
        async findCauseOfLoss({ id, record = id }) {
          const { state } = await new JobHandle(context, record).status();
          if (state === 'unknown') return 'it was deleted';
          return state === 'cancelled' ? 'it was cancelled' : 'its lease ran out';
        },
      },
      ...(onDead ? [deathsWork(context, onDead, settings)] : []),
      ...(onCancelled ? [{ ...cancellationsWork(context, onCancelled, settings), onPut }] : []),
    ],
  });
  const stopWatching = deadlocks.watch();
  consumer.done.then(stopWatching, stopWatching);
  return consumer;
}

/** The nodes refuse the job's result if it has been cancelled, so nothing is read before it runs. */
function runJob(
  context: QueueContext,
  runner: Runner,
  message: Delivery<unknown>,
  lease: LeaseControl,
): Promise<Completion | Restart | undefined> {
  const { id, record: recordId = id, added_at: addedAt, due } = lease.job as LeasedJob;
  return runner.run(message, lease, {
    stored: jobIn(message),
    id,
    recordId,
    addedAt: addedAt ? new Date(addedAt) : message.time,
    due: due ? new Date(due) : message.due,
    async watch(signal) {
      const { state } = await outcomeOf(context, recordId, { signal });
      if (state === 'unknown') throw jobNotFound(context.layout.streamOf(recordId));
      return state === 'cancelled';
    },
  });
}
