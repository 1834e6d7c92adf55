/** Which entries before a lost frame can still be trusted (R155). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Outline } from '../../../actors/store/salvage/outline.ts';
import { readCompactedLog } from '../../../actors/store/salvage/remains.ts';
import { encodeGroup } from '../../../actors/store/segments/group.ts';
import { freeQuarantine, segmentName } from '../../../actors/store/segments/segmentFiles.ts';
import { noFloor } from '../../../protocol/dedup/keyPolicy.ts';
import { type Batch, encodeBatch, encodeCompactedBatch } from '../../../protocol/formats/batch.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';
import { logStart } from '../../../protocol/logicalLog.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import { run } from '../../../protocol/task.ts';
import { aDiskWorld, call } from '../../support/logWorld.ts';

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

const headerAt = (index: number) => ({ epoch: 1, baseIndex: index, baseLamport: index, firstId: 1, count: 1 });
const barrier = (index: number): Batch => encodeBatch({ ...headerAt(index), type: 'barrier' }, []);
/** A checkpoint, and the configuration that completes it. */
function checkpoint(index: number): Batch[] {
  const voters = [{ id: 1, disk: '0123456789abcdef', address: '', isNow: true, isBefore: true }];
  const start = { index: 1, firstId: 1 };
  const configuration = new Configuration({ revision: 1, voters, removed: [], start, format: 10, tableFrom: index });
  return [barrier(index), encodeBatch({ ...headerAt(index + 1), type: 'config' }, [], configuration)];
}
function compacted(index: number): Batch {
  const keyFloors = { all: noFloor, shortLived: noFloor };
  return encodeCompactedBatch(headerAt(index), { endLamport: index, asOf: 20, firstTime: 0, lastTime: 0, keyFloors });
}
function fileOf(segment: number, batches: readonly Batch[]): Buffer {
  const items = batches.map((batch) => ({ previous: { epoch: 1, index: batch.baseIndex - 1 }, batch }));
  const place = { at: { segment, offset: 0 }, write: segment, chain: 0, end: logStart };
  return Buffer.concat(encodeGroup(items, { ...place, commit: batches.at(-1)!.endIndex }).parts);
}

Remains('takes a checkpoint that was set aside, and the entries around it from what was fetched since', () => {
  const { clock, platter } = aDiskWorld(1);
  const fetched = [barrier(3), barrier(4), compacted(5), barrier(6), compacted(7), compacted(8), barrier(9)];
  platter.put(segmentName(1), fileOf(1, checkpoint(1)));
  platter.put(segmentName(2), fileOf(2, fetched));
  platter.put(freeQuarantine([]) + segmentName(2), fileOf(2, [barrier(4), ...checkpoint(5), barrier(7)]));
  const identity = { format: 10, damaged: true } as Identity;
  const outline = call<Outline | null>(clock, (done) => run(readCompactedLog(platter.restart(), identity), done));
  assert.equal([outline?.checkpoint, outline?.holes, outline?.last.index], [5, [], 9]);
});

Remains.run();
