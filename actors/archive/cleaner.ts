/**
 * Deletes what the archive no longer needs while this node leads: deltas that chunks have replaced (R65), and chunks that the
 * archive's retention has passed (R68). It runs beside the uploader, so a store that refuses deletions still gets the log.
 */
import { withBases } from '../../protocol/archive/bases.ts';
import { type ChunkName, chunksOf, nameOfChunk, nameOfDelta, parseChunkName } from '../../protocol/archive/names.ts';
import type { ArchiveState, Start, Timeline } from '../../protocol/archive/state.ts';
import type { Index } from '../../protocol/epoch.ts';
import { type Configuration, startOf } from '../../protocol/membership/configuration.ts';
import { ArchiveError, attempt, type Task } from './tasks.ts';
import type { ArchiveParts, Uploader } from './uploader.ts';

/** The retention is checked this many times within its period, and at least hourly. */
const checksPerPeriod = 16;
const maxCheckGapSeconds = 3600;
const retryMs = 30_000;
/** A late write can bring back a deleted delta, so all names are listed again this often. */
const fullListingEveryMs = 86_400_000;

export const checkGapSeconds = (retentionSeconds: number): number =>
  Math.min(retentionSeconds / checksPerPeriod || Number.POSITIVE_INFINITY, maxCheckGapSeconds);

/** Repeats a task for ever. A failure is logged, and only delays the next attempt. */
export function* keepCleaning({ local, sizes }: ArchiveParts, clean: () => Task): Task {
  for (let reported = ''; ;) {
    const error = yield* attempt(clean());
    const message = error instanceof ArchiveError ? error.message : '';
    if (message !== '' && message !== reported)
      local.log.write('warn', 'archive_cleanup_failed', `old objects stay in the archive for now: ${message}`);
    reported = message;
    yield* local.sleep(message === '' ? sizes.deltaEveryMs : retryMs);
  }
}

export class Cleaner {
  protected readonly parts: ArchiveParts;
  protected readonly timeline: string;
  readonly #uploader: Pick<Uploader, 'chunksEnd' | 'uploaded'>;
  /** How far deltas and chunks have been deleted. */
  #deltasTo: Index = 0;
  #chunksBefore: Index = 0;
  #checked = { time: Number.NEGATIVE_INFINITY, seconds: 0 };
  /** Listings of deltas resume after this name, because a versioned bucket scans a marker for every delta that was deleted. */
  #listing = { after: '', until: 0 };

  constructor(parts: ArchiveParts, uploader: Pick<Uploader, 'chunksEnd' | 'uploaded' | 'timeline'>) {
    this.parts = parts;
    this.timeline = uploader.timeline.name;
    this.#uploader = uploader;
  }

  /** Never returns. */
  run(): Task {
    return keepCleaning(this.parts, () => this.#clean());
  }

  *#clean(): Task {
    // A cluster whose log conflicts with the chunks has no right to delete anything.
    const end = this.#uploader.chunksEnd;
    if (!end) return;
    const { configuration, time } = yield* this.parts.local.facts();
    if (!configuration.archive) return;
    // An old chunk that cannot be read, such as one in Glacier, must not keep the deltas from being deleted.
    const error = yield* attempt(this.#checkRetention(configuration.archive, configuration.revision, time));
    if (end.index > this.#deltasTo) yield* this.deleteDeltas(end.index);
    this.#deltasTo = end.index;
    // The new start must be in the bucket first. Otherwise the chunks would look lost to anyone who has only the bucket.
    const start = this.#uploader.uploaded?.configuration?.archive?.start.index ?? 0;
    if (start > this.#chunksBefore) {
      yield* this.deleteChunks(this.timeline, start);
      this.#chunksBefore = start;
    }
    if (error instanceof ArchiveError) throw error;
  }

  *#checkRetention(archive: ArchiveState, revision: number, time: number): Task {
    if (time >= this.#checked.time + checkGapSeconds(archive.seconds) || archive.seconds !== this.#checked.seconds) {
      const start =
        (yield* this.parts.catalog.consistently(() => this.#startByAge(archive, time))) ??
        (yield* this.#startOfEarlier(archive));
      // The pipeline drops the report if an admin request gets in first, so we check again until nothing is left to expire.
      if (start) this.parts.local.report({ type: 'archive.expired', timeline: this.timeline, start, revision });
      else this.#checked = { time, seconds: archive.seconds };
    }
  }

  protected *deleteDeltas(upTo: Index): Task {
    const { bucket, local } = this.parts;
    const now = local.clock.now();
    if (now >= this.#listing.until) this.#listing = { after: '', until: now + fullListingEveryMs };
    let isAnyKept = false;
    for (const delta of yield* bucket.deltas(this.timeline, this.#listing.after)) {
      if (delta.lastIndex <= upTo) yield* bucket.remove(nameOfDelta(delta));
      else isAnyKept = true;
      if (!isAnyKept) this.#listing.after = nameOfDelta(delta);
    }
  }

  /** Deletes the chunks that lie wholly before `start`, oldest first, so that those which remain still join. */
  protected *deleteChunks(timeline: string, start: Index): Task {
    const { bucket } = this.parts;
    for (let isDone = false; !isDone;) {
      const { names, isLast } = yield* bucket.page(chunksOf(timeline));
      const chunks = names.map((name) => parseChunkName(timeline, name)).filter((chunk) => chunk !== null);
      const old = chunks.filter((_, i) => (chunks[i + 1]?.firstIndex ?? Number.POSITIVE_INFINITY) <= start);
      for (const chunk of old) yield* bucket.remove(nameOfChunk(chunk));
      isDone = isLast || old.length === 0;
    }
  }

  /** The local start in the newest archived configuration that is old enough. A restore to any later moment begins after it. */
  *#startByAge({ seconds, start }: ArchiveState, time: number): Task<Start | null> {
    if (seconds === 0) return null;
    const { bucket, catalog } = this.parts;
    const all = yield* catalog.refresh(this.timeline);
    const chunks = all.filter((_, i) => (all[i + 1]?.firstIndex ?? Number.POSITIVE_INFINITY) > start.index);
    let found: Configuration | null = null;
    for (let [low, high] = [0, chunks.length]; low < high;) {
      const middle = (low + high) >>> 1;
      const { configuration } = (yield* bucket.headOfChunk(chunks[middle] as ChunkName)).end;
      if (configuration && configuration.time > time - seconds) high = middle;
      else [low, found] = [middle + 1, configuration];
    }
    return found && found.start.index > start.index ? startOf(found) : null;
  }

  /**
   * The cluster that wrote an earlier timeline may have expired some of it after the moment to which this one was restored. Then
   * this archive starts with the oldest chunk that is left. A timeline that has vanished entirely is an outage instead (R67).
   */
  *#startOfEarlier({ timelines, start }: ArchiveState): Task<Start | null> {
    for (let at = timelines.length - 1; at > 0; at--) {
      const [earlier, next] = [timelines[at - 1] as Timeline, timelines[at] as Timeline];
      const { names } = yield* this.parts.bucket.page(chunksOf(earlier.name));
      const originals = names.flatMap((name) => parseChunkName(earlier.name, name) ?? []);
      const [first] = withBases(originals, yield* this.parts.bucket.bases(earlier.name));
      if (!first || first.firstIndex <= Math.max(start.index, earlier.start.index)) continue;
      const { firstIndex: index, nextId: firstId, lamport } = first;
      return index < next.start.index ? { index, firstId, lamport: lamport + 1 } : next.start;
    }
    return null;
  }
}
