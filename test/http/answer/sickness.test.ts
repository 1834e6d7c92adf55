/** What a node tells its clients about each verdict on its fitness. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeStatus } from '../../../actors/status.ts';
import { Sickness } from '../../../http/health/sickness.ts';
import { type Fitness, fit } from '../../../protocol/election/fitness.ts';

const Told = suite('what clients hear of a sick node');

const slow: Fitness = { state: 'sick', cause: 'slowDisk', ms: 700, othersMs: 2 };

function ailmentOf(fitness: Fitness, peer: { readonly up: boolean; readonly fitness: Fitness }) {
  const status = { nodeId: 1, fitness, peers: [peer] } as unknown as NodeStatus;
  return new Sickness({ status: () => status }).ailment;
}
const well = { up: true, fitness: fit };

Told('is nothing if its clock is wrong, or if it is well again', () => {
  assert.is(ailmentOf({ state: 'sick', cause: 'clock', ms: 7_200_000, othersMs: 0 }, well), undefined);
  assert.is(ailmentOf({ state: 'recovering', cause: 'slowDisk', restMs: 30_000 }, well), undefined);
});

Told('is that it keeps failing, which is no reason to refuse a call', () => {
  assert.equal(ailmentOf({ state: 'sick', cause: 'unsteady', failures: 3, agoMs: 5000 }, well), {
    words: 'node 1 has failed 3 times lately, the last time 5 s ago',
    disk: undefined,
  });
});

Told('sends them away from a slow disk only if another node is up and well', () => {
  const peers = [well, { up: false, fitness: fit }, { up: true, fitness: slow }];
  assert.equal(
    peers.map((peer) => ailmentOf(slow, peer)?.disk),
    ['slowDisk', undefined, undefined],
  );
});

Told.run();
