/**
 * The part of `distributed-log jobs` that retries or cancels many jobs, and pauses or resumes a queue.
 *
 * It prints how many jobs it has changed, even after a failure or Ctrl-C, and a second run does the rest. If it is given only ids, it
 * exits with 4 if some of those jobs could not be changed, and with 1 if none could.
 */

import { LogError } from '../../client/node.ts';
import type { JobFilterBody } from '../../client/wire.ts';
import { choicesFor, prefixOf } from '../../database/schema/jobNames.ts';
import { warnOfFinishedLetters } from '../groups/cleanLetters.ts';
import type { Arguments } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, type Work, wordsOf } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { describeQueue, type JobFilter, stepOfAction } from '../shared/queueCalls.ts';
import { warnOfRelatives } from '../shared/relatives.ts';
import { orUnsure, StreamCalls } from '../shared/streamCalls.ts';
import { filterIn } from './jobInput.ts';

const pastTenses = { retry: 'Retried', cancel: 'Cancelled' };
type Action = keyof typeof pastTenses;

const idsInRequest = 1_000;

export function planForMany(queue: string, action: Action, named: readonly string[], given: Arguments): Work {
  const past = pastTenses[action];
  const filter = filterIn(given, choicesFor(action));
  const ids = [...new Set(named)];
  const hasFilter = ['state', 'tenant', 'error'].some((name) => given.has(name));
  if (!hasFilter && ids.length === 0)
    given.faults.push(`ID: (nothing given); --${action} needs ids, --state, --tenant or --error`);

  return async (context) => {
    const { progress, signal } = context;
    if (action === 'cancel' && filter.state === 'delayed') await refuseOlderNode(queue, context);
    if (
      action === 'cancel' &&
      filter.state === 'dead' &&
      (await warnOfRelatives(queue, filtersFor(filter, ids), context))
    )
      await context.confirm();
    let count = 0;
    const report = (complete: boolean): Promise<void> => {
      progress.clear();
      return context.report(
        { queue, count, complete },
        `${past} ${complete ? '' : 'at least '}${counted(count, 'job')}.`,
      );
    };
    try {
      for await (const more of stepsOf(queue, action, filtersFor(filter, ids), new StreamCalls(context))) {
        count += more;
        progress.tell(() => `${past} ${counted(count, 'job')}`);
      }
    } catch (error) {
      const isUnsure = signal.aborted || (error instanceof LogError && error.outcome === 'unknown');
      if (count === 0 && !isUnsure) throw error;
      await report(false);
      const advice = `To ${action} the rest, run the same command again.`;
      if (signal.aborted) throw new ExitError('interrupted', advice);
      if (error instanceof ExitError) throw new ExitError('partly', `${error.message}\n${advice}`);
      if (!(error instanceof LogError)) throw error;
      // The hint for an unknown outcome is about a single request, and its key.
      throw new ExitError('partly', `${isUnsure ? error.message : wordsOf(error)}\n${advice}`);
    }
    await report(true);
    if (action === 'cancel' && filter.state === 'dead') await warnOfFinishedLetters(queue, context);
    const isComplete = ids.length > 0 && count >= ids.length;
    if (hasFilter || isComplete) return;
    const missed = `${counted(ids.length - count, 'id')} did not name a job that can be ${past.toLowerCase()}.`;
    throw new ExitError(count > 0 ? 'partly' : 'failed', `${missed} To see a job: ${called} jobs ${queue} ID`);
  };
}

/** A node of 0.13.0 takes parked jobs for delayed ones, and would cancel them too. */
async function refuseOlderNode(queue: string, context: CommandContext): Promise<void> {
  const { counts } = await describeQueue(new StreamCalls(context), queue);
  if (counts && !('parked' in counts))
    throw new ExitError('failed', 'This node would cancel the parked jobs too. Update all nodes first.');
}

function* filtersFor(filter: JobFilter, ids: readonly string[]): Generator<JobFilter> {
  if (ids.length === 0) yield filter;
  for (let from = 0; from < ids.length; from += idsInRequest)
    yield { ...filter, ids: ids.slice(from, from + idsInRequest) };
}

/** Yields the number of jobs that each request has changed. */
async function* stepsOf(
  queue: string,
  action: Action,
  filters: Iterable<JobFilter>,
  calls: StreamCalls,
): AsyncGenerator<number> {
  for (const filter of filters) {
    for (let body: JobFilterBody = filter; ;) {
      const { count, cursor } = await stepOfAction(calls, queue, action, body);
      yield count;
      if (cursor === null) break;
      body = { ...filter, cursor };
    }
  }
}

export async function pauseOrResume(queue: string, action: 'pause' | 'resume', context: CommandContext): Promise<void> {
  const change = new StreamCalls(context).call(`POST /v1/queues/:name/${action}`, {
    params: { name: queue },
    body: {},
    read: () => {},
  });
  await orUnsure(change, `${called} jobs ${queue}`, context);
  const streams = await context.log.listStreams({ prefix: prefixOf(queue), limit: 1, signal: context.signal });
  if (streams.length === 0)
    context.warn(`Warning: the queue ${queue} has no jobs at all. Check its name with: ${called} jobs\n`);
  await context.report({ queue, paused: action === 'pause' }, `The queue ${queue} is ${action}d.`);
}

export async function keepLess(queue: string, context: CommandContext): Promise<void> {
  const calls = new StreamCalls(context);
  await describeQueue(calls, queue); // The next call would declare a missing queue.
  await calls.call('PUT /v1/queues/:name', {
    params: { name: queue },
    body: { keep_at_least: null },
    expects: 'queue',
  });
  await context.report({ queue }, `The next worker of the queue ${queue} that starts can lower keepFinished.`);
}
