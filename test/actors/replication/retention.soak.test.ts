/** Retention by age in a log that gets no more writes, while its nodes restart (R37). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { Scenario } from '../../support/scenario.ts';

const Age = suite('a message in a quiet log');

const keepSeconds = 3600;
const stepSeconds = 45;

/** Restarts the whole cluster whenever `restartsAt` says so. Returns the message's age at its removal, as a share of the limit. */
function ageAtRemoval(restartsAt: (seconds: number) => boolean): number {
  // Slow heartbeats make an hour of simulated time cheap.
  const scenario = Scenario.up({ timing: { ...defaultTiming, heartbeatMs: 500, suspectMs: 1500 } });
  const { cluster } = scenario;
  assert.is(scenario.ordered(1, { keep: { bytes: 0, seconds: keepSeconds } }).kind, 'done');
  assert.is(scenario.written(1).kind, 'done');
  for (let seconds = stepSeconds; seconds <= 2 * keepSeconds; seconds += stepSeconds) {
    scenario.run(stepSeconds * 1000);
    assert.equal([cluster.violations, cluster.failures], [[], []]);
    if (cluster.node(3).facade.idsAfter(0).first > 1) return seconds / keepSeconds;
    if (!restartsAt(seconds)) continue;
    for (const id of cluster.voters) cluster.kill(id);
    cluster.start();
  }
  return Number.POSITIVE_INFINITY;
}

Age('is removed on time although the cluster restarts shortly before the limit', () => {
  const age = ageAtRemoval((seconds) => seconds === 70 * stepSeconds);
  assert.ok(age >= 1 && age <= 1.06, `removed at ${age} times the limit`);
});

Age('grows older although the cluster restarts eighty times within the limit', () => {
  const age = ageAtRemoval(() => true);
  assert.ok(age >= 1 && age <= 1.3, `removed at ${age} times the limit`);
});

Age.run();
