/**
 * The application on NATS JetStream, with three replicas: a subject for each order and each invoice, and a pull consumer. A worker
 * publishes the invoice under the order's id, and acknowledges the order without waiting for a confirmation, as the library does.
 */
import { AckPolicy, type JsMsg, jetstream, jetstreamManager, StorageType } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { untilDone } from '../../systems/peers/servers.ts';
import { Counter, type OpenShop, type Order } from './shop.ts';

export const natsShop: OpenShop = async (addresses) => {
  const connection = await connect({
    servers: addresses.map(({ host, port }) => `${host}:${port}`),
    noRandomize: true,
  });
  const [js, manager] = [jetstream(connection), await jetstreamManager(connection)];
  return {
    close: () => connection.close(),
    open: async (name) => {
      const [orders, invoices] = [`${name}-orders`, `${name}-invoices`];
      for (const stream of [orders, invoices]) {
        const config = { name: stream, subjects: [`${stream}.*`], storage: StorageType.File, num_replicas: 3 };
        await untilDone(`creating ${stream}`, () => manager.streams.add(config));
      }
      const publish = (stream: string, id: number, value: object) =>
        js.publish(`${stream}.${id}`, JSON.stringify(value), { msgID: `${id}` });
      return {
        place: (order) => publish(orders, order.id, order),
        bill: async (concurrency, got) => {
          await manager.consumers.add(orders, { durable_name: 'billing', ack_policy: AckPolicy.Explicit });
          const messages = await (await js.consumers.get(orders, 'billing')).consume({ max_messages: 512 });
          const written = new Counter();
          const handle = async (message: JsMsg): Promise<void> => {
            const order = message.json<Order>();
            await got(order);
            await publish(invoices, order.id, { order: order.id, due: order.total });
            message.ack();
            written.add();
          };
          // The library has no limit on concurrency. Several loops over one iterator give it one.
          const shared = messages[Symbol.asyncIterator]();
          const work = async (): Promise<void> => {
            for (let next = await shared.next(); !next.done; next = await shared.next()) await handle(next.value);
          };
          const loops = Promise.all(Array.from({ length: concurrency }, work));
          return { invoiced: written.reach, stop: () => messages.close().then(async () => void (await loops)) };
        },
        invoices: async () => {
          const { state } = await manager.streams.info(invoices, { subjects_filter: `${invoices}.*` });
          return Object.entries(state.subjects ?? {}).flatMap(([subject, count]) =>
            Array<number>(count).fill(Number(subject.split('.')[1])),
          );
        },
        remove: async () => {
          for (const stream of [orders, invoices]) await manager.streams.delete(stream);
        },
      };
    },
  };
};
