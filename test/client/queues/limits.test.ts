import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { all, failureOf } from '../outcomes.ts';
import { numbers } from '../workers/workers.ts';
import { countsOf, queueTests } from './queues.ts';

const Limits = suite('queues: the jobs of one write, and the pages of schedules');
const test = queueTests(Limits);

test('attach takes 100 jobs, and says at once what to do with more', async (log) => {
  const parents = log.queue<{ jobs: number; hasSequences?: boolean }>('parents');
  const children = log.queue<number>('children');
  const attached: number[] = [];
  parents.work(({ value, attach }) => {
    for (const n of numbers(value.jobs))
      attach(children.prepare(n, { sequence: value.hasSequences ? `${n}` : undefined }), { stream: 'no', values: [] });
    attached.push(value.jobs);
  });
  for (const value of [{ jobs: 100 }, { jobs: 50, hasSequences: true }]) await (await parents.add(value)).result();
  for (const value of [{ jobs: 101 }, { jobs: 51, hasSequences: true }]) {
    const { code, message } = await failureOf((await parents.add(value)).result());
    assert.is(code, 'JOB_DEAD');
    assert.match(message, /at most 100 jobs, and each sequence .* addAll instead, and give them ids.* none twice/);
  }
  assert.equal([attached, await countsOf(children)], [[100, 50], { waiting: 150 }]);
});

test('appendAll gives its limit in jobs', async (log) => {
  const queue = log.queue<number>('q');
  const { code, message, hint } = await failureOf(log.appendAll(numbers(101).map((n) => queue.prepare(n))));
  assert.is(code, 'BATCH_TOO_LARGE');
  assert.match(`${message} ${hint}`, /100 jobs.*addAll.* ids/);
});

test('schedules lists what was set, on any number of pages, while they are being ended', async (log) => {
  const queue = log.queue<string>('q');
  assert.equal(await all(queue.schedules()), []);
  const at = new Date('2099-01-01T00:00:00Z');
  const settings = { headers: { trace: 'ab' }, tenant: 'acme', priority: 1 } as const;
  await queue.schedule('a/b%', 'first', { cron: '30 2 * * *', timeZone: 'Europe/Berlin', at, ...settings });
  await queue.schedule('z', 'last', { everyMs: 60_000, at });
  await log.queue('q2').schedule('other', 0, { everyMs: 60_000, at });
  await queue.add('no schedule', { at });
  // A whole page of schedules that have ended lies between the two.
  for (const hundred of numbers(10))
    await log.appendAll(
      numbers(100).map((n) => ({ stream: `jobs/q/schedules/m${hundred}.${n}`, values: [{ state: 'done' }] })),
    );

  const listed: unknown[] = [];
  for await (const schedule of queue.schedules()) {
    listed.push(schedule);
    assert.ok(await queue.unschedule(schedule.name));
  }
  const unset = {
    cron: undefined,
    timeZone: undefined,
    everyMs: undefined,
    headers: {},
    tenant: undefined,
    priority: 3,
  };
  assert.equal(listed, [
    { ...unset, name: 'a/b%', value: 'first', cron: '30 2 * * *', timeZone: 'Europe/Berlin', nextAt: at, ...settings },
    { ...unset, name: 'z', value: 'last', everyMs: 60_000, nextAt: at },
  ]);
  assert.equal(await all(queue.schedules()), []);
});

Limits.run();
