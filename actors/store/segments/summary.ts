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
import type { LogPlace } from '../../../protocol/dedup/keyedWrites.ts';
import type { Index, Lamport } from '../../../protocol/epoch.ts';
import { type Batch, decodeBatch } from '../../../protocol/formats/batch.ts';
import { ByteReader, ByteWriter, owned } from '../../../protocol/formats/bytes.ts';
import type { EpochRun } from '../../../protocol/logicalLog.ts';

/** Changes whenever the summary format changes. */
const magic = 0xd15c_5a01;
export const summaryHeaderBytes = 16;

export interface Summary {
  readonly bounds: Bounds;
  /** The offset at which the segment's frames end. */
  readonly end: number;
  /** The highest index that a record in the segment declares as trimmed, or 0 if there is none. */
  readonly droppedTo: Index;
  /** The Lamport time of the segment's newest message, or 0 if there is none. */
  readonly messageLamport: Lamport;
  readonly runs: readonly EpochRun[];
  readonly configurations: readonly Batch[];
  /** The segment's sparse index. */
  readonly marks: Float64Array;
  /** Pairs of from and to offsets. */
  readonly jumps: readonly number[];
  readonly floor: LogPlace;
  readonly keysBytes: number;
  readonly keyMarks: number;
  /** Whether the segment holds a key checkpoint. If so, its keys are always read, because they include the key table's state. */
  readonly tellsKeys: boolean;
  /** The Lamport time of the segment's first `streams` or compacted batch, or 0 if it has none. */
  readonly streamsFrom: Lamport;
  /** The highest `asOf` of its compacted batches, or 0 if it has none (R135). */
  readonly asOf: Index;
}
export interface Bounds {
  /** The checksums of this segment's header and of the next segment's header. */
  readonly header: number;
  readonly next: number;
  /** The fingerprint of the key table's seed and size. */
  readonly stamp: number;
}
export const sameBounds = (a: Bounds, b: Bounds): boolean =>
  a.header === b.header && a.next === b.next && a.stamp === b.stamp;

const markColumns = 3;

export function encodeSummary(summary: Omit<Summary, 'keysBytes'>, keys: Buffer): Buffer {
  const { bounds, end, droppedTo, messageLamport, runs, configurations, marks, jumps, floor, keyMarks, tellsKeys } =
    summary;
  const head = new ByteWriter(8192);
  head.u32(bounds.header).u32(bounds.next).u32(bounds.stamp);
  head.varint(end).varint(droppedTo).varint(messageLamport);
  head.varint(runs.length);
  for (const { epoch, firstIndex } of runs) head.varint(epoch).varint(firstIndex);
  head.varint(configurations.length);
  for (const { bytes } of configurations) head.bytes(bytes);
  head.varint(jumps.length);
  for (const offset of jumps) head.varint(offset);
  head.varint(marks.length);
  // Delta-encode the sparse index. Each column increases, so the differences are small.
  marks.forEach((value, i) => {
    head.varint(value - (marks[i - markColumns] ?? 0));
  });
  head.varint(floor.index).varint(floor.lamport).varint(keys.length).varint(keyMarks).bool(tellsKeys);
  if (summary.streamsFrom > 0) head.varint(summary.streamsFrom);
  if (summary.asOf > 0) head.varint(summary.asOf);
  const body = head.finish();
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
  const reader = new ByteReader(head);
  const list = <T>(read: () => T): T[] => Array.from({ length: reader.varint() }, read);
  const bounds = { header: reader.u32(), next: reader.u32(), stamp: reader.u32() };
  const [end, droppedTo, messageLamport] = [reader.varint(), reader.varint(), reader.varint()];
  const runs = list(() => ({ epoch: reader.varint(), firstIndex: reader.varint() }));
  const configurations = list(() => decodeBatch(owned(reader.bytes())));
  const jumps = list(() => reader.varint());
  const marks = new Float64Array(reader.varint());
  for (let i = 0; i < marks.length; i++) marks[i] = reader.varint() + (marks[i - markColumns] ?? 0);
  const floor = { index: reader.varint(), lamport: reader.varint() };
  const [keysBytes, keyMarks, tellsKeys] = [reader.varint(), reader.varint(), reader.bool()];
  const streamsFrom = reader.left > 0 ? reader.varint() : 0;
  const asOf = reader.left > 0 ? reader.varint() : 0;
  if (!reader.done || configurations.includes('malformed')) return 'malformed';
  const found = { bounds, end, droppedTo, messageLamport, runs, jumps, marks, floor, keysBytes, keyMarks, tellsKeys };
  return { ...found, streamsFrom, asOf, configurations: configurations as Batch[] };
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
