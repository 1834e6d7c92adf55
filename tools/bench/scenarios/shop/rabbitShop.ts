/**
 * The application on RabbitMQ: quorum queues with three members, persistent messages and publisher confirms. A worker publishes the
 * invoice, and acknowledges the order once the invoice is confirmed. Like this log's worker, it handles the next orders meanwhile, so
 * only its prefetch limits it. RabbitMQ does not deduplicate, and the invoice is not atomic with the acknowledgement.
 *
 * The clients connect to the leader with `TCP_NODELAY`, and the nodes have a `quorum_commands_soft_limit` of 512 (systems/peers/rabbitmq.ts).
 * The prefetch is 100, or twice the concurrency if that is more.
 */
import type { ConfirmChannel } from 'amqplib';
import { connectTo, quorumQueue } from '../../systems/peers/rabbitmq.ts';
import { Counter, type OpenShop, type Order } from './shop.ts';

const prefetchOf = (concurrency: number): number => Math.max(100, 2 * concurrency);

/** Resolves when the message is confirmed. */
export const publish = (channel: ConfirmChannel, queue: string, value: object | null): Promise<void> =>
  new Promise((resolve, reject) => {
    const confirmed = (error: unknown): void => (error ? reject(error) : resolve());
    channel.sendToQueue(queue, Buffer.from(JSON.stringify(value)), { persistent: true }, confirmed);
  });

export const rabbitShop: OpenShop = async ([leader]) => {
  // Consumers have their own connection, so that flow control on the publishers does not delay acknowledgements.
  const publishing = await connectTo(leader);
  const consuming = await connectTo(leader);
  const publisher = await publishing.createConfirmChannel();
  return {
    close: async () => {
      await consuming.close();
      await publishing.close();
    },
    open: async (name) => {
      const orders = `${name}-orders`;
      const invoices = `${name}-invoices`;
      for (const queue of [orders, invoices]) await publisher.assertQueue(queue, quorumQueue);
      return {
        place: (order) => publish(publisher, orders, order),
        bill: async (concurrency, got) => {
          const channel = await consuming.createChannel();
          const written = new Counter();
          await channel.prefetch(prefetchOf(concurrency));
          await channel.consume(orders, (message) => {
            if (message === null) return written.fail(new Error(`RabbitMQ cancelled the consumer of ${orders}`));
            const order = JSON.parse(message.content.toString()) as Order;
            got(order)
              .then(() => publish(publisher, invoices, { order: order.id, due: order.total }))
              .then(() => {
                channel.ack(message);
                written.add();
              })
              .catch(written.fail);
          });
          return { invoiced: written.reach, stop: () => channel.close() };
        },
        invoices: async () => {
          // A queue can only be read by consuming it, so a null marks its end.
          await publish(publisher, invoices, null);
          const channel = await consuming.createChannel();
          const ids: number[] = [];
          const ends = new Counter();
          await channel.prefetch(1_000);
          await channel.consume(invoices, (message) => {
            if (message === null) return ends.fail(new Error(`RabbitMQ cancelled the consumer of ${invoices}`));
            const invoice = JSON.parse(message.content.toString()) as { readonly order: number } | null;
            if (invoice === null) return ends.add();
            if (ids.push(invoice.order) % 500 === 0) channel.ack(message, true);
          });
          await ends.reach(1);
          await channel.close();
          return ids;
        },
        remove: async () => {
          for (const queue of [orders, invoices]) await publisher.deleteQueue(queue);
        },
      };
    },
  };
};
