import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { moments, runPowerCut } from '../support/powerCut.ts';

/** powerCut.soak.test.ts runs many more seeds. To replay one, call `runPowerCut(moment, seed)`. */
const PowerCuts = suite('power cuts of all nodes');
const runs = 16;

for (const moment of moments)
  PowerCuts(`${moment}: all nodes vote again, no data is lost, torn writes are not damage (R-D3, R-D1a, R8)`, () => {
    let torn = 0;
    let acknowledged = 0;
    let twice = 0;
    for (let seed = 0; seed < runs; seed++) {
      const result = runPowerCut(moment, seed);
      assert.equal(result.wrong, [], `seed ${seed}`);
      torn += result.torn;
      acknowledged += result.acknowledged;
      if (result.cuts > 1) twice++;
    }
    assert.ok(twice > runs / 5, `${twice} cuts in a recovery`);
    assert.ok(acknowledged >= runs * 3, `${acknowledged} acknowledged`);
    if (moment.startsWith('in writes')) assert.ok(torn > runs / 5, `only ${torn} writes were cut short`);
  });

PowerCuts.run();
