/**
 * A webhook service, with a stream for each customer. It sends to a flaky receiver of its own, which plays five customers:
 *
 *   steady   always answers                 busy     asks once to be called again in a second
 *   gone     answers 410, until it is back  flaky    fails every other time       moving   is paused for a while
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, PermanentFailure, RetryLater } from 'distributed-log/client';

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));
const customers = ['steady', 'busy', 'gone', 'flaky', 'moving'];
const eventsEach = 5;

// ---------------------------------------------------------------------------------------------- the customers' server

const calls = new Map<string, number>();
const received = new Set<string>();
let isGone = true;

const receiver = createServer((request, response) => {
  const customer = request.url?.slice(1) ?? '';
  const call = (calls.get(customer) ?? 0) + 1;
  calls.set(customer, call);
  if (customer === 'gone' && isGone) response.writeHead(410);
  else if (customer === 'busy' && call === 1) response.writeHead(429, { 'Retry-After': '1' });
  else if (customer === 'flaky' && call % 2 === 1) response.writeHead(500);
  else received.add(`${request.headers['webhook-id']}`); // A call can be repeated, and the id lets a receiver see that.
  response.end();
}).listen(0, '127.0.0.1');
await once(receiver, 'listening');
const base = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;

// -------------------------------------------------------------------------------------------------------- the service

type Event = { type: string };

const startSender = () =>
  log.consume<Event>(
    'sender',
    { streams: 'hooks/*', concurrency: 8, leaseMs: 3_000, backoffMs: 50, maxBackoffMs: 3_600_000 },
    async ({ stream, offset, value, signal }) => {
      const customer = stream.replace('hooks/', '');
      const headers = { 'Content-Type': 'application/json', 'Webhook-Id': offset };
      const response = await fetch(`${base}/${customer}`, {
        method: 'POST',
        headers,
        body: JSON.stringify(value),
        signal,
      });
      await response.body?.cancel();
      const retryAfter = Number(response.headers.get('Retry-After'));
      if (response.status === 410) throw new PermanentFailure('the endpoint is gone');
      if (!response.ok && retryAfter > 0) throw new RetryLater({ afterMs: retryAfter * 1000 });
      if (!response.ok) throw new Error(`HTTP ${response.status}`); // The group's back-off applies.
      return [{ stream: `sent/${customer}`, values: [value] }];
    },
  );

// ------------------------------------------------------------------------------------------------------ a day's work

const sender = log.group('sender');
async function until(lag: number, dead: number): Promise<void> {
  for (; ; await sleep(50)) {
    const status = await log.describeGroup('sender');
    if (status.lag === lag && status.dead === dead) return;
  }
}
const send = (customer: string, type: string) => log.stream(`hooks/${customer}`).append([{ type }]);

// A customer can be paused once the group and the stream exist.
await send('moving', 'welcome');
const pool = startSender();
for await (const _ of log.stream('sent/*').follow()) break;
await sender.pause({ stream: 'hooks/moving' });
console.log('Paused "moving".');

for (let i = 1; i <= eventsEach; i++) await Promise.all(customers.map((customer) => send(customer, `invoice ${i}`)));
await until(eventsEach, eventsEach);
console.log('"steady", "busy" and "flaky" have all their events. These are dead:');
for await (const { stream, value, error } of sender.deadLetters<Event>())
  console.log(`  ${stream}  ${value?.type}: ${error}`);

await sleep(10);
const repairedAt = new Date();
isGone = false;
console.log(
  `"gone" is back: replaying ${await sender.replay({ stream: 'hooks/gone' })} dead letters. Resuming "moving".`,
);
await sender.resume({ stream: 'hooks/moving' });

// Two reminders are set, and one is cancelled. In a real service, `at` would be nine o'clock tomorrow.
const steady = log.stream<Event>('hooks/steady');
await steady.schedule({ type: 'reminder' }, { name: 'due', at: new Date(Date.now() + 1_000) });
await steady.schedule({ type: 'final notice' }, { name: 'overdue', afterMs: 3_600_000 });
await steady.cancel('overdue');
while ((await steady.timers()).length > 0) await sleep(50);
await until(0, 0);
await pool.stop();

console.log('Sent since the repair:');
const late: string[] = [];
for await (const { stream, time, value } of log.stream<Event>('sent/*').read({ since: repairedAt })) {
  console.log(`  ${time?.toISOString()}  ${stream}  ${value.type}`);
  late.push(stream);
}
assert.equal(
  late.length,
  2 * eventsEach + 1,
  'the replays, the paused events and the reminder were not each sent once',
);
assert.equal(received.size, customers.length * eventsEach + 2, 'an event did not arrive');
console.log(`Checked: all ${received.size} events arrived.`);
await log.close();
receiver.close();
