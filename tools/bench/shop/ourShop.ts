/** The application on this log: a stream for each order and each invoice, and a consumer group. */
import { connect } from '../../../client/node.ts';
import { request } from '../streams/calls.ts';
import { inParallel, type OpenShop, type Order } from './shop.ts';

export const ourShop: OpenShop = async ([leader]) => {
  const log = connect(`http://${leader.host}:${leader.port}`);
  return {
    close: () => log.close(),
    open: async (name) => {
      const [orders, invoices] = [`${name}/orders/`, `${name}/invoices/`];
      let isBilled = false;
      return {
        place: (order) => log.stream(orders + order.id).append([order], { key: `${name}-${order.id}` }),
        bill: async (concurrency, got) => {
          isBilled = true;
          const pool = log.consume<Order>(name, { streams: `${orders}*`, concurrency }, ({ value }) => {
            got(value);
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
        remove: async (count) => {
          if (isBilled) await request(leader, 'DELETE', `/v1/groups/${name}`);
          for (const prefix of isBilled ? [orders, invoices] : [orders])
            await inParallel(256, count, (id) => log.stream(prefix + id).delete());
        },
      };
    },
  };
};
