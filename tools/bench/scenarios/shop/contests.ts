/**
 * The rows of the application, which `queue` uses too. Every system runs through its official library.
 *
 * The application places orders, each in its own stream and deduplicated by its id. Billing writes an invoice for each order of a backlog.
 * Every turn has orders of its own, and as many as the side has lately managed in a turn's time. A billing turn is timed from its first
 * job until the last invoice is durable. Then each order must have exactly one.
 *
 * Each call and each handler first waits for a `setImmediate`, so no two share a tick, just as two web requests do not.
 */
import { median } from '../../engine/book.ts';
import { type Cluster, type Contest, record } from '../../engine/compare.ts';
import { type Bench, inTurns, ownTick, pause, restMs, settleDisk } from '../../engine/stage.ts';
import type { Running } from '../../systems/systems.ts';
import { ourShop } from './ourShop.ts';
import { type Books, Counter, inParallel, orderOf, type Shop } from './shop.ts';
import { cpuWords, type Spent, stopwatch, totalCpuMs } from './stopwatch.ts';

/** This bounds the time that a turn takes to place its backlog, and to remove it. */
const maxOrders = 40_000;
let turns = 0;

/** `ms` is what counts towards a turn's time. */
interface Turn extends Spent {
  readonly figure: number;
}
/** Handles `count` orders. */
export type Measure = (books: Books, count: number, running: Running) => Promise<Turn>;

interface Seller {
  readonly shop: Shop;
  readonly running: Running;
  /** The orders that it handled per millisecond in its last turn. */
  perMs: number;
}

/** Warms each side up with `warmOrders` orders and then for `warmMs`, and returns its results in each of `runs` turns. */
async function turnsOf({ wanted }: Bench, clusters: readonly Cluster[], measure: Measure, warmOrders = 0) {
  const takeFor = (seller: Seller, ms: number) => take(seller, Math.min(maxOrders, Math.ceil(seller.perMs * ms)));
  const take = async (seller: Seller, count: number) => {
    const books = await seller.shop.open(`shop${++turns}`);
    const turn = await measure(books, count, seller.running);
    seller.perMs = count / turn.ms;
    await books.remove();
    settleDisk();
    return { ...turn, count };
  };
  const sellers: Seller[] = [];
  try {
    for (const { openShop = ourShop, running } of clusters) {
      const { leader, others } = await running.endpoints();
      sellers.push({ shop: await openShop([leader, ...others]), running, perMs: 0.2 });
    }
    if (warmOrders > 0) for (const seller of sellers) await take(seller, warmOrders);
    for (const seller of sellers) for (const share of [0.3, 0.7]) await takeFor(seller, share * wanted.warmMs);
    return await inTurns(sellers, wanted.runs, (seller) => takeFor(seller, wanted.seconds * 1000));
  } finally {
    for (const { shop } of sellers) await shop.close();
  }
}

/** What each unit of a row counts. */
const nouns = { 'orders/s': 'order', 'jobs/s': 'job', ms: 'order' } as const;

/** Also saves the CPU time for each order, in a row whose id ends in `cpu`. */
export function contest(
  id: string,
  words: string,
  unit: keyof typeof nouns,
  measure: Measure,
  warmOrders = 0,
): Contest {
  const run = async (bench: Bench, clusters: readonly Cluster[]): Promise<void> => {
    const { scenario, say } = bench;
    const row = { id: `${scenario} ${id}`, words, unit };
    const results = await turnsOf(bench, clusters, measure, warmOrders);
    const samples = results.map((own) => own.map(({ figure }) => figure));
    record(bench, row, clusters, samples);
    const noun = nouns[unit];
    const cpuRow = { id: `${row.id} cpu`, words: `${words}: CPU time per ${noun}`, unit: 'µs' };
    record(
      bench,
      cpuRow,
      clusters,
      results.map((own) => own.map((turn) => (1000 * totalCpuMs(turn)) / turn.count)),
    );
    for (const [i, own] of results.entries()) {
      const orders = own.reduce((sum, { count }) => sum + count, 0);
      say(`      ${clusters[i]!.name}: ${cpuWords(own, orders, noun)}`);
    }
  };
  return { words, run };
}

const rateOf = (spent: Spent, count: number): Turn => ({ ...spent, figure: (1000 * count) / spent.ms });

async function checkInvoices(books: Books, count: number): Promise<void> {
  const ids = (await books.invoices()).sort((a, b) => a - b);
  if (ids.length !== count || ids.some((id, i) => id !== i))
    throw new Error(`${count} orders have ${ids.length} invoices, for ${new Set(ids).size} different orders`);
}

export const placeEach =
  (callers: number): Measure =>
  async (books, count, running) => {
    const spent = stopwatch(running);
    await inParallel(callers, count, async (id) => {
      await ownTick();
      await books.place(orderOf(id));
    });
    return rateOf(spent(), count);
  };

export const place = (callers: number): Contest =>
  contest(`place ${callers}`, `place orders, ${callers} at a time`, 'orders/s', placeEach(callers));

/** One caller places `size` orders at a time. A library without a call for that sends them all before it awaits any. */
export const placeInBulk =
  (size: number): Measure =>
  async (books, count, running) => {
    const spent = stopwatch(running);
    for (let first = 0; first < count; first += size) {
      const orders = Array.from({ length: Math.min(size, count - first) }, (_, i) => orderOf(first + i));
      await ownTick();
      await (books.placeAll?.(orders) ?? Promise.all(orders.map((order) => books.place(order))));
    }
    return rateOf(spent(), count);
  };

export const billBacklog =
  (concurrency: number): Measure =>
  async (books, count, running) => {
    await inParallel(256, count, (id) => books.place(orderOf(id)));
    const jobs = new Counter();
    let spent: (() => Spent) | undefined;
    const billing = await books.bill(concurrency, () => {
      spent ??= stopwatch(running);
      jobs.add();
      return ownTick();
    });
    await jobs.reach(count);
    await billing.invoiced(count);
    const rate = rateOf(spent!(), count);
    await billing.stop();
    await checkInvoices(books, count);
    return rate;
  };

export const bill = (concurrency: number): Contest =>
  contest(`bill ${concurrency}`, `bill orders, concurrency ${concurrency}`, 'orders/s', billBacklog(concurrency));

const wakeIdleWorker: Measure = async (books, count, running) => {
  const jobs = new Counter();
  const times: number[] = [];
  let placedAt = 0;
  const billing = await books.bill(1, () => {
    times.push(performance.now() - placedAt);
    jobs.add();
    return ownTick();
  });
  const spent = stopwatch(running);
  for (let id = 0; id < count; id++) {
    await pause(2 * restMs); // The previous invoice is written meanwhile.
    placedAt = performance.now();
    await books.place(orderOf(id));
    await jobs.reach(id + 1);
  }
  const turn = { ...spent(), figure: median(times) };
  await billing.invoiced(count);
  await billing.stop();
  await checkInvoices(books, count);
  return turn;
};

export const wake: Contest = contest('wake', 'from placing an order to its handler, idle, p50', 'ms', wakeIdleWorker);

/** Places and bills orders before the first row, so that every side's code is optimized, whatever that side has done before. */
export const warmUp: Contest = {
  words: 'the warm-up of the application',
  run: async (bench, clusters) => {
    const wanted = { ...bench.wanted, runs: 2, seconds: bench.wanted.warmMs / 2000 };
    bench.say('    warming up');
    await turnsOf({ ...bench, wanted }, clusters, billBacklog(64));
  },
};
