/** Schedules that are valid, but probably not meant, get a warning. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { printingTests } from '../workers/printing.ts';

const Warnings = suite('warnings of schedules');
const test = printingTests(Warnings);
const dayMs = 86_400_000;
const monthly = { name: 'bill', cron: '0 0 1 * *' };
const inDays = (days: number): Date => new Date(Date.now() + days * dayMs);

test("a pattern of AWS is reported once, with its next runs, under a queue's own names", async ({ log, printed }) => {
  for (let i = 0; i < 2; i++) await log.queue('reports').schedule('daily', 1, { cron: '0 10 * * ? *' });
  assert.is(printed.length, 1);
  assert.match(printed[0]!, /"daily" of the queue reports .* AWS.* next runs are at( \S+:10:00Z[,.]){3}$/);
});

test('an abbreviated zone is reported with the zone that it is taken for', async ({ log, printed }) => {
  await log.appendAll([{ stream: 's', timers: { tea: { cron: '0 16 * * *', timeZone: 'BST', value: 1 } } }]);
  assert.match(printed.join(), /"tea" of s .* Asia\/Dhaka.*T10:00:00Z/);
});

test('a pattern with an `at` in the past is reported', async ({ log, printed }) => {
  await log.stream('s').schedule(1, { ...monthly, at: inDays(-3) });
  assert.match(printed.join(), '`at` in the past');
});

test('a change of only `at` is reported with the time that stays', async ({ log, printed }) => {
  const at = inDays(1);
  for (let i = 0; i < 2; i++) await log.stream('s').schedule(1, { ...monthly, at });
  assert.equal(printed, []);
  await log.stream('s').schedule(1, { ...monthly, at: inDays(2) });
  assert.match(printed.join(), `is ignored. Its next run stays at ${at.toISOString().slice(0, 19)}`);
});

test('ordinary schedules and timers get none', async ({ log, printed }) => {
  const ordinary = [
    { cron: '0 0 10 * * ?', timeZone: 'Europe/London' },
    { cron: '0 0 10 ? * MON', timeZone: 'GMT' },
    { cron: '@daily', at: new Date() },
    { everyMs: dayMs, at: inDays(-3) },
  ];
  for (const [i, options] of ordinary.entries()) await log.stream('s').schedule(1, { name: `${i}`, ...options });
  await log.stream('s').schedule(1, { at: inDays(-3) });
  assert.equal(printed, []);
});

Warnings.run();
