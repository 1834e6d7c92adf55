/**
 * The rows of the README's application. Every turn has orders of its own, and as many as the side has lately managed in a turn's
 * time. A billing turn is timed from its first job until the last invoice is durable. Then each order must have exactly one.
 */
import { median } from '../book.ts';
import { type Cluster, type Contest, record } from '../comparison/compare.ts';
import { type Bench, inTurns, pause, restMs, settleDisk } from '../stage.ts';
import { bullShop } from './bullShop.ts';
import { natsShop } from './natsShop.ts';
import { ourShop } from './ourShop.ts';
import { type Books, Counter, inParallel, type OpenShop, orderOf } from './shop.ts';

const scenario = 'application';
const shops: Readonly<Record<string, OpenShop>> = { nats: natsShop, bullmq: bullShop };
/** The orders and invoices of a turn must stay below the limit of streams. */
const maxOrders = 40_000;
let turns = 0;

/** Handles `count` orders, and returns the figure and the milliseconds that count towards a turn's time. */
type Measure = (books: Books, count: number) => Promise<{ readonly figure: number; readonly ms: number }>;

function contest(id: string, words: string, unit: 'orders/s' | 'ms', turn: Measure): Contest {
  const row = { id: `${scenario} ${id}`, scenario, words, unit, best: unit === 'ms' ? 'low' : 'high' } as const;
  const run = async (bench: Bench, clusters: readonly Cluster[]): Promise<void> => {
    const { runs, seconds, warmMs } = bench.wanted;
    const sides = await Promise.all(clusters.map(async (cluster) => ({ shop: await shopOf(cluster), perMs: 0.2 })));
    const take = async (side: (typeof sides)[number], ms: number): Promise<number> => {
      const count = Math.min(maxOrders, Math.ceil(side.perMs * ms));
      const books = await side.shop.open(`shop${++turns}`);
      const done = await turn(books, count);
      side.perMs = count / done.ms;
      await books.remove(count);
      settleDisk();
      return done.figure;
    };
    try {
      for (const side of sides) for (const share of [0.3, 0.7]) await take(side, share * warmMs);
      record(bench, row, clusters, await inTurns(sides, runs, (side) => take(side, seconds * 1000)));
    } finally {
      for (const { shop } of sides) await shop.close();
    }
  };
  return { words, run };
}

async function shopOf({ name, running }: Cluster) {
  const { leader, others } = await running.endpoints();
  return (shops[name] ?? ourShop)([leader, ...others]);
}

const rateSince = (beganAt: number, count: number) => {
  const ms = performance.now() - beganAt;
  return { figure: (1000 * count) / ms, ms };
};

async function checkInvoices(books: Books, count: number): Promise<void> {
  const ids = (await books.invoices()).sort((a, b) => a - b);
  if (ids.length !== count || ids.some((id, i) => id !== i))
    throw new Error(`${count} orders have ${ids.length} invoices, for ${new Set(ids).size} different orders`);
}

const place = (callers: number): Contest =>
  contest(`place ${callers}`, `place orders, ${callers} at a time`, 'orders/s', async (books, count) => {
    const beganAt = performance.now();
    await inParallel(callers, count, (id) => books.place(orderOf(id)));
    return rateSince(beganAt, count);
  });

const bill = (concurrency: number): Contest =>
  contest(`bill ${concurrency}`, `bill orders, concurrency ${concurrency}`, 'orders/s', async (books, count) => {
    await inParallel(256, count, (id) => books.place(orderOf(id)));
    const jobs = new Counter();
    let beganAt = 0;
    const billing = await books.bill(concurrency, () => {
      beganAt ||= performance.now();
      jobs.add();
    });
    await jobs.reach(count);
    await billing.invoiced(count);
    const rate = rateSince(beganAt, count);
    await billing.stop();
    await checkInvoices(books, count);
    return rate;
  });

const wake = contest('wake', 'from placing an order to its handler, idle, p50', 'ms', async (books, count) => {
  const [jobs, times] = [new Counter(), [] as number[]];
  let placedAt = 0;
  const billing = await books.bill(1, () => {
    times.push(performance.now() - placedAt);
    jobs.add();
  });
  const beganAt = performance.now();
  for (let id = 0; id < count; id++) {
    await pause(2 * restMs); // The previous invoice is written meanwhile.
    placedAt = performance.now();
    await books.place(orderOf(id));
    await jobs.reach(id + 1);
  }
  const ms = performance.now() - beganAt;
  await billing.invoiced(count);
  await billing.stop();
  await checkInvoices(books, count);
  return { figure: median(times), ms };
});

export const placing: readonly Contest[] = [place(64), place(1)];
export const billing: readonly Contest[] = [bill(64), bill(8), bill(1), wake];
