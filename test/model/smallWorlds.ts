/** The checks that the tests of all models share. Each searches a world of at most `states` states. */
import * as assert from 'uvu/assert';
import { check, describe, type Model } from './checker.ts';

/** A world in which the model violates an invariant after `steps` steps if the `broken` rules are switched off. */
export interface BrokenCase<Rule, World> {
  readonly broken: readonly Rule[];
  readonly world: Partial<World>;
  readonly violates: RegExp;
  readonly steps: number;
}

export const without = (rules: readonly string[]): Record<string, boolean> =>
  Object.fromEntries(rules.map((rule) => [rule, false]));

export function assertHolds<State>(model: Model<State>, states: number): void {
  const outcome = check(model, { states });
  assert.is(outcome.kind, 'exhausted', describe(outcome));
  assert.ok(outcome.statistics.states > 1000, 'there is something to look at');
}

export function assertViolates<State>(model: Model<State>, states: number, violates: RegExp, steps: number): void {
  const outcome = check(model, { states });
  if (outcome.kind !== 'violated') throw new Error(`the rule is not missed: ${describe(outcome)}`);
  assert.match(outcome.violation, violates);
  assert.is(outcome.steps.length, steps, describe(outcome));
}
