/**
 * The on-disk records: the frames in a log segment, and the segment header (R-D1). Pure; the code in actors/store/ reads and
 * interprets them.
 *
 *   frame     magic u32 | crc u32 | version u8 | kind u8 | 0 u16 | previousCrc u32 | write f64 | writeStart u32
 *             | batchBytes u32 | prevIndex f64 | prevEpoch f64 | commit f64 | batchCrc u32 | 0 u32, then the batch's bytes,
 *             then zeros up to a multiple of 8
 *   segment   magic u32 | crc u32 | version u8 | 0 u24 | previousCrc u32 | number f64 | firstWrite f64
 *             | index f64 | epoch f64 | lamport f64 | nextId f64
 *   compacted a segment header of version 3, then 0 u32 | crc u32 | nextCrc u32 | lastCrc u32 | next f64 | bytes f64 | asOf f64,
 *             then zeros up to 128 bytes
 *
 * - A frame starts at a multiple of 8 and never spans segments.
 * - `crc` covers the rest of the header and the frame's location: it is seeded with the segment and offset, so a copy of a frame
 *   is invalid anywhere else. Otherwise a client that stores a log inside the log could forge evidence of damage.
 * - A batch has its own CRC, which the header repeats, so content is checksummed only once, when its batch is created. A frame
 *   is valid if its header and its batch are valid and their batch CRCs agree.
 * - `previousCrc` is the `crc` of the previous frame in file order, across segments. This forms a checksum chain.
 * - `write` numbers the writes (one write = one DiskFile.write = one fsync) over the whole life of the log. `writeStart` is the
 *   offset at which the frame's write began. It is 0 for a segment's first write, which includes the segment header. Writes are
 *   contiguous, so exactly the bytes before `writeStart` were durable before this write began. (A count of the remaining frames
 *   would not work: after a write was truncated in the middle, the count would claim the next frame as part of it.)
 * - A frame replaces everything after (prevIndex, prevEpoch) in the logical log. A marker has no batch and replaces nothing; it
 *   only records the latest commit index.
 * - A record with a valid CRC and an unknown version is 'unsupported', not malformed. A newer release wrote it, and this release
 *   must not truncate what it does not understand.
 * - A log can start after its first entry (R34, R35). Two records express this, both in version 2 so that older releases cannot
 *   skip them. One is a marker whose `previous` is the last entry before the new start, written before files are deleted. The
 *   other is a `beginning`, a frame whose batch replaces the whole log.
 * - A compacted file stands for one or more consecutive segments, and has the first one's number (R139). Its header names the next
 *   segment and the checksum from which that one continues, so no later file changes.
 */
import { crc32 } from 'node:zlib';
import type { Index, Position } from '../epoch.ts';
import { invariant, type LogBoundary } from '../logicalLog.ts';
import { type Batch, batchHeaderBytes, batchLengthAt, decodeBatch } from './batch.ts';

const recordVersion = 1;
const beginningVersion = 2;
const compactedVersion = 3;
export const frameHeaderBytes = 64;
export const segmentHeaderBytes = 64;
/** Read this much to decode the header of any file. */
export const compactedHeaderBytes = 128;
const recordAlignment = 8;
const frameMagic = 0xd15c_f4a3;
const segmentMagic = 0xd15c_5e97;
const kinds = { marker: 0, batch: 1, beginning: 2 } as const;

/** The location of a record: the segment number, counted from 1, and the offset in that file. */
export interface Place {
  readonly segment: number;
  readonly offset: number;
}
export const samePlace = (a: Place, b: Place): boolean => a.segment === b.segment && a.offset === b.offset;
export const isBefore = (a: Place, b: Place): boolean =>
  a.segment < b.segment || (a.segment === b.segment && a.offset < b.offset);

/** The header fields that are not computed from the frame's batch. */
export interface FrameFields {
  readonly previousCrc: number;
  readonly write: number;
  readonly writeStart: number;
  /** The entry that the batch follows. In a commit marker, this is the zero position. */
  readonly previous: Position;
  /** This node's commit index at the time of writing. */
  readonly commit: Index;
  /** Whether the log now starts after `previous`. */
  readonly begins?: boolean;
}
export interface FrameHeader extends FrameFields {
  readonly crc: number;
  readonly begins: boolean;
  /** 0 for a marker. */
  readonly batchBytes: number;
  readonly batchCrc: number;
  /** The size of the whole frame, including padding. */
  readonly bytes: number;
}
export interface SegmentHeader {
  readonly number: number;
  readonly firstWrite: number;
  /** The checksum chain at the start of the segment. */
  readonly previousCrc: number;
  /** The end of the log when the segment was started. This is enough to open a log whose earlier segments were trimmed. */
  readonly begin: LogBoundary;
  readonly compacted?: CompactedFile;
}
/** What the header of a compacted file adds. Such a file is written once, and is never appended to. */
export interface CompactedFile {
  /** The segment that continues the log. Any file with a number in between is *covered*: it is no longer part of the log. */
  readonly next: number;
  /** The `previousCrc` of that segment. */
  readonly nextCrc: number;
  /** The crc of this file's last frame. */
  readonly lastCrc: number;
  /** The length of the file. */
  readonly bytes: number;
  /** The highest `asOf` of its batches. */
  readonly asOf: Index;
}
export type Unreadable = 'malformed' | 'unsupported';

/** Where the first frame of a file lies. */
export const framesOffsetOf = ({ compacted }: Pick<SegmentHeader, 'compacted'>): number =>
  compacted ? compactedHeaderBytes : segmentHeaderBytes;
export const nextSegmentOf = ({ number, compacted }: SegmentHeader): number => compacted?.next ?? number + 1;

const aligned = (bytes: number): number => Math.ceil(bytes / recordAlignment) * recordAlignment;
/** The size of a frame on disk. Pass 0 for a marker. */
export const frameBytes = (batchBytes: number): number => frameHeaderBytes + aligned(batchBytes);

/** Seeds the CRC with the record's location, so that a copy elsewhere is invalid. */
const seedOf = (place: Place): number => (Math.imul(place.segment, 0x9e37_79b1) + place.offset) >>> 0;
const headerCrc = (bytes: Buffer, at: number, place: Place): number =>
  crc32(bytes.subarray(at + 8, at + frameHeaderBytes), seedOf(place));

/** Encodes at `at` the header of a frame that will be stored at `place`. Returns its crc, the next frame's `previousCrc`. */
export function encodeFrameHeader(
  into: Buffer,
  at: number,
  place: Place,
  fields: FrameFields,
  batch: Batch | null,
): number {
  invariant(
    place.offset % recordAlignment === 0,
    'record alignment',
    `the frame at offset ${place.offset} is not aligned`,
  );
  into.writeUInt32BE(frameMagic, at);
  into[at + 8] = fields.begins ? beginningVersion : recordVersion;
  into[at + 9] = kindOf(batch !== null, fields.begins === true);
  into.writeUInt16BE(0, at + 10);
  into.writeUInt32BE(fields.previousCrc, at + 12);
  into.writeDoubleBE(fields.write, at + 16);
  into.writeUInt32BE(fields.writeStart, at + 24);
  into.writeUInt32BE(batch ? batch.bytes.length : 0, at + 28);
  into.writeDoubleBE(fields.previous.index, at + 32);
  into.writeDoubleBE(fields.previous.epoch, at + 40);
  into.writeDoubleBE(fields.commit, at + 48);
  into.writeUInt32BE(batch ? batch.crc : 0, at + 56);
  into.writeUInt32BE(0, at + 60);
  const crc = headerCrc(into, at, place);
  into.writeUInt32BE(crc, at + 4);
  return crc;
}

const kindOf = (hasBatch: boolean, begins: boolean): number => {
  if (!hasBatch) return kinds.marker;
  return begins ? kinds.beginning : kinds.batch;
};
const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

export function decodeFrameHeader(bytes: Buffer, at: number, place: Place): FrameHeader | Unreadable {
  if (at + frameHeaderBytes > bytes.length || bytes.readUInt32BE(at) !== frameMagic) return 'malformed';
  const crc = bytes.readUInt32BE(at + 4);
  if (headerCrc(bytes, at, place) !== crc) return 'malformed';
  const begins = bytes[at + 8] === beginningVersion;
  const batchBytes = bytes.readUInt32BE(at + 28);
  if (!begins && bytes[at + 8] !== recordVersion) return 'unsupported';
  if (bytes[at + 9] !== kindOf(batchBytes > 0, begins)) return begins ? 'unsupported' : 'malformed';
  const header: FrameHeader = {
    crc,
    previousCrc: bytes.readUInt32BE(at + 12),
    write: bytes.readDoubleBE(at + 16),
    writeStart: bytes.readUInt32BE(at + 24),
    previous: { index: bytes.readDoubleBE(at + 32), epoch: bytes.readDoubleBE(at + 40) },
    commit: bytes.readDoubleBE(at + 48),
    begins,
    batchBytes,
    batchCrc: bytes.readUInt32BE(at + 56),
    bytes: frameBytes(batchBytes),
  };
  if (batchBytes > 0 && batchBytes < batchHeaderBytes) return 'malformed';
  if (header.writeStart > place.offset || !isCount(header.write) || !isCount(header.commit)) return 'malformed';
  return isCount(header.previous.index) && isCount(header.previous.epoch) ? header : 'malformed';
}

/** Decodes the batch of the frame at `at`, which must be completely in `bytes`. Returns null for a marker. */
export function decodeFrameBatch(bytes: Buffer, at: number, header: FrameHeader): Batch | null | Unreadable {
  if (header.batchBytes === 0) return null;
  const content = bytes.subarray(at + frameHeaderBytes, at + frameHeaderBytes + header.batchBytes);
  if (content.length < header.batchBytes) return 'malformed';
  const batch = decodeBatch(content, false);
  if (batch !== 'malformed') return batch.crc === header.batchCrc ? batch : 'malformed';
  // If the checksum matches, the bytes are intact and a newer release must have written them.
  const whole = batchLengthAt(content, 0) === content.length && content.readUInt32BE(4) === header.batchCrc;
  return whole && crc32(content.subarray(8)) === header.batchCrc ? 'unsupported' : 'malformed';
}

const magicBytes = Buffer.from([0xd1, 0x5c, 0xf4, 0xa3]);

/** Yields every valid, aligned frame in `bytes`, which were read from `place`. Scans for the magic number at memory speed. */
export function* findFrames(bytes: Buffer, place: Place): Generator<FrameHeader & { readonly offset: number }> {
  for (let at = bytes.indexOf(magicBytes); at >= 0; at = bytes.indexOf(magicBytes, at + 1)) {
    if (at % recordAlignment !== 0) continue;
    const offset = place.offset + at;
    const header = decodeFrameHeader(bytes, at, { segment: place.segment, offset });
    if (typeof header === 'string' || at + header.bytes > bytes.length) continue;
    const batch = decodeFrameBatch(bytes, at, header);
    if (batch !== 'malformed') yield { ...header, offset };
  }
}

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const { compacted } = header;
  const bytes = Buffer.alloc(framesOffsetOf(header));
  bytes.writeUInt32BE(segmentMagic, 0);
  bytes[8] = compacted ? compactedVersion : recordVersion;
  bytes.writeUInt32BE(header.previousCrc, 12);
  bytes.writeDoubleBE(header.number, 16);
  bytes.writeDoubleBE(header.firstWrite, 24);
  bytes.writeDoubleBE(header.begin.position.index, 32);
  bytes.writeDoubleBE(header.begin.position.epoch, 40);
  bytes.writeDoubleBE(header.begin.lamport, 48);
  bytes.writeDoubleBE(header.begin.nextId, 56);
  bytes.writeUInt32BE(headerCrc(bytes, 0, { segment: header.number, offset: 0 }), 4);
  if (!compacted) return bytes;
  bytes.writeUInt32BE(compacted.nextCrc, 72);
  bytes.writeUInt32BE(compacted.lastCrc, 76);
  bytes.writeDoubleBE(compacted.next, 80);
  bytes.writeDoubleBE(compacted.bytes, 88);
  bytes.writeDoubleBE(compacted.asOf, 96);
  bytes.writeUInt32BE(compactedCrc(bytes), 68);
  return bytes;
}

/** It is seeded with the crc of the header's first half, so halves of different files do not fit together. */
const compactedCrc = (bytes: Buffer): number => crc32(bytes.subarray(72, compactedHeaderBytes), bytes.readUInt32BE(4));

/** A checksum that tells the versions of a segment apart (R140). */
export const versionCrcOf = (header: SegmentHeader): number =>
  encodeSegmentHeader(header).readUInt32BE(header.compacted ? 68 : 4);

/** A checksum of how the segment continues the one before it. Compaction does not change it. */
export const linkCrcOf = ({ compacted: _, ...plain }: SegmentHeader): number => versionCrcOf(plain);

export function decodeSegmentHeader(bytes: Buffer, segment: number): SegmentHeader | Unreadable {
  if (bytes.length < segmentHeaderBytes || bytes.readUInt32BE(0) !== segmentMagic) return 'malformed';
  if (headerCrc(bytes, 0, { segment, offset: 0 }) !== bytes.readUInt32BE(4)) return 'malformed';
  if (bytes[8] !== recordVersion && bytes[8] !== compactedVersion) return 'unsupported';
  const header: SegmentHeader = {
    previousCrc: bytes.readUInt32BE(12),
    number: bytes.readDoubleBE(16),
    firstWrite: bytes.readDoubleBE(24),
    begin: {
      position: { index: bytes.readDoubleBE(32), epoch: bytes.readDoubleBE(40) },
      lamport: bytes.readDoubleBE(48),
      nextId: bytes.readDoubleBE(56),
    },
  };
  if (bytes[8] === recordVersion) return header;
  const compacted = decodeCompactedFile(bytes, segment);
  return compacted === 'malformed' ? compacted : { ...header, compacted };
}

function decodeCompactedFile(bytes: Buffer, segment: number): CompactedFile | 'malformed' {
  if (bytes.length < compactedHeaderBytes || compactedCrc(bytes) !== bytes.readUInt32BE(68)) return 'malformed';
  const file: CompactedFile = {
    nextCrc: bytes.readUInt32BE(72),
    lastCrc: bytes.readUInt32BE(76),
    next: bytes.readDoubleBE(80),
    bytes: bytes.readDoubleBE(88),
    asOf: bytes.readDoubleBE(96),
  };
  const isSound = [file.next, file.bytes, file.asOf].every(isCount);
  return isSound && file.next > segment && file.bytes >= compactedHeaderBytes ? file : 'malformed';
}
