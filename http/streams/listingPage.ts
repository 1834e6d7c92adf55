/** Selects the entries of a listing. Its cost depends on their number, and hardly on that of all streams. Pure. */
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import { nextAfter, rangeBelow, type StreamMap, type Totals } from '../../actors/protocol/streams/streamMap.ts';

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

export function* pageOf(
  streams: Pick<StreamMap, 'within' | 'totalsOf'>,
  { prefix, after, limit, hasFolders }: PageRequest,
): Iterable<StreamRow | Folder> {
  const { high } = rangeBelow(prefix);
  let left = limit;
  for (let next: string | null = after < prefix ? prefix : nextAfter(after); next !== null; ) {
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
