/**
 * Compares a parent of many children with the same number of jobs alone. Both take turns on one cluster, and their workers run in this
 * process. The children are plain jobs, which add one to a number, at a concurrency of 100.
 *
 * The parent is timed from its `add` to its result. It adds its children with one `callAll`, and returns the sum of their results. The
 * jobs alone are timed from `addAll` until the last result is stored, and nobody reads those results.
 */
import { connect } from '../../../../client/node.ts';
import { stepQueue } from '../../../../client/steps/index.ts';
import { rowMaker } from '../../engine/book.ts';
import { type Cluster, type Comparison, judging, recordWithRatios } from '../../engine/compare.ts';
import { VerdictBuilder } from '../../engine/own.ts';
import { type Bench, inTurns, pause, settleDisk, settleMs, times, words } from '../../engine/stage.ts';
import { ours } from '../../systems/ours.ts';
import { Counter } from '../shop/shop.ts';

const scenario = 'steps-parent';
const row = rowMaker(scenario, `${scenario} `);
const warmUpRounds = 2;

async function withAndWithoutParent(bench: Bench, [cluster]: readonly Cluster[]): Promise<void> {
  const { wanted, book } = bench;
  const count = wanted.jobs ?? (wanted.isQuick ? 200 : 10_000);
  const { leader } = await cluster!.running.endpoints();
  const log = connect(`http://${leader.host}:${leader.port}`);

  const children = log.queue<number, number>('children');
  const done = new Counter();
  children.work(async ({ value }) => value + 1, { concurrency: 100, onDone: () => void done.add() });

  const parents = stepQueue<number, number>(log, 'parents');
  const runsById = new Map<string, number>();
  parents.work(async ({ id, value, callAll }) => {
    runsById.set(id, (runsById.get(id) ?? 0) + 1);
    const results = await callAll('children', children, times(value));
    return results.reduce((sum, result) => sum + result, 0);
  });

  const runParent = async (): Promise<void> => {
    const sum = await (await parents.add(count)).result();
    if (sum !== (count * (count + 1)) / 2) throw new Error(`the parent returned the wrong sum, ${sum}`);
  };
  const sides = [
    { name: ours.name, begin: runParent },
    { name: 'alone', begin: () => children.addAll(times(count)) },
  ];
  let total = 0;
  const turn = async ({ begin }: (typeof sides)[number]): Promise<number> => {
    settleDisk();
    await pause(settleMs);
    total += count;
    const beganAt = performance.now();
    await begin();
    await done.reach(total);
    return performance.now() - beganAt;
  };
  try {
    await inTurns(sides, warmUpRounds, turn);
    const samples = await inTurns(sides, wanted.runs, turn);
    book.add(row('children', 'children of the parent', 'jobs'), ours.name, count);
    recordWithRatios(bench, row('time', `a parent of ${words(count)} children`, 'ms'), sides, samples);
  } finally {
    await log.close();
  }
  const runs = Math.max(...runsById.values());
  const judge = new VerdictBuilder();
  judge.aim('runs', runs, { most: 2 }, `the most runs of a parent: ${runs}, target at most 2`);
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const stepsParent: Comparison = {
  name: scenario,
  words: 'a parent of 10,000 children, beside the children alone',
  isLong: true,
  sides: () => [{ name: ours.name, system: ours, way: '', skipsWarmUp: true }],
  contests: () => [
    { words: 'a parent and its children', run: withAndWithoutParent },
    judging([`${scenario} time`], [ours.name, 'alone'], { most: 1.5 }),
  ],
};
