/** Walks the jobs of many blocks in the order of their keys. Each block is sorted, so this merges them. */
import { Heap } from '../../collections/heap.ts';
import type { PackedState } from '../../schema/packedJob.ts';
import type { Block } from './block.ts';

/** The next job of one block. */
export class Cursor {
  readonly block: Block;
  slot = 0;
  key = '';
  #rank: number;

  constructor(block: Block, low: string) {
    this.block = block;
    this.#rank = block.rankOf(low);
  }

  /** Moves to the next job that is not gone and, if a state is given, has that. Returns false if there is none. */
  advance(state: PackedState | undefined): boolean {
    const { block } = this;
    while (this.#rank < block.used) {
      this.slot = block.slotAtRank(this.#rank++);
      if (state ? block.stateAt(this.slot) !== state : block.isGone(this.slot)) continue;
      this.key = block.keyAt(this.slot);
      return true;
    }
    return false;
  }
}

/** Yields a cursor at each job from the key `low` on. It stays there only until the next one is asked for. */
export function* inKeyOrder(blocks: readonly Block[], low: string, state?: PackedState): Iterable<Cursor> {
  const cursors = blocks
    .filter((block) => !state || block.hasAny(state))
    .map((block) => new Cursor(block, low))
    .filter((cursor) => cursor.advance(state));
  const isBefore = (a: Cursor, b: Cursor): boolean => a.key < b.key;
  const heap = new Heap(isBefore, () => true, cursors);
  for (let cursor = heap.takeFirst(); cursor; cursor = heap.takeFirst()) {
    const rival = heap.first;
    let hasMore: boolean;
    do {
      yield cursor;
      hasMore = cursor.advance(state);
    } while (hasMore && (!rival || isBefore(cursor, rival)));
    if (hasMore) heap.add(cursor);
  }
}
