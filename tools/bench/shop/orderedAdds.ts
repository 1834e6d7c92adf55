/**
 * The scenario `ordered-adds`: what it costs that a session keeps its adds in order. Each version of this log runs with its own library,
 * on three new nodes, and no worker runs.
 *
 * - In two rows, one session alternates `add` with other writes, which are a stream's `append` and `appendAll` in turn. It either awaits
 *   each call, or makes 100 calls before it awaits any. The rates count all calls. contests.ts says how a turn is timed.
 * - In the third, a new session makes 300 adds to one sequence before it awaits any. The figure is the number of batches that the leader
 *   writes to its log meanwhile. Adds that wait for each other can time out, so the failed ones are counted too.
 */
import type { Log } from '../../../client/node.ts';
import { comparedRelease, connectOf } from '../badDays/libraries.ts';
import { rowMaker } from '../book.ts';
import { type Cluster, type Comparison, type Contest, judging, noWorse, record } from '../comparison/compare.ts';
import { comparedReleaseNodes, ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { inTurns, times, wantsRow } from '../stage.ts';
import type { Endpoint } from '../systems.ts';
import { contest, placeEach, placeInBulk } from './contests.ts';
import { type OpenShop, type Order, orderOf } from './shop.ts';

const scenario = 'ordered-adds';
const unawaitedCalls = 100;
const sequenceJobs = 300;
const sequenceLimits: SequenceCounts = { writes: 10, failures: 0 };

async function openSession(side: string, addresses: readonly Endpoint[]): Promise<Log<unknown>> {
  const connect = await connectOf(side);
  return connect(addresses.map(({ host, port }) => `http://${host}:${port}`).sort());
}

const neverBilled = (): Promise<never> => Promise.reject(new Error(`${scenario} runs no worker`));

const alternatingShop =
  (side: string): OpenShop =>
  async (addresses) => {
    const log = await openSession(side, addresses);
    const orders = log.queue<Order>('orders');
    const add = (order: Order) => orders.add(order);
    const append = (order: Order) => log.stream('audit').append([order]);
    const appendAll = (order: Order) => log.appendAll([{ stream: 'audit', values: [order] }]);
    const writes = [add, append, add, appendAll];
    return {
      close: () => log.close(),
      open: async () => ({
        place: (order) => writes[order.id % writes.length]!(order),
        bill: neverBilled,
        invoices: neverBilled,
        remove: async () => {},
      }),
    };
  };

async function storedBatches({ host, port }: Endpoint): Promise<number> {
  const response = await fetch(`http://${host}:${port}/metrics`, { headers: { accept: 'text/plain' } });
  const count = /^\w*batches_stored_total\S* (\d+)/m.exec(await response.text())?.[1];
  if (count === undefined) throw new Error("the leader's metrics have no count of stored batches");
  return Number(count);
}

interface SequenceCounts {
  readonly writes: number;
  readonly failures: number;
}

async function addToSequence({ name, running }: Cluster): Promise<SequenceCounts> {
  const { leader, others } = await running.endpoints();
  const log = await openSession(name, [leader, ...others]);
  try {
    const steps = log.queue<Order>('steps');
    const before = await storedBatches(leader);
    const adds = times(sequenceJobs).map((id) => steps.add(orderOf(id), { sequence: 'one' }));
    const failed = (await Promise.allSettled(adds)).filter(({ status }) => status === 'rejected');
    return { writes: (await storedBatches(leader)) - before, failures: failed.length };
  } finally {
    await log.close();
  }
}

const oneSequence: Contest = {
  words: `${sequenceJobs} concurrent adds to one sequence`,
  run: async (bench, clusters) => {
    const rowOf = rowMaker(scenario, `${scenario} sequence `, `${oneSequence.words}: `);
    const turns = await inTurns(clusters, bench.wanted.runs, addToSequence);
    const judge = new VerdictBuilder();
    for (const count of ['writes', 'failures'] as const) {
      const row = rowOf(count, count, count);
      const samples = turns.map((own) => own.map((turn) => turn[count]));
      record(bench, row, clusters, samples);
      const worst = Math.max(...samples[0]!);
      const most = sequenceLimits[count];
      judge.aim(row.id, worst, { most }, `${row.words}: ${worst} in the worst turn, target at most ${most}`);
    }
    bench.book.verdicts.push(judge.verdict(scenario, clusters[0]!.name));
  },
};

/** By their names in `--rows`. */
const rows: Readonly<Record<string, Contest>> = {
  unawaited: contest('unawaited', 'add and other writes, unawaited', 'calls/s', placeInBulk(unawaitedCalls)),
  awaited: contest('awaited', 'add and other writes, each awaited', 'calls/s', placeEach(1)),
  sequence: oneSequence,
};

export const orderedAdds: Comparison = {
  name: scenario,
  words: `a session that alternates add with other writes, and concurrent adds to one sequence, beside ${comparedRelease}`,
  isLong: true,
  rows: Object.keys(rows),
  sides: () =>
    [ours, comparedReleaseNodes()].map((system) => ({
      name: system.name,
      system,
      way: 'none',
      skipsWarmUp: true,
      openShop: alternatingShop(system.name),
    })),
  contests: (wanted) => [
    ...Object.entries(rows).flatMap(([name, row]) => (wantsRow(wanted, name) ? [row] : [])),
    judging([`${scenario} unawaited`, `${scenario} awaited`], [ours.name, comparedRelease], noWorse('high')),
  ],
};
