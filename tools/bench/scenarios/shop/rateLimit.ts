/** Measures how much of its rate limit a group with a backlog uses, and checks from the handlers' start times that it never exceeds it. */
import { connect, type Limit, type Log } from '../../../../client/node.ts';
import { type Contest, record } from '../../engine/compare.ts';
import { inTurns, times } from '../../engine/stage.ts';
import { Counter, inParallel, orderOf } from './shop.ts';

type Rate = NonNullable<Limit['rate']>;

const rate: Rate = { max: 1_000, perMs: 1_000 };
/** A turn takes several seconds, and turns differ little. */
const maxTurns = 3;
const messagesInWrite = 100;
let turns = 0;

/**
 * Returns the percentage of the rate that was used, given the start times in order. At the full rate, each start is exactly one window
 * after the start that is `max` places before it. If it is any sooner, a window has had too many, and this throws.
 */
export function usedPercentOf(starts: readonly number[], { max, perMs }: Rate): number {
  const gaps = starts.slice(max).map((start, i) => start - starts[i]!);
  const shortest = gaps.reduce((least, gap) => Math.min(least, gap), perMs);
  if (shortest < perMs)
    throw new Error(`${max + 1} handlers started within ${shortest} ms, but the limit is ${max} in ${perMs} ms`);
  return (100 * perMs * gaps.length) / gaps.reduce((sum, gap) => sum + gap, 0);
}

/** Appends a backlog for this many windows, and returns the times at which its handlers start. */
async function startsOf(log: Log<unknown>, hasOneStream: boolean, windows: number): Promise<number[]> {
  const name = `paced${++turns}`;
  const count = windows * rate.max;
  await inParallel(4, count / messagesInWrite, (write) => {
    const orders = times(messagesInWrite).map((n) => orderOf(write * messagesInWrite + n));
    if (hasOneStream) return log.stream(`${name}/all`).append(orders);
    return log.appendAll(orders.map((order) => ({ stream: `${name}/${order.id}`, values: [order] })));
  });
  const starts: number[] = [];
  const jobs = new Counter();
  const worker = log.consume(name, { streams: `${name}/*`, concurrency: 64, limit: { rate } }, () => {
    starts.push(performance.now());
    jobs.add();
  });
  await jobs.reach(count);
  await worker.stop();
  return starts;
}

export const rateLimitUse: Contest = {
  words: 'the use of a rate limit',
  run: async (bench, [cluster]) => {
    const { scenario, wanted } = bench;
    const { host, port } = (await cluster!.running.endpoints()).leader;
    const log = connect(`http://${host}:${port}`);
    const sides = [
      { name: 'many-streams', hasOneStream: false },
      { name: 'one-stream', hasOneStream: true },
    ];
    const windows = 1 + Math.ceil(5 * wanted.seconds);
    try {
      const samples = await inTurns(sides, Math.min(wanted.runs, maxTurns), async ({ hasOneStream }) =>
        usedPercentOf(await startsOf(log, hasOneStream, windows), rate),
      );
      const words = 'the share of a limit of 1,000 messages a second that is used';
      record(bench, { id: `${scenario} rate`, scenario, words, unit: '%', best: 'high' }, sides, samples);
    } finally {
      await log.close();
    }
  },
};
