/** The application on BullMQ, with one Redis that syncs every write: a job for each order, which adds a job for its invoice. */
import { Queue, Worker } from 'bullmq';
import { Counter, type OpenShop, type Order } from './shop.ts';

export const bullShop: OpenShop = async ([connection]) => ({
  close: async () => {},
  open: async (name) => {
    const orders = new Queue<Order>(`${name}-orders`, { connection });
    const invoices = new Queue(`${name}-invoices`, { connection });
    await Promise.all([orders.waitUntilReady(), invoices.waitUntilReady()]);
    return {
      place: (order) => orders.add('order', order, { jobId: `order-${order.id}` }),
      bill: async (concurrency, got) => {
        const written = new Counter();
        const handle = async ({ data: order }: { readonly data: Order }): Promise<void> => {
          await got(order);
          await invoices.add('invoice', { order: order.id, due: order.total }, { jobId: `invoice-${order.id}` });
          written.add();
        };
        const worker = new Worker<Order>(orders.name, handle, { connection, concurrency });
        return { invoiced: written.reach, stop: () => worker.close() };
      },
      invoices: async () => (await invoices.getJobs('waiting')).map(({ data }) => data.order),
      remove: async () => {
        for (const queue of [orders, invoices]) {
          await queue.obliterate({ force: true });
          await queue.close();
        }
      },
    };
  },
});
