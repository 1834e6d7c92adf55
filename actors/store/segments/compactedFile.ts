/**
 * Encodes a compacted file piece by piece, and builds its indexes on the way (R139). Pure.
 *
 *   header | a marker with the start of the log | the batches
 *
 * The marker stands for every `begins` record of the old files. Without one, recovery would miss the files that were trimmed.
 */
import type { Index, Position } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import {
  type CompactedFile,
  compactedHeaderBytes,
  frameBytes,
  type Place,
  type SegmentHeader,
} from '../../../protocol/formats/record.ts';
import { invariant, type LogBoundary } from '../../../protocol/logicalLog.ts';
import type { Indexed } from '../streams/streamIndex.ts';
import { encodeGroup, type FrameItem, type Group } from './group.ts';
import { Replay } from './replay.ts';
import type { SparseIndex } from './sparseIndex.ts';

/** The length of the file that holds these batches. */
export const compactedFileBytes = (batches: readonly Batch[]): number =>
  batches.reduce((sum, { bytes }) => sum + frameBytes(bytes.length), compactedHeaderBytes + frameBytes(0));

/** Bytes of the new file, and where they belong. */
export interface Piece {
  readonly offset: number;
  readonly parts: readonly Uint8Array[];
}

export interface FinishedFile {
  readonly header: SegmentHeader & { readonly compacted: CompactedFile };
  /** Each is undefined if the file has nothing for it. */
  readonly sparseIndex: SparseIndex | undefined;
  readonly streams: Indexed | undefined;
}

const describe = ({ position, lamport, nextId }: LogBoundary): string =>
  `entry ${position.index} of epoch ${position.epoch}, at Lamport time ${lamport} and before id ${nextId}`;

export class CompactedFileEncoder {
  readonly #header: SegmentHeader;
  readonly #next: SegmentHeader;
  /** It checks the batches as a start would. */
  readonly #replay = new Replay({}, 0);
  #offset = compactedHeaderBytes;
  #chain: number;
  #asOf: Index = 0;

  /** The file keeps `header`, and is followed by the segment whose header is `next`. */
  constructor(header: SegmentHeader, next: SegmentHeader) {
    this.#header = header;
    this.#next = next;
    this.#chain = header.previousCrc;
    this.#replay.beginWith(header.begin);
  }

  /** Call this first. `beginning` is the last entry that has been trimmed, or `start`. */
  begin(beginning: Position): Piece {
    const offset = this.#offset;
    const marker: FrameItem = { previous: beginning, batch: null, ...(beginning.index > 0 && { begins: true }) };
    return { offset, parts: this.#encode([marker]).parts };
  }

  add(batches: readonly Batch[]): Piece {
    const offset = this.#offset;
    const replay = this.#replay;
    const items = batches.map((batch, i) => ({ previous: batches[i - 1]?.end ?? replay.end.position, batch }));
    const { parts, places } = this.#encode(items);
    for (const [i, { previous, batch }] of items.entries()) {
      const why = replay.add(previous, batch, places[i] as Place);
      invariant(why === null, 'R133', `the rewritten batch ${batch.baseIndex} does not fit: ${why}`);
      replay.commitTo(batch.endIndex);
      this.#asOf = Math.max(this.#asOf, batch.asOf);
    }
    return { offset, parts };
  }

  finish(): FinishedFile {
    const { end, locations, streams } = this.#replay;
    const { number: next, previousCrc: nextCrc, begin } = this.#next;
    const [found, wanted] = [describe(end), describe(begin)];
    invariant(found === wanted, 'R133', `the rewritten file ends with ${found}, and not with ${wanted}`);
    const compacted = { next, nextCrc, lastCrc: this.#chain, bytes: this.#offset, asOf: this.#asOf };
    const { number } = this.#header;
    return {
      header: { ...this.#header, compacted },
      sparseIndex: locations.sparseIndexOf(number),
      streams: streams.get(number),
    };
  }

  #encode(items: readonly FrameItem[]): Group {
    const { number: segment, firstWrite: write, begin: end } = this.#header;
    const at = { segment, offset: this.#offset };
    const group = encodeGroup(items, { at, write, chain: this.#chain, end, commit: this.#next.begin.position.index });
    this.#offset += group.bytes;
    this.#chain = group.chain;
    return group;
  }
}
