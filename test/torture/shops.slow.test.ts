/** The checks and figures of a torture run with a sick node, on histories that are made up. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { judgeShops, judgeStored } from './shops/checks.ts';
import type { Order, ShopHistory, WorkRun } from './shops/records.ts';
import { sickFiguresOf } from './sick/figures.ts';

const shop = 'shop1';
const anOrder = (id: string, more: Partial<Order>): Order => ({
  shop,
  id,
  kind: 'job',
  delayMs: 0,
  isPatient: false,
  sentAt: 0,
  isAcknowledged: true,
  ...more,
});
const aRun = (id: string, kind: WorkRun['kind'], token: string, at: number, dueAt?: number): WorkRun => ({
  shop,
  id,
  kind,
  token,
  at,
  dueAt,
});

const killed = aRun('j', 'job', 'lost', 100);
const job = anOrder('j', { result: ['again'] });
const instance = anOrder('w', { kind: 'workflow', delayMs: 2_500, result: ['reserved', 'shipped'] });
const patient = anOrder('p', { delayMs: 1_800_000, isPatient: true });
const runs = [
  killed,
  aRun('j', 'job', 'again', 1_200),
  aRun('w', 'reserve', 'reserved', 100),
  aRun('w', 'ship', 'shipped', 2_700, 2_600),
  aRun('tick@1', 'schedule', 'tick', 60_000, 60_000),
];
const sound: ShopHistory = {
  homes: [{ shop, node: 1 }],
  leaseMs: 1_000,
  openedAt: 0,
  healedAt: 60_000,
  closedAt: 61_000,
  orders: [job, instance, patient],
  runs,
  killed: [killed],
};
const found = (change: Partial<ShopHistory>): string[] =>
  judgeShops({ ...sound, ...change }).map(({ invariant, words }) => `${invariant}: ${words}`);

const Shops = suite('the checks of the shops');

Shops('accept a sound history', () => assert.equal(found({}), []));

Shops('find a result that is missing, or that comes from other work', () => {
  assert.equal(found({ orders: [anOrder('j', {}), anOrder('refused', { isAcknowledged: false })] }), [
    'T17: shop1/j was acknowledged, but has no result: it is still waiting',
  ]);
  assert.equal(found({ orders: [{ ...instance, result: ['reserved', 'again'] }] }), [
    'T17: shop1/w has the results of: reserve of shop1/w, job of shop1/j',
  ]);
});

Shops('find an early timer and a schedule that has stopped', () => {
  assert.equal(found({ runs: [...runs, aRun('p', 'job', 'early', 0, 1_800_000)] }), [
    'T18: shop1/p began 1800.0 s early',
  ]);
  assert.equal(found({ healedAt: 60_001 }), ['T18: the schedule of shop1 has not run since the last fault']);
});

Shops("find a killed worker's job that waits too long, and a run without kills", () => {
  const late = runs.map((run) => (run.token === 'again' ? { ...run, at: 40_100 } : run));
  assert.equal(found({ runs: late }), ['T19: shop1/j did not run for 40.0 s after its worker was killed']);
  assert.equal(found({ killed: [] }), ["T15: no shop's worker was killed"]);
});

Shops('find what a node has lost, stored twice or changed', () => {
  const wrong = (stored: Record<string, string[]>): string[] =>
    judgeStored(sound, new Map(Object.entries(stored))).map(({ words }) => words);
  assert.equal(wrong({ 'shop1/j': ['again'], 'shop1/w': ['reserved', 'shipped'], 'shop1/p': [] }), []);
  assert.equal(wrong({ 'shop1/j': ['lost', 'again'], 'shop1/w': ['reserved', 'other'] }), [
    'shop1/j has 2 stored results',
    'the stored result of shop1/w is not the one that its client got',
    'shop1/p was acknowledged, but is lost',
  ]);
});

Shops.run();

const Figures = suite('the figures of a sick node');

Figures('count new leaders, a schedule that stands still, and only the jobs after the time to cope', () => {
  const took = (sentAt: number, ms: number): Order => anOrder(`${sentAt}`, { sentAt, endedAt: sentAt + ms });
  const ticks = [19_000, 20_000, 25_000, 26_000].map((at) => aRun(`tick@${at}`, 'schedule', `${at}`, at, at));
  const run: Parameters<typeof sickFiguresOf>[0] = {
    originAt: 1_000,
    shops: {
      ...sound,
      closedAt: 27_000,
      orders: [took(2_000, 500), took(15_000, 20), took(21_000, 900), took(36_000, 30)],
      runs: [...ticks, aRun('d', 'job', 'first', 22_000, 22_040), aRun('d', 'job', 'second', 50_000, 22_040)],
    },
    history: { events: [], faults: [{ name: 'sick disk hangs', beganAt: 19_000, endedAt: 59_000 }] },
    marks: [{ node: 3, state: 'disk', at: 19_001 }],
    reigns: [1, 3, null, 3, 2, null, 3].map((leader, i) => ({ leader, at: 10_000 * i })),
    diagnoses: [{ about: 3, cause: 'hungDisk', at: 23_000 }],
  };
  assert.equal(sickFiguresOf(run), [
    {
      fault: 'sick disk hangs',
      node: 3,
      leaders: [3, 2],
      named: { cause: 'hungDisk', afterMs: 3_000 },
      earlyMs: 40,
      lateMs: 3_000,
      jobs: [{ node: 1, healthyP50: 20, p50: 30, p95: 30 }],
    },
  ]);
});

Figures.run();
