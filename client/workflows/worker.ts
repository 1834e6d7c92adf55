/**
 * Implements `work()`, with two consumer groups.
 *
 *   NAME/ID            --the group NAME-->        what a step's own write could not do (recorder.ts)
 *   tasks/NAME/ID/KEY  --the group NAME.tasks-->  the task's outcome and the next step, in NAME/ID (tasks.ts)
 */

import type { Consumer } from '../types.ts';
import { Recorder, type Workflow } from './recorder.ts';
import { Tasks } from './tasks.ts';
import type { WorkOptions } from './types.ts';

/** A worker that lacks an instance's machine fails the message. A short back-off soon brings it to another worker. */
const backoffMs = 25;
const maxBackoffMs = 5_000;

export function work(
  workflow: Workflow,
  { concurrency = 8, crashes = 5, taskMs, leaseMs, worker }: WorkOptions,
): Consumer {
  if (!Number.isInteger(crashes) || crashes < 3) throw new TypeError('crashes must be a whole number, at least 3');
  const { log, instances } = workflow;
  const { name } = instances;
  instances.recent.isUsed = true;
  const recorder = new Recorder(workflow);
  const tasks = new Tasks(workflow, crashes);
  // Neither group gives up on a message by itself, because its instance would hang.
  const shared = { concurrency, leaseMs, worker, tries: 0, backoffMs, maxBackoffMs };
  const groups = [
    log.consume(name, { ...shared, streams: `${name}/*` }, (message) => recorder.handle(message)),
    log.consume(`${name}.tasks`, { ...shared, streams: `tasks/${name}/*`, handlerMs: taskMs }, (message) =>
      tasks.handle(message),
    ),
  ];
  const stop = (): Promise<void> => Promise.all(groups.map((group) => group.stop())).then(() => {});
  const done = Promise.race(groups.map((group) => group.done)).then(stop, (error) =>
    stop().finally(() => Promise.reject(error)),
  );
  done.catch(() => {}); // The error has gone to `notice`.
  return { done, stop };
}
