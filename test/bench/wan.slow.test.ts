import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { regions } from '../../scripts/wan/regions.ts';
import { floorMs } from '../../tools/bench/wan.ts';

const Floor = suite('the minimum commit latency across regions');

Floor('is one round trip: to the leader, or from the leader to its nearest peer', () => {
  const floors = regions.map((leader) => regions.map((client) => floorMs(leader, client)));
  assert.equal(floors, [
    [100, 100, 154],
    [100, 100, 252],
    [154, 252, 154],
  ]);
});

Floor.run();
