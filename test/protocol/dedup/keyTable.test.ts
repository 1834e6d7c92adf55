import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { triedAt } from '../../../protocol/formats/frames.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';

const Keys = suite('idempotency keys (PROTOCOL §8)');

const epoch = e(1, 1);
const roomy = { volumes: 3, marks: 1000, lastMs: 1000 };

/** A batch with one single-message write per key. `undefined` stands for a write without a key. */
const keyed = (before: Batch | undefined, ...keys: readonly (string | undefined)[]): Batch =>
  aBatch(
    before ?? nothingBefore,
    epoch,
    keys.map((key, n) => aWrite({ n, ...(key !== undefined && { key }) })),
  );

Keys('a key maps to the batch that holds its write', () => {
  const table = new KeyTable(roomy);
  const first = keyed(undefined, undefined, 'a', undefined);
  const second = keyed(first, 'b', 'c');
  for (const batch of [first, second]) table.commit(batch);
  assert.equal(
    ['a', 'b', 'c', 'd', ''].map((key) => table.find(key)),
    [1, 4, 4, 0, 0],
  );
});

Keys('a batch without keys adds nothing to the table', () => {
  const table = new KeyTable(roomy);
  assert.is(table.commit(keyed(undefined, undefined)).count, 0);
  assert.is(table.count, 0);
});

Keys('up to a hundred keys of a session share one digest, and similar keys do not match it', () => {
  const table = new KeyTable(roomy);
  const numbers = Array.from({ length: 250 }, (_, i) => i + 95);
  const batch = keyed(undefined, ...numbers.map((n) => `import:${n}`));
  assert.is(table.commit(batch).count, 4, '95 to 99, then 100, 200 and 300');
  for (let n = 0; n < 1000; n++) assert.is(table.find(`import:${n}`), n >= 95 && n < 345 ? 1 : 0, `${n}`);
  for (const other of ['import:', 'import:0100', 'import:0', 'import:1000', 'import:099', 'xmport:100', 'import:1 00'])
    assert.is(table.find(other), 0, other);
});

Keys('keys that differ only in their number of digits or in leading zeros are distinct', () => {
  const table = new KeyTable(roomy);
  const all = ['7', '07', '007', 's7', 's07', 's007', 's', 's0', 's00', '0', '00', 'é7', 'é'];
  let before: Batch | undefined;
  for (const key of all) {
    assert.is(table.find(key), 0, key);
    before = keyed(before, key);
    table.commit(before);
  }
  assert.equal(
    all.map((key) => table.find(key)),
    all.map((_, i) => i + 1),
  );
});

Keys('only newer keys evict a key, however many unkeyed messages are written', () => {
  const table = new KeyTable({ volumes: 3, marks: 2, lastMs: 1 });
  let last = keyed(undefined, 'k');
  table.commit(last);
  for (let i = 0; i < 100; i++) {
    last = keyed(last, ...Array<undefined>(50).fill(undefined));
    table.commit(last);
  }
  for (const key of ['a', 'b', 'c', 'd', 'e']) {
    assert.is(table.find('k'), 1, `before ${key}`);
    last = keyed(last, key);
    table.commit(last);
  }
  assert.is(table.find('k'), 1);
  assert.equal(table.floor, { index: 0, lamport: 0 });
  table.commit(keyed(last, 'f'));
  assert.is(table.find('k'), 0);
  assert.is(table.find('b'), last.endIndex - 3);
  assert.is(table.floor.index, last.endIndex - 4, 'a was in the same volume');
});

Keys('only a write first tried before the newest evicted key may have been forgotten', () => {
  const table = new KeyTable({ volumes: 1, marks: 1, lastMs: 1 });
  const first = aBatch(nothingBefore, epoch, [aWrite({ key: 'a' })], 100);
  const second = aBatch(first, epoch, [aWrite({ key: 'b' })], 200);
  table.commit(first);
  assert.not.ok(table.mayHaveForgotten(0) || table.mayHaveForgotten(triedAt(0)));
  table.commit(second);
  assert.equal(
    [0, 1, 2].map((commit) => table.mayHaveForgotten(commit)),
    [true, false, false],
  );
  assert.equal(
    [0, 99, 100, 2 ** 60].map((lamport) => table.mayHaveForgotten(triedAt(lamport))),
    [true, true, false, false],
  );
});

Keys('a key that appears in the log twice maps to its newest write', () => {
  const table = new KeyTable(roomy);
  let last: Batch | undefined;
  for (let i = 0; i < 500; i++) {
    last = keyed(last, 'twice', `other ${i} x`);
    table.commit(last);
    assert.is(table.find('twice'), last.baseIndex);
  }
});

Keys.run();
