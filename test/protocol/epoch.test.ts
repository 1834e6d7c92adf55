import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  comparePositions,
  epochOf,
  isNodeId,
  majorityOf,
  maxNodeId,
  nextEpoch,
  ownerOf,
  reachedByMajority,
  roundOf,
  samePosition,
  start,
} from '../../protocol/epoch.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Epochs = suite('epochs (PROTOCOL §2)');

Epochs('an epoch encodes its round and its owner, up to the maximum of both', () => {
  for (const round of [0, 1, 77, 2 ** 36]) {
    for (const owner of [1, 2, 255, maxNodeId]) {
      const epoch = epochOf(round, owner);
      assert.ok(Number.isSafeInteger(epoch));
      assert.is(roundOf(epoch), round);
      assert.is(ownerOf(epoch), owner);
    }
  }
});

Epochs('the next epoch is higher than every epoch seen and belongs to the node that opens it (R2)', () => {
  const random = new SeededRandom('next');
  for (let i = 0; i < 5000; i++) {
    const seen = random.int(2) === 0 ? 0 : epochOf(random.int(1000), 1 + random.int(maxNodeId));
    const owner = 1 + random.int(maxNodeId);
    const next = nextEpoch(owner, seen);
    assert.ok(next > seen);
    assert.is(ownerOf(next), owner);
  }
});

Epochs('within a round, the higher id has the higher epoch', () => {
  assert.ok(nextEpoch(3, 0) > nextEpoch(2, 0));
  assert.ok(nextEpoch(1, nextEpoch(3, 0)) > nextEpoch(3, 0));
});

Epochs('two nodes never open the same epoch', () => {
  const opened = new Map<number, number>();
  for (const owner of [1, 2, 3, maxNodeId]) {
    let seen = 0;
    for (let i = 0; i < 50; i++) {
      seen = nextEpoch(owner, seen);
      assert.not.ok(opened.has(seen));
      opened.set(seen, owner);
    }
  }
});

Epochs('the more complete log is the one with the greater position, not the longer one (R4)', () => {
  assert.ok(comparePositions({ epoch: 2, index: 1 }, { epoch: 1, index: 100 }) > 0);
  assert.ok(comparePositions({ epoch: 2, index: 1 }, { epoch: 2, index: 2 }) < 0);
  assert.is(comparePositions({ epoch: 2, index: 2 }, { epoch: 2, index: 2 }), 0);
  assert.ok(comparePositions(start, { epoch: 1, index: 1 }) < 0);
  assert.ok(samePosition({ epoch: 2, index: 2 }, { epoch: 2, index: 2 }));
  assert.not.ok(samePosition({ epoch: 2, index: 2 }, { epoch: 1, index: 2 }));
  assert.not.ok(samePosition({ epoch: 2, index: 2 }, { epoch: 2, index: 1 }));
});

Epochs('any two majorities share a voter', () => {
  for (let voters = 1; voters <= 9; voters++) {
    assert.ok(2 * majorityOf(voters) > voters);
    assert.ok(majorityOf(voters) <= Math.ceil((voters + 1) / 2));
  }
  assert.equal([1, 3, 5, 7].map(majorityOf), [1, 2, 3, 4]);
});

Epochs('reachedByMajority returns the highest value that a majority has reached (R9)', () => {
  const random = new SeededRandom('reached');
  for (let i = 0; i < 2000; i++) {
    const reached = Array.from({ length: 1 + random.int(7) }, () => random.int(10));
    const before = [...reached];
    const value = reachedByMajority(reached);
    const having = (n: number): number => reached.filter((one) => one >= n).length;
    assert.ok(having(value) >= majorityOf(reached.length));
    assert.ok(having(value + 1) < majorityOf(reached.length));
    assert.equal(reached, before);
  }
  assert.is(reachedByMajority([5, 0, 0]), 0);
  assert.is(reachedByMajority([5, 3, 0]), 3);
  assert.is(reachedByMajority([5]), 5);
});

Epochs('a node id is an integer from 1 to 65535', () => {
  for (const id of [1, 2, 65_535]) assert.ok(isNodeId(id));
  for (const id of [0, -1, 65_536, 1.5, Number.NaN, '1', null, undefined]) assert.not.ok(isNodeId(id));
});

Epochs.run();
