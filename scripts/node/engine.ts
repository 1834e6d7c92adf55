/**
 * What a node asks of V8. Its heap is small, and many buffers pass through it. By itself V8 then lets the heap grow by a few megabytes
 * only, and marks all of it several times a second: a fifth of a busy cluster's processor time.
 */
import { setFlagsFromString } from 'node:v8';

/** V8 looks at it only behind a collection, so a process that runs may set it. What a person has given to `node` holds. */
export function letHeapGrow(): void {
  const isGiven = process.execArgv.some((option) => /heap.growing.percent/.test(option));
  if (!isGiven) setFlagsFromString('--heap-growing-percent=200');
}
