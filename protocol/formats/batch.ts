/**
 * A batch holds entries that were appended together. It is the unit of encoding, disk frames, APPEND, DATA, truncation, match
 * and commit (PROTOCOL §2). It is never split, and its bytes are the same on every node, unless it has been compacted.
 *
 *   length u32 | crc u32 | version u8 | type u8 | flags u16 | epoch f64 | baseIndex f64 | baseLamport f64 | firstId f64
 *   | count u32 | writes u32 | then each write (write.ts); in a `config` entry, the configuration;
 *   in a `keys` entry, a key checkpoint (keyedWrites.ts); in a `compacted` batch, its body (compactedBatch.ts)
 *
 * `crc` is CRC-32 (IEEE 802.3) over everything after it. A batch holds the writes of many clients. A write holds the
 * messages of one request, with the tag (origin, boot, n) of the send that brought it (R10a). Message i of a batch has
 * index baseIndex + i, Lamport time baseLamport + i and id firstId + i.
 *
 * - A batch is immutable. `decodeBatch` accepts exactly what `encodeBatch` produces.
 * - `version` is the lowest log format that can express the batch, so a node must know that format to read it
 *   (encodingVersions.ts). But a `streams` batch has the agreed format as its version, whichever fields its operations use.
 * - The writes of a `streams` batch hold operations on named streams (database/schema/operations.ts). They take no message ids.
 * - A `compacted` batch stands for several of those. It has no writes, and its entries' Lamport times may have gaps.
 */

import { crc32 } from 'node:zlib';
import { keepWrites, LoggedWrite, loggedWriteOf, loggedWriteOfStep } from '../../database/schema/loggedWrites.ts';
import { isWellPacked } from '../../database/schema/packing.ts';
import { type CheckpointEntry, encodeCheckpointEntry, hasRuns, readCheckpointEntry } from '../dedup/keyedWrites.ts';
import type { KeyFloors, KeyRecord } from '../dedup/keyPolicy.ts';
import type { Keys } from '../dedup/keys.ts';
import type { Epoch, Index, Lamport, Position } from '../epoch.ts';
import { Configuration, decodeConfiguration, encodeConfiguration } from '../membership/configuration.ts';
import { ByteReader, owned } from './bytes.ts';
import { CompactedBody, type CompactedFacts, CompactedWriter, placeOfRecord } from './compactedBatch.ts';
import {
  compactionVersion,
  configurationVersion,
  extentVersion,
  plainVersion,
  runsVersion,
  streamsVersion,
} from './encodingVersions.ts';
import { floorFormat, newestFormat } from './logFormats.ts';
import { type EncodedWrite, type Outline, readWrite, skimWrite, type Write } from './write.ts';

function versionOf(content: Configuration | CheckpointEntry): number {
  if (content instanceof Configuration && content.hasTableOrArchive) return streamsVersion;
  if (content instanceof Configuration) return content.hasExtent ? extentVersion : configurationVersion;
  return hasRuns(content) ? runsVersion : extentVersion;
}
export const batchHeaderBytes = 52;
/** A client request is at most 4 MiB. This leaves space for one such request plus the writes that arrived with it. */
export const maxBatchBytes = 8 * 1024 * 1024;

const batchTypes = ['data', 'barrier', 'config', 'keys', 'streams', 'compacted'] as const;
export type BatchType = (typeof batchTypes)[number];

/** Flag: at least one write has a key or a run of keys. */
const batchHasKeys = 1;

export interface BatchHeader {
  readonly epoch: Epoch;
  readonly type: BatchType;
  readonly baseIndex: Index;
  readonly baseLamport: Lamport;
  /** The id of the first message. In a barrier (no-op entry), the id that the next message will get. */
  readonly firstId: number;
  /** The number of entries, at least 1. A barrier is one entry and holds no message. */
  readonly count: number;
}

export class Batch implements BatchHeader {
  readonly bytes: Buffer;
  readonly epoch: Epoch;
  readonly type: BatchType;
  readonly baseIndex: Index;
  readonly baseLamport: Lamport;
  readonly firstId: number;
  readonly count: number;
  readonly writeCount: number;
  /** Whether one of its writes has a key. A compacted batch has `keyRecords` instead. */
  readonly hasKeys: boolean;
  /** The body of a compacted batch, or null for other types. */
  readonly compacted: CompactedBody | null;

  /** Internal to this module. Use `encodeBatch` or `decodeBatch` to create a batch. */
  constructor(bytes: Buffer) {
    this.bytes = bytes;
    this.type = batchTypes[bytes[9] as number] ?? 'data';
    this.hasKeys = (bytes.readUInt16BE(10) & batchHasKeys) !== 0;
    this.epoch = bytes.readDoubleBE(12);
    this.baseIndex = bytes.readDoubleBE(20);
    this.baseLamport = bytes.readDoubleBE(28);
    this.firstId = bytes.readDoubleBE(36);
    this.count = bytes.readUInt32BE(44);
    this.writeCount = bytes.readUInt32BE(48);
    this.compacted = this.type === 'compacted' ? new CompactedBody(this, bytes.subarray(batchHeaderBytes)) : null;
  }

  get version(): number {
    return this.bytes[8] as number;
  }
  /** The log format that a node must know to continue the log after this batch (R41). */
  get format(): number {
    return this.type === 'config'
      ? Math.max(this.version, this.configuration?.format ?? configurationVersion)
      : this.version;
  }
  /** Null also for an empty `config` entry, with which a log leaves its first format (R40). */
  get configuration(): Configuration | null {
    if (this.type !== 'config' || this.version < configurationVersion) return null;
    const read = decodeConfiguration(this.bytes.subarray(batchHeaderBytes));
    return read === 'malformed' ? null : read;
  }
  /** The key checkpoint in a `keys` entry, or null for other types. Decodes on every call. */
  get told(): CheckpointEntry | null {
    if (this.type !== 'keys') return null;
    const reader = new ByteReader(this.bytes, batchHeaderBytes);
    const told = readCheckpointEntry(reader);
    return reader.done ? told : null;
  }
  /** A batch that was read from a file is a view of a large block. Keep this one instead, which does not hold that block in memory. */
  copy(): Batch {
    return new Batch(owned(this.bytes));
  }
  get crc(): number {
    return this.bytes.readUInt32BE(4);
  }
  get endIndex(): Index {
    return this.baseIndex + this.count - 1;
  }
  get endLamport(): Lamport {
    return this.compacted ? this.compacted.endLamport : this.baseLamport + this.count - 1;
  }
  /** The commit index of the table that has judged a compacted batch, or 0 for other types. */
  get asOf(): Index {
    return this.compacted?.asOf ?? 0;
  }
  /** A compacted batch may lack the keys below these floors (R138). */
  get keyFloors(): KeyFloors | null {
    return this.compacted?.keyFloors ?? null;
  }
  /** The keys of the batches that a compacted batch stands for. Decodes on every call. */
  get keyRecords(): readonly KeyRecord[] {
    return this.compacted?.keyRecords ?? [];
  }
  get end(): Position {
    return { epoch: this.epoch, index: this.endIndex };
  }
  /** The number of messages, and thus of ids that the batch uses. */
  get messageCount(): number {
    return this.type === 'data' ? this.count : 0;
  }
  get nextId(): number {
    return this.firstId + this.messageCount;
  }

  /** The writes in order, each with the id of its first message. Decodes on every call. */
  *writes(): Generator<{ readonly write: Write; readonly firstId: number; readonly firstLamport: Lamport }> {
    const reader = new ByteReader(this.bytes, batchHeaderBytes);
    let offset = 0;
    for (let i = 0; i < this.writeCount; i++) {
      const write = readWrite(reader);
      yield {
        write,
        firstId: this.firstId + (this.type === 'data' ? offset : 0),
        firstLamport: this.baseLamport + offset,
      };
      offset += write.contents.length;
    }
  }

  /** The writes in order, without decoding their messages. */
  outlines(): readonly Outline[] {
    const reader = new ByteReader(this.bytes, batchHeaderBytes);
    const outlines: Outline[] = [];
    for (let i = 0; i < this.writeCount; i++) outlines.push(skimWrite(reader));
    return outlines;
  }

  /** The keys of its writes, in order. */
  keys(): readonly Keys[] {
    const keys: Keys[] = [];
    if (!this.hasKeys) return keys;
    for (const { keyAt, run } of this.outlines()) {
      if (run) keys.push(run);
      else if (keyAt > 0) keys.push(new ByteReader(this.bytes, keyAt).text());
    }
    return keys;
  }
}

/** Encodes a batch, which happens only once in its life. `writes` is empty for a barrier. */
export function encodeBatch(
  header: BatchHeader,
  writes: readonly EncodedWrite[],
  content: Configuration | CheckpointEntry | null = null,
  agreedFormat = floorFormat,
): Batch {
  const tail =
    content && (content instanceof Configuration ? encodeConfiguration(content) : encodeCheckpointEntry(content));
  let length = batchHeaderBytes + (tail?.length ?? 0);
  let keys = 0;
  let version = content ? versionOf(content) : header.type === 'streams' ? agreedFormat : plainVersion;
  for (const write of writes) {
    length += write.bytes.length;
    if (write.key || write.run) keys = batchHasKeys;
    if (write.run) version = runsVersion;
  }
  const bytes = beginBatch(length, version, keys, header, writes.length);
  let at = batchHeaderBytes;
  for (const write of writes) {
    bytes.set(write.bytes, at);
    at += write.bytes.length;
  }
  if (tail) bytes.set(tail, at);
  const batch = finishBatch(bytes);
  if (header.type === 'streams') keepDecided(batch, writes);
  return batch;
}

function beginBatch(length: number, version: number, flags: number, header: BatchHeader, writeCount: number): Buffer {
  const bytes = Buffer.allocUnsafeSlow(length); // The caches keep a batch, so it must not be a part of Node's shared block.
  bytes.writeUInt32BE(length, 0);
  bytes[8] = version;
  bytes[9] = batchTypes.indexOf(header.type);
  bytes.writeUInt16BE(flags, 10);
  bytes.writeDoubleBE(header.epoch, 12);
  bytes.writeDoubleBE(header.baseIndex, 20);
  bytes.writeDoubleBE(header.baseLamport, 28);
  bytes.writeDoubleBE(header.firstId, 36);
  bytes.writeUInt32BE(header.count, 44);
  bytes.writeUInt32BE(writeCount, 48);
  return bytes;
}
function finishBatch(bytes: Buffer): Batch {
  bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
  return new Batch(bytes);
}

/** Without a writer, the batch holds nothing. */
export function encodeCompactedBatch(
  header: Omit<BatchHeader, 'type'>,
  facts: CompactedFacts,
  writer = new CompactedWriter(header),
): Batch {
  const body = writer.finish(facts);
  const bytes = beginBatch(batchHeaderBytes + body.length, compactionVersion, 0, { ...header, type: 'compacted' }, 0);
  bytes.set(body, batchHeaderBytes);
  return finishBatch(bytes);
}

/**
 * The part of a compacted batch after `index`, which must be the end of one of the batches that it stands for (R136). If the batch
 * begins after that index, it is returned as it is.
 *
 * Nothing says when a dead entry was written. So the new batch gets the latest Lamport time at which it can have begun. Its wall
 * time is the earliest, which tells a search by time that all steps before it are no newer (R146).
 */
export function compactedAfter(batch: Batch, index: Index): Batch {
  const { epoch, firstId, endIndex, compacted } = batch;
  if (index < batch.baseIndex) return batch;
  if (!compacted || index >= endIndex) throw new RangeError(`batch ${batch.baseIndex} cannot be split after ${index}`);
  const { endLamport, asOf, lastTime, keyFloors } = compacted;
  const steps = compacted.steps.filter((step) => step.index + step.count - 1 > index);
  const records = compacted.keyRecords.filter((record) => record.endIndex > index);
  const baseIndex = index + 1;
  const known = [{ index: endIndex, at: endLamport }, ...steps.slice(0, 1), ...records.slice(0, 1).map(placeOfRecord)];
  const baseLamport = Math.min(...known.map((place) => place.at - (place.index - baseIndex)));
  const header = { epoch, baseIndex, baseLamport, firstId, count: endIndex - index };
  const writer = new CompactedWriter(header);
  for (const step of steps) writer.addStep(step);
  for (const record of records) writer.addKeyRecord(record);
  const firstTime = compacted.steps.findLast((step) => step.index <= index)?.time || compacted.firstTime;
  return encodeCompactedBatch(header, { endLamport, asOf, firstTime, lastTime, keyFloors }, writer);
}

/** The entries of a compacted batch up to this index, where an original batch ended at the Lamport time `endLamport`. */
export function compactedUpTo(batch: Batch, index: Index, endLamport: Lamport): Batch {
  const { epoch, baseIndex, baseLamport, firstId, compacted } = batch;
  if (index >= batch.endIndex) return batch;
  if (!compacted) throw new RangeError(`batch ${baseIndex} cannot be split after ${index}`);
  const header = { epoch, baseIndex, baseLamport, firstId, count: index - baseIndex + 1 };
  const writer = new CompactedWriter(header);
  for (const step of compacted.steps) if (step.index <= index) writer.addStep(step);
  for (const record of compacted.keyRecords) if (record.endIndex <= index) writer.addKeyRecord(record);
  const { asOf, firstTime, lastTime, keyFloors } = compacted;
  return encodeCompactedBatch(header, { endLamport, asOf, firstTime, lastTime, keyFloors }, writer);
}

/** The same batch for a log whose ids have stopped earlier (R155). It must hold no plain messages. */
export function withFirstId(batch: Batch, firstId: number): Batch {
  const bytes = Buffer.from(batch.bytes);
  bytes.writeDoubleBE(firstId, 36);
  return finishBatch(bytes);
}

/** Spares the leader from decoding what it has just encoded. */
function keepDecided(batch: Batch, writes: readonly EncodedWrite[]): void {
  const logged: LoggedWrite[] = [];
  let firstAt = batch.baseLamport;
  let offset = batchHeaderBytes;
  for (const { bytes, tag, count, decided } of writes) {
    if (!decided) return;
    logged.push(new LoggedWrite(tag, firstAt, offset + decided.contentsAt, decided));
    firstAt += count;
    offset += bytes.length;
  }
  keepWrites(batch, logged);
}

/** The first id that `batch` must have if the previous batch ended at `nextId`. A configuration may skip ids (R42). */
export const expectedFirstId = (nextId: number, batch: Batch): number =>
  batch.type === 'config' ? (batch.configuration?.nextIdFrom(nextId) ?? nextId) : nextId;

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

/** The length in the batch header at `at`, or 0 if no batch can start there. */
export function batchLengthAt(bytes: Buffer, at: number): number {
  if (bytes.length - at < batchHeaderBytes) return 0;
  const length = bytes.readUInt32BE(at);
  return length >= batchHeaderBytes && length <= maxBatchBytes ? length : 0;
}

/**
 * Decodes a batch from a disk or a peer, checking its length, checksum, version and header fields. With `deep` it also checks
 * every write. Batches from peers and the archive need that; batches on disk were checked when they arrived. A batch `forLog`
 * is about to enter this node's log, so its stream writes are kept as they were decoded.
 */
export function decodeBatch(bytes: Buffer, deep = true, forLog = false): Batch | 'malformed' {
  if (bytes.length === 0 || batchLengthAt(bytes, 0) !== bytes.length) return 'malformed';
  if (crc32(bytes.subarray(8)) !== bytes.readUInt32BE(4)) return 'malformed';
  const version = bytes[8] as number;
  if (version < 1 || version > newestFormat || (bytes[9] as number) >= batchTypes.length) return 'malformed';
  const batch = new Batch(bytes);
  if (!isCount(batch.epoch) || !isCount(batch.baseIndex) || !isCount(batch.baseLamport)) return 'malformed';
  if (!isCount(batch.firstId) || batch.count < 1 || batch.epoch < 1 || batch.baseIndex < 1) return 'malformed';
  const isOne = batch.count === 1 && batch.writeCount === 0 && !batch.hasKeys;
  const saysRuns = version === runsVersion && batch.type === 'data' && batch.hasKeys;
  if (batch.compacted) {
    const hasValidHeader = version >= compactionVersion && batch.writeCount === 0 && bytes.readUInt16BE(10) === 0;
    const isValid = hasValidHeader && batch.compacted.hasValidFacts && (!deep || hasValidBody(batch, batch.compacted));
    return isValid ? batch : 'malformed';
  }
  if (batch.type === 'streams') {
    if (version < streamsVersion) return 'malformed';
    if (!deep) return batch;
    const writes = checkedStreamWrites(batch);
    if (writes !== 'malformed' && forLog) keepWrites(batch, writes);
    return writes === 'malformed' ? writes : batch;
  }
  if (version >= configurationVersion && !saysRuns) {
    const content = isOne ? (batch.configuration ?? batch.told) : null;
    return content && versionOf(content) === version ? batch : 'malformed';
  }
  if (batch.type !== 'data' && !(isOne && bytes.length === batchHeaderBytes)) return 'malformed';
  return !deep || batch.type !== 'data' || hasValidWrites(batch, saysRuns) ? batch : 'malformed';
}

function checkedStreamWrites({ bytes, writeCount, baseLamport, count }: Batch): LoggedWrite[] | 'malformed' {
  const reader = new ByteReader(bytes, batchHeaderBytes);
  const writes: LoggedWrite[] = [];
  let entries = 0;
  let flags = 0;
  while (writes.length < writeCount) {
    const write = readWrite(reader);
    const logged = reader.ok && !write.run ? loggedWriteOf(bytes, write, baseLamport + entries) : 'malformed';
    if (logged === 'malformed') return logged;
    for (const { head } of logged.storedSteps)
      if (head.kind === 'checkpoint' && !isWellPacked(head.packed)) return 'malformed';
    if (write.key) flags = batchHasKeys;
    entries += write.contents.length;
    writes.push(logged);
  }
  return reader.done && entries === count && flags === bytes.readUInt16BE(10) ? writes : 'malformed';
}

const hasValidBody = ({ bytes }: Batch, body: CompactedBody): boolean =>
  body.isWellFormed && body.steps.every((step) => loggedWriteOfStep(bytes, step) !== 'malformed');

function hasValidWrites(batch: Batch, saysRuns: boolean): boolean {
  const { bytes } = batch;
  const reader = new ByteReader(bytes, batchHeaderBytes);
  let count = 0;
  let flags = 0;
  let holdsRuns = false;
  for (let i = 0; i < batch.writeCount && reader.ok; i++) {
    const write = skimWrite(reader);
    count += write.count;
    if (write.keyAt > 0 || write.run) flags = batchHasKeys;
    if (write.run) holdsRuns = true;
  }
  return holdsRuns === saysRuns && reader.done && count === batch.count && flags === bytes.readUInt16BE(10);
}
