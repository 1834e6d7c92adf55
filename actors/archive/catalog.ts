/** The names of the chunks that this node has listed. Original chunks are only added at the end, so it lists each of those once. */
import { withBases } from '../../protocol/archive/bases.ts';
import type { ChunkName } from '../../protocol/archive/names.ts';
import { partitionPoint } from '../../protocol/search.ts';
import type { Bucket } from './bucket.ts';
import { ArchiveError, attempt, type Task, type Tasks } from './tasks.ts';

/** The position of the last element for which `holds` is true, or -1. It must be true only for a prefix of the list. */
export function lastWhere<T>(list: readonly T[], holds: (element: T) => boolean): number {
  return partitionPoint(list, holds) - 1;
}

export class Catalog {
  readonly #bucket: Bucket;
  readonly #tasks: Tasks;
  readonly #known = new Map<string, { readonly originals: readonly ChunkName[]; readonly all: readonly ChunkName[] }>();
  readonly #usedBases = new Set<string>();
  readonly #listing = new Map<string, () => Task<readonly ChunkName[]>>();

  constructor(bucket: Bucket, tasks: Tasks) {
    this.#bucket = bucket;
    this.#tasks = tasks;
  }

  known(timeline: string): readonly ChunkName[] {
    return this.#known.get(timeline)?.all ?? [];
  }
  /** It rises whenever a base turns out to have replaced chunks, so that the boundaries between them have moved. */
  get generation(): number {
    return this.#usedBases.size;
  }

  /** Runs a task that reads chunks, and runs it again if a base has replaced some meanwhile (R152). */
  *consistently<T>(read: () => Task<T>): Task<T> {
    for (;;) {
      const { generation } = this;
      const outcome = yield* attempt(read());
      if (outcome instanceof ArchiveError && outcome.kind === 'missing')
        for (const timeline of [...this.#known.keys()]) yield* this.refresh(timeline);
      if (generation !== this.generation) continue;
      if (outcome instanceof ArchiveError) throw outcome;
      return outcome;
    }
  }

  /** Returns at least the chunks that existed when it was called. Callers that arrive together share a listing. */
  *refresh(timeline: string): Task<readonly ChunkName[]> {
    const earlier = this.#listing.get(timeline);
    if (earlier) yield* attempt(earlier());
    const listing = this.#listing.getOrInsertComputed(timeline, () => this.#tasks.fork(this.#list(timeline)));
    return yield* listing();
  }
  *#list(timeline: string): Task<readonly ChunkName[]> {
    try {
      const known = this.#known.get(timeline)?.originals ?? [];
      const originals = known.concat(yield* this.#bucket.originalChunks(timeline, known.at(-1)));
      const bases = yield* this.#bucket.bases(timeline);
      for (const { folder, isUsed } of bases) if (isUsed) this.#usedBases.add(folder);
      const all = withBases(originals, bases);
      this.#known.set(timeline, { originals, all });
      return all;
    } finally {
      this.#listing.delete(timeline);
    }
  }

  /** Makes the next refresh list everything again, for when the known names have turned out to be wrong. */
  forget(timeline: string): void {
    this.#known.delete(timeline);
  }
}
