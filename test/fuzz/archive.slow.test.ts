/** Fuzzes the archive's parsers. A damaged object yields its own batches or an error, and never anything else. */
import { deepStrictEqual } from 'node:assert';
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Bucket } from '../../actors/archive/bucket.ts';
import { Catalog } from '../../actors/archive/catalog.ts';
import { ChunkReader } from '../../actors/archive/chunkReader.ts';
import { Cache } from '../../actors/archive/downloads.ts';
import { StreamReader } from '../../actors/archive/streamReader.ts';
import { ArchiveError, Tasks } from '../../actors/archive/tasks.ts';
import {
  boundaryAfter,
  boundaryBefore,
  chunkAfter,
  decodeBlock,
  decodeHead,
  headEndOf,
  ObjectBuilder,
} from '../../database/reading/archiveObject.ts';
import type { StreamRange } from '../../database/reading/reading.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import { nameOfChunk, nameOfDelta, parseChunkName, parseDeltaName } from '../../protocol/archive/names.ts';
import { Batch, batchHeaderBytes, decodeBatch } from '../../protocol/formats/batch.ts';
import {
  Configuration,
  decodeConfiguration,
  encodeConfiguration,
  formedWith,
} from '../../protocol/membership/configuration.ts';
import { aDiskWorld, BatchGenerator, call } from '../support/logWorld.ts';
import { SimulatedBucket } from '../support/simulatedBucket.ts';
import { SimulatedProcess } from '../support/simulatedProcess.ts';
import {
  areWritesOf,
  chunksOf,
  forgedIndex,
  forgeries,
  type History,
  histories,
  historyOf,
  wholeOf,
  withPrevious,
} from './indexDraws.ts';
import { anyBytes, anyDamage, anyText, damaged, damageInPlace, holds, part, record, someDamages } from './property.ts';
import { operationSteps, streamsBatch } from './streamDraws.ts';

const Archive = suite('fuzz: archive');

const timeline = '0123456789abcdef-89abcdef';
const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const start = record({ index: count, firstId: count, lamport: fc.maxSafeNat() });
const configurations = record({
  timelines: fc.array(record({ name: fc.constant(timeline), start }), { minLength: 1, maxLength: 3 }),
  start,
  seconds: fc.maxSafeNat(),
  gaps: fc.array(record({ firstId: count, nextId: count, wallTime: fc.maxSafeNat() }), { maxLength: 3 }),
}).map((archive) => new Configuration({ ...formedWith(new Map([[1, 'disk']])), format: 5, archive }));

const objects = record({
  sizes: fc.array(fc.tuple(fc.nat(4), fc.nat(300)), { minLength: 1, maxLength: 12 }),
  blockBytes: fc.constantFrom(1, 500, 1e6),
  configuration: fc.option(configurations),
}).map(({ sizes, blockBytes, configuration }) => {
  const log = new BatchGenerator();
  const batches = sizes.map(([messages, bytes]) => (messages === 0 ? log.barrier() : log.next(messages, bytes)).batch);
  const builder = new ObjectBuilder('chunk', { ...boundaryBefore(batches[0]!, 0), configuration }, blockBytes);
  for (const batch of batches) builder.add(batch);
  return { batches, builder, bytes: Buffer.concat(builder.finish()) };
});

/** The batches of all blocks up to the first bad one. */
function batchesIn(bytes: Buffer): Batch[] {
  const head = decodeHead(bytes);
  const found: Batch[] = [];
  if (typeof head === 'string') return found;
  for (const [at, block] of head.blocks.entries()) {
    const batches = decodeBlock(head, at, bytes.subarray(block.offset, block.offset + block.bytes));
    if (batches === 'malformed') break;
    found.push(...batches);
  }
  return found;
}
const hexOf = (batches: readonly Batch[]): string[] => batches.map(({ bytes }) => bytes.toString('hex'));

Archive('an object returns its batches and both its boundaries', () =>
  holds(
    fc.property(objects, ({ batches, builder, bytes }) => {
      assert.equal(hexOf(batchesIn(bytes)), hexOf(batches));
      const head = decodeHead(bytes.subarray(0, headEndOf(bytes)));
      assert.equal(typeof head === 'object' && [head.before, head.end], [builder.before, builder.end]);
    }),
  ),
);

Archive('a damaged object returns at most some of its first batches', () =>
  holds(
    fc.property(objects, fc.array(anyDamage, { minLength: 1, maxLength: 3 }), ({ batches, bytes }, damages) => {
      const changed = damaged(bytes, damages);
      const found = batchesIn(changed);
      assert.equal(hexOf(found), hexOf(batches.slice(0, found.length)));
      assert.is(found.length === batches.length, changed.subarray(0, bytes.length).equals(bytes));
    }),
  ),
);

Archive('a damaged head is malformed', () =>
  holds(
    fc.property(objects, damageInPlace, ({ bytes }, damage) => {
      const head = bytes.subarray(0, headEndOf(bytes));
      const changed = damaged(head, [damage]);
      assert.is(decodeHead(changed) === 'malformed', !changed.equals(head));
    }),
  ),
);

Archive('a wrong head with a valid checksum yields only batches of the object', () =>
  holds(
    fc.property(objects, someDamages, ({ batches, bytes }, damages) => {
      const head = damaged(bytes.subarray(12, headEndOf(bytes)), damages);
      const forged = Buffer.concat([bytes.subarray(0, 12), head, bytes.subarray(headEndOf(bytes))]);
      forged.writeUInt32BE(crc32(head), 4);
      forged.writeUInt32BE(head.length, 8);
      for (const hex of hexOf(batchesIn(forged))) assert.ok(hexOf(batches).includes(hex));
    }),
  ),
);

Archive('random bytes are no object, even after a valid prefix', async () => {
  const [batch] = new BatchGenerator().group(1).map((item) => item.batch);
  const [prefix] = new ObjectBuilder('delta', boundaryBefore(batch!, 0), 1).finish();
  await holds(
    fc.property(anyBytes, (head) => {
      const forged = Buffer.concat([prefix!, head]);
      forged.writeUInt32BE(crc32(head), 4);
      forged.writeUInt32BE(head.length, 8);
      assert.is(decodeHead(head), 'malformed');
      assert.equal(batchesIn(forged), []);
    }),
  );
});

Archive('a wrong batch with valid checksums is accepted only if a peer would accept it too', async () => {
  const batches = fc.oneof(
    operationSteps.map(streamsBatch),
    fc.integer({ min: 1, max: 3 }).map((messages) => new BatchGenerator().next(messages, 3).batch),
  );
  await holds(
    fc.property(batches, someDamages, (original, damages) => {
      const bytes = Buffer.concat([original.bytes.subarray(0, 44), damaged(original.bytes.subarray(44), damages)]);
      fc.pre(bytes.length >= batchHeaderBytes);
      bytes.writeUInt32BE(bytes.length, 0);
      bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
      const batch = new Batch(bytes);
      const builder = new ObjectBuilder('delta', boundaryBefore(original, 0), 1);
      builder.add(batch, { ...boundaryAfter(builder.before, original), index: batch.endIndex, crc: batch.crc });
      assert.is(batchesIn(Buffer.concat(builder.finish())).length, decodeBatch(bytes) === 'malformed' ? 0 : 1);
    }),
  );
});

/** Archives each part of the history as a chunk, and changes chunk `at`. A read that takes too many steps throws. */
function readerOf({ parts }: History, at: number, change: (rest: Buffer, index: Buffer) => Buffer) {
  const { clock, random } = aDiskWorld();
  const store = new SimulatedBucket(clock, random);
  let before = boundaryBefore(parts[0]![0]!, 0);
  for (const [i, batches] of parts.entries()) {
    const builder = new ObjectBuilder('chunk', before, 100);
    for (const batch of batches) builder.add(batch);
    const pieces = builder.finish();
    const bytes =
      i === at % parts.length ? change(Buffer.concat(pieces.slice(0, -1)), pieces.at(-1)!) : Buffer.concat(pieces);
    store.objects.set(nameOfChunk(chunkAfter(timeline, before)), bytes);
    before = builder.end;
  }
  let steps = 0;
  const step = (): void => assert.ok(++steps < 1_000, 'the read does not end');
  const tasks = new Tasks((next) => {
    step();
    clock.setTimeout(next, 0);
  });
  const cache = new (class extends Cache {
    override has(key: string): boolean {
      step();
      return super.has(key);
    }
  })(tasks, 2 ** 20);
  const bucket = new Bucket(store.seenBy(new SimulatedProcess(clock)));
  const reader = new StreamReader(new ChunkReader(bucket, new Catalog(bucket, tasks), cache), tasks);
  const start = { index: 1, firstId: 1, lamport: 0 };
  const archive = { timelines: [{ name: timeline, start }], start, seconds: 0, gaps: [] };
  return (range: StreamRange): readonly StreamChunk[] | ArchiveError => {
    steps = 0;
    return call(clock, (done) => tasks.run(reader.read(archive, range), done));
  };
}

Archive('a stream is read from damaged chunks as it was written, or the read fails', () =>
  holds(
    fc.property(histories, fc.nat(), fc.option(someDamages), (history, at, damages) => {
      const read = readerOf(history, at, (...pieces) => damaged(Buffer.concat(pieces), damages ?? []));
      for (const stream of history.streams) {
        const reading = chunksOf(stream);
        for (let step = reading.next(); ;) {
          if (step.done) deepStrictEqual(step.value, stream.chunks);
          const found = step.done ? null : read(step.value);
          if (found instanceof ArchiveError) assert.ok(damages && found.kind === 'corrupt', found.message);
          if (!found || found instanceof ArchiveError) break;
          step = reading.next(found);
        }
      }
    }),
  ),
);

Archive('a wrong stream index with valid checksums yields whole writes, or the read fails', () =>
  holds(
    fc.property(histories, fc.nat(), forgeries, fc.nat(30), (history, at, forgery, offset) => {
      const read = readerOf(history, at, (rest, index) => Buffer.concat([rest, forgedIndex(index, forgery)]));
      for (const stream of history.streams) {
        const backwards = { ...wholeOf(stream), backFrom: { last: offset, count: 100 } };
        for (const found of [wholeOf(stream), wholeOf(stream, offset), backwards].map(read))
          assert.ok(found instanceof ArchiveError || areWritesOf(history, found));
      }
    }),
  ),
);

Archive('a read fails if an index says that a stream continues in the same chunk', () => {
  const history = historyOf([0, 1, 1, 1, 0].map((stream) => [[[stream, 2]]]));
  const read = readerOf(history, 4, (rest, index) => Buffer.concat([rest, withPrevious(index, 14)]));
  assert.is((read(wholeOf(history.streams[0]!, 3)) as ArchiveError).kind, 'corrupt');
});

Archive('a configuration with an archive has exactly one encoding', () =>
  holds(
    fc.property(configurations, fc.array(anyDamage, { maxLength: 2 }), (configuration, damages) => {
      const bytes = damaged(encodeConfiguration(configuration), damages);
      const read = decodeConfiguration(bytes);
      if (damages.length === 0) assert.equal(read, configuration);
      if (read !== 'malformed') assert.ok(encodeConfiguration(read).equals(bytes));
    }),
  ),
);

Archive('names sort in log order, and give back their numbers', () =>
  holds(
    fc.property(count, count, count, (a, b, lamport) => {
      const [first, second] = [a, b].map((firstIndex) => ({ timeline, firstIndex, nextId: b, lamport }));
      assert.equal(parseChunkName(timeline, nameOfChunk(first!)), first);
      assert.is(nameOfChunk(first!) < nameOfChunk(second!), a < b);
      const delta = { timeline, firstIndex: a, lastIndex: b };
      assert.equal(parseDeltaName(timeline, nameOfDelta(delta)), delta);
      assert.is(parseChunkName(timeline, `${nameOfChunk(first!)}.tmp`), null);
    }),
  ),
);

Archive('any other name is ignored', async () => {
  const digits = fc.oneof(fc.bigInt(0n, 3n), fc.bigInt(0n, 10n ** 16n - 1n), fc.bigInt(2n ** 53n, 2n ** 53n + 9n));
  const numbers = fc
    .array(digits, { minLength: 2, maxLength: 3 })
    .map((all) => all.map((n) => `${n}`.padStart(16, '0')));
  const folder = fc.constantFrom('chunks', 'deltas', 'chunks/old/chunks', 'deltas/old/deltas');
  await holds(
    fc.property(folder, numbers, part, fc.oneof(fc.constant(''), anyText), (kind, all, share, inserted) => {
      const whole = `${timeline}/${kind}/${all.join('-')}`;
      const at = Math.floor(share * (whole.length + 1));
      const name = whole.slice(0, at) + inserted + whole.slice(at);
      const [chunk, delta] = [parseChunkName(timeline, name), parseDeltaName(timeline, name)];
      if (chunk) assert.is(nameOfChunk(chunk), name);
      if (delta) assert.is(nameOfDelta(delta), name);
    }),
  );
});

Archive.run();
