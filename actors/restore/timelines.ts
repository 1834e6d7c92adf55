/** Finds the timelines in a bucket without a cluster's help, and how far each of them reaches. It reads only names and heads. */

import type { Boundary } from '../../database/reading/archiveObject.ts';
import { type ChunkName, nameOfChunk, nameOfDelta } from '../../protocol/archive/names.ts';
import { clusterOfTimeline, newestTimeline } from '../../protocol/archive/state.ts';
import { leapFrom, originalClusterId } from '../../protocol/membership/rescue.ts';
import type { Bucket } from '../archive/bucket.ts';
import { ArchiveError, type Task, type Tasks } from '../archive/tasks.ts';

/** The bucket holds the timelines, so it is the one that `ARCHIVE_URL` names. */
export interface Source {
  readonly bucket: Bucket;
  readonly tasks: Tasks;
}

/** Whether the fault lies in what the store holds, so that trying again cannot help. */
export const isDamage = (error: unknown): error is ArchiveError =>
  error instanceof ArchiveError && (error.kind === 'corrupt' || error.kind === 'missing');

/** Returns damage instead of throwing it. An outage is still thrown, because it must never pass for the end of the archive. */
export function* orDamage<T>(task: Task<T>): Task<T | ArchiveError> {
  try {
    return yield* task;
  } catch (error) {
    if (isDamage(error)) return error;
    throw error;
  }
}

export function* timelinesIn({ bucket }: Source): Task<string[]> {
  const folders = new Set<string>();
  for (let after = ''; ;) {
    const { names, isLast } = yield* bucket.page('', after);
    for (const name of names) folders.add(name.slice(0, name.indexOf('/') + 1));
    if (isLast) return [...folders].map((name) => name.slice(0, -1)).filter((name) => clusterOfTimeline(name) !== null);
    // Skip the rest of the last folder, which may hold millions of objects.
    const last = names.at(-1) ?? after;
    const pastFolder = last.replace(/\/.*/s, '/~');
    after = pastFolder > last ? pastFolder : last;
  }
}

export interface Outline {
  readonly timeline: string;
  /** Null if nothing has been uploaded yet. */
  readonly oldest: ChunkName | null;
  /** The furthest end that a readable head states, whether or not it can be reached. Null if there is none. */
  readonly end: Boundary | null;
  /** Whether an unreadable object reaches further. */
  readonly isCut: boolean;
}

export function* outlineOf({ bucket }: Source, timeline: string): Task<Outline> {
  const deltas = yield* bucket.deltas(timeline);
  const chunks = yield* bucket.chunks(timeline);
  const oldest = chunks[0] ?? null;
  let isCut = false;
  function* firstEnd(names: readonly string[]): Task<Boundary | null> {
    for (const name of names) {
      const head = yield* orDamage(bucket.head(name));
      if (!(head instanceof ArchiveError)) return head.end;
      isCut = true;
    }
    return null;
  }
  const ofDeltas = yield* firstEnd(deltas.sort((a, b) => b.lastIndex - a.lastIndex).map(nameOfDelta));
  const ofChunks = yield* firstEnd(chunks.map(nameOfChunk).reverse());
  return { timeline, oldest, end: (ofDeltas?.index ?? 0) > (ofChunks?.index ?? 0) ? ofDeltas : ofChunks, isCut };
}

/**
 * A new timeline first repeats the log that its cluster already had. Until it reaches the entry that opened it, it may lack any
 * amount of that log.
 */
export function hasCaughtUp(timeline: string, end: Boundary | null): boolean {
  const archive = end?.configuration?.archive;
  return archive ? newestTimeline(archive).name === timeline : false;
}

export type Highest = Pick<Boundary, 'nextId' | 'lamport' | 'epoch'>;

/** The highest id, Lamport time and epoch in any timeline of the same log (R69). */
export function* highestOfLog(source: Source, timeline: string, known: Highest): Task<Highest> {
  const logOf = (name: string): string => originalClusterId(clusterOfTimeline(name) ?? '');
  let { nextId, lamport, epoch } = known;
  let unseenLeaps = 0;
  for (const name of yield* timelinesIn(source)) {
    if (logOf(name) !== logOf(timeline)) continue;
    const { end, isCut } = yield* outlineOf(source, name);
    nextId = Math.max(nextId, end?.nextId ?? 0);
    lamport = Math.max(lamport, end?.lamport ?? 0);
    epoch = Math.max(epoch, end?.epoch ?? 0);
    // A rescued cluster has leapt, even if its timeline does not show that yet. An unreadable object may hide a leap too.
    if (isCut || (clusterOfTimeline(name) !== logOf(name) && !hasCaughtUp(name, end))) unseenLeaps++;
  }
  for (; unseenLeaps > 0; unseenLeaps--) [nextId, lamport] = [leapFrom(nextId), leapFrom(lamport)];
  return { nextId, lamport, epoch };
}
