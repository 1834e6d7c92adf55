/** What the stream tree shows of one prefix, and how two listings give a rate. Pure. */
import type { ListedFolder, ListedStream } from '../../client/index.ts';

export type Entry = ListedStream | ListedFolder;
/** A folder's name ends in `/`, and a stream's never does. */
export const nameOf = (entry: Entry): string => ('folder' in entry ? entry.folder : entry.stream);

/** Messages per second, or undefined if that is unknown: the entry is new, or a deletion hides how much was appended. */
export function rateOf(before: Entry | undefined, now: Entry, ms: number): number | undefined {
  if (before === undefined || now.messages < before.messages || now.bytes < before.bytes) return undefined;
  if ('id' in now && 'id' in before && now.id !== before.id) return undefined;
  if ('folder' in now && 'folder' in before && now.streams < before.streams) return undefined;
  return ((now.messages - before.messages) * 1000) / ms;
}

export interface Row {
  readonly entry: Entry;
  readonly rate?: number | undefined;
  /** The listing that the next rate is measured from, and its time. */
  readonly base?: { readonly entry: Entry; readonly at: number };
}

/**
 * The row after a listing at `at`. A short interval would give a wild rate, so its messages count towards the next one. One of
 * `maxMs` or more, as in a hidden tab, says little about the present.
 */
export function nextRow(before: Row | undefined, entry: Entry, at: number, maxMs: number): Row {
  const ms = at - (before?.base?.at ?? Number.NEGATIVE_INFINITY);
  if (ms < 1000) return { ...before, entry };
  return { entry, rate: ms < maxMs ? rateOf(before?.base?.entry, entry, ms) : undefined, base: { entry, at } };
}

/** The prefixes to list, so that every readable stream that matches the filter is shown once. */
export function rootsOf(readable: readonly string[], filter: string): string[] {
  const narrowed = readable.map((prefix) => (filter.startsWith(prefix) ? filter : prefix));
  const roots = [...new Set(narrowed)].filter((prefix) => prefix.startsWith(filter));
  return roots.filter((root) => !roots.some((other) => other !== root && root.startsWith(other))).sort();
}

/** The name of the entry below `prefix` that is, or contains, the stream. */
export function stepTowards(stream: string | null, prefix: string): string | undefined {
  if (!stream?.startsWith(prefix)) return undefined;
  return stream.slice(0, stream.indexOf('/', prefix.length) + 1 || undefined);
}
