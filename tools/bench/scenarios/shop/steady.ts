/**
 * The application as a queue really runs: 64 callers place orders, one worker bills them, and both orders and invoices expire, all at
 * once. The streams are kept ones with a time to live of 30 s, and the log has no retention limit.
 *
 * A caller waits while the backlog is at its limit of 5,000 orders. So the rate is that of whole orders, and the backlog cannot account for
 * the memory.
 */
import { connect, type Log } from '../../../../client/node.ts';
import { rowMaker } from '../../engine/book.ts';
import { clusterOf, elections, VerdictBuilder } from '../../engine/own.ts';
import { pause, type Scenario, type Stage, times, words } from '../../engine/stage.ts';
import { peakResidentMiB, residentMiB } from '../../engine/usage.ts';
import { ours } from '../../systems/ours.ts';
import { type Order, orderOf } from './shop.ts';
import { cpuWords, stopwatch } from './stopwatch.ts';

const scenario = 'application-steady';
const callers = 64;
const lifetime = { keep: true, ttlSeconds: 30 };
const maxBacklog = 5_000;
const backlogRecheckMs = 5;
/** A stream is deleted up to a quarter later than its time to live says. By this time, the first ones must be gone. */
const firstExpiryMs = 2 * lifetime.ttlSeconds * 1000;

/** Places and bills orders until it is stopped. */
class Trade {
  placed = 0;
  /** The orders that the handler has had. Their invoices are durable, apart from those of the leases that the worker still holds. */
  billed = 0;
  /** Rejects as soon as a caller or the worker fails. */
  readonly done: Promise<unknown>;
  #isStopping = false;

  constructor(log: Log<unknown>) {
    const worker = log.consume<Order>('billing', { streams: 'orders/*', concurrency: 64 }, ({ value }) => {
      this.billed++;
      return [{ stream: `invoices/${value.id}`, values: [{ order: value.id, due: value.total }], ...lifetime }];
    });
    const placing = Promise.all(times(callers).map(() => this.#place(log)));
    this.done = Promise.all([placing.finally(() => worker.stop()), worker.done]);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.done;
  }

  async #place(log: Log<unknown>): Promise<void> {
    while (!this.#isStopping) {
      if (this.placed - this.billed >= maxBacklog) await pause(backlogRecheckMs);
      else {
        const order = orderOf(this.placed++);
        await log.stream(`orders/${order.id}`, lifetime).append([order], { key: `order-${order.id}` });
      }
    }
  }
}

/** The numbers of orders and of invoices that have not expired. */
async function liveIn(log: Log<unknown>): Promise<{ readonly orders: number; readonly invoices: number }> {
  const listed = await log.listStreams({ delimiter: '/' });
  const folders = new Map(listed.flatMap((each) => ('folder' in each ? [[each.folder, each.streams]] : [])));
  return { orders: folders.get('orders/') ?? 0, invoices: folders.get('invoices/') ?? 0 };
}

/** Returns the rate in each minute. A run of less than two minutes is divided into two halves instead. */
async function watch({ running, wanted, say }: Stage, log: Log<unknown>, trade: Trade): Promise<number[]> {
  const { minutes = 10 } = wanted;
  const periods = Math.max(2, Math.round(minutes));
  const periodMs = (60_000 * minutes) / periods;
  const rates: number[] = [];
  await Promise.race([pause(wanted.warmMs), trade.done]);
  for (const period of times(periods)) {
    const billedBefore = trade.billed;
    const readSpent = stopwatch(running);
    await Promise.race([pause(periodMs), trade.done]);
    const spent = readSpent();
    const count = trade.billed - billedBefore;
    const rate = (1000 * count) / spent.ms;
    const memory = running.processes().map(({ pid }) => words(residentMiB(pid)));
    const { orders, invoices } = await liveIn(log);
    rates.push(rate);
    say(
      `    until ${words(((period + 1) * periodMs) / 1000)} s: ${words(rate)} orders/s; backlog ${words(trade.placed - trade.billed)}; ` +
        `${words(orders)} orders and ${words(invoices)} invoices live; ${memory.join(' / ')} MiB; ${cpuWords([spent], count)}`,
    );
  }
  return rates;
}

async function run(stage: Stage): Promise<void> {
  const { running, book } = stage;
  const { leader } = await running.endpoints();
  const electionsBefore = await elections(clusterOf(stage));
  const log = connect(`http://${leader.host}:${leader.port}`);
  const judge = new VerdictBuilder();
  const beganAt = performance.now();
  const trade = new Trade(log);
  try {
    const rates = await watch(stage, log, trade).finally(() => trade.stop());
    const row = rowMaker(scenario, `${scenario} `);
    for (const [i, rate] of rates.entries())
      book.add(row(`${i + 1}`, `steady load, period ${i + 1} of ${rates.length}`, 'orders/s', 'high'), ours.name, rate);
    const first = rates[0]!;
    const last = rates.at(-1)!;
    const peaks = running.processes().map(({ pid }) => peakResidentMiB(pid));
    judge.aim('first', first, {}, `the first rate: ${words(first)} orders/s`);
    judge.aim('last', last, {}, `the last rate: ${words(last)} orders/s`);
    judge.aim('ratio', last / first, { least: 0.85 }, `last ÷ first = ${(last / first).toFixed(2)}`);
    judge.aim('memoryMiB', Math.max(...peaks), { most: 300 }, `peak memory: ${peaks.map(words).join(' / ')} MiB`);
    judge.look((await elections(clusterOf(stage))) === electionsBefore, 'no election');
    if (performance.now() - beganAt >= firstExpiryMs) {
      const { orders, invoices } = await liveIn(log);
      const expired = { orders: trade.placed - orders, invoices: trade.billed - invoices };
      // The handler may have had some orders twice, so a small difference does not prove that invoices expire.
      const isExpiring = expired.orders > 0 && expired.invoices > expired.orders / 2;
      judge.look(isExpiring, `${words(expired.orders)} orders and ${words(expired.invoices)} invoices have expired`);
    }
    book.verdicts.push(judge.verdict(scenario, ours.name, { rates }));
  } finally {
    await log.close();
  }
}

export const steady: Scenario = {
  name: scenario,
  words: 'ten minutes of placing, billing and expiring at once: the rate in each minute, and the peak memory',
  isLong: true,
  systems: [ours],
  run,
};
