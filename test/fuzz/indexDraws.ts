/** Generates a log of appends in several parts, which become segments or chunks, and forges their stream indexes. */
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import type { StreamRange } from '../../database/reading/reading.ts';
import { type Block, decodeDirectory, directoryEndOf, indexHeaderBytes } from '../../database/reading/segmentIndex.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { ByteWriter } from '../../protocol/formats/bytes.ts';
import { type Damage, damaged, part, record, someDamages } from './property.ts';
import { streamsBatch } from './streamDraws.ts';

export interface Stream {
  readonly id: number;
  readonly chunks: StreamChunk[];
  tail: number;
  count: number;
}
export interface History {
  readonly parts: readonly (readonly Batch[])[];
  readonly streams: readonly Stream[];
}

/** An append names a stream and a number of messages. Each message is its own offset, padded so that damage often hits one. */
export function historyOf(plan: readonly (readonly (readonly [number, number])[])[][]): History {
  const streams = new Map<number, Stream>();
  let at = 1;
  const append = ([name, length]: readonly [number, number]) => {
    const stream = streams.get(name) ?? { id: at, chunks: [], tail: at, count: 0 };
    const messages = Array.from({ length }, (_, i) => Buffer.from(`${at + 1 + i}`.padStart(20)));
    const before = { previous: stream.tail, earlier: stream.count };
    stream.chunks.push({ at, ...before, messages, time: at, due: undefined });
    streams.set(name, Object.assign(stream, { tail: at + length, count: stream.count + length }));
    at += 1 + length;
    const unset = { settings: null, close: false, producer: null, seq: null, timers: [], usedAt: 0, keeps: false };
    const plain = { ...unset, time: at - 1 - length };
    return { head: { kind: 'append' as const, name: `${name}`, id: stream.id, ...before, ...plain }, messages };
  };
  const parts = plan.map((batches) =>
    batches.map((appends) => {
      const first = at;
      return streamsBatch(appends.map(append), first);
    }),
  );
  return { parts, streams: [...streams.values()] };
}

const some = <T>(each: fc.Arbitrary<T>, maxLength: number) => fc.array(each, { minLength: 1, maxLength });
export const histories = some(some(some(fc.tuple(fc.nat(2), fc.integer({ min: 1, max: 3 })), 2), 2), 4).map(historyOf);

export const wholeOf = ({ id, tail }: Stream, after = 0): StreamRange => ({ id, after, tail, maxBytes: 2 ** 20 });

/** Reads a stream to its tail, as a client does. */
export function* chunksOf(stream: Stream): Generator<StreamRange, StreamChunk[], readonly StreamChunk[]> {
  const all: StreamChunk[] = [];
  for (let after = 0; after < stream.tail;) {
    const chunks = yield wholeOf(stream, after);
    const last = chunks.at(-1);
    if (!last || last.at < after) break;
    all.push(...chunks);
    after = last.at + last.messages.length;
  }
  return all;
}

/** A forged index may lead to other writes of the log, but never to anything that is not a whole write. */
export const areWritesOf = ({ streams }: History, found: readonly StreamChunk[]): boolean =>
  found.every(({ messages }) =>
    streams.some(({ chunks }) => chunks.some((own) => `${own.messages}` === `${messages}`)),
  );

export interface Forgery {
  readonly of: 'directory' | 'block';
  readonly damages: readonly Damage[];
}
/** A small number in the place of another keeps the structure, and often names a time or an offset that exists. */
const smallNumber = record({
  kind: fc.constant('set' as const),
  at: part,
  bytes: fc.nat(40).map((n) => Uint8Array.of(n)),
});
export const forgeries: fc.Arbitrary<Forgery> = record({
  of: fc.constantFrom('block', 'block', 'block', 'directory'),
  damages: fc.oneof(someDamages, some(smallNumber, 2)),
});

/** Damages an index that has one block, and repairs its lengths and checksums. */
export function forgedIndex(index: Buffer, { of, damages }: Forgery): Buffer {
  const bounds = { header: index.readUInt32BE(indexHeaderBytes), next: index.readUInt32BE(indexHeaderBytes + 4) };
  const [{ firstId }] = decodeDirectory(index, bounds) as [Block];
  const block = damaged(index.subarray(directoryEndOf(index)), of === 'block' ? damages : []);
  const listing = new ByteWriter().varint(firstId).varint(block.length).u32(crc32(block)).finish();
  const out = new ByteWriter().u32(bounds.header).u32(bounds.next);
  const directory = out.raw(damaged(listing, of === 'directory' ? damages : [])).finish();
  const prefix = new ByteWriter().u32(index.readUInt32BE(0)).u32(crc32(directory)).u32(directory.length).finish();
  return Buffer.concat([prefix, directory, block]);
}

/** Makes the first stream of an index claim that its preceding message is at `offset`. Both numbers must take one byte. */
export function withPrevious(index: Buffer, offset: number): Buffer {
  const at = 1.5 / (index.length - directoryEndOf(index));
  return forgedIndex(index, { of: 'block', damages: [{ kind: 'set', at, bytes: Uint8Array.of(offset) }] });
}
