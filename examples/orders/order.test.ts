/** Runs on a real node in memory, whose clock the test moves. It needs no cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testLog } from 'distributed-log/testing';
import { workflows } from 'distributed-log/xstate';
import { fromPromise } from 'xstate';
import { orderMachine } from './order.ts';

test('tries a bad card three times, and cancels the order after 30 minutes unpaid', async (t) => {
  const log = await testLog({ onHandlerError: 'ignore' }); // The charge fails on purpose.
  t.after(() => log.close({ timeoutMs: 0 })); // There is no need to stop the worker gracefully.
  const decline = t.mock.fn(async (): Promise<void> => assert.fail('the card was declined'));
  const machine = orderMachine.provide({ actors: { charge: fromPromise(decline) } });
  const orders = workflows(log, 'orders', machine, { version: 'v1' });
  orders.work();
  await orders.start('17', { id: '17' });
  await orders.send('17', { type: 'pay', card: 'empty' });
  await log.advance(29 * 60_000);
  assert.deepEqual([(await orders.open('17')).state.value, decline.mock.callCount()], ['unpaid', 3]);
  await log.advance(2 * 60_000);
  assert.equal(await orders.result('17'), 'cancelled');
});
