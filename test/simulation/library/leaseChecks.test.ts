/** L9 excuses a lease that the library of 0.10.0 misses when it aborts a claim. That exception must not hide other lost leases. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { VirtualClock } from '../../../testing/virtualClock.ts';
import { checkLostLease } from './leaseChecks.ts';
import type { EndedLease, Leases } from './leases.ts';
import { Journal } from './promises.ts';

const leaseMs = 30_000;
const at = (ms: number) => ({ grantedAt: ms, renewedAt: ms });

/** A healthy worker gets a suspect, and just afterwards a lease that runs out. Returns the promises that this breaks. */
function brokenBy({ isOld = true, suspect = {}, lost = {} }) {
  const journal = new Journal(new VirtualClock(), 10);
  journal.lives.set('worker', { machine: 'machine', startedAt: 0, isOld });
  const common = { group: 'mails', worker: 'worker', end: { at: 2 * leaseMs, how: 'ranOut' } };
  const first = { ...common, stream: 'a', crashes: 1, ...at(1_000), ...suspect };
  const second = { ...common, stream: 'b', crashes: 0, ...at(1_010), ...lost };
  checkLostLease(journal, second as EndedLease, leaseMs, { of: () => [first, second] } as unknown as Leases);
  return journal.broken.map(({ invariant }) => invariant);
}

const Lost = suite('library simulation: a lease that is lost beside a suspect');

Lost('is excused if the library of 0.10.0 may have aborted its claim', () => {
  assert.equal(brokenBy({}), []);
});

for (const [condition, change] of Object.entries({
  'the worker has the current library': { isOld: false },
  'the worker has renewed it': { lost: { renewedAt: 10_000 } },
  'it was granted before the suspect': { lost: at(990) },
  'it was granted long after the suspect': { lost: at(2_100) },
  'the suspect belongs to another group': { suspect: { group: 'bills' } },
  'it is the only suspect': { suspect: { crashes: 0 }, lost: { crashes: 1 } },
}))
  Lost(`breaks L9 if ${condition}`, () => assert.equal(brokenBy(change), ['L9']));

Lost.run();
