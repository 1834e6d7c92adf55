/**
 * Estimates how much of the log is deleted data: what the writes to streams take, less what the existing streams can account for.
 * The estimate is low on purpose, because it leads to advice that removes messages.
 */

import { isError, type StreamsFacade, type StreamsView } from '../../../actors/facade.ts';
import { oldestErasuresFrom } from '../../../database/schema/erasures.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import { frameBytes } from '../../../protocol/formats/record.ts';

/** A message that is written alone has its own frame, batch, stream name and idempotency key, and then a lease and a receipt. */
const maxOverheadBytes = 1024;
const sampledBatches = 32;
const sampledPages = 48;
/** Its multiples spread evenly over the log, and do not fall into step with a regular pattern of writes. */
const goldenRatio = (Math.sqrt(5) - 1) / 2;

type Source = Pick<StreamsFacade, 'view' | 'scan'>;

export async function estimateDeletedBytes(
  streams: Source,
  logBytes: number,
  hasPlainMessages: boolean,
): Promise<number> {
  const view = streams.view();
  if (isError(view) || !oldestErasuresFrom(view.table.erasures, view.localStart)) return 0;
  const usedBytes = usedBytesOf(view);
  if (usedBytes >= logBytes) return 0;
  const streamBytes = hasPlainMessages ? await sampleStreamBytes(streams, view, logBytes) : logBytes;
  return Math.max(0, Math.floor(streamBytes - usedBytes));
}

function usedBytesOf({ table }: StreamsView): number {
  const { streams, count, truncated, bytes } = table.streams.totalsOf(rangeBelow(''));
  let used =
    bytes + table.checkpointBytes + maxOverheadBytes * (Math.max(streams, count - truncated) + table.timers.size);
  if (streams === table.size) return used;
  // The totals leave out deleted streams, whose messages are still in use by their forks.
  for (const { value, factor } of table.stored.sample(sampledPages, false))
    if (value.row.isDeleted) used += factor * (value.row.bytes + maxOverheadBytes * value.row.count);
  return used;
}

/** Nothing counts the bytes of plain messages, so this reads a few batches from all over the log. */
async function sampleStreamBytes(streams: Source, view: StreamsView, logBytes: number): Promise<number> {
  const entries = view.commitIndex - view.localStartIndex;
  const sums = { streams: 0, others: 0 };
  for (let i = 1; i <= sampledBatches; i++) {
    const batches = await streams.scan(view.localStartIndex + Math.floor(((i * goldenRatio) % 1) * entries), 1);
    const batch = 'kind' in batches ? undefined : batches[0];
    if (!batch) return 0;
    const bytesPerEntry = frameBytes(batch.bytes.length) / batch.count;
    sums[batch.type === 'streams' ? 'streams' : 'others'] += (bytesPerEntry * entries) / sampledBatches;
  }
  // One unusually large message can distort either sum.
  return Math.min(sums.streams, logBytes - sums.others);
}
