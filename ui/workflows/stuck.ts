/**
 * Finds the instances of a workflow that wait for fitting code, or keep retrying a task.
 *
 * Reading all instances would take too long. A stuck one leaves a trace in the table: failures in one of the two groups, or a timer in the
 * stream of a task that has asked for a retry. So only those *suspects* are read.
 */

import type { GroupPosition } from '../../client/index.ts';
import { instanceStreamOf } from '../../client/workflows/inspection.ts';
import { call, findStream } from '../api.ts';
import { type Glance, glanceAt, maxRows, timeoutMs } from './reading.ts';
import { minTries, retriedTasksOf } from './retriedTasks.ts';
import { hasEnded, standingOf, tasksOf } from './steps.ts';

export interface StuckInstance extends Glance {
  /** The error with which the workers keep failing it, if they do. */
  readonly error: string | undefined;
}
export interface Stuck {
  readonly instances: readonly StuckInstance[];
  /** Whether there are suspects that were not read. */
  readonly isSample: boolean;
}

export async function findStuck(name: string, signal: AbortSignal, before?: Stuck): Promise<Stuck> {
  const heldIn = async (group: string): Promise<GroupPosition[]> => {
    const status = await call('GET /v1/groups/:name', { params: { name: group }, signal, timeoutMs }).catch((error) =>
      error.code === 'GROUP_NOT_FOUND' ? undefined : Promise.reject(error),
    );
    return [...(status?.backoffs ?? []), ...(status?.leases ?? [])];
  };
  const [events, tasks, retried] = await Promise.all([
    heldIn(name),
    heldIn(`${name}.tasks`),
    retriedTasksOf(name, signal),
  ]);
  const positions = [...events, ...tasks.map((task) => ({ ...task, stream: instanceStreamOf(task.stream) }))];
  const errors = new Map(
    positions.filter(({ failures }) => failures >= minTries).map(({ stream, error }) => [stream, error]),
  );
  // A try that is due or running leaves no trace. So what was stuck before is read again, and so are the longest runs.
  const known = new Map(before?.instances.map((each) => [each.listed.stream, each]));
  const running = tasks.filter(({ worker }) => worker !== null).slice(0, maxRows);
  const suspects = [[...errors.keys()], retried.streams.map(instanceStreamOf)];
  const chosen = new Set([
    ...suspects.flatMap((streams) => streams.slice(0, maxRows)),
    ...[...known.keys()].slice(0, 2 * maxRows),
    ...running.map(({ stream }) => instanceStreamOf(stream)),
  ]);

  const read = async (stream: string): Promise<StuckInstance[]> => {
    const listed = stream.startsWith(`${name}/`) && (await findStream(stream, signal, timeoutMs));
    return listed ? [{ ...(await glanceAt(name, listed, signal, known.get(stream))), error: errors.get(stream) }] : [];
  };
  const instances = (await Promise.all([...chosen].sort().map(read))).flat().filter(isStuck);
  return {
    instances,
    isSample: retried.isSample || suspects.flat().some((each) => !chosen.has(each)),
  };
}

/** Failed instances have a list of their own. */
function isStuck({ instance, problem, error }: StuckInstance): boolean {
  if (instance && hasEnded(standingOf(instance))) return false;
  return !!(problem ?? error) || (!!instance && tasksOf(instance).some(({ tries }) => tries >= minTries));
}
