/**
 * For each rule of the forwarding model, the smallest world that shows why it is needed. Without the rule, the shortest
 * counterexample has exactly `steps` steps.
 */
import type { BrokenCase } from '../smallWorlds.ts';
import type { ForwardingRule, ForwardingWorld } from './rules.ts';

const lie = /^P1: write 1 was reported as not done, but is committed$/;
const twice = /^P2: write 1 is committed twice$/;
const never = /^P3: write \d was acknowledged, but is not committed$/;

/** Write 2 is a retry of write 1. */
const again = { epochs: 1, writes: 2, repeats: true } as const;

export const brokenForwardings: readonly BrokenCase<ForwardingRule, ForwardingWorld>[] = [
  { broken: ['answersWhenCommitted'], world: {}, violates: never, steps: 4 },
  { broken: ['oneUnresolvedSend'], world: { closes: 1 }, violates: twice, steps: 10 },
  { broken: ['freshNumber'], world: { closes: 1 }, violates: lie, steps: 13 },
  { broken: ['numbersSpanPeers'], world: { writes: 2 }, violates: never, steps: 8 },
  { broken: ['tagNamesBoot'], world: { epochs: 1, writes: 2, crashes: 1 }, violates: never, steps: 12 },
  { broken: ['laterBarrier'], world: { epochs: 1 }, violates: lie, steps: 7 },
  { broken: ['committedBarrier'], world: { epochs: 3, sends: 1 }, violates: lie, steps: 9 },
  { broken: ['countsEveryAppend'], world: { epochs: 1, closes: 1 }, violates: lie, steps: 10 },
  { broken: ['greetsWhileLeading'], world: { epochs: 1, closes: 1, crashes: 1 }, violates: lie, steps: 11 },
  { broken: ['stampsEpoch'], world: { epochs: 3, sends: 1 }, violates: lie, steps: 11 },
  { broken: ['dropsWithConnection'], world: { epochs: 1, closes: 1 }, violates: lie, steps: 10 },
  { broken: ['dropsBeforeGreeting'], world: { epochs: 1, closes: 1 }, violates: lie, steps: 10 },
  // Either rule alone is enough: one prevents sends before the handshake ends, and the other keeps it from resolving them.
  {
    broken: ['waitsForGreeting', 'greetingJudgesOlder'],
    world: { epochs: 1, closes: 1 },
    violates: lie,
    steps: 10,
  },
  { broken: ['certainIsTrue'], world: { resignations: 1 }, violates: lie, steps: 9 },
  { broken: ['forgetsByKeys'], world: { ...again, others: 1 }, violates: twice, steps: 14 },
  { broken: ['keysLast'], world: { ...again, otherKeys: 1 }, violates: twice, steps: 14 },
  { broken: ['judgesSince'], world: { ...again, otherKeys: 1, waits: 1 }, violates: twice, steps: 14 },
];
