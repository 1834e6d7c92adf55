/**
 * Lists the files that compaction may rewrite. A *run* is a sequence of consecutive files that become one.
 *
 * No truncation may cross an outer boundary of a run, because the files on both sides could then be read only together.
 */
import type { Index } from '../../protocol/epoch.ts';

/** A file that is no longer written to, and whose entries are all committed. */
export interface FullFile {
  readonly segment: number;
  /** The length of the file, and how much of that its records take. */
  readonly bytes: number;
  readonly usedBytes: number;
  /** It holds the entries after `after`, up to `endIndex`. The two are equal if it has no live batch. */
  readonly after: Index;
  readonly endIndex: Index;
  /** Whether this node has rewritten it. */
  readonly isCompacted: boolean;
  /** The highest `asOf` that the rewrite put into it, or 0. */
  readonly asOf: Index;
  /** Whether a run may begin with this file, and whether one may end with it. */
  readonly mayBegin: boolean;
  readonly mayEnd: boolean;
  /** An index after which a read begins at about this share of the file, from 0 to 1. */
  indexAt(share: number): Index;
}
