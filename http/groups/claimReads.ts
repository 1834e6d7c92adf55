/**
 * Reads the messages of a claim's leases. Each lease says which range it needs next, and one read serves many of them. Only a lease
 * whose range is in the archive goes its own way, so that a slow bucket holds up no other.
 */

import { isError, type RequestError } from '../../actors/facade.ts';
import type { StreamRange } from '../../database/reading/reading.ts';
import { all, type Task } from '../../protocol/task.ts';
import type { Found, GrantedLease } from '../leases/leases.ts';
import { beginsInArchive } from '../load/archiveWait.ts';
import type { ClaimPorts } from './claimPorts.ts';

/** How long a claim waits for a read from the archive. */
export const archiveWaitMs = 5000;
/** After one claim has waited that long for nothing, the others hardly wait. Otherwise old streams would keep all workers busy. */
const afterHang = { forMs: 15_000, waitMs: 250 };

/**
 * Gets what was found under a lease as soon as that is known, so that its bytes need not stay in memory. It may return a task, which
 * runs when the leases that were read together with this one are done. `found` is null if the stream has been deleted.
 */
type Take = (lease: GrantedLease, found: Found | RequestError | null) => Task | undefined;

interface Reader {
  readonly lease: GrantedLease;
  readonly reading: ReturnType<GrantedLease['read']>;
  /** The range that it needs next. */
  range: StreamRange;
}

export function* readLeases(ports: ClaimPorts, leases: readonly GrantedLease[], take: Take): Task {
  const readers: Reader[] = [];
  const tasks: Task[] = [];
  for (const lease of leases) {
    const reading = lease.read(ports);
    const step = reading.next();
    if (!step.done) readers.push({ lease, reading, range: step.value });
    const task = step.done && take(lease, step.value);
    if (task) tasks.push(task);
  }
  yield* all([readTogether(ports, readers, take), ...tasks], ports.spawn);
}

function* readTogether(ports: ClaimPorts, readers: readonly Reader[], take: Take): Task {
  const { clock, queue } = ports;
  const beganAt = clock.now();
  const waitMs = beganAt < queue.archiveHungAt + afterHang.forMs ? afterHang.waitMs : archiveWaitMs;
  const tasks: Task[] = [];
  for (let open = readers; open.length > 0;) {
    const batches = batchesOf(ports, open);
    // The tasks so far must not wait for the archive either.
    if (batches.length > 1 || (tasks.length > 0 && needsArchive(ports, open[0] as Reader))) {
      for (const batch of batches) tasks.push(readTogether(ports, batch, take));
      break;
    }
    const ranges = open.map(({ range }) => range);
    const results = yield* ports.read(ranges, waitMs);
    const unfinished: Reader[] = [];
    for (const [i, result] of results.entries()) {
      const reader = open[i] as Reader;
      const hasFailed = 'kind' in result;
      if (hasFailed && clock.now() - beganAt > archiveWaitMs / 2) queue.archiveHungAt = clock.now();
      const step = hasFailed ? ({ done: true, value: result } as const) : reader.reading.next(result);
      if (step.done) {
        const task = take(reader.lease, step.value);
        if (task) tasks.push(task);
      } else {
        reader.range = step.value;
        unfinished.push(reader);
      }
    }
    open = unfinished.concat(open.slice(results.length));
  }
  yield* all(tasks, ports.spawn);
}

function needsArchive(ports: ClaimPorts, { range }: Reader): boolean {
  const view = ports.view();
  return !isError(view) && beginsInArchive(view, range);
}

/** The readers of the local log are one batch, and each reader of the archive is another. */
function batchesOf(ports: ClaimPorts, readers: readonly Reader[]): Reader[][] {
  const local: Reader[] = [];
  const archived: Reader[][] = [];
  for (const reader of readers)
    if (needsArchive(ports, reader)) archived.push([reader]);
    else local.push(reader);
  return local.length > 0 ? [local, ...archived] : archived;
}
