/** The names of the chunks that this node has listed. Chunks are only added at the end, so it lists each name once. */
import type { ChunkName } from '../../protocol/archive/names.ts';
import { partitionPoint } from '../../protocol/search.ts';
import type { Bucket } from './bucket.ts';
import { attempt, type Task, type Tasks } from './tasks.ts';

/** The position of the last element for which `holds` is true, or -1. It must be true only for a prefix of the list. */
export function lastWhere<T>(list: readonly T[], holds: (element: T) => boolean): number {
  return partitionPoint(list, holds) - 1;
}

export class Catalog {
  readonly #bucket: Bucket;
  readonly #tasks: Tasks;
  readonly #known = new Map<string, readonly ChunkName[]>();
  readonly #listing = new Map<string, () => Task<readonly ChunkName[]>>();

  constructor(bucket: Bucket, tasks: Tasks) {
    this.#bucket = bucket;
    this.#tasks = tasks;
  }

  known(timeline: string): readonly ChunkName[] {
    return this.#known.get(timeline) ?? [];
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
      const known = this.known(timeline);
      const all = known.concat(yield* this.#bucket.chunks(timeline, known.at(-1)));
      this.#known.set(timeline, all);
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
