/**
 * Finished streams (R86). An append can *finish* its stream: every group then stands at the tail, also one that is created later. The
 * stream is finished until it gets another message, and the leader deletes it once it is older or further back than its limits allow.
 */
import type { Lamport } from '../../protocol/epoch.ts';
import type { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';

/** Null means no limit. */
export interface FinishLimits {
  /** The stream is deleted this long after its last write. */
  readonly keepSeconds: number | null;
  /** It is also deleted once this many streams of its folder, with the same number here, have finished after it. */
  readonly keepStreams: number | null;
}

/** A stream's tail and its number of messages when it was last finished. */
export interface Finish extends FinishLimits {
  readonly offset: Lamport;
  readonly count: number;
  /** When that was. It is later than `offset` if the append had no message. */
  readonly at: Lamport;
}

/** Whatever its limits are, a finished stream stays this long, so that those who wait for its last message can read it. */
export const finishGraceMs = 5_000;

/** The limits that apply now. A later message ends them, but leaves the groups where the finish has put them. */
export const finishOf = (row: { readonly finish: Finish | null; readonly count: number }): Finish | null =>
  row.finish?.count === row.count ? row.finish : null;

export function writeFinish(out: ByteWriter, finish: Finish): void {
  out.varint(finish.offset).varint(finish.count);
  writeFinishLimits(out.varint(finish.at - finish.offset), finish);
}
export function readFinish(from: ByteReader): Finish {
  const offset = from.varint();
  const count = from.varint();
  const at = offset + from.varint();
  const { keepSeconds, keepStreams } = readFinishLimits(from);
  return { offset, count, at, keepSeconds, keepStreams };
}

export function writeFinishLimits(out: ByteWriter, { keepSeconds, keepStreams }: FinishLimits): void {
  out.varint((keepSeconds ?? -1) + 1).varint((keepStreams ?? -1) + 1);
}
export const readFinishLimits = (from: ByteReader): FinishLimits => ({
  keepSeconds: readLimit(from),
  keepStreams: readLimit(from),
});
function readLimit(from: ByteReader): number | null {
  const code = from.varint();
  return code === 0 ? null : code - 1;
}
