/** Delayed jobs join their sequence in order, whatever their ids are. There are more of them than one batch or one step takes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { asRecord } from '../../../protocol/unknown.ts';
import { numbers } from '../workers/workers.ts';
import { queueTests, valuesOf } from './queues.ts';

const Order = suite('the order of delayed jobs');
const test = queueTests(Order);
const values = numbers(1_110);
const hourMs = 3_600_000;

for (const isRetried of [false, true])
  test(`is that of their times, and then that of adding, when they are ${isRetried ? 'run now' : 'due'}`, async (log) => {
    const queue = log.queue<number>('q');
    const start = Date.now();
    const at = (n: number): Date => new Date(start + (n < 7 ? 2 : 1) * hourMs);
    await queue.addAll(values, (n) => ({ id: `j${values.length - n}`, sequence: 's', at: at(n) }));
    if (isRetried) assert.is(await queue.retry({ state: 'delayed' }), values.length);
    else await log.advance(3 * hourMs);
    const joined = (await valuesOf(log, 'jobs/q/sequences/s')).map((copy) => asRecord(copy).value);
    assert.equal(joined, [...values.slice(7), ...values.slice(0, 7)]);
  });

test('does not depend on their size, and a large job keeps its value through a retry and a replay', async (log) => {
  const queue = log.queue<string>('q');
  const large = 'x'.repeat(5_000);
  const ran: string[] = [];
  await queue.addAll([large, 'second', 'third'], { sequence: 's', afterMs: hourMs });
  const handle = ({ value }: { readonly value: string }): void => {
    if (ran.push(value) <= 2) throw new Error('not yet');
  };
  queue.work(handle, { tries: 2, onFailed: () => {} });
  await log.advance(2 * hourMs);
  assert.is(await queue.retry({ state: 'dead' }), 1);
  await log.advance(hourMs);
  assert.equal(ran, [large, large, 'second', 'third', large]);
});

Order.run();
