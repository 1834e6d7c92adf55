/** Which entries before a lost frame can still be trusted (R155). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeBatch } from '../../../actors/protocol/formats/batch.ts';
import { Outline } from '../../../actors/store/salvage/outline.ts';

const Remains = suite('the outline of a damaged log');

/** A barrier, the epoch of the entry before it, and the commit index in its frame. */
type Entry = readonly [index: number, epoch: number, previousEpoch: number, commit: number];
type Marker = { readonly commit: number };

function holesAfter(...frames: readonly (Entry | Marker | 'lost')[]): Outline['holes'] {
  const outline = new Outline();
  const file = { name: 'segment', segment: 1 };
  for (const [i, each] of frames.entries()) {
    if (each === 'lost') continue;
    const unused = { write: i, writeStart: 0, batchBytes: 52, batchCrc: 0 };
    const frame = { ...unused, crc: i + 1, previousCrc: i, offset: 120 * i, bytes: 120, begins: false };
    if ('commit' in each) {
      outline.add(file, { ...frame, previous: { index: 0, epoch: 0 }, commit: each.commit }, null);
      continue;
    }
    const [baseIndex, epoch, previousEpoch, commit] = each;
    const batch = encodeBatch({ type: 'barrier', epoch, baseIndex, baseLamport: i + 1, firstId: 1, count: 1 }, []);
    outline.add(file, { ...frame, previous: { index: baseIndex - 1, epoch: previousEpoch }, commit }, batch);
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
Remains('believes a marker only if no frame is lost between the entries and it', () => {
  const marker = { commit: 3 };
  assert.equal(holesAfter(...oneCommittedOfThree, marker, 'lost', [5, 2, 2, 5]), [{ from: 4, to: 4 }]);
  assert.equal(holesAfter(...oneCommittedOfThree, 'lost', marker, marker, [4, 2, 2, 4]), [{ from: 2, to: 3 }]);
});

Remains.run();
