/**
 * Implements a queue's `work()`, with two consumer groups. Only the full client has it.
 *
 *   jobs/NAME/*  --the group NAME-->       the handler, and the job's outcome (runner.ts)
 *   dead/NAME    --the group NAME.dead-->  the outcome of a job that has become a dead letter (deaths.ts)
 */
import type { Consumer } from '../types.ts';
import { groupOf } from '../workers/group.ts';
import { workerOptions } from '../workers/options.ts';
import { checkOptions } from './checks.ts';
import { Deadlocks } from './deadlocks.ts';
import { noteDeath } from './deaths.ts';
import { placeOf } from './layout.ts';
import type { Work } from './queue.ts';
import { Runner } from './runner.ts';

const defaultConcurrency = 10;
const callbacks = ['onDone', 'onFailed'] as const;
const workOptions = [...workerOptions.filter((name) => !['streams', 'from', 'max'].includes(name)), ...callbacks];

export function workOnQueue(...[context, handle, options]: Parameters<Work>): Consumer {
  if (typeof handle !== 'function') throw new TypeError('work takes a handler first, and then its options');
  checkOptions('work', options, workOptions);
  for (const name of callbacks)
    if (options[name] !== undefined && typeof options[name] !== 'function')
      throw new TypeError(`${name} must be a function`);
  const { layout, source } = context;
  const { name, prefix } = layout;
  const { concurrency = defaultConcurrency, onDone, onFailed, ...settings } = options;
  const { leaseMs, worker, limit, tenantLimit } = settings;
  const slots = Math.min(concurrency, limit?.concurrency ?? Infinity, tenantLimit?.concurrency ?? Infinity);
  const deadlocks = new Deadlocks(context, slots);
  const runner = new Runner(context, { handle, onDone, onFailed }, deadlocks);
  const group = groupOf(source, name);
  const consumer = source().startWorkers({
    title: `queue ${name}`,
    groups: [
      {
        group: name,
        options: { ...settings, streams: `${prefix}*`, concurrency },
        isSingle: true,
        // Any other job is the only one in its stream.
        keepsOrder: (stream) => placeOf(layout, stream).folder !== undefined,
        handle: (message, lease) => runner.handle(message, lease),
      },
      {
        group: `${name}.dead`,
        // This group never gives up on a letter, because the job's `result()` would wait for ever.
        options: { streams: `dead/${name}`, tries: 0, maxBackoffMs: 5_000, leaseMs, worker },
        isSingle: true,
        handle: (message, lease) => noteDeath(context, group, message, lease),
      },
    ],
  });
  const stopWatching = deadlocks.watch();
  consumer.done.then(stopWatching, stopWatching);
  return consumer;
}
