/** Timers and reads by time through the client. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { StreamReadOptions } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { workerTests } from '../workers/workers.ts';

const Timers = suite('client: timers and times');
const test = workerTests(Timers);

const at = new Date('2099-01-31T09:00:00Z');

test('schedules, replaces, lists and cancels timers, and one fires', async ({ log, cluster, values }) => {
  const mail = log.stream('mail/té ?');
  assert.is(await mail.schedule('replaced', { name: 'a&"', afterMs: 600_000 }), 'a&"');
  await mail.schedule({ n: 0 }, { name: 'a&"', at: '2099-02-01T00:00:00+01:00' });
  for (let i = 0; i < 2; i++) assert.is(await mail.schedule(null, { key: 'keyed', at }), 'keyed');
  assert.equal(await mail.timers(), [
    { name: 'keyed', at, value: null },
    { name: 'a&"', at: new Date('2099-01-31T23:00:00Z'), value: { n: 0 } },
  ]);
  await mail.cancel(await mail.schedule('cancelled', { at }));
  await mail.append(['now'], { timers: { keyed: null, 'a&"': { afterMs: 500, value: 'later' } } });
  await cluster.advance(1_000);
  await mail.cancel('a&"');
  assert.equal([await values('mail/*'), await mail.timers()], [['now', 'later'], []]);
});

test('a write with a bad timer or a failed condition changes nothing', async ({ log }) => {
  const good = { stream: 'whole/a', values: [1], timers: { good: { at, value: 1 } } };
  const failure = (more: object) => failureOf(log.appendAll([good, { stream: 'whole/b', ...more }]));
  const bad = [{ at: new Date(Number.NaN) }, { afterMs: Number.NaN }, {}, { at, value: 'x'.repeat(4_096) }];
  for (const timer of bad)
    assert.match((await failure({ timers: { bad: { value: 1, ...timer } } })).message, /the timer "bad" /);
  for (const timer of [{ at }, undefined]) assert.instance(await failure({ timers: { bad: timer } }), TypeError);
  const [tail] = await log.appendAll([{ stream: 'whole/b', values: [1] }]);
  assert.is((await failure({ timers: good.timers, expected: '-1' })).tail, tail);
  await log.stream('whole/missing').cancel('none');
  assert.equal(
    (await log.listStreams({ prefix: 'whole/' })).map(({ stream, timers }) => [stream, timers]),
    [['whole/b', undefined]],
  );
});

test("the last of a lease's results decides each timer, and too many take two writes", async (world) => {
  const { log, sent, drained, values } = world;
  const timer = (value: number) => ({ at, value });
  const many = Object.fromEntries(Array.from({ length: 999 }, (_, i) => [i, timer(i)]));
  const results = [
    { stream: 'alarms', timers: { moved: timer(1), dropped: timer(1), kept: timer(1) } },
    { stream: 'alarms', values: ['seen'], timers: { moved: timer(2), dropped: null } },
    { stream: 'nothing', timers: {} },
    { stream: 'many', timers: many },
  ];
  await log.stream('setters').append([0, 1, 2, 3]);
  log.consume<number>('setters', { streams: 'setters' }, ({ value }) => results.slice(value, value + 1));
  await drained('setters');
  const pending = (await log.stream('alarms').timers()).map(({ name, value }) => `${name} ${value}`);
  assert.equal([pending, await values('alarms')], [['kept 1', 'moved 2'], ['seen']]);
  assert.equal([sent('ack').length, sent('fail'), (await log.stream('many').timers()).length], [2, [], 999]);
});

test('reads from since to until, and follows from a time that has not come yet', async ({ log, cluster, client }) => {
  const stream = log.stream('days/a');
  for (const value of [1, 2, 3]) await stream.append([value]).then(() => cluster.advance(100));
  const [, since, until] = (await all(stream.read())).map(({ time }) => time as Date);
  const read = async (options: StreamReadOptions, name = 'days/a') =>
    (await all(log.stream(name).read(options))).map(({ value }) => value);
  assert.equal([await read({ since }), await read({ until: until?.toISOString() })].map(String), ['2,3', '1,2']);
  assert.equal([await read({ since, until }, 'days/*'), await read({ since: at })], [[2], []]);
  for (const options of [{ since: 'today' }, { until: new Date(Number.NaN) }, { since, last: 1 }])
    assert.is((await failureOf(read(options))).code, 'PARAMETER_INVALID');

  let isPolling = false;
  const { log: follower } = client({
    fetch: (url, init) => {
      isPolling ||= String(url).includes('long-poll');
      return fetch(url, init);
    },
  });
  const soon = new Date(Number(until) + 60_000);
  const next = follower.stream('days/a').follow({ since: soon })[Symbol.asyncIterator]().next();
  await untilTrue('a long poll', () => isPolling);
  await stream.append(['early']);
  await cluster.advance(60_000);
  await stream.append(['in time']);
  assert.is((await next).value.value, 'in time');
});

Timers.run();
