/** Common setup and final checks for directed scenarios: a cluster under write load, and assertions after healing. */
import * as assert from 'uvu/assert';
import type { Appended, ReadPoint, RequestError } from '../../actors/facade.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from './scenario.ts';
import type { ClusterOptions } from './simulatedCluster.ts';

export const three: readonly NodeId[] = [1, 2, 3];
export const five: readonly NodeId[] = [1, 2, 3, 4, 5];

/** Timing under which no automatic leadership transfer happens during a test. */
export const calm = { ...defaultTiming, stableMs: 60_000 };

/** A running cluster under write load. */
export function busy(options: ClusterOptions = {}, everyMs = 50, ms = 1200): Scenario {
  const scenario = Scenario.up(options);
  scenario.writeAlways(everyMs);
  scenario.run(ms);
  return scenario;
}
/** Like `busy`, but with more writes for the disks. */
export const busyDisks = (options: ClusterOptions = {}): Scenario => busy(options, 25, 1000);

export const errorOf = (scenario: Scenario, id: NodeId): string | null =>
  scenario.cluster.node(id).facade.status().identityTrouble;

export function serves(scenario: Scenario, ...ids: readonly NodeId[]): void {
  const { cluster } = scenario;
  const all = (): boolean => ids.every((id) => cluster.isUp(id) && cluster.node(id).facade.status().serving);
  scenario.waitFor(all, 5000, `nodes ${ids} do not serve`);
}

/** Clears all faults, then waits until all nodes serve and one of them leads. */
export function restart(scenario: Scenario): void {
  scenario.healAll();
  serves(scenario, ...scenario.cluster.voters);
  assert.is.not(scenario.cluster.settleLeader(undefined, 20_000), null, scenario.withLogLines('no leader'));
}

export function doneOf(answer: Appended | RequestError | null): Appended {
  if (answer?.kind !== 'done') throw new Error(`not done: ${JSON.stringify(answer)}`);
  return answer;
}
export const codeOf = (answer: Appended | ReadPoint | RequestError | null): string =>
  answer?.kind === 'trouble' ? answer.code : String(answer?.kind);

/** Heals the cluster and asserts that it has a leader, equal logs, correct responses and no identity problems. */
export function assertAgrees(scenario: Scenario, what: string): void {
  scenario.healAll();
  assert.is.not(scenario.cluster.settleLeader(undefined, 30_000), null, scenario.withLogLines(`${what}: no leader`));
  serves(scenario, ...scenario.cluster.voters);
  assert.is(scenario.written(1).kind, 'done', scenario.withLogLines(what));
  assert.equal(scenario.verdict(), [], what);
  const areWell = (): boolean => scenario.cluster.voters.every((id) => errorOf(scenario, id) === null);
  scenario.waitFor(areWell, 5000, `${what}: a node is in trouble`);
}

/** Heals the cluster and asserts that the highest node leads and that all responses were correct. */
export function assertHeals(scenario: Scenario, what = ''): void {
  const { cluster } = scenario;
  const best = Math.max(...cluster.voters);
  scenario.healAll();
  assert.is(cluster.settleLeader(best, 60_000), best, scenario.withLogLines(`${what}: node ${best} does not lead`));
  scenario.run(1000);
  assert.equal(scenario.verdict(), [], what);
}
