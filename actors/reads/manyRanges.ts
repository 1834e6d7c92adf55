/** Reads several ranges for one caller, without holding much more in memory than that caller has asked for. */
import type { RangeResult } from '../facade.ts';
import type { StreamRange } from '../protocol/streams/reading.ts';
import { bytesOf } from '../protocol/streams/steps.ts';

/** The store runs no more searches at once. Each further read could only add a large message to the result. */
const readsAtOnce = 4;

export type ReadRange = (range: StreamRange, reply: (result: RangeResult) => void) => void;

/** Yields the results of the first ranges, in their order. It begins no further read once it has found `maxBytes`. */
export function readMany(
  read: ReadRange,
  ranges: readonly StreamRange[],
  maxBytes: number,
  done: (results: readonly RangeResult[]) => void,
): void {
  const results: RangeResult[] = [];
  let begun = 0;
  let running = 0;
  let bytes = 0;
  let isBeginning = false;
  const beginMore = (): void => {
    // A read from memory may end at once, which must not make the stack grow with the ranges.
    if (isBeginning) return;
    isBeginning = true;
    while (begun < ranges.length && running < readsAtOnce && bytes < maxBytes) begin(begun++);
    isBeginning = false;
    if (running === 0) done(results);
  };
  const begin = (i: number): void => {
    running++;
    read(ranges[i] as StreamRange, (result) => {
      running--;
      results[i] = result;
      if (!('kind' in result)) for (const { messages } of result) bytes += bytesOf(messages);
      beginMore();
    });
  };
  beginMore();
}
