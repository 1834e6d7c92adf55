/** Sends admin requests to a simulated cluster. */
import * as assert from 'uvu/assert';
import type { OrderOutcome } from '../../actors/facade.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import type { Scenario } from '../support/scenario.ts';

/** Sends the request to this node. Returns a function that gives the outcome, once there is one. */
export function sendAdminRequest({ cluster }: Scenario, at: NodeId, change: Change, revision: number | null = null) {
  let outcome: OrderOutcome | undefined;
  const settle = (told: OrderOutcome): void => {
    outcome = told;
  };
  cluster.ask(at, 'council', { type: 'order.given', order: { revision, change }, settle });
  return (): OrderOutcome | undefined => outcome;
}
/** Sends the request and waits for its outcome. */
export function order(scenario: Scenario, at: NodeId, change: Change, revision: number | null = null): OrderOutcome {
  const outcome = sendAdminRequest(scenario, at, change, revision);
  for (let waited = 0; outcome() === undefined && waited < 20_000; waited += 10) scenario.run(10);
  assert.ok(outcome(), scenario.withLogLines('an answer'));
  return outcome() as OrderOutcome;
}
