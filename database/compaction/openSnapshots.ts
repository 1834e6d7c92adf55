/**
 * The snapshots of the table (R76) whose readers also want their messages. A node keeps the files from which those were compacted
 * later (R141). This is no part of the table, because a snapshot outlives a table that is discarded.
 */
import type { Index } from '../../protocol/epoch.ts';

export class OpenSnapshots {
  readonly #open = new Set<{ readonly commit: Index }>();

  /** The commit index of the oldest one, or infinity. A file may be exchanged only if its `asOf` is no higher. */
  get oldest(): Index {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { commit } of this.#open) oldest = Math.min(oldest, commit);
    return oldest;
  }

  /** Notes a snapshot of the table at this commit index. Returns the function to call when it is released. */
  add(commit: Index): () => void {
    const snapshot = { commit };
    this.#open.add(snapshot);
    return () => void this.#open.delete(snapshot);
  }
}
