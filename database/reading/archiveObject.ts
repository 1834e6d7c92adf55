/**
 * The format of chunks and deltas. Segment files differ between nodes, but committed batches do not, so an object holds whole
 * batches, byte for byte. An archive that is turned on late begins with batches as its leader has compacted them.
 *
 *   magic u32 | crc u32 of the head | head bytes u32 | head | batches | stream index (only in chunks that hold streams)
 *   head: version u8 | boundary before | boundary at the end | each block: index, next id, bytes, crc | stream index bytes
 *   boundary: index | epoch | crc u32 | next id | Lamport time | seconds f64 | configuration, or nothing | in version 2, asOf
 *
 * Other numbers are varints. The batches are divided into blocks, which readers fetch and check one at a time.
 */
import { crc32 } from 'node:zlib';
import type { ChunkName } from '../../protocol/archive/names.ts';
import type { Epoch, Index, Lamport } from '../../protocol/epoch.ts';
import { type Batch, batchLengthAt, decodeBatch, maxBatchBytes } from '../../protocol/formats/batch.ts';
import { ByteReader, ByteWriter, readList, writeList } from '../../protocol/formats/bytes.ts';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
} from '../../protocol/membership/configuration.ts';
import { type IndexBounds, SegmentIndex } from './segmentIndex.ts';

/** The state of the log between two batches. The first five fields describe the earlier one. */
export interface Boundary {
  readonly index: Index;
  readonly epoch: Epoch;
  /** 0 at the start of a timeline, where the earlier batch may have been trimmed. */
  readonly crc: number;
  readonly nextId: number;
  readonly lamport: Lamport;
  /** The newest `physical_timestamp` in the timeline so far, or 0 if there is none. */
  readonly seconds: number;
  /** The configuration in force, or null if the timeline has not had one yet. */
  readonly configuration: Configuration | null;
  /** The highest `asOf` of the timeline's compacted batches so far, or 0 if it has none. */
  readonly asOf: Index;
}

/** A compacted batch may have lost its true first Lamport time (R136), which is then `startLamport`. */
export const boundaryBefore = (batch: Batch, epoch: Epoch, startLamport: Lamport = 0): Boundary => ({
  index: batch.baseIndex - 1,
  epoch,
  crc: 0,
  nextId: batch.firstId,
  lamport: ((batch.compacted && startLamport) || batch.baseLamport) - 1,
  seconds: 0,
  configuration: null,
  asOf: 0,
});

/** The newest `physical_timestamp` in the batch, or 0 if it has no writes. */
export const secondsOf = (batch: Batch): number =>
  batch.compacted
    ? batch.compacted.lastTime / 1000
    : batch.outlines().reduce((newest, { physicalSeconds }) => Math.max(newest, physicalSeconds), 0);

export const boundaryAfter = (before: Boundary, batch: Batch): Boundary => ({
  index: batch.endIndex,
  epoch: batch.epoch,
  crc: batch.crc,
  nextId: batch.nextId,
  lamport: batch.endLamport,
  seconds: Math.max(before.seconds, secondsOf(batch)),
  configuration: batch.configuration ?? before.configuration,
  asOf: Math.max(before.asOf, batch.asOf),
});

/** Whether an object that begins at `next` continues one that ends at `end`. */
export const joins = (end: Boundary, next: Boundary): boolean => end.index === next.index && end.crc === next.crc;

export const chunkAfter = (timeline: string, { index, nextId, lamport }: Boundary): ChunkName => ({
  timeline,
  firstIndex: index + 1,
  nextId,
  lamport,
});

export interface Block {
  /** The first index of its first batch, and the id that its first message has or would have. */
  readonly firstIndex: Index;
  readonly nextId: number;
  /** Counted from the start of the object. */
  readonly offset: number;
  readonly bytes: number;
  readonly crc: number;
}

export interface Head {
  readonly before: Boundary;
  readonly end: Boundary;
  /** Never empty. The offsets in the stream index count from the first block. */
  readonly blocks: readonly Block[];
  readonly indexOffset: number;
  /** 0 if there is no stream index. */
  readonly indexBytes: number;
}

/** Ties a stream index to its chunk. */
export const indexBoundsOf = ({ before, end }: Pick<Head, 'before' | 'end'>): IndexBounds => ({
  header: before.crc,
  next: end.crc,
});

const magic = 0xd15c_a4c1;
/** Version 2 is written only in a timeline that has compacted batches. */
const versions = { first: 1, withAsOf: 2 };
const prefixBytes = 12;
/** Far above what a node writes. They bound what a corrupt or foreign object can make a reader allocate. */
const maxHeadBytes = 1024 * 1024;
const maxBlockBytes = 2 * maxBatchBytes;
const maxIndexBytes = 256 * 1024 * 1024;

// -------------------------------------------------------------------------------------------------------- writing

function writeBoundary(
  out: ByteWriter,
  { index, epoch, crc, nextId, lamport, seconds, configuration }: Boundary,
): void {
  out.varint(index).varint(epoch).u32(crc).varint(nextId).varint(lamport).f64(seconds);
  out.bytes(configuration ? encodeConfiguration(configuration) : Buffer.alloc(0));
}

/** Collects consecutive batches. The work is done as they are added, so that finishing a large chunk does not stall the node. */
export class ObjectBuilder {
  readonly before: Boundary;
  end: Boundary;
  /** The size of the batches. */
  bytes = 0;
  readonly #blockBytes: number;
  readonly #index: SegmentIndex | null;
  readonly #blocks: (Omit<Block, 'offset' | 'bytes'> & { readonly content: Buffer })[] = [];
  #open: Batch[] = [];
  #openBytes = 0;

  constructor(kind: 'chunk' | 'delta', before: Boundary, blockBytes: number) {
    this.before = before;
    this.end = before;
    this.#blockBytes = blockBytes;
    this.#index = kind === 'chunk' ? new SegmentIndex() : null;
  }

  add(batch: Batch, end = boundaryAfter(this.end, batch)): void {
    if (batch.type === 'streams' || batch.type === 'compacted') this.#index?.add(batch, this.bytes);
    this.end = end;
    this.bytes += batch.bytes.length;
    this.#open.push(batch);
    this.#openBytes += batch.bytes.length;
    if (this.#openBytes >= this.#blockBytes) this.#closeBlock();
  }

  #closeBlock(): void {
    const [first] = this.#open;
    if (!first) return;
    const content = Buffer.concat(this.#open.map(({ bytes }) => bytes));
    this.#blocks.push({ firstIndex: first.baseIndex, nextId: first.firstId, crc: crc32(content), content });
    this.#open = [];
    this.#openBytes = 0;
  }

  /** The parts of the object, in order. It must hold at least one batch. */
  finish(): Buffer[] {
    this.#closeBlock();
    const index = this.#index?.from ? this.#index.encode(indexBoundsOf(this)) : Buffer.alloc(0);
    const version = this.end.asOf > 0 ? versions.withAsOf : versions.first;
    const out = new ByteWriter().u8(version);
    for (const boundary of [this.before, this.end]) {
      writeBoundary(out, boundary);
      if (version === versions.withAsOf) out.varint(boundary.asOf);
    }
    writeList(out, this.#blocks, (_, { firstIndex, nextId, crc, content }) =>
      out.varint(firstIndex).varint(nextId).varint(content.length).u32(crc),
    );
    const head = out.varint(index.length).finish();
    const prefix = new ByteWriter().u32(magic).u32(crc32(head)).u32(head.length).finish();
    return [prefix, head, ...this.#blocks.map(({ content }) => content), index];
  }
}

// -------------------------------------------------------------------------------------------------------- reading

/** Where the head ends, given the start of an object. Returns 0 if the bytes are not an archive object. */
export function headEndOf(start: Buffer): number {
  if (start.length < prefixBytes || start.readUInt32BE(0) !== magic) return 0;
  return start.readUInt32BE(8) <= maxHeadBytes ? prefixBytes + start.readUInt32BE(8) : 0;
}

function readBoundary(from: ByteReader, version: number): Boundary {
  const [index, epoch, crc] = [from.varint(), from.varint(), from.u32()];
  const [nextId, lamport, seconds, bytes] = [from.varint(), from.varint(), from.finite(), from.bytes()];
  const read = bytes.length > 0 ? decodeConfiguration(bytes) : null;
  if (read === 'malformed') from.fail();
  const asOf = version === versions.withAsOf ? from.varint() : 0;
  return { index, epoch, crc, nextId, lamport, seconds, configuration: read === 'malformed' ? null : read, asOf };
}

/** 'unsupported' means that a newer release wrote the object. */
export function decodeHead(start: Buffer): Head | 'malformed' | 'unsupported' {
  let offset = headEndOf(start);
  const bytes = start.subarray(prefixBytes, offset);
  if (offset === 0 || offset > start.length || crc32(bytes) !== start.readUInt32BE(4)) return 'malformed';
  const from = new ByteReader(bytes);
  const version = from.u8();
  if (version !== versions.first && version !== versions.withAsOf) return from.ok ? 'unsupported' : 'malformed';
  const [before, end] = [readBoundary(from, version), readBoundary(from, version)];
  const blocks = readList(from, () => {
    const block = { firstIndex: from.varint(), nextId: from.varint(), offset, bytes: from.varint(), crc: from.u32() };
    if (block.bytes === 0 || block.bytes > maxBlockBytes) from.fail();
    offset += block.bytes;
    return block;
  });
  const indexBytes = from.varint();
  const isSound = blocks[0]?.firstIndex === before.index + 1 && end.index > before.index && indexBytes <= maxIndexBytes;
  return from.done && isSound ? { before, end, blocks, indexOffset: offset, indexBytes } : 'malformed';
}

/** The batches of block `at`, as views of `bytes`. They must lead exactly to the next block, or to the object's end. */
export function decodeBlock({ blocks, end }: Head, at: number, bytes: Buffer): Batch[] | 'malformed' {
  const block = blocks[at];
  if (bytes.length !== block?.bytes || crc32(bytes) !== block.crc) return 'malformed';
  const batches: Batch[] = [];
  let next = block.firstIndex;
  for (let offset = 0; offset < bytes.length;) {
    const batch = decodeBatch(bytes.subarray(offset, offset + batchLengthAt(bytes, offset)));
    if (batch === 'malformed' || batch.baseIndex !== next) return 'malformed';
    batches.push(batch);
    next = batch.endIndex + 1;
    offset += batch.bytes.length;
  }
  const following = blocks[at + 1];
  const leadsOn = following ? next === following.firstIndex : next === end.index + 1 && batches.at(-1)?.crc === end.crc;
  return leadsOn ? batches : 'malformed';
}
