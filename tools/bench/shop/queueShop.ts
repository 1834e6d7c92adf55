/** The application on `log.queue()` with its default settings: a job for each order, whose result is the invoice. */
import { connect } from '../../../client/node.ts';
import { request } from '../streams/calls.ts';
import type { OpenShop, Order } from './shop.ts';

interface Invoice {
  readonly order: number;
  readonly due: number;
}

export const queueShop: OpenShop = async ([leader]) => {
  const log = connect(`http://${leader.host}:${leader.port}`);
  return {
    close: () => log.close(),
    open: async (name) => {
      const orders = log.queue<Order, Invoice>(name);
      let groups: string[] = [];
      return {
        place: (order) => orders.add(order),
        bill: async (_, got) => {
          groups = [name, `${name}.dead`];
          const worker = orders.work(({ value }) => {
            got(value);
            return { order: value.id, due: value.total };
          });
          const invoiced = async (): Promise<void> => {
            while ((await log.describeGroup(name)).lag > 0);
          };
          return { invoiced, stop: worker.stop };
        },
        invoices: async () => {
          const ids: number[] = [];
          for await (const { value } of log.stream<{ result?: Invoice }>(`jobs/${name}/*`).read())
            if (value.result) ids.push(value.result.order);
          return ids;
        },
        remove: async () => {
          for (const group of groups) await request(leader, 'DELETE', `/v1/groups/${group}`);
          await log.deleteStreams({ prefix: `jobs/${name}/` });
        },
      };
    },
  };
};
