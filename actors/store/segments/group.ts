/** Encodes one group commit: the segment header if this is the segment's first write, and then the frames. Pure. */

import type { Index, Position } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import {
  encodeFrameHeader,
  encodeSegmentHeader,
  frameBytes,
  frameHeaderBytes,
  type Place,
  segmentHeaderBytes,
} from '../../../protocol/formats/record.ts';
import type { LogBoundary } from '../../../protocol/logicalLog.ts';

/** A batch and the position that it follows. It replaces everything after that position. */
export interface LogItem {
  readonly previous: Position;
  readonly batch: Batch;
  /** The batch replaces the whole log (R34). This node lacks `previous`, which was committed elsewhere. */
  readonly begins?: true;
}
/** A marker has no batch. With `begins`, it records that the log starts after `previous`. */
export type FrameItem = LogItem | { readonly previous: Position; readonly batch: null; readonly begins?: true };

export interface Group {
  readonly parts: readonly Uint8Array[];
  readonly places: readonly Place[];
  readonly bytes: number;
  readonly chain: number;
}

/** Where the group is written, and the state of the log before it. */
export interface GroupPlace {
  /** Offset 0 means that the segment is blank. */
  readonly at: Place;
  readonly write: number;
  readonly chain: number;
  readonly end: LogBoundary;
  readonly commit: Index;
}

/** Smaller batches are copied into one buffer, because writing one large part is cheaper than writing many small ones. */
const copyBelowBytes = 16 * 1024;

export const itemBytes = ({ batch }: FrameItem): number => frameBytes(batch?.bytes.length ?? 0);

export function encodeGroup(
  items: readonly FrameItem[],
  { at: begin, write, end, commit, ...before }: GroupPlace,
): Group {
  const { segment, offset: writeStart } = begin;
  const parts: Uint8Array[] = [];
  const places: Place[] = [];
  let { chain } = before;
  let offset = writeStart;
  if (writeStart === 0) {
    parts.push(encodeSegmentHeader({ number: segment, firstWrite: write, previousCrc: chain, begin: end }));
    offset = segmentHeaderBytes;
  }
  let scratchBytes = 0;
  for (const item of items) {
    const length = item.batch?.bytes.length ?? 0;
    scratchBytes += length < copyBelowBytes ? frameBytes(length) : frameBytes(length) - length;
  }
  const scratch = Buffer.allocUnsafe(scratchBytes);
  let taken = 0; // How much of `scratch` is already in `parts`.
  let at = 0;
  for (const { previous, batch, begins } of items) {
    const length = batch?.bytes.length ?? 0;
    const place = { segment, offset };
    const fields = { previousCrc: chain, write, writeStart, previous, commit, begins: begins === true };
    chain = encodeFrameHeader(scratch, at, place, fields, batch);
    at += frameHeaderBytes;
    if (batch && length < copyBelowBytes) {
      scratch.set(batch.bytes, at);
      at += length;
    } else if (batch) {
      parts.push(scratch.subarray(taken, at), batch.bytes);
      taken = at;
    }
    const padding = frameBytes(length) - frameHeaderBytes - length;
    scratch.fill(0, at, at + padding);
    at += padding;
    places.push(place);
    offset += frameBytes(length);
  }
  if (at > taken) parts.push(scratch.subarray(taken, at));
  return { parts, places, bytes: offset - writeStart, chain };
}
