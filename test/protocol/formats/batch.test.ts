import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodedWriteOf } from '../../../database/decide/jobs/followUpWrites.ts';
import { streamWritesOf } from '../../../database/table/committed.ts';
import { bodyHashBytes } from '../../../protocol/dedup/keys.ts';
import {
  type Batch,
  batchHeaderBytes,
  batchLengthAt,
  decodeBatch,
  encodeBatch,
  maxBatchBytes,
} from '../../../protocol/formats/batch.ts';
import { ByteReader } from '../../../protocol/formats/bytes.ts';
import {
  type EncodedWrite,
  encodeWrite,
  maxMessagesInWrite,
  readWrite,
  type Write,
} from '../../../protocol/formats/write.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Batches = suite('batches');

function randomWrite(random: SeededRandom): Write {
  const bytes = (max: number): Buffer => Buffer.from(Array.from({ length: random.int(max) }, () => random.int(256)));
  return {
    tag: { origin: 1 + random.int(65_535), boot: random.int(2 ** 31), n: random.int(2 ** 40) },
    stream: random.chance(0.5) ? 'messages' : 'ein Stream',
    seen: random.int(2 ** 45),
    physicalSeconds: random.next() * 1e10,
    contents: Array.from({ length: 1 + random.int(5) }, () => bytes(30)),
    ...(random.chance(0.5) && {
      key: { key: `k${random.int(1000)}ü`, bodyHash: Buffer.alloc(bodyHashBytes, random.int(256)) },
    }),
    ...(random.chance(0.3) && {
      producer: { id: random.int(2 ** 40), epoch: random.int(9), sequence: random.int(2 ** 33) },
    }),
  };
}
const encoded = (write: Write): EncodedWrite => ({
  bytes: encodeWrite(write),
  tag: write.tag,
  count: write.contents.length,
  ...(write.key && { key: write.key }),
});
function randomBatch(random: SeededRandom): { batch: Batch; writes: readonly Write[] } {
  const writes = Array.from({ length: 1 + random.int(4) }, () => randomWrite(random));
  const header = {
    epoch: e(1 + random.int(1000), 1 + random.int(65_535)),
    type: 'data' as const,
    baseIndex: 1 + random.int(2 ** 40),
    baseLamport: 1 + random.int(2 ** 50),
    firstId: 1 + random.int(2 ** 40),
    count: writes.reduce((sum, { contents }) => sum + contents.length, 0),
  };
  return { batch: encodeBatch(header, writes.map(encoded)), writes };
}

Batches('a write survives encoding and decoding', () => {
  const random = new SeededRandom('write');
  for (let i = 0; i < 500; i++) {
    const write = randomWrite(random);
    const reader = new ByteReader(encodeWrite(write));
    assert.equal(readWrite(reader), write);
    assert.ok(reader.done);
  }
});

Batches(
  'a batch survives encoding and decoding byte for byte, including the ids and Lamport times of its messages',
  () => {
    const random = new SeededRandom('batch');
    for (let i = 0; i < 200; i++) {
      const { batch, writes } = randomBatch(random);
      const again = decodeBatch(Buffer.from(batch.bytes));
      if (again === 'malformed') throw new Error('malformed');
      assert.ok(again.bytes.equals(batch.bytes));
      assert.equal(
        [...again.writes()].map(({ write }) => write),
        writes,
      );
      let offset = 0;
      for (const { write, firstId, firstLamport } of again.writes()) {
        assert.is(firstId, again.firstId + offset);
        assert.is(firstLamport, again.baseLamport + offset);
        offset += write.contents.length;
      }
      assert.is(offset, again.count);
      assert.is(again.endIndex, again.baseIndex + offset - 1);
      assert.is(again.nextId, again.firstId + offset);
      assert.is(
        again.hasKeys,
        writes.some(({ key }) => key !== undefined),
      );
    }
  },
);

Batches('a barrier is one entry and holds no message', () => {
  const barrier = aBatch(nothingBefore, e(1, 1), 'barrier');
  assert.is(barrier.count, 1);
  assert.is(barrier.messageCount, 0);
  assert.is(barrier.nextId, barrier.firstId);
  assert.equal([...barrier.writes()], []);
  assert.not.equal(decodeBatch(barrier.bytes), 'malformed');
});

Batches('any single flipped bit makes a batch malformed', () => {
  const { batch } = randomBatch(new SeededRandom('flip'));
  for (let bit = 0; bit < batch.bytes.length * 8; bit++) {
    const rotten = Buffer.from(batch.bytes);
    rotten[bit >> 3] = (rotten[bit >> 3] as number) ^ (1 << (bit & 7));
    assert.is(decodeBatch(rotten), 'malformed', `bit ${bit}`);
  }
});

Batches('a truncated or extended batch is malformed', () => {
  const { batch } = randomBatch(new SeededRandom('cut'));
  for (let length = 0; length < batch.bytes.length; length++)
    assert.is(decodeBatch(Buffer.from(batch.bytes.subarray(0, length))), 'malformed', `${length} bytes`);
  assert.is(decodeBatch(Buffer.concat([batch.bytes, Buffer.alloc(1)])), 'malformed');
});

/** Alters a batch and fixes its checksum, as a bug or an authenticated peer of another release might. */
function forged(batch: Batch, change: (bytes: Buffer) => void): Buffer {
  const bytes = Buffer.from(batch.bytes);
  change(bytes);
  bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
  return bytes;
}

Batches('an invalid header is malformed even with a correct checksum', () => {
  const batch = aBatch(nothingBefore, e(1, 1), [aWrite({ contents: ['a', 'b'] })]);
  assert.not.equal(decodeBatch(forged(batch, () => undefined)), 'malformed');
  const lies: readonly (readonly [string, (bytes: Buffer) => void])[] = [
    ['version', (bytes) => bytes.writeUInt8(2, 8)],
    ['type', (bytes) => bytes.writeUInt8(4, 9)],
    ['a barrier with messages', (bytes) => bytes.writeUInt8(1, 9)],
    ['epoch 0', (bytes) => bytes.writeDoubleBE(0, 12)],
    ['epoch 1.5', (bytes) => bytes.writeDoubleBE(1.5, 12)],
    ['index 0', (bytes) => bytes.writeDoubleBE(0, 20)],
    ['index NaN', (bytes) => bytes.writeDoubleBE(Number.NaN, 20)],
    ['a negative Lamport time', (bytes) => bytes.writeDoubleBE(-1, 28)],
    ['a huge id', (bytes) => bytes.writeDoubleBE(2 ** 60, 36)],
    ['no entries', (bytes) => bytes.writeUInt32BE(0, 44)],
    ['one entry too few', (bytes) => bytes.writeUInt32BE(1, 44)],
    ['one entry too many', (bytes) => bytes.writeUInt32BE(3, 44)],
    ['four thousand million writes', (bytes) => bytes.writeUInt32BE(0xffff_ffff, 48)],
    ['no writes', (bytes) => bytes.writeUInt32BE(0, 48)],
  ];
  for (const [name, lie] of lies) assert.is(decodeBatch(forged(batch, lie)), 'malformed', name);
});

Batches('decoding random bytes with a correct checksum neither throws nor hangs', () => {
  const random = new SeededRandom('noise');
  const { batch } = randomBatch(random);
  for (let i = 0; i < 3000; i++) {
    const bytes = forged(batch, (b) => {
      for (let k = 1 + random.int(4); k > 0; k--) b[8 + random.int(b.length - 8)] = random.int(256);
    });
    const read = decodeBatch(bytes);
    if (read !== 'malformed') assert.is([...read.writes()].length, read.writeCount);
  }
});

Batches('a write with no messages, or with too many, is malformed', () => {
  const contents = Array<Buffer>(maxMessagesInWrite + 1).fill(Buffer.alloc(0));
  for (const wrong of [[], contents]) {
    const write = encoded({ ...randomWrite(new SeededRandom(1)), contents: wrong });
    const reader = new ByteReader(write.bytes);
    readWrite(reader);
    assert.not.ok(reader.ok);
  }
});

Batches('a length outside the limits is not accepted as the start of a batch', () => {
  const bytes = Buffer.alloc(batchHeaderBytes + 10);
  for (const [length, found] of [
    [batchHeaderBytes - 1, 0],
    [batchHeaderBytes, batchHeaderBytes],
    [maxBatchBytes, maxBatchBytes],
    [maxBatchBytes + 1, 0],
    [0xffff_ffff, 0],
  ] as const) {
    bytes.writeUInt32BE(length, 0);
    assert.is(batchLengthAt(bytes, 0), found);
  }
  assert.is(batchLengthAt(bytes, 11), 0);
});

Batches('the leader keeps the steps that it has encoded, and they are those that a peer decodes', () => {
  const moment = { at: 10, now: 0, format: 9, clock: 0, start: 0 };
  const steps = [
    { head: { kind: 'delete', id: 3, removed: Array.from({ length: 200 }, (_, i) => i), time: 5 }, messages: [] },
    { head: { kind: 'reply' }, messages: [Buffer.from('{}'), Buffer.alloc(300)] },
  ] as const;
  const writes = [undefined, { key: 'a key', bodyHash: Buffer.alloc(bodyHashBytes) }].map((key, n) =>
    encodedWriteOf({ tag: { origin: 1, boot: 1, n }, seen: 0 }, key, steps, moment),
  );
  const batch = encodeBatch(
    { epoch: e(1, 1), type: 'streams', baseIndex: 1, baseLamport: 10, firstId: 1, count: 8 },
    writes,
  );
  assert.is(streamWritesOf(batch)[1]?.steps, steps);
  assert.equal(streamWritesOf(batch), streamWritesOf(batch.copy()));
});

Batches('the leader logs no write whose Lamport times would change by folding', () => {
  const context = { at: 10, now: 0, format: 9, clock: 0, start: 0 };
  const submitted = { tag: { origin: 1, boot: 1, n: 1 }, seen: 0, physicalSeconds: 0 };
  const deletion = (id: number, messages: Buffer[] = []) =>
    ({ head: { kind: 'delete', id, removed: [id], time: 5 }, messages }) as const;
  assert.is(encodedWriteOf(submitted, undefined, [deletion(3), deletion(4)], context).count, 2);
  // A bulk deletion has no place for a message.
  const malformed = [deletion(3), deletion(4, [Buffer.from('{}')])];
  assert.throws(() => encodedWriteOf(submitted, undefined, malformed, context), /^R97/);
});

Batches.run();
