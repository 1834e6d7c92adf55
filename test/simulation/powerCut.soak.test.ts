import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Moment, runPowerCut } from '../support/powerCut.ts';

const PowerCuts = suite('power cuts of all nodes, many seeds');

/** The quick tier covers the lowest seeds. */
const first = 1000;
const seeds: Readonly<Record<Moment, number>> = {
  'in writes': 1000,
  'in a change of segment': 250,
  'in an election': 250,
  'in the formation': 250,
};

for (const [moment, count] of Object.entries(seeds) as [Moment, number][])
  PowerCuts(`${moment}, ${count} times: all nodes vote again, no acknowledged write is lost (R-D3, R-D1a, R8)`, () => {
    let torn = 0;
    for (let seed = first; seed < first + count; seed++) {
      const result = runPowerCut(moment, seed);
      assert.equal(result.wrong, [], `seed ${seed}`);
      torn += result.torn;
    }
    if (moment === 'in writes') assert.ok(torn > count / 2, `only ${torn} writes were cut short`);
  });

PowerCuts.run();
