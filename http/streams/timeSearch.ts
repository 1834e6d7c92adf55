/**
 * Turns a wall time into an offset, for `since` and `until` (R75). Both searches are binary, and take times to rise along the log.
 * If the agreed time (R101) was set back, the result can be off by as much.
 *
 * A compacted batch has no times for its dead entries, so the search must choose a side for them. Time marks show when a stream's
 * truncated messages begin and end, so that choice does not decide whether a read is refused for them (R146).
 */

import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import { HttpError, orThrow, refusalOf } from '../../api/errors.ts';
import { cutOf, partsOf } from '../../database/reading/reading.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import type { Index, Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { CompactedBody } from '../../protocol/formats/compactedBatch.ts';
import { offsetGone, SkippingReader, unreadable } from './reader.ts';
import type { ReadQuery } from './readQuery.ts';

/** A plain message has the time at which it reached its node, which may be a while before the leader appended it. */
const plainSlackMs = 10_000;
const probeBytes = 16 * 1024;

/** What the dead entries count as that lie between the last older entry and the first newer one. */
type DeadEntries = 'older' | 'newer';

export const firstIn = ({ start }: StreamsView): Lamport => Math.max(0, start - 1);

/** The offsets that `since` and `until` stand for. */
export async function rangeOfTimes(
  streams: StreamsFacade,
  view: StreamsView,
  row: StreamRow | null,
  wanted: Pick<ReadQuery, 'offset' | 'since' | 'until'>,
): Promise<{ readonly offset: Lamport | undefined; readonly upTo: Lamport | undefined }> {
  const { since, until } = wanted;
  const offset = since === undefined ? undefined : orThrow(await offsetBefore(streams, view, row, since));
  if (until === undefined) return { offset, upTo: undefined };
  const start = offset ?? wanted.offset;
  // A read that starts before a truncation must not run into it needlessly. Any other must end past it, so that it can be continued.
  const dead = row && typeof start === 'number' && start < cutOf(view.table, row) ? 'newer' : 'older';
  const end = orThrow(await offsetBefore(streams, view, row, until, dead));
  // The ends of a range cross if it lies among dead entries.
  const hasCrossed = offset !== undefined && end < offset && (since as number) < until;
  if (row && hasCrossed && isAmongTruncated(view, row, end, offset)) throw offsetGone(row.name, offset, 'truncated');
  // Nobody knows the times of trimmed messages, so a range that may have some must run into them.
  return { offset, upTo: end === 0 && !row?.settings.keep ? firstIn(view) : end };
}

/** Whether the stream's truncated messages begin by the offset `from`, and end after `to`. */
const isAmongTruncated = ({ table }: StreamsView, stream: StreamRow, from: Lamport, to: Lamport): boolean =>
  partsOf(table, stream).some(({ row, upTo }) => row.id < from && Math.min(row.cut.offset, upTo) > to);

/**
 * The offset after which all messages are from `time` or later. It is 0 if that may include trimmed ones, so that the reader reports
 * them. `row` is the stream to read, unless that is a prefix.
 */
export async function offsetBefore(
  streams: StreamsFacade,
  view: StreamsView,
  row: StreamRow | null,
  time: number,
  dead: DeadEntries = 'older',
): Promise<Lamport | HttpError> {
  const offset = await searchLog(streams, view, time, dead);
  return offset === 0 && view.start > 0 && row?.settings.keep ? searchCopy(streams, view, row, time) : offset;
}

/** Returns the Lamport time of the last content that counts as older, or 0. */
async function searchLog(
  streams: StreamsFacade,
  view: StreamsView,
  time: number,
  dead: DeadEntries,
): Promise<Lamport | HttpError> {
  let offset = 0;
  for (let [low, high] = [view.startIndex - 1, view.commitIndex]; low < high;) {
    const middle = Math.floor((low + high) / 2);
    const probe = await firstTelling(streams, middle, high, time);
    if (probe instanceof HttpError) return probe;
    const end = probe ? olderUpTo(probe, time, dead) : 0;
    offset = Math.max(offset, end);
    if (probe && end === probe.endLamport) low = probe.endIndex;
    else if (end > 0) break;
    else high = Math.min(middle, (probe?.baseIndex ?? high) - 1);
  }
  return offset;
}

/** The first batch between the two indexes whose times show on which side of `time` it lies. */
async function firstTelling(
  streams: StreamsFacade,
  after: Index,
  upTo: Index,
  time: number,
): Promise<Batch | undefined | HttpError> {
  for (let index = after; index < upTo;) {
    const batches = await streams.scan(index, probeBytes);
    if ('kind' in batches) return refusalOf(batches);
    if (batches.length === 0) return unreadable; // A trim has overtaken the search.
    for (const batch of batches.filter(({ baseIndex }) => baseIndex <= upTo)) {
      const ms = batch.compacted?.firstTime ?? 1000 * (batch.outlines()[0]?.physicalSeconds ?? 0);
      if (ms > 0 && (batch.type !== 'data' || Math.abs(ms - time) > plainSlackMs)) return batch;
      index = batch.endIndex;
    }
    if (batches.some(({ endIndex }) => endIndex >= upTo)) break;
  }
  return undefined;
}

/** The end of the batch's leading writes that are older than `time`, or 0 if the first one is not. */
function olderUpTo(batch: Batch, time: number, dead: DeadEntries): Lamport {
  const body = batch.compacted;
  if (body && body.firstTime >= time) return 0;
  if (body) return dead === 'older' ? beforeNewerSteps(body, time) : (afterOlderSteps(body, time) ?? batch.baseLamport);
  let end = batch.baseLamport - 1;
  for (const { physicalSeconds, count } of batch.outlines()) {
    if (Math.round(1000 * physicalSeconds) >= time) break;
    end += count;
  }
  return end < batch.baseLamport ? 0 : end;
}

/**
 * The offset before the first live step from `time` or later, or the batch's end. If the log's start lies inside the batch, that step may
 * have been trimmed. Its readers then find the gap, or its copy.
 */
function beforeNewerSteps(body: CompactedBody, time: number): Lamport {
  const newer = body.lastTime < time ? undefined : body.steps.find((step) => step.time >= time);
  return newer ? newer.at - 1 : body.endLamport;
}

/** The end of the last live step before `time`, or that of the batch if all of it is older. */
function afterOlderSteps(body: CompactedBody, time: number): Lamport | undefined {
  if (body.lastTime < time) return body.endLamport;
  const older = body.steps.findLast((step) => step.time < time);
  return older && older.at + older.count - 1;
}

/** A kept stream also has messages from before the start of the log. Those from before format 6 have no time, and count as older. */
async function searchCopy(
  streams: StreamsFacade,
  view: StreamsView,
  row: StreamRow,
  time: number,
): Promise<Lamport | HttpError> {
  const cut = cutOf(view.table, row);
  let low = cut;
  for (let high = Math.min(row.tail, view.start); low < high;) {
    const middle = Math.floor((low + high) / 2);
    const messages = await new SkippingReader(streams, view, row, middle, 1).next();
    if (messages instanceof HttpError) return messages;
    const older = messages.findLast((message) => message.time < time);
    if (older) low = older.offset;
    else high = middle;
  }
  return low === cut ? 0 : low;
}
