/** A torture run must report every fault that it leaves out. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { allFaults, faultsWithCables, faultsWithPackets, leftOut, ordinaryFaults } from './faults.ts';

const LeftOut = suite('faults that a torture run leaves out');

const sick = 'faults of a sick node';
const names = (chosen: Parameters<typeof leftOut>[0]): string[] => leftOut(chosen).map(({ name }) => name);

LeftOut('are reported by kind', () => {
  assert.equal(names(allFaults), []);
  assert.equal(names(faultsWithCables), ['packet faults', sick]);
  assert.equal(names(faultsWithPackets), ['cable faults', sick]);
  assert.equal(names(ordinaryFaults), ['disk faults', 'packet faults', sick]);
  const [kill, ...others] = allFaults.filter(({ name }) => name.startsWith('kill'));
  assert.ok(kill && others.length > 0);
  assert.match(names([kill])[0] ?? '', /^\d+ of \d+ process faults$/);
  assert.equal(names([kill]).slice(1), ['cable faults', 'disk faults', 'packet faults', sick]);
});

LeftOut('are reported with the reason and how to include them', () => {
  assert.match(leftOut(faultsWithCables)[0]?.reason ?? '', /^.+; use --faults packets$/);
  assert.is(leftOut(faultsWithPackets)[0]?.reason, 'not selected; run without --faults to include them');
});

LeftOut.run();
