/**
 * Lists the files that compaction may rewrite. A *run* is a sequence of consecutive files that become one.
 *
 * No truncation may cross an outer boundary of a run, because the files on both sides could then be read only together.
 */
import type { Index } from '../../../protocol/epoch.ts';
import type { Locations } from './locations.ts';
import type { LogFiles } from './logFiles.ts';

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

export interface FullFilesQuery {
  readonly files: LogFiles;
  readonly locations: Locations;
  /** The oldest segment that is not trimmed. */
  readonly firstKept: number;
  /** Only earlier segments are listed. This one must have been written to, because a compacted file continues with its header. */
  readonly newest: number;
  /** Only files that end before this index are listed. */
  readonly before: Index;
}

export function listFullFiles({ files, locations, firstKept, newest, before }: FullFilesQuery): FullFile[] {
  const full: FullFile[] = [];
  // The files up to the first live batch may hold a log that was replaced (R34). So they are rewritten together, once no older
  // file is left, and the new header then says where the log begins.
  let mayBegin = files.all[0]?.segment === firstKept;
  for (const { segment, bytes, end, compacted } of files.from(firstKept)) {
    const next = compacted?.next ?? segment + 1;
    const after = locations.positionBefore(segment).index;
    const endIndex = locations.positionBefore(next).index;
    if (next > newest || endIndex >= before || endIndex > locations.commit) break;
    const mayEnd = endIndex > locations.beginning.index && !locations.isCrossed(next);
    const sparseIndex = locations.sparseIndexOf(segment);
    full.push({
      segment,
      bytes,
      usedBytes: end,
      after,
      endIndex,
      isCompacted: compacted !== undefined,
      asOf: compacted?.asOf ?? 0,
      mayBegin,
      mayEnd,
      indexAt: (share) => sparseIndex?.indexAtOffset(share * end) ?? after,
    });
    mayBegin = mayEnd;
  }
  return full;
}
