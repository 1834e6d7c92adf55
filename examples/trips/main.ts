/** Requests trips, kills their worker while it books a hotel, and checks the agency's orders. */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'distributed-log/client';
import { tripsOf } from './trip.ts';

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));
const trips = tripsOf(log);
const startWorker = () => fork(new URL(import.meta.url.replace(/main(?=\.\w+$)/, 'worker')));
let worker = startWorker();
process.on('exit', () => worker.kill()).on('SIGTERM', () => process.exit(1));

const cities = ['Lima', 'Oslo', 'Atlantis', 'Kyoto', 'Accra', 'Quito'];
const results = cities.map(async (city, i) => {
  const job = await trips.add({ city, travellers: ['Ada', 'Bob'] }, { id: `${i}` });
  await trips.send(job.id, 'approved', { by: 'Ann' });
  return job.result({ timeoutMs: 120_000 });
});
await once(worker, 'message'); // The agency has booked a hotel, but has not answered yet.
worker.kill('SIGKILL');
console.log('Killed the worker during a step, and started another.');
worker = startWorker();
assert.deepEqual(
  await Promise.all(results),
  cities.map((city) => (city === 'Atlantis' ? 'no hotel' : '2 tickets, approved by Ann')),
);

const orders: string[] = [];
for await (const { value } of log.stream<string>('agency').read()) orders.push(value);
const expected = cities.flatMap((city, i) => [
  `${i}: book a flight`,
  city === 'Atlantis' ? `${i}: cancel the flight` : `${i}: book a hotel in ${city}`,
]);
assert.deepEqual(orders.sort(), expected.sort());
console.log(
  `Checked ${cities.length} trips: the agency got each order once, and the flight to Atlantis was cancelled.`,
);
process.exit(0);
