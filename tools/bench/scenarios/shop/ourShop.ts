/** The application on this log: a stream for each order and each invoice, and a consumer group. */
import { connect, type Log, LogError, type WorkerOptions } from '../../../../client/node.ts';
import { times } from '../../engine/stage.ts';
import { request } from '../../systems/streamCalls.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { bury } from './ageing.ts';
import type { Books, OpenShop, Order } from './shop.ts';

interface Terms extends Pick<WorkerOptions, 'limit' | 'tenantLimit'> {
  tenantOf?(order: Order): string;
}

/** All streams of a turn are below its name. */
function booksOf(log: Log<unknown>, leader: Endpoint, name: string, { tenantOf, ...limits }: Terms): Books {
  const orders = `${name}/orders/`;
  const invoices = `${name}/invoices/`;
  let isBilled = false;
  return {
    place: (order) =>
      log.stream(orders + order.id, { tenant: tenantOf?.(order) }).append([order], { key: `${name}-${order.id}` }),
    bill: async (concurrency, got) => {
      isBilled = true;
      const pool = log.consume<Order>(name, { streams: `${orders}*`, concurrency, ...limits }, async ({ value }) => {
        await got(value);
        return [{ stream: invoices + value.id, values: [{ order: value.id, due: value.total }] }];
      });
      const invoiced = async (): Promise<void> => {
        while ((await log.describeGroup(name)).lag > 0);
      };
      return { invoiced, stop: pool.stop };
    },
    invoices: async () => {
      const ids: number[] = [];
      for await (const { value } of log.stream<{ order: number }>(`${invoices}*`).read()) ids.push(value.order);
      return ids;
    },
    remove: async () => {
      if (isBilled) await request(leader, 'DELETE', `/v1/groups/${name}`);
      await log.deleteStreams({ prefix: `${name}/` });
    },
  };
}

/** Returns the members in which a variant's books differ from the ordinary ones. */
type Variation = (log: Log<unknown>, name: string, ordinary: Books) => Promise<Partial<Books>>;

const shopWith =
  (vary: Variation, terms: Terms = {}): OpenShop =>
  async ([leader]) => {
    const log = connect(`http://${leader.host}:${leader.port}`);
    return {
      close: () => log.close(),
      open: async (name) => {
        const ordinary = booksOf(log, leader, name, terms);
        return { ...ordinary, ...(await vary(log, name, ordinary)) };
      },
    };
  };

export const ourShop: OpenShop = shopWith(async () => ({}));

/** Its orders belong to 1,000 tenants, and its group has every kind of limit, each too high to be reached. */
export const limitedShop: OpenShop = shopWith(async () => ({}), {
  tenantOf: ({ id }) => `tenant${id % 1_000}`,
  limit: { concurrency: 10_000, rate: { max: 1_000_000, perMs: 1_000 } },
  tenantLimit: { concurrency: 100, rate: { max: 10_000, perMs: 1_000 } },
});

/** Its backlog lies in closed segments when billing begins. */
export const buryingShop: OpenShop = shopWith(async (log, name) => ({
  afterBacklog: () => bury(log, `${name}/later`),
}));

const conflictEvery = 10;
/** There are more of them than callers, so two conflicts that are in flight together are in different streams. */
const takenStreams = 100;

/** Every tenth order expects an empty stream where there is a message already, and must be refused for that reason. */
export const conflictingShop: OpenShop = shopWith(async (log, name, ordinary) => {
  const takenOf = (n: number): string => `${name}/taken/${n % takenStreams}`;
  await log.appendAll(times(takenStreams).map((n) => ({ stream: takenOf(n), values: [n] })));
  const conflict = async (order: Order): Promise<void> => {
    const stream = takenOf(order.id / conflictEvery);
    try {
      await log.stream(stream).append([order], { key: `${name}-${order.id}`, expected: '-1' });
    } catch (error) {
      if (error instanceof LogError && error.code === 'OFFSET_CONFLICT') return;
      throw error;
    }
    throw new Error(`${stream} accepted an append that expected it to be empty`);
  };
  return { place: (order) => (order.id % conflictEvery === 0 ? conflict(order) : ordinary.place(order)) };
});
