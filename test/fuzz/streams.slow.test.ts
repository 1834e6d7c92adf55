/** Fuzzes the encodings of stream operations, requests and copies. Bytes are malformed, or the one encoding of what they yield. */
import { deepStrictEqual } from 'node:assert';
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { chunksIn } from '../../database/reading/entries.ts';
import { SegmentIndex } from '../../database/reading/segmentIndex.ts';
import { decodeChunks, encodeChunks } from '../../database/schema/chunks.ts';
import { expand, fold } from '../../database/schema/folding.ts';
import { groupLimits } from '../../database/schema/groupRows.ts';
import { defaultKeep } from '../../database/schema/jobNames.ts';
import { maxTextBytes } from '../../database/schema/limits.ts';
import { operationCodec } from '../../database/schema/operations.ts';
import { idAt, streamPacking } from '../../database/schema/packing.ts';
import { requestCodec, type StreamRequest } from '../../database/schema/requests.ts';
import { CommittedStreams } from '../../database/table/committed.ts';
import { decodeBatch } from '../../protocol/formats/batch.ts';
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { create, putGroup, StreamWorld } from '../support/streamWorld.ts';
import { isContradiction } from './contradictions.ts';
import { anyBytes, damaged, holds, someDamages } from './property.ts';
import { appendStep, chunks, operationSteps, requestSteps, stream, streamsBatch } from './streamDraws.ts';

const Streams = suite('fuzz: stream operations');

/** A bulk operation of any kind for up to five jobs. Folding its expansion puts in the tags. */
const shorthand = fc
  .record({
    kind: fc.constantFrom('addSlots', 'leaseSlots', 'endSlots', 'dropSlots'),
    time: fc.maxSafeNat(),
    jobs: fc.array(fc.tuple(fc.nat(), fc.stringMatching(/^[a-zü]{1,9}$/)), { minLength: 1, maxLength: 5 }),
  })
  .map(({ kind, time, jobs }) => {
    const shared = { prefix: 'jobs/q/', group: 1, worker: 'w', state: 'done', keep: defaultKeep } as const;
    const head = { kind, time, ids: jobs.map(([id]) => id), keys: jobs.map(([, key]) => key), ...shared };
    const messages = Array(2 * jobs.length - 1).fill(Buffer.from('{}'));
    return fold(expand([{ head, messages }], 100), 100);
  });

const writes = fc.oneof(
  shorthand.map((steps) => operationCodec.encode(steps)),
  operationSteps.map((steps) => operationCodec.encode(steps)),
  requestSteps.map((steps) => requestCodec.encode(steps)),
);

function isMalformedOrExact(contents: readonly Buffer[]): void {
  const [operations, requests] = [operationCodec.decode(contents), requestCodec.decode(contents)];
  if (operations !== 'malformed') deepStrictEqual(operationCodec.encode(operations), contents);
  if (requests !== 'malformed') deepStrictEqual(requestCodec.encode(requests), contents);
  assert.ok(operations === 'malformed' || requests === 'malformed', 'a request has passed for an operation');
}

Streams('every operation, request and copy decodes to what was encoded', () =>
  holds(
    fc.property(operationSteps, requestSteps, chunks, (operations, requests, copied) => {
      deepStrictEqual(operationCodec.decode(operationCodec.encode(operations)), operations);
      deepStrictEqual(requestCodec.decode(requestCodec.encode(requests)), requests);
      deepStrictEqual(decodeChunks(encodeChunks(copied)), copied);
    }),
    5,
  ),
);

/** The HTTP layer refuses larger numbers. It cannot check the others, because they depend on the leader's table. */
function isWithinLimits(request: StreamRequest): boolean {
  const { maxTries, maxBackoffMs } = groupLimits;
  if (request.kind === 'fail') return (request.retryAfterMs ?? 0) <= maxBackoffMs;
  if (request.kind !== 'putGroup') return true;
  return (request.settings.tries ?? 0) <= maxTries && (request.settings.maxBackoffMs ?? 0) <= maxBackoffMs;
}

Streams('whatever a leader is asked, it logs an operation that can be decoded', () =>
  holds(
    fc.property(fc.array(requestSteps, { minLength: 5 }), (writes) => {
      // The world throws if it cannot decode what it has logged.
      const world = new StreamWorld();
      world.write(create('a', {}, '1'));
      world.write(putGroup('a', 'a'));
      for (const request of writes.flat()) if (isWithinLimits(request.head)) world.write(request);
    }),
  ),
);

Streams('a packed stream decodes to what was encoded, and its name and id can be read in place', () =>
  holds(
    fc.property(stream, (original) => {
      const out = new ByteWriter();
      streamPacking.write(out, original);
      const bytes = out.finish();
      deepStrictEqual(streamPacking.read(new ByteReader(bytes)), original);
      deepStrictEqual([streamPacking.keyAt(bytes, 0), idAt(bytes, 0)], [original.row.name, original.row.id]);
    }),
    3,
  ),
);

Streams('an append whose due time is 0 is malformed, even if other fields follow', () => {
  const plainAppend = [1, 0, 1, 97, ...Array(10).fill(0)];
  const dueAndFinishFlags = 12;
  const isMalformed = (due: number): boolean =>
    operationCodec.decode([Buffer.from([...plainAppend, dueAndFinishFlags, due, 1, 1])]) === 'malformed';
  assert.equal([1, 0].map(isMalformed), [false, true]);
});

Streams('a damaged write is malformed, or the encoding of what it yields', () =>
  holds(
    fc.property(writes, fc.nat(), someDamages, (write, n, damages) =>
      isMalformedOrExact(write.map((content, i) => (i === n % write.length ? damaged(content, damages) : content))),
    ),
    10,
  ),
);

Streams('so are random bytes after the code of any kind', async () => {
  const code = fc.oneof(fc.nat(21), fc.integer({ min: 100, max: 122 }));
  await holds(
    fc.property(code, fc.nat(2), anyBytes, fc.array(anyBytes, { maxLength: 1 }), (kind, count, fields, rest) =>
      isMalformedOrExact([Buffer.from([kind, count, ...fields]), ...rest]),
    ),
    5,
  );
});

Streams('a text above the limit is malformed', () => {
  const name = 'x'.repeat(maxTextBytes + 1);
  assert.is(requestCodec.decode(requestCodec.encode([{ head: { kind: 'delete', name }, messages: [] }])), 'malformed');
});

Streams('a damaged or random part of a copy is malformed, or the encoding of what it yields', async () => {
  const changed = fc.tuple(chunks, someDamages).map(([all, damages]) => damaged(encodeChunks(all), damages));
  await holds(
    fc.property(fc.oneof(changed, anyBytes), (bytes) => {
      const read = decodeChunks(bytes);
      if (read !== 'malformed') deepStrictEqual(encodeChunks(read), bytes);
    }),
    5,
  );
});

Streams('a located write fails its checksum if it is damaged, and yields only whole messages if that is repaired', () =>
  holds(
    fc.property(appendStep, someDamages, (step, damages) => {
      const framed = (contents: readonly Buffer[]): Buffer =>
        contents.reduce((out, content) => out.bytes(content), new ByteWriter()).finish();
      const original = framed(operationCodec.encode([step]));
      const bytes = damaged(original, damages);
      const entry = { tail: 100, fileOffset: 0, bytes: bytes.length };
      assert.is(chunksIn(bytes, { ...entry, crc: crc32(original) }) !== 'malformed', bytes.equals(original));
      const read = chunksIn(bytes, { ...entry, crc: crc32(bytes) });
      if (read === 'malformed') return;
      const messages = framed(read[0]?.messages ?? []);
      deepStrictEqual(bytes.subarray(bytes.length - messages.length), messages);
    }),
    5,
  ),
);

// Drawn operations can contradict each other, as no leader's do. The table then stops at one of its invariants.
Streams(
  'a damaged batch with a repaired checksum is malformed, or is indexed and applied up to a contradiction',
  async () => {
    let applied = 0;
    await holds(
      fc.property(operationSteps, operationSteps, someDamages, (earlier, steps, damages) => {
        const original = streamsBatch(steps, 1000).bytes;
        const bytes = Buffer.concat([original.subarray(0, 8), damaged(original.subarray(8), damages)]);
        bytes.writeUInt32BE(bytes.length, 0);
        assert.is(decodeBatch(bytes) !== 'malformed', bytes.equals(original));
        bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
        const batch = decodeBatch(bytes);
        if (batch === 'malformed') return;
        new SegmentIndex().add(batch, 0);
        const streams = new CommittedStreams();
        try {
          streams.commit(streamsBatch(earlier));
          assert.is(streams.commit(batch).length, batch.type === 'streams' ? batch.writeCount : 0);
          applied++;
        } catch (error) {
          if (!isContradiction(error, streams.table, [streamsBatch(earlier), batch])) throw error;
        }
      }),
      3,
    );
    assert.ok(applied > 0);
  },
);

Streams('a batch is malformed if a stream in its checkpoint is cut off', () =>
  holds(
    fc.property(stream, (drawn) => {
      const out = new ByteWriter();
      streamPacking.write(out, drawn);
      const whole = out.finish();
      const partOf = (encoded: Buffer): Buffer => new ByteWriter().bytes(encoded).varint(0).finish();
      const isMalformed = (packed: Buffer): boolean => {
        const head = { kind: 'checkpoint', groups: [], streams: [], summary: null, packed, timers: [] } as const;
        return decodeBatch(streamsBatch([{ head, messages: [] }]).bytes) === 'malformed';
      };
      const parts = [partOf(whole), partOf(whole).subarray(0, -1), partOf(whole.subarray(0, -1))];
      assert.equal(parts.map(isMalformed), [false, true, true]);
    }),
    0.1,
  ),
);

Streams.run();
