/**
 * Implements `work()`, with two consumer groups.
 *
 *   NAME/ID            --the group NAME-->        what a step's own write could not do (recorder.ts)
 *   tasks/NAME/ID/KEY  --the group NAME.tasks-->  the task's outcome and the next step, in NAME/ID (tasks.ts)
 */

import { RetryLater } from '../common/handlerErrors.ts';
import { checkOptions } from '../common/options.ts';
import { sourceOf } from '../copies.ts';
import type { Consumer } from '../types.ts';
import type { GroupWork, WorkerSource } from '../workers/plan.ts';
import { instanceStreamOf } from './dispatch.ts';
import { choicesOf, isMismatch } from './mismatch.ts';
import { Recorder, type Workflow } from './recorder.ts';
import { Tasks } from './tasks.ts';
import type { WorkOptions } from './types.ts';

const backoffMs = 25;
/** The groups never give up on a message, so its instance should go on soon after the cause of the failures has passed. */
const maxBackoffMs = 1_000;
const maxHandOverMs = 5_000;
/** After this many workers in a row have lacked the code, the instance's stream says that it waits. */
const maxHandOvers = 20;
const workOptions = ['concurrency', 'crashes', 'taskMs', 'leaseMs', 'worker'];

/**
 * A worker that lacks an instance's code fails the message. Many such workers may get it before one that has the code, so the wait
 * grows much more slowly than the group's back-off: 20 tries take a second.
 */
const handOverMsAfter = (failures: number): number => Math.min(10 * 1.15 ** failures, maxHandOverMs);

export function work(workflow: Workflow, options: WorkOptions): Consumer {
  const { concurrency = 8, crashes = 5, taskMs, leaseMs, worker } = checkOptions('work', options, workOptions);
  if (!Number.isInteger(crashes) || crashes < 3) throw new TypeError('crashes must be a whole number, at least 3');
  const { log, instances } = workflow;
  const { name } = instances;
  instances.recent.isUsed = true;
  const recorder = new Recorder(workflow);
  const tasks = new Tasks(workflow, crashes);
  // Neither group gives up on a message by itself, because its instance would hang.
  const shared = { concurrency, leaseMs, worker, tries: 0, backoffMs, maxBackoffMs };
  const workOf = (group: string, handler: Recorder | Tasks, streams: string, handlerMs?: number): GroupWork => ({
    group,
    options: { ...shared, streams, handlerMs },
    handle: (delivery, lease) =>
      handler.handle(delivery, lease).catch(async (error) => {
        if (!isMismatch(error)) throw error;
        instances.source.runtime.workflowThrew?.({ group, stream: delivery.stream, error });
        const { stream: by, failures } = delivery;
        const waiting = { problem: error.message, choices: choicesOf(error) };
        // If this fails, it is tried again with the message.
        if (failures >= maxHandOvers)
          await instances
            .noteWaiting(handler === tasks ? instanceStreamOf(by) : by, by, waiting, instances.boundsOf())
            .catch(() => {});
        const later = new RetryLater({ afterMs: handOverMsAfter(delivery.failures), reason: error.message });
        throw Object.assign(later, { cause: error });
      }),
  });
  return sourceOf<WorkerSource>(log).startWorkers({
    title: `workflow ${name}`,
    groups: [
      workOf(name, recorder, `${name}/*`),
      { ...workOf(`${name}.tasks`, tasks, `tasks/${name}/*`, taskMs), takers: instances.takers },
    ],
  });
}
