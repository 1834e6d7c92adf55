/** The application on this log: a stream for each order and each invoice, and a consumer group. */
import { connect, type Log } from '../../../../client/node.ts';
import type { Books, OpenShop, Order } from './shop.ts';

/** All streams of a turn are below its name. */
function booksOf(log: Log<unknown>, url: string, name: string): Books {
  const orders = `${name}/orders/`;
  const invoices = `${name}/invoices/`;
  let isBilled = false;
  return {
    place: (order) => log.stream(orders + order.id).append([order], { key: `${name}-${order.id}` }),
    bill: async (concurrency, got) => {
      isBilled = true;
      const pool = log.consume<Order>(name, { streams: `${orders}*`, concurrency }, async ({ value }) => {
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
      const deleted = isBilled && (await fetch(`${url}/v1/groups/${name}`, { method: 'DELETE' }));
      if (deleted && !deleted.ok) throw new Error(`the group ${name} was not deleted: ${await deleted.text()}`);
      await log.deleteStreams({ prefix: `${name}/` });
    },
  };
}

export const ourShop: OpenShop = async ([leader]) => {
  const url = `http://${leader.host}:${leader.port}`;
  const log = connect(url);
  return { open: async (name) => booksOf(log, url, name), close: () => log.close() };
};
