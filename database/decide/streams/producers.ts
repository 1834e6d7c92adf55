/** Bounds the number of producer rows, by choosing the producers that have been silent longest for the leader to forget. */
import type { StreamLimits } from '../../schema/limits.ts';
import type { Operation } from '../../schema/operations.ts';
import type { StreamId } from '../../schema/rows.ts';
import type { StreamTable } from '../../table/table.ts';

/** Finding the oldest takes a pass over all producers, so each pass frees this share of the limit. */
const freedShare = 1 / 100;

/** Returns the `forget` operations that are due after a new producer has written to the stream `id`. */
export function producersToForget(table: StreamTable, id: StreamId, limits: StreamLimits): Operation[] {
  if (table.producersOf(id).size > limits.producersInStream) return oldest(table, [id], limits.producersInStream);
  if (table.producerCount <= limits.producers) return [];
  return oldest(table, [...table.streamsWithProducers], limits.producers);
}

function oldest(table: StreamTable, ids: readonly StreamId[], limit: number): Operation[] {
  const all = ids.flatMap((id) => Array.from(table.producersOf(id).values(), (row) => ({ id, row })));
  return all
    .sort((a, b) => a.row.writtenAt - b.row.writtenAt)
    .slice(0, all.length - limit + Math.floor(limit * freedShare))
    .map(({ id, row }) => ({ kind: 'forget', id, producer: row.id }));
}
