/**
 * The application as the README's program: a job for each order, whose result is the invoice. All turns share one queue, which is
 * filled with as many finished jobs as it keeps, so each further outcome removes one.
 */
import { Queue, Worker } from 'bullmq';
import type { Connect } from '../../../../client/host.ts';
import { type Bench, pause, restMs, settleDisk, times, words } from '../../engine/stage.ts';
import { openBoss, workInBatches } from '../../systems/peers/pgBoss.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { Counter, type OpenShop, type Order, orderOf } from './shop.ts';

const name = 'orders';
/** The default of `keepFinished.count`. */
const keptJobs = 100_000;
/** The leader gathers removals for a tenth of a second. A turn does not wait for the last ones, because that time would be idle. */
const maxSurplus = 1_000;

interface Invoice {
  readonly order: number;
  readonly due: number;
}
const invoiceOf = ({ id, total }: Order): Invoice => ({ order: id, due: total });

/** `load` supplies the version of the library that belongs to the side's nodes. */
export const queueShop =
  (load: () => Promise<Connect>): OpenShop =>
  async (addresses) => {
    const connect = await load();
    const log = connect(addresses.map(({ host, port }) => `http://${host}:${port}`).sort());
    const orders = log.queue<Order, Invoice>(name);
    /** Waits until every job has its outcome, and the cleanup has at most `surplus` jobs left to remove. */
    const settled = async (surplus: number): Promise<void> => {
      for (;;) {
        const { waiting, running, done } = await orders.counts();
        if (waiting + running === 0 && done <= keptJobs + surplus) return;
        await pause(restMs);
      }
    };
    return {
      close: () => log.close(),
      open: async () => {
        await pause(restMs); // The previous turn's last outcome must lie before `since`.
        const since = new Date();
        return {
          place: (order) => orders.add(order),
          placeAll: (all) => orders.addAll(all),
          bill: async (concurrency, got) => {
            const worker = orders.work(
              async ({ value }) => {
                await got(value);
                return invoiceOf(value);
              },
              { concurrency },
            );
            return { invoiced: () => settled(maxSurplus), stop: worker.stop };
          },
          invoices: async () => {
            const ids: number[] = [];
            for await (const { value } of log.stream<{ result?: Invoice }>(`jobs/${name}/*`).read({ since }))
              if (value.result) ids.push(value.result.order);
            return ids;
          },
          remove: async () => {
            const worker = orders.work(({ value }) => invoiceOf(value), { concurrency: 256 });
            await settled(0).finally(worker.stop);
          },
        };
      },
    };
  };

/** BullMQ is configured to keep as many finished jobs as this log does. By default, it would keep them all. */
export const bullQueueShop: OpenShop = async ([connection]) => {
  const orders = new Queue<Order, Invoice>(name, { connection });
  const work = (concurrency: number, got: (order: Order) => Promise<void>) => {
    const handle = async ({ data }: { readonly data: Order }): Promise<Invoice> => {
      await got(data);
      return invoiceOf(data);
    };
    return new Worker(name, handle, { connection, concurrency, removeOnComplete: { count: keptJobs } });
  };
  return {
    close: () => orders.close(),
    open: async () => {
      const ids: number[] = [];
      return {
        place: (order) => orders.add('order', order),
        placeAll: (all) => orders.addBulk(all.map((data) => ({ name: 'order', data }))),
        bill: async (concurrency, got) => {
          const stored = new Counter();
          const worker = work(concurrency, got).on('completed', (_, { order }) => {
            ids.push(order);
            stored.add();
          });
          return { invoiced: stored.reach, stop: () => worker.close() };
        },
        invoices: async () => ids,
        remove: async () => {
          const worker = work(256, async () => {});
          while ((await orders.getJobCountByTypes('waiting', 'active')) > 0) await pause(restMs);
          await worker.close();
        },
      };
    },
  };
};

/**
 * pg-boss removes finished jobs by age, in a daily maintenance run. So the surplus is removed between the turns, where it costs pg-boss
 * nothing. The vacuum there gives each turn a table without dead rows, and current statistics.
 */
export const bossQueueShop: OpenShop = async ([server]) => {
  const boss = await openBoss(server, name, { notify: false });
  const rowsOf = async (sql: string, ...values: unknown[]) => (await boss.getDb().executeSql(sql, values)).rows;
  const work = (concurrency: number, got: (order: Order) => Promise<void>) =>
    workInBatches<Order>(boss, name, concurrency, async ({ data }) => {
      await got(data);
      return invoiceOf(data);
    });
  /** Resolves when the outcomes of the running batches are stored. */
  const stop = () => boss.offWork(name, { wait: true });
  return {
    close: () => boss.stop(),
    open: async () => {
      const [{ since }] = await rowsOf('SELECT now()::text AS since');
      return {
        place: (order) => boss.send(name, order),
        placeAll: (all) =>
          boss.insert(
            name,
            all.map((data) => ({ data })),
          ),
        bill: async (concurrency, got) => {
          await work(concurrency, got);
          return { invoiced: stop, stop };
        },
        invoices: async () => {
          const jobs = await rowsOf(
            "SELECT output FROM pgboss.job WHERE state = 'completed' AND created_on > $1",
            since,
          );
          return jobs.map(({ output }) => output.order);
        },
        remove: async () => {
          await rowsOf('ANALYZE pgboss.job');
          await work(1_000, async () => {});
          while ((await rowsOf("SELECT 1 FROM pgboss.job WHERE state < 'active' LIMIT 1")).length > 0) await pause(100);
          await stop();
          await rowsOf(
            'DELETE FROM pgboss.job WHERE id IN (SELECT id FROM pgboss.job ORDER BY created_on DESC OFFSET $1)',
            keptJobs,
          );
          await rowsOf('VACUUM ANALYZE pgboss.job');
        },
      };
    },
  };
};

const ordersPerFill = 1_000;

/** Runs as many jobs through the queue as it keeps. */
export async function fillQueue(openShop: OpenShop, leader: Endpoint, { wanted, say }: Bench): Promise<void> {
  const jobs = wanted.isQuick ? 1_000 : keptJobs;
  const beganAt = performance.now();
  const shop = await openShop([leader]);
  try {
    const books = await shop.open(name);
    for (let done = 0; done < jobs; done += ordersPerFill)
      await Promise.all(times(Math.min(ordersPerFill, jobs - done)).map((id) => books.place(orderOf(id))));
    await books.remove();
  } finally {
    await shop.close();
  }
  settleDisk();
  say(`    a queue holds ${words(jobs)} finished jobs after ${words((performance.now() - beganAt) / 1000)} s`);
}
