/**
 * The scrubber's pass over one full, committed segment: verifies that it is intact and builds its summary.
 *
 * - Damage means the same as at startup: an invalid frame, or a break in the checksum chain, before the end of the segment.
 * - A summary cannot express entries that replace those of another segment, a replacement of the whole log, or Lamport times that
 *   are out of order. Such a segment gets no summary and is read at every startup.
 */

import type { SegmentIndex } from '../../../database/reading/segmentIndex.ts';
import { concernsKeys, type KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { type BatchMarks, packMarks } from '../../../protocol/dedup/packedMarks.ts';
import { samePosition } from '../../../protocol/epoch.ts';
import {
  compactedHeaderBytes,
  decodeSegmentHeader,
  framesOffsetOf,
  type SegmentHeader,
} from '../../../protocol/formats/record.ts';
import type { Disk, DiskCallback, DiskFile } from '../../ports.ts';
import type { BuiltIndex } from '../streams/streamStore.ts';
import { walkFrames } from './frames.ts';
import { Replay } from './replay.ts';
import { segmentName } from './segmentFiles.ts';
import type { Summaries } from './summaries.ts';
import { type Bounds, encodeKeys, encodeSummary } from './summary.ts';

const blockBytes = 128 * 1024;
/** Each read waits for a turn of the event loop, in which a busy node can write more than a small block. */
const urgentBlockBytes = 1024 * 1024;

export interface FullSegment {
  readonly segment: number;
  /** The segment that follows it. */
  readonly next: number;
  /** The offset at which the segment's frames end. */
  readonly end: number;
  /** Whether a truncation crosses one of its boundaries. */
  readonly isCrossed: boolean;
}

export type Survey =
  | { readonly kind: 'whole'; readonly summary: Buffer | null; readonly streams?: BuiltIndex }
  | { readonly kind: 'damaged'; readonly why: string }
  /** The segment could not be read or no longer exists, or the node is stopping. */
  | { readonly kind: 'failed' };

export interface Pace {
  /** Pauses between two blocks. */
  rest(goOn: () => void): void;
  /** True once the node is stopping, which ends the scan. */
  readonly isStopped: boolean;
}

export interface SurveyInput extends FullSegment {
  readonly disk: Disk;
  readonly summaries: Summaries;
  /** Null if only the stream index is wanted, which is then built from the segment. */
  readonly keys: KeyTable | null;
  /** The index that the node has kept while it wrote or recovered the segment, if that holds streams. */
  readonly index?: SegmentIndex | undefined;
  readonly pace: Pace;
  /** Whether to read larger blocks, in order to catch up with the writes. */
  readonly isUrgent?: boolean;
}

export function survey(input: SurveyInput, done: (survey: Survey) => void): void {
  const { disk, segment, summaries } = input;
  withHeader(disk, input.next, (next) => {
    if (!next) return done({ kind: 'failed' });
    next.file.close();
    withHeader(disk, segment, (own) => {
      if (!own) return done({ kind: 'failed' });
      const finish = (outcome: Survey): void => {
        own.file.close();
        done(outcome);
      };
      const [header, follower] = [decodeSegmentHeader(own.bytes, segment), decodeSegmentHeader(next.bytes, input.next)];
      if (typeof header === 'string' || typeof follower === 'string')
        return finish({ kind: 'damaged', why: 'the header of a segment is malformed' });
      surveyFrames(input, own.file, header, follower, summaries.bounds(header, follower), finish);
    });
  });
}

type Opened = { readonly file: DiskFile; readonly bytes: Buffer };
function withHeader(disk: Disk, segment: number, done: (opened: Opened | null) => void): void {
  disk.open(segmentName(segment), (opened) => {
    if (!opened.ok) return done(null);
    const file = opened.value;
    const take: DiskCallback<Buffer> = (read) => {
      if (read.ok) return done({ file, bytes: read.value });
      file.close();
      done(null);
    };
    file.read(0, compactedHeaderBytes, take);
  });
}

function surveyFrames(
  { segment, end, isCrossed, keys, pace, isUrgent, index: kept }: SurveyInput,
  file: DiskFile,
  header: SegmentHeader,
  next: SegmentHeader,
  bounds: Bounds,
  done: (survey: Survey) => void,
): void {
  const { begin, compacted } = header;
  const isContinued = (chain: number): boolean =>
    compacted ? chain === compacted.lastCrc && compacted.nextCrc === next.previousCrc : chain === next.previousCrc;
  let isPlain = !isCrossed;
  let droppedTo = 0;
  const marks: BatchMarks[] = [];
  const replay = new Replay(
    {
      onBatch: (batch, previousLamport) => {
        if (batch.baseLamport <= previousLamport) isPlain = false;
        if (keys && concernsKeys(batch)) marks.push(keys.marksOf(batch));
      },
      onReplaced: (after) => {
        while ((marks.at(-1)?.endIndex ?? 0) > after) marks.pop();
      },
    },
    0,
    keys === null,
  );
  replay.beginWith(begin);
  walkFrames({
    file,
    from: { segment, offset: framesOffsetOf(header) },
    chain: header.previousCrc,
    blockBytes: isUrgent ? urgentBlockBytes : blockBytes,
    rest: (goOn) => pace.rest(goOn),
    take: ({ begins, previous, commit }, batch, place) => {
      if (pace.isStopped) return 'stopped';
      if (begins) droppedTo = Math.max(droppedTo, previous.index);
      if (!isPlain) return null;
      if (batch && (begins || replay.add(previous, batch, place) !== null)) isPlain = false;
      else replay.commitTo(commit);
      return null;
    },
    done: (found) => {
      if (found.kind === 'failed' || found.kind === 'refused') return done({ kind: 'failed' });
      if (found.kind !== 'end' || found.at.offset !== end || !isContinued(found.chain))
        return done({ kind: 'damaged', why: `the record at ${found.at.offset} is corrupt` });
      if (isPlain) replay.commitTo(next.begin.position.index);
      const sparseIndex = replay.locations.onlySparseIndex;
      if (!isPlain || !sparseIndex || !samePosition(replay.end.position, next.begin.position))
        return done({ kind: 'whole', summary: null });
      const index = keys ? kept : replay.streams.inMemory(segment);
      const streams = index && { streams: { index, bounds } };
      if (!keys) return done({ kind: 'whole', summary: null, ...streams });
      const { runs, configurations, messageLamport, asOf = 0 } = replay.finish();
      // Without `streamsFrom`, a start would not know that it must read the segment.
      if (asOf > 0 && !index) return done({ kind: 'whole', summary: null });
      const summary = {
        bounds,
        end,
        droppedTo,
        messageLamport: next.begin.nextId > begin.nextId ? messageLamport : 0,
        runs: runs.filter(({ firstIndex }) => firstIndex > begin.position.index),
        configurations,
        ...sparseIndex,
        floor: keys.floor,
        streamsFrom: index?.from ?? 0,
        asOf,
        tellsKeys: marks.some(({ told }) => told !== undefined),
        keyMarks: marks.reduce((sum, { count }) => sum + count, 0),
      };
      done({ kind: 'whole', summary: encodeSummary(summary, encodeKeys(packMarks(marks))), ...streams });
    },
  });
}
