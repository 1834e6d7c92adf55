/** Keys in compacted batches (R138), and short-lived keys (R153). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Compaction } from '../../../database/compaction/compaction.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import { StreamTable } from '../../../database/table/table.ts';
import { ShortKeyAge } from '../../../protocol/dedup/keyAge.ts';
import { KeyCheckpoint, keyRecordsOf } from '../../../protocol/dedup/keyCheckpoint.ts';
import type { LogPlace } from '../../../protocol/dedup/keyedWrites.ts';
import { isShortLived, type KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import { spanOf } from '../../../protocol/dedup/keys.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { packMarks } from '../../../protocol/dedup/packedMarks.ts';
import { type Batch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { compactionVersion } from '../../../protocol/formats/encodingVersions.ts';
import { triedAt } from '../../../protocol/formats/frames.ts';
import { defaultStream, encodeWrite } from '../../../protocol/formats/write.ts';
import { e } from '../../support/actorWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Keys = suite('idempotency keys and compaction');

const roomy = { volumes: 3, marks: 1000, lastMs: 1000 };
const shortKey = (n: number, name = 'name'): string => `~1~${name}:${n}`;
const endOf = ({ endIndex, endLamport }: Batch): LogPlace => ({ index: endIndex, lamport: endLamport });

/** A `streams` batch with one write for each key. It leaves a gap in the Lamport times. */
function keyed(before: Batch | undefined, keys: readonly string[], format = compactionVersion, gap = 3): Batch {
  const writes = keys.map((text, n) => {
    const tag = { origin: 1, boot: 1, n };
    const key = { key: text, bodyHash: Buffer.alloc(16, text) };
    const contents = operationCodec.encode([{ head: { kind: 'reply' }, messages: [] }]);
    return {
      bytes: encodeWrite({ tag, key, stream: defaultStream, seen: 0, physicalSeconds: 1, contents }),
      tag,
      key,
      count: 1,
    };
  });
  const place = { baseIndex: (before?.endIndex ?? 0) + 1, baseLamport: (before?.endLamport ?? 0) + 1 + gap };
  return encodeBatch(
    { epoch: e(1, 1), type: 'streams', ...place, firstId: 1, count: keys.length },
    writes,
    null,
    format,
  );
}

function logOf(keysByBatch: readonly (readonly string[])[], format = compactionVersion): Batch[] {
  const log: Batch[] = [];
  for (const keys of keysByBatch) log.push(keyed(log.at(-1), keys, format));
  return log;
}

function compacted(batches: readonly Batch[], keys: KeyPolicy): Batch[] {
  const compaction = new Compaction(400);
  const table = { stored: new StreamTable().stored, appliedTo: Number.MAX_SAFE_INTEGER };
  const judge = { table, asOf: batches.at(-1)?.endIndex ?? 0, namedParts: null, keys };
  return [...batches.flatMap((batch) => compaction.add(batch, judge)), ...compaction.finish()];
}

function tableOf(batches: readonly Batch[], memory = roomy): KeyTable {
  const table = new KeyTable(memory);
  for (const batch of batches) table.commit(batch);
  return table;
}

Keys('only the exact shape is short-lived, and a stem has the shape of its key', () => {
  const others = ['name:1', '~name:1', '~1~abc:1', '~1~Name:1', '~1~name:1a', '~1~name12', 'x~1~name:1', '~1~name:1:2'];
  for (const key of [shortKey(1), shortKey(1234), ...others])
    assert.equal([isShortLived(key), isShortLived(spanOf(key).stem)], Array(2).fill(!others.includes(key)), key);
});

Keys('the floor of short-lived keys forgets only those, and a late repeat of one is refused', () => {
  const [first, second] = logOf([['own', shortKey(1)], [shortKey(2)]]) as [Batch, Batch];
  const table = tableOf([first, second]);
  table.forgetShortLived(endOf(first));
  assert.equal([table.find('own'), table.find(shortKey(1)), table.find(shortKey(2))], [1, 0, 3]);
  const isRefused = (key: string, since: number): boolean => table.mayHaveForgotten(triedAt(since), key);
  assert.equal(
    [isRefused(shortKey(1), 1), isRefused('new', 1), isRefused(shortKey(3), first.endLamport)],
    [true, false, false],
  );
});

Keys('short-lived keys push out others only in older formats, as on the nodes of older releases', () => {
  const keys = [['own'], ...Array.from({ length: 9 }, (_, n) => [shortKey(n)])];
  const tiny = { volumes: 2, marks: 2, lastMs: 1 };
  assert.is(tableOf(logOf(keys, compactionVersion - 1), tiny).find('own'), 0);
  const table = tableOf(logOf(keys), tiny);
  assert.equal([table.find('own'), table.find(shortKey(0)), table.find(shortKey(8))], [1, 0, 10]);
  assert.ok(table.mayHaveForgotten(1, shortKey(0)), 'they are bounded even if their floor never moves');
});

Keys('nodes that have compacted different parts at different times know the same keys', () => {
  const memory = { volumes: 4, marks: 6, lastMs: 1 };
  let dropped = 0;
  for (let seed = 1; seed <= 15; seed++) {
    const random = new SeededRandom(`${seed}`);
    const whole = new KeyTable(memory);
    const keys: string[] = [];
    const originals: Batch[] = [];
    let log: Batch[] = [];
    for (let n = 0; n < 60; n++) {
      const own = [`own ${n}.`, shortKey(2 * n), shortKey(2 * n + 1), `session:${n}`].filter(() => random.chance(0.6));
      if (own.length === 0) continue;
      keys.push(...own);
      const batch = keyed(originals.at(-1), own, n < 10 ? compactionVersion - 1 : compactionVersion);
      originals.push(batch);
      log.push(batch);
      whole.commit(batch);
      const old = originals.at(-8);
      if (old && n >= 10) whole.forgetShortLived(endOf(old));
      if (!random.chance(0.15)) continue;
      const from = Math.floor(random.next() * log.length);
      log = log.toSpliced(from, 10, ...compacted(log.slice(from, from + 10), whole.policy));

      const received = tableOf(log, memory);
      const started = new KeyTable(memory);
      started.addPacked(packMarks(log.map((each) => started.marksOf(each))));
      for (const table of [received, started]) {
        // Even before it has the newest configuration, it takes no key for a new one.
        for (const key of keys) assert.ok(table.find(key) > 0 || table.mayHaveForgotten(0, key), key);
        table.forgetShortLived(whole.policy.floors.shortLived);
        assert.equal(table.remembered(1), whole.remembered(1), `seed ${seed}`);
        for (const key of keys) assert.is(table.find(key), whole.find(key), `seed ${seed}: ${key}`);
      }
    }
    dropped += keys.length - log.flatMap(keyRecordsOf).reduce((sum, { writes }) => sum + writes.size, 0);
  }
  assert.ok(dropped > 500, `${dropped}`);
});

Keys('a floor that a compacted batch names does not forget the writes that a rescue puts in place of lost ones', () => {
  const tiny = { volumes: 2, marks: 1, lastMs: 1 };
  const log = logOf([['a'], ['b'], ['c'], ['d'], ['e'], ['f']]);
  const lost = tableOf(log, tiny);
  lost.forgetShortLived(endOf(log[5] as Batch));
  const [kept] = compacted(log.slice(0, 1), lost.policy) as [Batch];
  const table = tableOf([kept, keyed(kept, ['new', shortKey(1)], compactionVersion, 1e9)], tiny);
  assert.equal([table.find('new'), table.find(shortKey(1))], [2, 2]);
});

Keys('a trim takes only the key records between the old start and the new one', () => {
  const log = logOf([['a'], ['b'], ['c'], ['d']]);
  const table = tableOf(log);
  const checkpoint = new KeyCheckpoint(table, 1000);
  for (const batch of compacted(log, table.policy)) checkpoint.add(batch, 1, 4);
  checkpoint.finish();
  assert.equal(
    checkpoint.next()?.batches.flatMap(({ writes }) => [...writes.keys()]),
    ['b', 'c'],
  );
});

Keys('the memory of short-lived keys levels off under a steady load, and is freed after it', () => {
  const table = new KeyTable({ volumes: 16, marks: 720_000, lastMs: 1 });
  const sizes: number[] = [];
  let last: Batch | undefined;
  for (let round = 0; round < 30; round++) {
    if (last) table.forgetShortLived({ index: last.baseIndex - 1, lamport: last.baseLamport - 1 });
    last = keyed(
      last,
      Array.from({ length: 2000 }, (_, n) => shortKey(round, `name${n}`)),
    );
    table.commit(last);
    table.find(shortKey(0));
    sizes.push(table.bytes);
  }
  assert.ok((sizes[29] as number) < 1.2 * (sizes[9] as number), `${sizes}`);
  table.forgetShortLived(endOf(last as Batch));
  assert.equal([table.bytes, table.shortLivedEnd], [0, 0]);
});

Keys('short-lived keys expire once the cluster has been able to commit for the whole window', () => {
  const age = new ShortKeyAge({ lastMs: 1000 });
  const expiredAfter = (intervalMs: number, index: number): number => {
    age.tick(intervalMs, { index, lamport: index });
    return age.expiredTo.index;
  };
  assert.equal([expiredAfter(50, 1), expiredAfter(50, 2), expiredAfter(949, 2)], [0, 0, 0]);
  assert.equal([expiredAfter(1, 2), expiredAfter(50, 2)], [1, 2]);
});

Keys.run();
