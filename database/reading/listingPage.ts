/** Selects the entries of a listing. Pure. */
import type { StreamRow } from '../schema/rows.ts';
import { nextAfter, rangeBelow, type StreamMap, type Totals } from '../table/streams/streamMap.ts';

export interface PageRequest {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
  /** Whether names that have a `/` after the prefix are grouped into folders. */
  readonly hasFolders: boolean;
}

/** The totals of all streams whose names begin with `name`, which ends in `/`. */
export interface Folder extends Totals {
  readonly name: string;
}

/** The cost depends on the number of entries, and hardly on that of all streams. */
export function* pageOf(
  streams: Pick<StreamMap, 'within' | 'totalsOf'>,
  { prefix, after, limit, hasFolders }: PageRequest,
): Iterable<StreamRow | Folder> {
  const { high } = rangeBelow(prefix);
  let left = limit;
  for (let next: string | null = after < prefix ? prefix : nextAfter(after); next !== null;) {
    const low: string = next;
    next = null;
    for (const { row } of streams.within({ low, high })) {
      if (left === 0) return;
      if (row.isDeleted) continue;
      const name = hasFolders ? row.name.slice(0, row.name.indexOf('/', prefix.length) + 1) : '';
      if (name === '' || name > after) {
        left--;
        yield name === '' ? row : { name, ...streams.totalsOf(rangeBelow(name)) };
      }
      if (name === '') continue;
      next = rangeBelow(name).high;
      break;
    }
  }
}

/** The streams that pass a test. This may read millions, so it yields null now and then, to allow a pause. */
export function* matchesOf(
  streams: Pick<StreamMap, 'within' | 'totalsOf'>,
  request: PageRequest,
  isWanted: (row: StreamRow) => boolean,
): Iterable<StreamRow | null> {
  let [read, left] = [0, request.limit];
  for (const row of pageOf(streams, { ...request, limit: Number.POSITIVE_INFINITY })) {
    if (++read % 1_000 === 0) yield null;
    if (!('id' in row && isWanted(row))) continue;
    yield row;
    if (--left === 0) return;
  }
}
