/** Selects a page of a listing in one pass over the stream table. It never sorts more than two pages of names. Pure. */
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';

export interface PageRequest {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
  /** Whether names that have a `/` after the prefix are grouped into folders. */
  readonly hasFolders: boolean;
}

/** The totals of all streams whose names begin with `name`, which ends in `/`. */
export interface Folder {
  readonly name: string;
  streams: number;
  count: number;
  bytes: number;
}
export type PageEntry = StreamRow | Folder;

const byName = (a: PageEntry, b: PageEntry): number => (a.name < b.name ? -1 : 1);

export function pageOf(rows: Iterable<StreamRow>, { prefix, after, limit, hasFolders }: PageRequest): PageEntry[] {
  const entries: PageEntry[] = [];
  const folders = new Map<string, Folder>();
  // Later names cannot be on the page. This bound only falls, so a folder that is on the page has counted all its streams.
  let last: string | undefined;
  for (const row of rows) {
    if (row.isDeleted || !row.name.startsWith(prefix)) continue;
    const slash = hasFolders ? row.name.indexOf('/', prefix.length) : -1;
    const name = slash < 0 ? row.name : row.name.slice(0, slash + 1);
    if ((last !== undefined && name > last) || name <= after) continue;
    if (slash < 0) entries.push(row);
    else {
      const folder = folders.get(name) ?? { name, streams: 0, count: 0, bytes: 0 };
      if (folder.streams++ === 0) {
        folders.set(name, folder);
        entries.push(folder);
      }
      folder.count += row.count;
      folder.bytes += row.bytes;
    }
    if (entries.length === 2 * limit) {
      for (const dropped of entries.sort(byName).splice(limit)) folders.delete(dropped.name);
      last = entries.at(-1)?.name;
    }
  }
  return entries.sort(byName).slice(0, limit);
}

/** The first `count` items in this order. It never holds or sorts more than twice as many, however many there are. */
export function firstOf<T>(items: Iterable<T>, count: number, compare: (a: T, b: T) => number): T[] {
  let kept: T[] = [];
  let worst: T | undefined;
  for (const item of items) {
    if (worst !== undefined && compare(item, worst) >= 0) continue;
    if (kept.push(item) < 2 * count) continue;
    kept = kept.sort(compare).slice(0, count);
    worst = kept.at(-1);
  }
  return kept.sort(compare).slice(0, count);
}
