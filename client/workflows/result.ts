/**
 * Implements `result()`.
 *
 * It reads each step of its instance, except for those of tasks that its own handle runs. While it waits for such a task, it can receive
 * other processes' events up to 250 ms late.
 */

import { LogError } from '../common/errors.ts';
import { lacksRight } from '../streams/calls.ts';
import { followersOf } from '../streams/followers.ts';
import { type PageOptions, readPages } from '../streams/reader.ts';
import { waitUntilFinished } from '../streams/waits.ts';
import type { CallOptions } from '../types.ts';
import { type Bounds, notStarted } from './calls.ts';
import type { History } from './history.ts';
import { Holes } from './holes.ts';
import { type Instance, isOver } from './instance.ts';
import type { Instances } from './instances.ts';
import { isAdopted } from './migration/adopted.ts';
import { isMismatch } from './mismatch.ts';
import type { MachineOf, Program } from './program.ts';
import { hasHole, restore } from './values.ts';

export const resultOf = (
  instances: Instances,
  program: Program,
  stream: string,
  options: CallOptions,
): Promise<unknown> =>
  waitUntilFinished(instances.source.runtime, stream, options, async (bounds) =>
    outcomeOf(stream, await waitForEnd(instances, program.machineOf, stream, instances.boundsOf(bounds)), program),
  );

async function waitForEnd(
  instances: Instances,
  machineOf: MachineOf,
  stream: string,
  bounds: Bounds,
): Promise<History> {
  // We follow an active instance from wherever we know it. One that had ended may have been retried or replaced since.
  const known = instances.recent.get(stream);
  const isActive = known?.recorded && !known.hasUnrecorded && !isOver(known.recorded);
  const inTurn = (): PageOptions => ({ ...bounds(), pacer: followersOf(instances.source) });
  let history = isActive ? known : await instances.read(stream, inTurn);
  const first = history.recorded ?? history.latest;
  if (!first) throw notStarted(stream);
  // Without its machine, we could not tell that an event has ended the instance while no worker runs.
  if (!isOver(first)) machineOf(first.version);
  for (;;) {
    if (!hasEnded(history)) await followToEnd(instances, stream, history, bounds);
    if (!history.hasUnrecorded || isAdopted(history.latest as Instance)) return history;
    // Only a recorded outcome is the same for everyone. A reader that may not write has to trust its own.
    const mayRecord = await instances.record(stream, history, bounds).then(
      () => true,
      (error) => (lacksRight(error) ? false : Promise.reject(error)),
    );
    if (!mayRecord) return history;
    history = await instances.read(stream, bounds, history);
  }
}

async function followToEnd(
  { source, recent }: Instances,
  stream: string,
  history: History,
  bounds: Bounds,
): Promise<void> {
  // The steps that this process writes reach the history without a read.
  const endsHere = async (): Promise<boolean> => {
    while (!hasEnded(history)) {
      const step = recent.nextStep(stream, history, [bounds().signal, source.closing]);
      if (!step) return false;
      await step;
    }
    return true;
  };
  if (await endsHere()) return;
  for await (const { messages } of readPages(
    source,
    stream,
    { ...bounds(), after: history.offset, pacer: followersOf(source) },
    true,
  )) {
    for (const message of messages) history.add(message);
    if (await endsHere()) return;
  }
  throw new LogError('CLOSED', `the client or the stream was closed before ${stream} had finished`, { stream });
}

/** If our machine cannot take the newest events, a worker's may, and will record them. */
function hasEnded(history: History): boolean {
  try {
    return history.latest !== null && isOver(history.latest);
  } catch (error) {
    if (isMismatch(error)) return false;
    throw error;
  }
}

function outcomeOf(stream: string, history: History, { classes }: Program): unknown {
  const { failure, isCancelled, actors } = history.latest as Instance;
  if (isCancelled) throw new LogError('WORKFLOW_CANCELLED', `${stream} has been cancelled`, { stream });
  if (failure)
    throw new LogError('WORKFLOW_FAILED', `${stream} has failed: ${failure.reason}`, {
      stream,
      cause: restore(failure.error),
    });
  if (!hasHole(actors[0]?.output)) return restore(actors[0]?.output, { classes });
  const instance = history.current as Instance;
  return restore(instance.actors[0]?.output, { classes, holes: new Holes(instance) });
}
