/** Runs on a real node in memory, whose clock the test moves. It needs no cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testLog } from 'distributed-log/testing';
import { tripsOf, work } from './trip.ts';

test('books only a trip that is approved within three days', async (t) => {
  const log = await testLog({ onHandlerError: 'reject' });
  t.after(() => log.close());
  const orders: string[] = [];
  work(log, async (order) => void orders.push(order));
  const trips = tripsOf(log);
  const approved = await trips.add({ city: 'Lima', travellers: ['Ada', 'Eve'] }, { id: 'a' });
  const forgotten = await trips.add({ city: 'Oslo', travellers: ['Bob'] }, { id: 'b' });
  await log.advance(71 * 3_600_000);
  await trips.send('a', 'approved', { by: 'Ann' });
  await log.advance(2 * 3_600_000);
  assert.deepEqual([await approved.result(), await forgotten.result()], ['2 tickets, approved by Ann', 'not approved']);
  assert.deepEqual(orders, ['a: book a flight', 'a: book a hotel in Lima']);
});
