/** Places orders, kills their worker in the middle of a charge, and checks the results against the log. */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'distributed-log/client';
import { workflows } from 'distributed-log/xstate';
import { orderMachine } from './order.ts';

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));
const orders = workflows(log, 'orders', orderMachine, { version: 'v1' });
const startWorker = () => fork(new URL(import.meta.url.replace(/main(?=\.\w+$)/, 'worker')));
let worker = startWorker();
process.on('exit', () => worker.kill()).on('SIGTERM', () => process.exit(1));

const cards = ['good', 'flaky', '', 'flaky', 'good', 'good', '', 'flaky', 'good', 'flaky']; // Without a card, we cancel.
const placed = cards.map(async (card, i) => {
  await orders.start(`${i}`, { id: `${i}` });
  await orders.send(`${i}`, card ? { type: 'pay', card } : { type: 'cancel' });
  assert.equal(await orders.result(`${i}`, { timeoutMs: 120_000 }), card ? 'shipped' : 'cancelled');
});
await once(worker, 'message'); // The bank has taken money, but has not answered yet.
worker.kill('SIGKILL');
console.log('Killed the worker during a charge, and started another.');
worker = startWorker();
await Promise.all(placed);

const paid = cards.flatMap((card, i) => (card ? [`${i}`] : []));
for (const name of ['bank', 'warehouse']) {
  const found: string[] = [];
  for await (const { value } of log.stream<string>(name).read()) found.push(value);
  assert.deepEqual(found.sort(), paid, `the ${name} must hold each paid order once, but holds ${found}`);
}
console.log(`Checked ${cards.length} orders: ${paid.length} were charged and shipped once, and the others cancelled.`);
process.exit(0);
