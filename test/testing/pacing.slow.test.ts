/** Schedules, limits and holds through the whole library, with the test kit's clock. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RetryLater } from '../../client/node.ts';
import { type TestLog, testLog } from '../../testing/index.ts';
import { failureOf } from '../client/outcomes.ts';

const Pacing = suite('schedules and limits');
const dayMs = 86_400_000;

function test(name: string, run: (log: TestLog) => Promise<void>): void {
  Pacing(name, async () => {
    const log = await testLog({ onHandlerError: 'ignore' });
    await run(log).finally(() => log.close());
  });
}

test('a schedule runs every night although its runs fail, until it is cancelled', async (log) => {
  const reports = log.stream('reports');
  const nightly = { name: 'nightly', cron: '30 2 * * *', timeZone: 'Asia/Tokyo' };
  const dues: Date[] = [];
  log.consume('reports', { streams: 'reports', tries: 1 }, ({ due }) => {
    if (dues.push(due as Date) === 2) throw new Error('the report has failed');
  });
  await reports.schedule('report', nightly);
  await log.advance(15 * dayMs);
  await reports.schedule('report', nightly);
  await log.advance(15 * dayMs);
  assert.equal(
    [dues.length, new Set(dues.map((due) => due.toISOString().slice(11)))],
    [30, new Set(['17:30:00.000Z'])],
  );
  const lastAt = dues.at(-1) as Date;
  assert.equal(await reports.timers(), [{ ...nightly, value: 'report', at: new Date(+lastAt + dayMs), lastAt }]);
  assert.equal(
    [await reports.cancel('nightly'), await reports.cancel('nightly'), await log.stream('missing').cancel('x')],
    [true, false, false],
  );
  await log.advance(2 * dayMs);
  assert.is(dues.length, 30);
});

test('bad input gets an error that names it, and changes nothing', async (log) => {
  const schedule = (options: object) => log.stream('s').schedule(1, { name: 't', ...options } as never);
  const consume = (options: object) => log.consume('g', { streams: 's', ...options }, () => {}).done;
  const append = (fields: object) => log.appendAll([{ stream: 's', values: [1], ...fields }]);
  const faults = [
    [schedule({ cron: '0 0 30 2 *' }), /never matches/],
    [schedule({ cron: '61 * * * *' }), /invalid pattern "61 \* \* \* \*": .*61/],
    [schedule({ cron: '2030-01-01T00:00:00' }), /five fields/],
    [schedule({ cron: '* * * * *', timeZone: 'Europe/Bonn' }), /unknown time zone "Europe\/Bonn"/],
    [schedule({ everyMs: 0 }), /"every_ms" an integer from 100/],
    [schedule({ everyMs: 1_000, timeZone: 'UTC' }), /"time_zone" needs "cron"/],
    [consume({ limit: { rate: { max: 0, perMs: 1_000 } } }), /limit.rate.max must be an integer from 1/],
    [consume({ limit: { rate: { max: 10, duration: 1_000 } } }), /"duration" is not a field/],
    [consume({ tenantLimit: { concurrency: Number.NaN } }), /tenantLimit.concurrency must be an integer .* it is NaN/],
    [append({ priority: 0 }), /"priority" must be an integer from 1/],
    [append({ tenant: '' }), /"tenant" must be a string/],
  ] as const;
  await Promise.all(faults.map(async ([call, fault]) => assert.match((await failureOf(call)).message, fault)));
  assert.equal([await log.listStreams(), await log.listGroups()], [[], []]);
});

test('a rate holds for all workers together, and its group says what it waits for instead of stalling', async (log) => {
  const started: unknown[] = [];
  await log.appendAll(
    ['a', 'b'].map((tenant) => ({ stream: `sync/${tenant}`, tenant, values: Array(tenant === 'a' ? 5 : 2).fill(0) })),
  );
  const limit = { rate: { max: 3, perMs: 3_600_000 } };
  for (let i = 0; i < 2; i++)
    log.consume('crm', { streams: 'sync/*', limit }, ({ tenant }) => void started.push(tenant));
  await log.advance(3_599_000);
  const { waits_for, rate_used, stalled, tenants = [] } = await log.describeGroup('crm');
  assert.equal([started.length, waits_for, rate_used, stalled, tenants[0]?.tenant], [3, 'rate', 3, undefined, 'a']);
  await log.advance(2 * 3_600_000);
  assert.equal(started.sort().join(''), 'aaaaabb');
});

test('a handler that gets a 429 holds back its tenant without using a try', async (log) => {
  const runs: string[] = [];
  await log.appendAll(['a1', 'a2', 'b1'].map((name) => ({ stream: `calls/${name}`, tenant: name[0], values: [name] })));
  log.consume<string>('api', { streams: 'calls/*', tries: 1 }, ({ value }) => {
    if (runs.push(value) === 1) throw new RetryLater({ afterMs: 60_000, hold: 'tenant' });
  });
  await log.advance(59_000);
  assert.equal([runs, (await log.describeGroup('api')).waits_for], [['a1', 'b1'], 'tenant_hold']);
  await log.advance(2_000);
  assert.equal(runs, ['a1', 'b1', 'a1', 'a2']);
});

Pacing.run();
