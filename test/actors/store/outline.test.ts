/** Which entries before a lost frame can still be trusted (R155). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeBatch } from '../../../actors/protocol/formats/batch.ts';
import { Outline } from '../../../actors/store/salvage/outline.ts';

const Remains = suite('the outline of a damaged log');

/** A barrier, the epoch of the entry before it, and the commit index in its frame. */
type Entry = readonly [index: number, epoch: number, previousEpoch: number, commit: number];

function holesAfter(...entries: readonly Entry[]): Outline['holes'] {
  const outline = new Outline();
  const file = { name: 'segment', segment: 1 };
  for (const [i, [baseIndex, epoch, previousEpoch, commit]] of entries.entries()) {
    const batch = encodeBatch({ type: 'barrier', epoch, baseIndex, baseLamport: i + 1, firstId: 1, count: 1 }, []);
    const previous = { index: baseIndex - 1, epoch: previousEpoch };
    const unused = { crc: 0, previousCrc: 0, write: i, writeStart: 0, batchBytes: 52, batchCrc: 0 };
    outline.add(file, { ...unused, offset: 120 * i, bytes: 120, begins: false, previous, commit }, batch);
  }
  return outline.holes;
}
const oneCommittedOfThree: Entry[] = [
  [1, 1, 0, 0],
  [2, 1, 1, 1],
  [3, 1, 1, 1],
];

Remains('keeps uncommitted entries of the leader that wrote the lost one', () => {
  assert.equal(holesAfter(...oneCommittedOfThree, [5, 2, 1, 5]), [{ from: 4, to: 4 }]);
});
Remains('gives up uncommitted entries that the lost frame of another leader may have replaced', () => {
  assert.equal(holesAfter(...oneCommittedOfThree, [4, 2, 2, 4]), [{ from: 2, to: 3 }]);
});
Remains('has no hole if a later frame has replaced the lost one', () => {
  assert.equal(holesAfter(...oneCommittedOfThree, [5, 1, 1, 1], [3, 2, 1, 3]), []);
});

Remains.run();
