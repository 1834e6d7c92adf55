/** Calls after hours of idleness (R116) and during a sleep of their machine (R117), in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { byDepth } from '../../support/seeds.ts';
import { absenceFaultNames } from './plan.ts';
import { runLibrary } from './run.ts';

const Absences = suite('the world of long absences');

for (const fault of absenceFaultNames)
  Absences(`calls of every kind succeed after ${fault}, and no write is doubled`, async () => {
    for (let seed = 1; seed <= byDepth({ quick: 1, ci: 1, full: 20 }); seed++) {
      const { broken, counts } = await runLibrary({ seed, faults: [fault] });
      assert.equal(broken, [], `seed ${seed}`);
      assert.ok(counts.callsAfterAbsence > counts.failuresAfterAbsence);
    }
  });

Absences.run();
