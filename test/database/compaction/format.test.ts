/** The encoding of a compacted batch, and the bounds of its size. */
import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Compaction } from '../../../database/compaction/compaction.ts';
import { NamedParts } from '../../../database/compaction/namedParts.ts';
import { OpenSnapshots } from '../../../database/compaction/openSnapshots.ts';
import { readableWritesOf } from '../../../database/reading/readableWrites.ts';
import { SegmentIndex } from '../../../database/reading/segmentIndex.ts';
import { KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import { type Batch, decodeBatch, encodeCompactedBatch } from '../../../protocol/formats/batch.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { append, create, remove } from '../../support/streamWorld.ts';
import { TwoLogs } from './twoLogs.ts';
import { Workload } from './workload.ts';

const Format = suite('a compacted batch');

Format('from a peer is either refused, or can be read without an error', () => {
  const random = new SeededRandom(1);
  const logs = new TwoLogs();
  const workload = new Workload(logs, random);
  for (let i = 0; i < 30; i++) workload.step();
  logs.compact();
  const batches = logs.compacted.batches.filter(({ compacted }) => compacted);
  let refused = 0;
  for (let i = 0; i < 2000; i++) {
    const bytes = Buffer.from(random.pick(batches).bytes);
    bytes[10 + random.int(bytes.length - 10)] = random.pick([0, 1, 127, 255, random.int(256)]);
    bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
    const batch = decodeBatch(bytes);
    if (batch === 'malformed') refused++;
    else {
      new SegmentIndex().add(batch, 0);
      for (const { firstAt, steps } of readableWritesOf(batch))
        assert.ok(steps.length > 0 && firstAt >= batch.baseLamport && firstAt < batch.endLamport);
      for (const { baseIndex, endIndex } of batch.keyRecords)
        assert.ok(baseIndex >= batch.baseIndex && endIndex <= batch.endIndex);
    }
  }
  assert.ok(refused > 200, `${refused}`);
});

Format('takes at most 36 bytes for the key of a session, even if many sessions take turns', () => {
  const logs = new TwoLogs();
  for (let i = 0; i < 1000; i++) {
    logs.now += 20;
    logs.decide([create('a', {}, '1')], `~1~${`session${i % 10}`.repeat(2)}:${50_000 + i}`);
    logs.decide([remove('a')]);
    logs.commit({ skippedTimes: 3 });
  }
  logs.compact(0, 1000, 256 * 1024);
  const [batch] = logs.compacted.batches as [Batch];
  assert.is(batch.keyRecords.length, 1000);
  assert.ok(batch.bytes.length <= 36_000, `${batch.bytes.length}`);
});

Format('keeps the exact time of a keyed write from before format 6', () => {
  const logs = new TwoLogs();
  logs.now = 1_000 / 3; // Such a write has the time of its client's node, which need not be in whole milliseconds.
  logs.decide([create('a')], 'key');
  logs.commit();
  logs.compact();
  assert.is(logs.compacted.batches[0]?.keyRecords[0]?.writes.get('key')?.physicalSeconds, logs.now / 1_000);
});

Format('is never larger than its target size, unless it stands for one batch that was larger still', () => {
  const logs = new TwoLogs();
  logs.write(create('a'));
  for (const length of [10, 300, 300, 5000, 10]) logs.write(append('a', {}, 'x'.repeat(length)));
  logs.compact(0, 6, 600);
  const large = logs.original.batches[4] as Batch;
  for (const { bytes, baseIndex } of logs.compacted.batches)
    assert.ok(bytes.length <= (baseIndex === large.baseIndex ? large.bytes.length : 600));
});

Format('stands for fewer than 2^31 entries', () => {
  const logs = new TwoLogs();
  const count = 2 ** 30;
  const facts = { asOf: 1, firstTime: 0, lastTime: 0, keyFloors: new KeyPolicy().floors };
  logs.table.appliedTo = 4 * count;
  const judge = { ...logs.judge, asOf: 4 * count };
  const compaction = new Compaction(1000);
  const batches = [1, 1 + count, 1 + 2 * count].flatMap((baseIndex) => {
    const header = { epoch: 1, baseIndex, baseLamport: baseIndex, firstId: 1, count };
    return compaction.add(encodeCompactedBatch(header, { ...facts, endLamport: baseIndex + count - 1 }), judge);
  });
  assert.equal(
    [...batches, ...compaction.finish()].map((batch) => batch.count),
    [count, count, count],
  );
});

Format('is not made by a table that has not applied its entries', () => {
  const logs = new TwoLogs();
  logs.write(create('a', {}, '1'));
  const empty = { ...logs.judge, table: new TwoLogs().table };
  assert.throws(() => new Compaction(1000).add(logs.original.batches[0] as Batch, empty), /R132/);
});

Format('keeps a part of a copy that no row names yet, if it lies after the horizon', () => {
  const logs = new TwoLogs();
  logs.log([{ head: { kind: 'copy' }, messages: [Buffer.from('part')] }]);
  logs.commit();
  const stepsWith = (namedParts: NamedParts | null): number | undefined => {
    const compaction = new Compaction(1000);
    compaction.add(logs.original.batches[0] as Batch, { ...logs.judge, namedParts });
    return compaction.finish()[0]?.compacted?.steps.length;
  };
  assert.equal([null, new NamedParts(1, new Set()), new NamedParts(3, new Set())].map(stepsWith), [1, 1, 0]);
});

Format('must wait for the oldest open snapshot', () => {
  const snapshots = new OpenSnapshots();
  const releases = [7, 5, 5].map((commit) => snapshots.add(commit));
  const oldest = releases.toReversed().map((release) => {
    release();
    return snapshots.oldest;
  });
  assert.equal(oldest, [5, 7, Infinity]);
});

Format.run();
