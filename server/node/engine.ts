/**
 * V8 tuning. A node has a small heap through which many buffers pass. By default, V8 then lets the heap grow by only a few
 * megabytes and runs a full mark phase several times a second, which takes a fifth of a busy cluster's CPU time.
 */
import { setFlagsFromString } from 'node:v8';

/** V8 reads this flag only after a collection, so it can be set at run time. A value on the command line takes precedence. */
export function letHeapGrow(): void {
  const isGiven = process.execArgv.some((option) => /heap.growing.percent/.test(option));
  if (!isGiven) setFlagsFromString('--heap-growing-percent=200');
}
