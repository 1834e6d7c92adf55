/**
 * Finds the instances that wait for other code while they have no work due. No worker would ever get those, so no alert would fire.
 *
 * Each worker reads the unfinished instances once, slowly. If its machine cannot continue one, it appends a *probe*: a message that only
 * a worker with fitting code can acknowledge (recorder.ts). The instance is then reported like any other whose work waits.
 *
 * The patrol begins ten minutes after the worker's start, reads up to 20 instances a second, and stops at 100 that wait.
 */

import { asRecord } from '../../protocol/unknown.ts';
import { sleep } from '../runtime/waiting.ts';
import { listings } from '../streams/listings.ts';
import type { History } from './history.ts';
import { type Instance, isOver } from './instance.ts';
import type { Instances } from './instances.ts';
import { isMismatch } from './mismatch.ts';
import type { Program } from './program.ts';
import { checkContinues } from './snapshots.ts';

/** By then, a rolling deploy has usually stopped the old workers, which would acknowledge the probes. */
export const patrolAfterMs = 10 * 60_000;
const pauseMs = 50;
/** The workers try each probe again every few seconds, and one is enough for the alert. */
const maxWaiting = 100;

/** Throws if the instance is unfinished, and this process cannot continue it. A failed one has a dead letter already. */
export function checkFits({ machineOf, classes }: Program, history: History): void {
  const { latest } = history;
  if (latest && !latest.failure && !isOver(latest))
    checkContinues(machineOf(latest.version), history.current as Instance, classes);
}

/** It keeps trying through outages until `signal` aborts, and never rejects. */
export async function patrol(instances: Instances, program: Program, signal: AbortSignal): Promise<void> {
  const { source, name } = instances;
  const options = { signal, timeoutMs: Infinity };
  const report = (error: unknown): void => {
    if (!signal.aborted && !source.closing.aborted)
      source.nodes.notice(`workflow ${name}: cannot check for waiting instances: ${asRecord(error).message}`, error);
  };

  /** Resolves with whether the instance waits. */
  async function probe(stream: string): Promise<boolean> {
    const history = await instances.read(stream, () => options);
    if (history.waiting.size > 0) return true;
    // Events after a record are work that is due, so a worker gets them anyway.
    if (history.recorded && history.hasUnrecorded) return false;
    try {
      checkFits(program, history);
      return false;
    } catch (error) {
      if (!isMismatch(error)) throw error;
      return instances.appendUnrecorded(stream, history, [{ $probe: true }], options);
    }
  }

  let waitingCount = 0;
  for (let after = ''; ;) {
    const page = await listings.listStreams(source, { ...options, prefix: `${name}/`, after }).catch(report);
    if (!page?.length) return;
    for (const entry of page) {
      if (signal.aborted || waitingCount === maxWaiting) return;
      if (!('stream' in entry)) return;
      after = entry.stream;
      // Only a finished instance has a time to live, and reading it would start that again.
      if (entry.ttl_seconds !== undefined) continue;
      if (await probe(entry.stream).catch(report)) waitingCount++;
      await sleep(source.runtime, pauseMs, signal);
    }
  }
}
