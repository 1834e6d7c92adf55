/** Runs the timers and tasks of all orders. Start as many of these processes as you like, and kill them at any time. */
import { setTimeout } from 'node:timers/promises';
import { connect, RetryLater } from 'distributed-log/client';
import { taskOf, workflows } from 'distributed-log/xstate';
import { fromPromise } from 'xstate';
import { type Order, orderMachine } from './order.ts';

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));

/** Stands in for a slow bank or warehouse. After a crash a task runs again with the same key, so it takes effect once. */
const service = (name: string) =>
  fromPromise<void, Order>(async (args) => {
    const { id, card, tries } = args.input;
    if (card === 'empty' || (card === 'flaky' && tries === 1)) throw new Error('the card was declined');
    const request = log.stream(name).append([id], { key: taskOf(args).key });
    await request.catch(() => Promise.reject(new RetryLater({ afterMs: 1000 }))); // It may have worked, so keep the key.
    console.log(`Sent order ${id} to the ${name}.`);
    process.send?.(name); // This tells main.ts when to kill us.
    await setTimeout(1000);
  });
const machine = orderMachine.provide({ actors: { charge: service('bank'), ship: service('warehouse') } });
await workflows(log, 'orders', machine, { version: 'v1' }).work({ leaseMs: 3000 }).done;
