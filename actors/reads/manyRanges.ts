/** Reads several ranges for one caller, without holding much more in memory than that caller has asked for. */

import type { StreamRange } from '../../database/reading/reading.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import { bytesOf } from '../../database/schema/steps.ts';
import type { RangeResult } from '../facade.ts';

/** The store runs no more searches at once. Each further read could only add a large message to the result. */
const readsAtOnce = 4;

/** From this many neighbours on, one read of the disk is cheaper than finding each in the pieces that have been read ahead. */
const minNeighbours = 16;
/** The search for them nests one call for each. */
const maxNeighbours = 256;

export type ReadRange = (range: StreamRange, reply: (result: RangeResult) => void) => void;

/** Yields the results of the first ranges, in their order. It begins no further read once it has found `maxBytes`. */
export function readMany(
  read: ReadRange,
  ranges: readonly StreamRange[],
  maxBytes: number,
  done: (results: readonly RangeResult[]) => void,
): void {
  const [first] = ranges;
  const neighbours = neighboursIn(ranges);
  if (!first || neighbours.length < minNeighbours) return readEach(read, ranges, maxBytes, done);
  read({ ...first, maxBytes, neighbours }, (chunks) => {
    // A part of a copy has such a range too, but other offsets in it.
    if ('kind' in chunks || chunks.length === 0 || chunks.some(({ at }, i) => at !== ranges[i]?.id))
      return readEach(read, ranges, maxBytes, done);
    done(chunks.map((chunk) => [chunk]));
  });
}

/** The ids after the first range, for as long as all ranges are first writes, in the order of the log. The jobs of a claim usually are. */
function neighboursIn(ranges: readonly StreamRange[]): StreamId[] {
  const ids: StreamId[] = [];
  for (const { id, after, tail, backFrom } of ranges) {
    if (after !== id || tail !== id + 1 || backFrom || id <= (ids.at(-1) ?? 0) || ids.length > maxNeighbours) break;
    ids.push(id);
  }
  return ids.slice(1);
}

function readEach(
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
