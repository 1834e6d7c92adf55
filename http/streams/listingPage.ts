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
    let folder = slash < 0 ? undefined : folders.get(name);
    if (folder === undefined) {
      if ((last !== undefined && name > last) || name <= after) continue;
      folder = slash < 0 ? undefined : { name, streams: 0, count: 0, bytes: 0 };
      if (folder) folders.set(name, folder);
      if (entries.push(folder ?? row) === 2 * limit) {
        entries.sort(byName).length = limit;
        last = entries.at(-1)?.name;
      }
    }
    if (folder) {
      folder.streams++;
      folder.count += row.count;
      folder.bytes += row.bytes;
    }
  }
  return entries.sort(byName).slice(0, limit);
}
