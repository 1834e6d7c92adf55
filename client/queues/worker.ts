/**
 * Implements a queue's `work()`, with two consumer groups. Only the full client has it.
 *
 *   jobs/NAME/*  --the group NAME-->       the handler, and the job's outcome (runner.ts)
 *   dead/NAME    --the group NAME.dead-->  the outcome of a job that has become a dead letter (deaths.ts)
 */
import type { Consumer, Session } from '../types.ts';
import { singleKey } from '../workers/internals.ts';
import { together } from '../workers/together.ts';
import { checkOptions } from './checks.ts';
import { noteDeath } from './deaths.ts';
import type { Work } from './queue.ts';
import { Runner } from './runner.ts';

const defaultConcurrency = 10;
const workOptions = [
  'concurrency',
  'tries',
  'backoffMs',
  'maxBackoffMs',
  'limit',
  'tenantLimit',
  'handlerMs',
  'leaseMs',
  'worker',
];

export function workOnQueue(session: Pick<Session<unknown>, 'consume' | 'group'>, ...work: Parameters<Work>): Consumer {
  const [context, handle, options] = work;
  if (typeof handle !== 'function') throw new TypeError('work takes a handler first, and then its options');
  checkOptions('work', options, workOptions);
  const { name, prefix } = context.layout;
  const { concurrency = defaultConcurrency, leaseMs, worker } = options;
  const runner = new Runner(context, handle);
  const group = session.group(name);
  const jobs = { ...options, streams: `${prefix}*`, concurrency, [singleKey]: true };
  // This group never gives up on a letter, because the job's `result()` would wait for ever.
  const deaths = { streams: `dead/${name}`, tries: 0, maxBackoffMs: 5_000, leaseMs, worker, [singleKey]: true };
  return together([
    session.consume(name, jobs, (message) => runner.handle(message)),
    session.consume<never>(`${name}.dead`, deaths, (message) => noteDeath(context, group, message)),
  ]);
}
