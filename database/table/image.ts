/**
 * The encoding of an image of the committed stream table, from which a node starts instead of restoring a checkpoint (R79). It holds
 * the pages and packed jobs as they are, and all that the table has computed from them, so loading it decodes no stream.
 *
 * An image is a sequence of items, cut into blocks between any two of them. It never leaves its node and is not part of the log
 * format, so it may change in any release. Raise `imageLayout` whenever it does, or the encoding of a row or a packed job does.
 */

import { ByteReader, ByteWriter, readList, writeList } from '../../protocol/formats/bytes.ts';
import type { PageImage } from '../collections/packedMap.ts';
import { readFinishLimits, writeFinishLimits } from '../schema/finish.ts';
import { readWindow, writeWindow } from '../schema/groupLimits.ts';
import { readGroup, readPosition, writeGroup, writePosition } from '../schema/groupRows.ts';
import { lettersLayout } from '../schema/letters.ts';
import {
  producerRowLayout,
  readNumber,
  readOptional,
  readText,
  writeNumber,
  writeOptional,
  writeText,
} from '../schema/rows.ts';
import type { GroupImage } from './groups/group.ts';
import type { TenantQueueImage } from './groups/tenantQueue.ts';
import { Block, bytesPerSlot } from './packed/block.ts';
import { isWellFormed, type PackedQueueImage } from './packed/packedQueue.ts';
import type { TableImage } from './table.ts';
import { countsLayout } from './table.ts';

export const imageLayout = 6;

/** Yields each block when it is full. */
type Writing = Generator<Buffer, void>;
/** Yields when it needs the next block, which the caller passes to `next`. */
export type Reading<T> = Generator<void, T, Buffer>;

class BlockWriter {
  readonly #blockBytes: number;
  #out = new ByteWriter();

  constructor(blockBytes: number) {
    this.#blockBytes = blockBytes;
  }

  *item<T>(value: T, write: (out: ByteWriter, value: T) => void): Writing {
    if (this.#out.length >= this.#blockBytes) yield this.endBlock();
    write(this.#out, value);
  }
  *list<T>(list: readonly T[], write: (out: ByteWriter, value: T) => void): Writing {
    yield* this.item(list.length, writeNumber);
    for (const value of list) yield* this.item(value, write);
  }
  endBlock(): Buffer {
    const block = this.#out.finish();
    this.#out = new ByteWriter(Math.ceil(1.1 * block.length));
    return block;
  }
}

class BlockReader {
  #from = new ByteReader(Buffer.alloc(0));

  /** Whether every item was well formed, and the last one ended its block. */
  get done(): boolean {
    return this.#from.done;
  }
  get ok(): boolean {
    return this.#from.ok;
  }
  fail(): void {
    this.#from.fail();
  }
  *item<T>(read: (from: ByteReader) => T): Reading<T> {
    if (this.#from.done) this.#from = new ByteReader(yield);
    return read(this.#from);
  }
  *list<T>(read: (from: ByteReader) => T): Reading<T[]> {
    const list: T[] = [];
    for (let left = yield* this.item(readNumber); left > 0 && this.#from.ok; left--) list.push(yield* this.item(read));
    return list;
  }
}

/** The blocks of an image, each of about `blockBytes`. They are the same every time. */
export function* encodeImage(image: TableImage, blockBytes: number): Writing {
  const blocks = new BlockWriter(blockBytes);
  yield* blocks.item(image.counts, countsLayout.write);
  yield* blocks.list(image.streams.pages, writePage);
  yield* blocks.item(image.streams.slots.length, writeNumber);
  for (const queue of image.streams.slots) yield* encodePackedJobs(blocks, queue);
  yield* blocks.list(image.timers.all, writePage);
  yield* blocks.list(image.timers.queue, writePage);
  yield* blocks.item(image.timers.schedules, writeNumber);
  yield* blocks.list(image.jobs.counts, (out, [queue, counts]) => writeList(out.text(queue), counts, writeNumber));
  yield* blocks.list(image.jobs.index, writePage);
  yield* blocks.list(image.forks, writePair);
  yield* blocks.list(image.producers, (out, [id, rows]) => writeList(out.varint(id), rows, producerRowLayout.write));
  yield* blocks.item(image.groups.length, writeNumber);
  for (const group of image.groups) yield* encodeGroup(blocks, group);
  yield blocks.endBlock();
}

export function* decodeImage(): Reading<TableImage | 'malformed'> {
  const blocks = new BlockReader();
  const counts = yield* blocks.item(countsLayout.read);
  const pages = yield* blocks.list(readPage);
  const streams = { pages, slots: yield* decodePackedJobs(blocks) };
  const all = yield* blocks.list(readPage);
  const queue = yield* blocks.list(readPage);
  const schedules = yield* blocks.item(readNumber);
  const jobs = {
    counts: yield* blocks.list((from) => [readText(from), readList(from, readNumber)] as const),
    index: yield* blocks.list(readPage),
  };
  const forks = yield* blocks.list(readPair);
  const producers = yield* blocks.list((from) => [from.varint(), readList(from, producerRowLayout.read)] as const);
  const groups: GroupImage[] = [];
  for (let left = yield* blocks.item(readNumber); left > 0; left--) groups.push(yield* decodeGroup(blocks));
  return blocks.done
    ? { counts, streams, timers: { all, queue, schedules }, jobs, forks, producers, groups }
    : 'malformed';
}

function* encodePackedJobs(blocks: BlockWriter, queue: PackedQueueImage): Writing {
  yield* blocks.item(queue.prefix, writeText);
  yield* blocks.list(queue.running, writePosition);
  yield* blocks.list(queue.blocks, writeBlock);
}
function* decodePackedJobs(blocks: BlockReader): Reading<PackedQueueImage[]> {
  const queues: PackedQueueImage[] = [];
  for (let left = yield* blocks.item(readNumber); left > 0 && blocks.ok; left--) {
    const queue = {
      prefix: yield* blocks.item(readText),
      running: yield* blocks.list(readPosition),
      blocks: yield* blocks.list(readBlock),
    };
    if (!isWellFormed(queue)) blocks.fail();
    queues.push(queue);
  }
  return queues;
}

function* encodeGroup(blocks: BlockWriter, group: GroupImage): Writing {
  yield* blocks.item(group.row, writeGroup);
  yield* blocks.item(group, (out) => out.bool(group.isFromNow).varint(group.ownLag).varint(group.untracked));
  yield* blocks.item({ ...group.letters, group: group.row.id }, lettersLayout.write);
  yield* blocks.list(group.held, writePosition);
  yield* blocks.list(group.tracked, writeNumber);
  yield* blocks.list(group.lags, writeNumber);
  yield* blocks.item(group, (out) => writeOptional(out, group.unswept, writeText));
  yield* blocks.list(group.readyTimes, writePair);
  yield* blocks.list(group.windows, writeWindow);
  yield* blocks.list(group.ready.tenants, (out, [name, lag]) => void out.text(name).varint(lag));
  yield* blocks.item(group.ready.lanes.length, writeNumber);
  for (const queue of group.ready.lanes) {
    yield* blocks.item(queue, (out) => out.text(queue.tenant).u8(queue.priority));
    yield* blocks.list(queue.givenBack, writePair);
    for (const list of [queue.retries, queue.others, queue.backlog.streams, queue.backlog.since])
      yield* blocks.list(list, writeNumber);
  }
}
function* decodeGroup(blocks: BlockReader): Reading<GroupImage> {
  return {
    row: yield* blocks.item(readGroup),
    ...(yield* blocks.item((from) => ({ isFromNow: from.bool(), ownLag: from.varint(), untracked: from.varint() }))),
    letters: yield* blocks.item(lettersLayout.read),
    held: yield* blocks.list(readPosition),
    tracked: yield* blocks.list(readNumber),
    lags: yield* blocks.list(readNumber),
    unswept: yield* blocks.item((from) => readOptional(from, readText)),
    readyTimes: yield* blocks.list(readPair),
    windows: yield* blocks.list(readWindow),
    ready: {
      tenants: yield* blocks.list((from) => [readText(from), from.varint()] as const),
      lanes: yield* decodeTenantQueues(blocks),
    },
  };
}
function* decodeTenantQueues(blocks: BlockReader): Reading<TenantQueueImage[]> {
  const queues: TenantQueueImage[] = [];
  for (let left = yield* blocks.item(readNumber); left > 0 && blocks.ok; left--)
    queues.push({
      ...(yield* blocks.item((from) => ({ tenant: readText(from), priority: from.u8() }))),
      givenBack: yield* blocks.list(readPair),
      retries: yield* blocks.list(readNumber),
      others: yield* blocks.list(readNumber),
      backlog: { streams: yield* blocks.list(readNumber), since: yield* blocks.list(readNumber) },
    });
  return queues;
}

/** Only the bytes in use are written. The rest of a page's buffer may hold rows that have been deleted (R78). */
function writePage(out: ByteWriter, { size, starts, sums, bytes }: PageImage): void {
  out.varint(size);
  for (let i = 0; i < size; i++) out.varint((starts[i + 1] as number) - (starts[i] as number));
  writeList(out, sums, writeNumber);
  out.raw(bytes.subarray(0, starts[size]));
}
/** A page gets a buffer of its own, because a view would keep the whole block in memory. */
function readPage(from: ByteReader): PageImage {
  const starts = [0];
  for (let left = from.varint(); left > 0 && from.ok; left--) starts.push((starts.at(-1) as number) + from.varint());
  const sums = readList(from, readNumber);
  const used = from.raw(starts.at(-1) as number);
  const bytes = Buffer.allocUnsafeSlow(used.length);
  used.copy(bytes);
  return { size: starts.length - 1, starts, sums, bytes };
}

function writeBlock(out: ByteWriter, block: Block): void {
  const { columns, keys, keep } = block.image();
  writeOptional(out.bytes(columns).bytes(keys), keep ?? null, writeFinishLimits);
}
function readBlock(from: ByteReader): Block {
  const columns = from.bytes();
  if (columns.length === 0 || columns.length % bytesPerSlot > 0) from.fail();
  const keys = from.bytes();
  const keep = readOptional(from, readFinishLimits) ?? undefined;
  return from.ok ? Block.of({ columns, keys, keep }) : new Block(0, 0);
}

type Pair = readonly [number, number];
const writePair = (out: ByteWriter, [first, second]: Pair): void => void out.varint(first).varint(second);
const readPair = (from: ByteReader): Pair => [from.varint(), from.varint()];
