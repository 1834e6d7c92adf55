/** Fuzzes the stream index files through the store that reads them. A bad file is rebuilt, and never causes a wrong read. */
import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk } from '../../actors/ports.ts';
import { Exchanges } from '../../actors/store/segments/exchanges.ts';
import type { SegmentReader } from '../../actors/store/segments/reader.ts';
import type { ChunksOutcome } from '../../actors/store/streams/chunkReader.ts';
import { IndexFiles } from '../../actors/store/streams/indexFiles.ts';
import { type BuiltIndex, StreamStore } from '../../actors/store/streams/streamStore.ts';
import type { StreamRange } from '../../database/reading/reading.ts';
import { type Block, decodeDirectory, SegmentIndex } from '../../database/reading/segmentIndex.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import { maxBatchBytes } from '../../protocol/formats/batch.ts';
import { memoryDisk } from '../../storage/memoryDisk.ts';
import {
  areWritesOf,
  chunksOf,
  forgedIndex,
  forgeries,
  type History,
  histories,
  historyOf,
  type Stream,
  wholeOf,
  withPrevious,
} from './indexDraws.ts';
import { anyBytes, damaged, holds, someDamages } from './property.ts';

const Indexes = suite('fuzz: index files');

const segmentsOf = ({ parts }: History) =>
  parts.map((batches, segment) => {
    const built = { index: new SegmentIndex(), bounds: { header: segment, next: segment + 1, stamp: 0 } };
    let offset = 0;
    for (const batch of batches) {
      built.index.add(batch, offset);
      offset += batch.bytes.length;
    }
    return {
      ...built,
      bytes: Buffer.concat(batches.map(({ bytes }) => bytes)),
      file: built.index.encode(built.bounds),
    };
  });
type Segments = ReturnType<typeof segmentsOf>;

/** A store that has started with these index files. A read that takes too many lookups or bytes is rejected. */
async function storeWith(segments: Segments, files: readonly Buffer[]) {
  const memory = memoryDisk();
  const rebuilt: number[] = [];
  let lookups = 0;
  let reject = (_: Error): void => {};
  const disk: Disk = {
    ...memory,
    open: (name, done) => (++lookups > 20 ? reject(new Error('the search does not end')) : memory.open(name, done)),
  };
  const readBytes: SegmentReader['readBytes'] = ({ segment, offset }, length, done) =>
    length < 0 || length > maxBatchBytes
      ? reject(new Error(`the store reads ${length} bytes`))
      : done({ ok: true, value: segments[segment]!.bytes.subarray(offset, offset + length) });
  const buildIndex = (segment: number, done: (built: BuiltIndex) => void): void => {
    rebuilt.push(segment);
    done(segments[segment]!);
  };
  const store = new StreamStore(disk, 0, {
    reader: { readBytes } as SegmentReader,
    exchanges: new Exchanges(),
    isTrimmed: () => false,
    buildIndex,
  });
  for (const [segment, { index, bounds }] of segments.entries()) {
    await new Promise((resolve) => new IndexFiles(memory).write(segment, files[segment]!, resolve));
    store.index.adopt(segment, index.from, bounds);
  }
  const read = (range: StreamRange): Promise<ChunksOutcome> =>
    new Promise((resolve, fail) => {
      [lookups, reject] = [0, fail];
      store.read(range, resolve);
    });
  async function isReadWhole(stream: Stream): Promise<void> {
    const reading = chunksOf(stream);
    let step = reading.next();
    while (!step.done)
      step = reading.next(((await read(step.value)) as { chunks: readonly StreamChunk[] }).chunks ?? []);
    deepStrictEqual(step.value, stream.chunks);
  }
  return { store, read, isReadWhole, rebuilt };
}
const filesWith = (segments: Segments, at: number, file: Buffer): Buffer[] =>
  segments.map((each, segment) => (segment === at ? file : each.file));

Indexes('a damaged, random or foreign file is rebuilt once, and every stream is read as it was written', () => {
  const changes = fc.oneof(
    { weight: 6, arbitrary: someDamages },
    { weight: 1, arbitrary: fc.oneof(anyBytes, fc.nat()) },
  );
  return holds(
    fc.property(histories, fc.nat(), changes, async (history, n, change) => {
      const segments = segmentsOf(history);
      const at = n % segments.length;
      const { file: original } = segments[at]!;
      const file = Array.isArray(change)
        ? damaged(original, change)
        : typeof change === 'number'
          ? segments[change % segments.length]!.file
          : change;
      const { isReadWhole, rebuilt } = await storeWith(segments, filesWith(segments, at, file));
      for (const stream of history.streams) await isReadWhole(stream);
      assert.equal(rebuilt, file.subarray(0, original.length).equals(original) ? [] : [at]);
    }),
    2,
  );
});

Indexes('so is a file with several blocks, of which a lookup checks only one', () => {
  const history = historyOf([Array.from({ length: 3_000 }, (_, stream) => [[stream, 1] as const])]);
  const segments = segmentsOf(history);
  const { file: original, bounds } = segments[0]!;
  const firstIds = (decodeDirectory(original, bounds) as Block[]).map(({ firstId }) => firstId);
  assert.ok(firstIds.length > 2);
  const atEdges = history.streams.filter(({ id, tail }) => firstIds.includes(id) || firstIds.includes(tail + 1));
  return holds(
    fc.property(someDamages, async (damages) => {
      const file = damaged(original, damages);
      const { isReadWhole, rebuilt } = await storeWith(segments, [file]);
      for (const stream of atEdges) await isReadWhole(stream);
      assert.equal(rebuilt, file.subarray(0, original.length).equals(original) ? [] : [0]);
    }),
    0.1,
  );
});

Indexes('a wrong file with valid checksums causes only bounded reads, which yield whole writes or fail', () =>
  holds(
    fc.property(histories, fc.nat(), forgeries, fc.nat(30), async (history, n, forgery, offset) => {
      const segments = segmentsOf(history);
      const at = n % segments.length;
      const { read } = await storeWith(segments, filesWith(segments, at, forgedIndex(segments[at]!.file, forgery)));
      for (const stream of history.streams) {
        const backwards = { ...wholeOf(stream), backFrom: { last: stream.tail, count: 100 } };
        for (const range of [wholeOf(stream), wholeOf(stream, offset), backwards]) {
          const outcome = await read(range);
          assert.ok(outcome.kind === 'chunks' ? areWritesOf(history, outcome.chunks) : outcome.kind === 'damaged');
        }
      }
    }),
    3,
  ),
);

Indexes('a search ends even if a file says that a stream continues in the same segment', async () => {
  const history = historyOf([[[[0, 1]]], [[[0, 2]]]]);
  const segments = segmentsOf(history);
  const { read } = await storeWith(segments, filesWith(segments, 1, withPrevious(segments[1]!.file, 4)));
  const stream = history.streams[0]!;
  deepStrictEqual(await read(wholeOf(stream, 2)), { kind: 'chunks', chunks: stream.chunks.slice(1) });
});

Indexes('the store rests before each block of an index that it writes', async () => {
  const history = historyOf([[Array.from({ length: 3_000 }, (_, name) => [name, 1] as const)]]);
  const segments = segmentsOf(history);
  const { store, rebuilt, isReadWhole } = await storeWith(segments, [Buffer.from('outdated')]);
  let rests = 0;
  const rest = (goOn: () => void): void => {
    rests++;
    setImmediate(goOn);
  };
  await new Promise<void>((resolve) => store.file(0, segments[0]!, rest, resolve));
  await isReadWhole(history.streams.at(-1)!);
  assert.equal([rests, decodeDirectory(segments[0]!.file, segments[0]!.bounds).length, rebuilt], [3, 3, []]);
});

Indexes.run();
