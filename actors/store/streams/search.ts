/**
 * Searches the segments' indexes for a range of one stream.
 *
 * It tries the segment of the wanted offset and, going forward, the next one. If the stream is not there, it follows the previous
 * tails back from the stream's tail, with one lookup for each segment that has the stream.
 */

import type { StreamRange } from '../../../database/reading/reading.ts';
import {
  countOf,
  type Entry,
  entryAt,
  positionAfter,
  type StreamEntries,
} from '../../../database/reading/segmentIndex.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import type { Lamport } from '../../../protocol/epoch.ts';

export interface Located extends Entry {
  readonly segment: number;
}
/** Both take a position in the list of segments that hold streams. `PlaceOf` returns -1 for a time before all of them. */
type PlaceOf = (time: Lamport) => number;
export type LookUp = (
  at: number,
  id: StreamId,
  take: (segment: number, entries: StreamEntries | undefined) => void,
) => void;

export function search(range: StreamRange, placeOf: PlaceOf, lookUp: LookUp, done: (found: Located[]) => void): void {
  const { id, after, tail, backFrom, neighbours } = range;
  if (neighbours) return searchFirsts([id, ...neighbours], range.maxBytes, placeOf(id), lookUp, done);
  const visit = (at: number, later: Located[], onMiss: () => void): void =>
    lookUp(at, id, (segment, entries) => {
      if (!entries) return onMiss();
      const found = backFrom ? newest(range, segment, entries, later) : oldest(range, segment, entries, later);
      if (backFrom && isEnough(range, found)) done(found);
      else goBack(entries.previous, found, at);
    });
  // Each step must reach an earlier segment, so that even a wrong index cannot lead in a circle.
  const goBack = (from: Lamport, later: Located[], before = Number.POSITIVE_INFINITY): void => {
    const at = from > after ? placeOf(from) : -1;
    if (at < 0 || at >= before) done(later);
    else visit(at, later, () => done(later));
  };
  if (backFrom) {
    const at = placeOf(backFrom.last);
    return at < 0 ? done([]) : visit(at, [], () => goBack(tail, []));
  }
  // A stream's id is the time of its creation, so no earlier segment has any of it.
  const first = Math.max(0, placeOf(Math.max(after + 1, id)));
  const tryAt = (at: number): void => {
    if (at > first + 1 || at >= placeOf(tail)) return goBack(tail, []);
    lookUp(at, id, (segment, entries) => {
      const found = entries ? oldest(range, segment, entries, []) : [];
      if (found.length > 0) done(found);
      else tryAt(at + 1);
    });
  };
  tryAt(first);
}

/** Finds the first writes of these streams, for as long as one segment has them, and they fit into `maxBytes`. */
function searchFirsts(
  ids: readonly StreamId[],
  maxBytes: number,
  at: number,
  lookUp: LookUp,
  done: (found: Located[]) => void,
): void {
  const found: Located[] = [];
  let bytes = 0;
  const take = (segment: number, entries: StreamEntries | undefined): void => {
    const entry = entries && entryAt(entries, 0, segment);
    if (entry?.tail !== (ids[found.length] as StreamId) + 1) return done(found);
    found.push(entry);
    bytes += entry.bytes;
    next();
  };
  const next = (): void => {
    const id = ids[found.length];
    if (id === undefined || at < 0 || bytes >= maxBytes) done(found);
    else lookUp(at, id, take);
  };
  next();
}

/** The first `maxBytes` of this segment's entries in the range, followed by those of later segments. */
function oldest(range: StreamRange, segment: number, entries: StreamEntries, later: readonly Located[]): Located[] {
  const [begin, end] = [positionAfter(entries, range.after), positionAfter(entries, range.tail)];
  const found: Located[] = [];
  for (let [i, bytes] = [begin, 0]; i < end + later.length && bytes < range.maxBytes; i++) {
    const entry = i < end ? entryAt(entries, i, segment) : (later[i - end] as Located);
    found.push(entry);
    bytes += entry.bytes;
  }
  return found;
}

/** Puts this segment's entries in front of the later ones, until there are enough. */
function newest(range: StreamRange, segment: number, entries: StreamEntries, later: readonly Located[]): Located[] {
  const { after, tail, backFrom } = range;
  const last = Math.min(tail, backFrom?.last ?? tail);
  // The first entry that ends at or after `last` may still hold wanted messages. All that follow it do not.
  const straddling = positionAfter(entries, last - 1);
  const found = straddling < countOf(entries) ? [] : [...later];
  const begin = positionAfter(entries, after);
  for (let i = Math.min(straddling, countOf(entries) - 1); i >= begin && !isEnough(range, found); i--)
    found.unshift(entryAt(entries, i, segment));
  return found;
}

/** The newest entry does not count, because all its messages may be too new. Each other one has at least one wanted message. */
const isEnough = ({ backFrom, maxBytes }: StreamRange, found: readonly Located[]): boolean =>
  found.length > (backFrom?.count ?? 0) || found.slice(0, -1).reduce((sum, { bytes }) => sum + bytes, 0) >= maxBytes;
