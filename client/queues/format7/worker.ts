/** What a queue's worker needs on log format 7. It is apart from index.ts, so that a client without workers does not carry it. */
import { legacyDeadGroupName } from '../../../actors/database/schema/jobNames.ts';
import type { WorkerOptions } from '../../types.ts';
import { groupOf } from '../../workers/group.ts';
import type { GroupWork } from '../../workers/plan.ts';
import type { QueueContext } from '../context.ts';
import type { Runner } from '../working/runner.ts';
import { noteDeath } from './deaths.ts';
import { MessageRunner } from './runner.ts';

export interface Format7Worker {
  /** Handles a message of the queue's group that the nodes have not marked as a job. */
  readonly handle: GroupWork['handle'];
  /** The group NAME.dead, which must run for as long as the nodes do not record deaths. */
  readonly deaths: GroupWork;
}
export function format7Worker(
  context: QueueContext,
  runner: Runner,
  { leaseMs, worker }: Pick<WorkerOptions, 'leaseMs' | 'worker'>,
  isDeclared: () => boolean,
): Format7Worker {
  const { name } = context.layout;
  const messages = new MessageRunner(context, runner, isDeclared);
  const group = groupOf(context.source, name);
  return {
    handle: (message, lease) => messages.handle(message, lease),
    deaths: {
      group: legacyDeadGroupName(name),
      // This group never gives up on a letter, because the job's `result()` would wait for ever.
      options: { streams: `dead/${name}`, tries: 0, maxBackoffMs: 5_000, leaseMs, worker },
      isSingle: true,
      handle: (message, lease) => noteDeath(context, group, message, lease),
    },
  };
}
