import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { indexIn, maxKeysInRun } from '../../../protocol/dedup/keys.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { decodeBatch } from '../../../protocol/formats/batch.ts';
import { checkWrite, type EncodedWrite, partsOfRun } from '../../../protocol/formats/write.ts';
import { aBatch, aRun, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';

const Keys = suite('runs of keys');

const batchOf = (writes: readonly EncodedWrite[]) => aBatch(nothingBefore, e(1, 1), writes);

Keys('a run leaves the same digests as its keys would individually', async () => {
  const table = new KeyTable({ volumes: 2, marks: 100, lastMs: 1 }, [1, 2]);
  const firsts = fc.oneof(fc.nat(12), fc.nat(1100), fc.constant(2 ** 52));
  const property = fc.property(
    fc.string({ maxLength: 8 }),
    firsts,
    fc.integer({ min: 1, max: 250 }),
    (session, first, count) => {
      const run = aRun(1, session, first, Array(count).fill(''));
      assert.equal(table.marksOf(batchOf([run])), table.marksOf(batchOf(partsOfRun(run))));
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

Keys('a key belongs to a run only if it is spelled exactly the same way', () => {
  const run = { session: 's', first: 9, count: 3 };
  assert.equal(
    ['s:9', 's:11'].map((key) => indexIn(run, key)),
    [0, 2],
  );
  for (const key of ['s:8', 's:12', 's:09', 's:9.5', 's:1e1', 't:9', 's-9', 's:'])
    assert.is(indexIn(run, key), -1, key);
});

Keys('a run with too many keys, or with keys that are too long, is malformed', () => {
  assert.is.not(checkWrite(aRun(1, 's'.repeat(126), 8, ['a', 'b']).bytes), 'malformed');
  for (const { bytes } of [
    aRun(1, 's'.repeat(126), 9, ['a', 'b']),
    aRun(1, 's', Number.MAX_SAFE_INTEGER, ['a', 'b']),
    aRun(1, 's', 1, Array(maxKeysInRun + 1).fill('')),
  ])
    assert.is(checkWrite(bytes), 'malformed');
});

Keys('a batch needs format 4 if and only if it holds a run', () => {
  const [run, keyed] = [aRun(1, 's', 1, ['a']), aWrite({ key: 'k' })];
  assert.equal([batchOf([keyed]).format, batchOf([keyed, run]).format], [1, 4]);
  assert.is(decodeBatch(batchOf([{ ...keyed, bytes: run.bytes }]).bytes), 'malformed');
  assert.is(decodeBatch(batchOf([{ ...run, bytes: keyed.bytes }]).bytes), 'malformed');
});

Keys.run();
