/**
 * The stream index of one segment: for each stream, where its committed messages lie in the file. It is kept in memory until the
 * segment is full, and then written to a file of its own:
 *
 *   magic u32 | crc u32 of the directory | directory bytes u32 | directory | blocks
 *   directory: the checksums of the segment's bounds | each block: first stream id, bytes, crc
 *   block: each stream, sorted by id: id | previous tail | number of entries | the entries
 *
 * Like a summary, that file is only a cache. A lookup reads its directory and one block. Each chunk of the
 * archive ends with such an index too.
 */

import { crc32 } from 'node:zlib';
import type { Lamport } from '../../protocol/epoch.ts';
import { type Batch, maxBatchBytes } from '../../protocol/formats/batch.ts';
import { ByteReader, ByteWriter, readList } from '../../protocol/formats/bytes.ts';
import { NumberMap } from '../collections/numberMap.ts';
import { isBulkOperation } from '../schema/bulkOperations.ts';
import { releaseWrites } from '../schema/loggedWrites.ts';
import { readNumber, type StreamId } from '../schema/rows.ts';
import { readableWritesOf } from './readableWrites.ts';

/** Two checksums that tie an index to the file that it describes. */
export interface IndexBounds {
  readonly header: number;
  readonly next: number;
}

/** Where one write's operation and messages for one stream are. */
export interface Entry {
  /** The offset of the last of these messages. */
  readonly tail: Lamport;
  readonly fileOffset: number;
  readonly bytes: number;
  readonly crc: number;
}
const numbersInEntry = 4;
/** A stream's id and previous tail, and space for two entries. Most jobs have no more. An unused entry has the tail 0. */
const numbersInFirst = 2 + 2 * numbersInEntry;

export interface StreamEntries {
  /** The offset of the stream's last message before this segment, or 0 if it has none. */
  readonly previous: Lamport;
  /** The entries as plain numbers, which take a third of the memory of objects. */
  readonly numbers: number[];
}
export const countOf = ({ numbers }: StreamEntries): number => numbers.length / numbersInEntry;
export function entryAt({ numbers }: StreamEntries, i: number, segment: number): Entry & { readonly segment: number } {
  const field = (n: number): number => numbers[i * numbersInEntry + n] ?? 0;
  return { tail: field(0), fileOffset: field(1), bytes: field(2), crc: field(3), segment };
}
/** The position of the first entry that has a message after `offset`. */
export function positionAfter(entries: StreamEntries, offset: Lamport): number {
  let [low, high] = [0, countOf(entries)];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((entries.numbers[middle * numbersInEntry] as Lamport) > offset) high = middle;
    else low = middle + 1;
  }
  return low;
}

const magic = 0xd15c_1d01;
export const indexHeaderBytes = 12;
const blockBytes = 16 * 1024;

export class SegmentIndex {
  /** The first entries of each stream, outside the heap. A segment may have some hundred thousand streams. */
  #firsts = new Float64Array(16 * numbersInFirst);
  #streams = 0;
  readonly #placeOfFirst = new NumberMap();
  /** Only a stream with more entries gets an object. */
  readonly #longer = new Map<StreamId, StreamEntries>();
  /** The Lamport time of the segment's first `streams` batch or compacted one, or 0 if it has none. */
  from: Lamport = 0;

  /** Adds the next committed batch, whose first byte is at `fileOffset`. */
  add(batch: Batch, fileOffset: number): void {
    this.from ||= batch.baseLamport;
    const writes = readableWritesOf(batch);
    releaseWrites(batch);
    const { buffer, byteOffset } = batch.bytes;
    for (const { storedSteps, contentsAt, firstAt } of writes) {
      const from = new ByteReader(batch.bytes, contentsAt);
      let at = firstAt;
      const skip = (contents: number): void => {
        for (let left = contents; left > 0; left--) from.skip(from.varint());
        at += contents;
      };
      /** Lists the next head, with its messages, as an entry of this stream. */
      const list = (id: StreamId, previous: Lamport, messages: number): void => {
        const begin = from.at;
        skip(1 + messages);
        const bytes = from.at - begin;
        const crc = crc32(new Uint8Array(buffer, byteOffset + begin, bytes));
        this.#addEntry(id, previous, { tail: at - 1, fileOffset: fileOffset + begin, bytes, crc });
      };
      for (const { head, messages } of storedSteps) {
        if (head.kind === 'addSlots') for (let left = head.keys.length; left > 0; left--) list(at, 0, 1);
        else if (head.kind === 'endSlots') for (const id of head.ids) list(id, id + 1, 1);
        else if (messages.length === 0 || isBulkOperation(head)) skip(1 + messages.length);
        else if (head.kind === 'append') list(head.id, head.earlier > 0 ? head.previous : 0, messages.length);
        else list(at, 0, messages.length);
      }
    }
  }
  #addEntry(id: StreamId, previous: Lamport, { tail, fileOffset, bytes, crc }: Entry): void {
    const known = this.#placeOfFirst.get(id);
    if (known !== undefined && this.#firsts[known + 2 + numbersInEntry] !== 0) {
      const entries = this.find(id) as StreamEntries;
      if (countOf(entries) === 2) this.#longer.set(id, entries);
      return void entries.numbers.push(tail, fileOffset, bytes, crc);
    }
    const at = known === undefined ? this.#addStream(id, previous) + 2 : known + 2 + numbersInEntry;
    const firsts = this.#firsts;
    firsts[at] = tail;
    firsts[at + 1] = fileOffset;
    firsts[at + 2] = bytes;
    firsts[at + 3] = crc;
  }
  #addStream(id: StreamId, previous: Lamport): number {
    const at = numbersInFirst * this.#streams++;
    if (at === this.#firsts.length) {
      const grown = new Float64Array(2 * at);
      grown.set(this.#firsts);
      this.#firsts = grown;
    }
    this.#firsts[at] = id;
    this.#firsts[at + 1] = previous;
    this.#placeOfFirst.set(id, at);
    return at;
  }

  find(id: StreamId): StreamEntries | undefined {
    const longer = this.#longer.get(id);
    const at = longer ? undefined : this.#placeOfFirst.get(id);
    if (at === undefined) return longer;
    const field = (n: number): number => this.#firsts[at + n] as number;
    const numbers = [field(2), field(3), field(4), field(5)];
    if (field(6) !== 0) numbers.push(field(6), field(7), field(8), field(9));
    return { previous: field(1), numbers };
  }

  encode(bounds: IndexBounds): Buffer {
    for (const steps = this.encodeInSteps(bounds); ;) {
      const step = steps.next();
      if (step.done) return step.value;
    }
  }

  /** Encoding a large index at once would keep a node silent for long enough to cause an election. */
  *encodeInSteps(bounds: IndexBounds): Generator<void, Buffer> {
    const directory = new ByteWriter().u32(bounds.header).u32(bounds.next);
    const blocks: Buffer[] = [];
    const ids = new Float64Array(this.#streams);
    for (let i = 0; i < ids.length; i++) ids[i] = this.#firsts[i * numbersInFirst] as StreamId;
    ids.sort();
    for (let i = 0; i < ids.length;) {
      yield;
      directory.varint(ids[i] as StreamId);
      const block = new ByteWriter(blockBytes + 64);
      for (; i < ids.length && block.length < blockBytes; i++) {
        const id = ids[i] as StreamId;
        const { previous, numbers } = this.find(id) as StreamEntries;
        block.varint(id).varint(previous).varint(numbers.length);
        for (const number of numbers) block.varint(number);
      }
      blocks.push(block.finish());
      directory.varint(block.length).u32(crc32(blocks.at(-1) as Buffer));
    }
    const body = directory.finish();
    return Buffer.concat([new ByteWriter().u32(magic).u32(crc32(body)).u32(body.length).finish(), body, ...blocks]);
  }
}

export interface Block {
  readonly firstId: StreamId;
  readonly fileOffset: number;
  readonly bytes: number;
  readonly crc: number;
}

/** Where the directory ends, given the start of an index file. Returns 0 if the bytes are not an index. */
export const directoryEndOf = (start: Buffer): number =>
  start.length >= indexHeaderBytes && start.readUInt32BE(0) === magic ? indexHeaderBytes + start.readUInt32BE(8) : 0;

export function decodeDirectory(start: Buffer, bounds: IndexBounds): Block[] | 'malformed' {
  let fileOffset = directoryEndOf(start);
  const body = start.subarray(indexHeaderBytes, fileOffset);
  if (fileOffset === 0 || crc32(body) !== start.readUInt32BE(4)) return 'malformed';
  const from = new ByteReader(body);
  if (from.u32() !== bounds.header || from.u32() !== bounds.next) return 'malformed';
  const blocks: Block[] = [];
  while (from.left > 0) {
    const block = { firstId: from.varint(), fileOffset, bytes: from.varint(), crc: from.u32() };
    if (block.bytes === 0) from.fail();
    blocks.push(block);
    fileOffset += block.bytes;
  }
  return from.done ? blocks : 'malformed';
}

/** Readers compute the size of a read from these numbers, so the entries must be in order, and none larger than a batch. */
function areSound(numbers: readonly number[]): boolean {
  for (let [i, lastTail, lastEnd] = [0, 0, 0]; i < numbers.length; i += numbersInEntry) {
    const tail = numbers[i] as Lamport;
    const fileOffset = numbers[i + 1] as number;
    const bytes = numbers[i + 2] as number;
    if (tail <= lastTail || fileOffset < lastEnd || bytes === 0 || bytes > maxBatchBytes) return false;
    lastTail = tail;
    lastEnd = fileOffset + bytes;
  }
  return numbers.length > 0 && numbers.length % numbersInEntry === 0;
}

/** A block whose checksum has been verified, with the place of each stream in it. */
export interface DecodedBlock {
  readonly bytes: Buffer;
  readonly places: ReadonlyMap<StreamId, number>;
  /** The long streams that have been looked up. Replays and sequences read those one message at a time. */
  readonly long: Map<StreamId, StreamEntries>;
}
const minEntriesOfLongStream = 100;

export function decodeBlock(bytes: Buffer, { crc }: Block): DecodedBlock | 'malformed' {
  if (crc32(bytes) !== crc) return 'malformed';
  const from = new ByteReader(bytes);
  const places = new Map<StreamId, number>();
  while (from.left > 0) {
    places.set(from.varint(), from.at);
    from.varint();
    const length = from.varint();
    if (length > from.left) return 'malformed';
    for (let left = length; left > 0; left--) from.varint();
  }
  return from.done ? { bytes, places, long: new Map() } : 'malformed';
}

export function findInBlock(block: DecodedBlock | 'malformed', id: StreamId): StreamEntries | undefined | 'malformed' {
  if (block === 'malformed') return block;
  const known = block.long.get(id);
  if (known) return known;
  const at = block.places.get(id);
  if (at === undefined) return undefined;
  const from = new ByteReader(block.bytes, at);
  const previous = from.varint();
  const numbers = readList(from, readNumber);
  if (!areSound(numbers)) return 'malformed';
  const entries = { previous, numbers };
  if (countOf(entries) >= minEntriesOfLongStream) block.long.set(id, entries);
  return entries;
}
