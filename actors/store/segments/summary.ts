/**
 * A summary holds what startup needs from a full segment, so that it does not have to read the segment. It is only a cache and
 * can be rebuilt from the segment.
 *
 *   magic u32 | crc u32 of the head | head bytes u32 | crc u32 of the keys | then the head, then the keys
 *
 * - It identifies its segment by the checksums of two headers: the segment's own, and the next segment's, which includes the
 *   checksum of this one's last frame. They no longer match if the file was replaced, or continued by an older release.
 *   Compaction changes the first checksum, but not the second, so the summary of the file before stays valid (R140).
 * - It is made only if all entries are committed and no truncation crosses a boundary of the segment. So it never changes later,
 *   and does not depend on earlier segments.
 * - Keys are stored as the key table's digests. `floor` is the table's floor at the time when the summary was made.
 */

import { crc32 } from 'node:zlib';
import { logPlace } from '../../../protocol/dedup/keyedWrites.ts';
import { type Batch, decodeBatch } from '../../../protocol/formats/batch.ts';
import { ByteWriter, owned } from '../../../protocol/formats/bytes.ts';
import {
  bool,
  decode,
  encode,
  type Layout,
  list,
  struct,
  trailing,
  u32,
  type ValueOf,
  varint,
} from '../../../protocol/formats/layouts.ts';

/** Changes whenever the summary format changes. */
const magic = 0xd15c_5a01;
export const summaryHeaderBytes = 16;

const boundsLayout = struct({
  /** The checksums of this segment's header and of the next segment's header. */
  header: u32,
  next: u32,
  /** The fingerprint of the key table's seed and size. */
  stamp: u32,
});
export type Bounds = ValueOf<typeof boundsLayout>;

const batchLayout: Layout<Batch> = {
  write: (out, { bytes }) => out.bytes(bytes),
  read(from) {
    const batch = decodeBatch(owned(from.bytes()));
    if (batch === 'malformed') from.fail();
    return batch as Batch;
  },
};

const markColumns = 3;

/** Each column of the sparse index increases, so the differences are small. */
const marksLayout: Layout<Float64Array> = {
  write(out, marks) {
    out.varint(marks.length);
    for (const [i, value] of marks.entries()) out.varint(value - (marks[i - markColumns] ?? 0));
  },
  read(from) {
    const marks = new Float64Array(from.varint());
    for (let i = 0; i < marks.length; i++) marks[i] = from.varint() + (marks[i - markColumns] ?? 0);
    return marks;
  },
};

const summaryLayout = struct({
  bounds: boundsLayout,
  /** The offset at which the segment's frames end. */
  end: varint,
  /** The highest index that a record in the segment declares as trimmed, or 0 if there is none. */
  droppedTo: varint,
  /** The Lamport time of the segment's newest message, or 0 if there is none. */
  messageLamport: varint,
  runs: list(struct({ epoch: varint, firstIndex: varint })),
  configurations: list(batchLayout),
  /** Pairs of from and to offsets. */
  jumps: list(varint),
  /** The segment's sparse index. */
  marks: marksLayout,
  floor: logPlace,
  keysBytes: varint,
  keyMarks: varint,
  /** Whether the segment holds a key checkpoint. If so, its keys are always read, because they include the key table's state. */
  tellsKeys: bool,
  /** The Lamport time of the segment's first `streams` or compacted batch, or 0 if it has none. */
  streamsFrom: trailing(varint, 0),
  /** The highest `asOf` of its compacted batches, or 0 if it has none (R135). */
  asOf: trailing(varint, 0),
});
export type Summary = ValueOf<typeof summaryLayout>;

export const sameBounds = (a: Bounds, b: Bounds): boolean =>
  a.header === b.header && a.next === b.next && a.stamp === b.stamp;

export function encodeSummary(summary: Omit<Summary, 'keysBytes'>, keys: Buffer): Buffer {
  const body = encode(summaryLayout, { ...summary, keysBytes: keys.length });
  const sums = new ByteWriter(summaryHeaderBytes);
  sums.u32(magic).u32(crc32(body)).u32(body.length).u32(crc32(keys));
  return Buffer.concat([sums.finish(), body, keys]);
}

/** The length of the head, given the start of a summary file. Returns 0 if the bytes are not a summary. */
export const headBytesOf = (bytes: Buffer): number =>
  bytes.length >= summaryHeaderBytes && bytes.readUInt32BE(0) === magic ? bytes.readUInt32BE(8) : 0;

export function decodeSummary(bytes: Buffer): Summary | 'malformed' {
  const head = bytes.subarray(summaryHeaderBytes, summaryHeaderBytes + headBytesOf(bytes));
  if (head.length === 0 || crc32(head) !== bytes.readUInt32BE(4)) return 'malformed';
  return decode(summaryLayout, head);
}

// ------------------------------------------------------------------------------------------------------------ keys

/** A byte order mark. The keys are stored in the machine's native byte order. */
const byteOrder = 0x0102_0304;

export function encodeKeys(packed: Uint32Array): Buffer {
  if (packed.length === 0) return Buffer.alloc(0);
  const words = new Uint32Array(packed.length + 1);
  words[0] = byteOrder;
  words.set(packed, 1);
  return Buffer.from(words.buffer);
}

/** `start` is the start of the summary file, and `bytes` is what follows its head. */
export function decodeKeys(start: Buffer, bytes: Buffer): Uint32Array | 'malformed' {
  if (crc32(bytes) !== start.readUInt32BE(12)) return 'malformed';
  const { buffer, byteOffset } = bytes.byteOffset % 4 === 0 ? bytes : Uint8Array.from(bytes);
  const words = new Uint32Array(buffer, byteOffset, bytes.length / 4);
  return words[0] === byteOrder ? words.subarray(1) : 'malformed';
}
