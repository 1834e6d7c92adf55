import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { json, RetryLater } from '../../client/index.ts';
import { connect } from '../../client/node.ts';
import { type TestLog, testLog } from '../../testing/index.ts';
import { all } from '../client/outcomes.ts';
import { withWarnings } from './stderr.ts';

const Kit = suite('testLog');

const [minute, day] = [60_000, 86_400_000];
const withLog = (use: (log: TestLog) => Promise<void>) => async () => {
  const log = await testLog({ onHandlerError: 'ignore' });
  await use(log).finally(() => log.close());
};
const valuesOf = async (log: TestLog, stream: string) =>
  (await all(log.stream(stream).read())).map(({ value }) => value);
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => assert.unreachable('it did not fail'),
    (error) => error,
  );

Kit(
  'advance(0) waits for the consumers of the client and its sessions',
  withLog(async (log) => {
    await log.stream('a').append([1, 2]);
    log.consume<number>('first', { streams: 'a' }, ({ value }) => [{ stream: 'b', values: [value * 2] }]);
    log.session().consume<number>('second', { streams: 'b' }, ({ value }) => [{ stream: 'c', values: [value + 1] }]);
    await log.advance(0);
    assert.equal(await valuesOf(log, 'c'), [3, 5]);
  }),
);

Kit(
  'advance waits for the workers of a second client',
  withLog(async (log) => {
    const second = connect(log.url);
    const seen: unknown[] = [];
    await log.queue('mails').add('ann', { afterMs: day });
    second.queue('mails').work(({ value }) => void seen.push(value));
    await log.advance(day).finally(() => second.close());
    assert.equal(seen, ['ann']);
  }),
);

Kit(
  'warns once of an `at` that only advance has put in the past',
  withLog((log) =>
    withWarnings(async (warnings) => {
      const add = (id: string, inMs: number) => log.queue('mails').add(1, { id, at: new Date(Date.now() + inMs) });
      await log.advance(day);
      await Promise.all([add('overdue', -minute), add('now', 0), add('later', 2 * day)]);
      await Promise.all([add('mistaken', minute), add('again', minute)]);
      await log.advance(0);
      assert.is(warnings.length, 1);
      assert.match(`${warnings}`, /mistaken" is due at once.*Use afterMs/);
    }),
  ),
);

Kit(
  'fires a chain of timers that adds up to the time, and no later one',
  withLog(async (log) => {
    const seen: number[] = [];
    log.consume<number>('days', { streams: 'days' }, ({ value }) => {
      seen.push(value);
      return [{ stream: 'days', timers: { next: { afterMs: day, value: value + 1 } } }];
    });
    await log.stream('days').append([0]);
    await log.advance(30 * day);
    assert.equal(seen, [...Array(31).keys()]);
    await log.append('The client still writes.');
  }),
);

Kit(
  'ends back-offs, up to the dead letter',
  withLog(async (log) => {
    let tries = 0;
    await log.stream('jobs').append(['job']);
    log.consume('jobs', { streams: 'jobs', tries: 4, backoffMs: minute }, () => {
      throw ++tries === 1 ? new RetryLater({ afterMs: day }) : new Error('no');
    });
    await log.advance(day - minute);
    assert.is(tries, 1);
    await log.advance(10 * minute);
    assert.equal([tries, (await log.describeGroup('jobs')).dead], [4, 1]);
  }),
);

Kit(
  'lets times to live run out',
  withLog(async (log) => {
    const hundred = (i: number) =>
      Array.from({ length: 100 }, (_, j) => ({ stream: `brief/${i}-${j}`, values: [1], ttlSeconds: 600 }));
    await Promise.all(Array.from({ length: 25 }, (_, i) => log.appendAll(hundred(i)))); // More than one entry can delete.
    await log.stream('long', { ttlSeconds: 86_400 }).append([1]);
    const names = async () => (await log.listStreams()).map(({ stream }) => stream);
    await log.advance(11 * minute);
    assert.equal(await names(), ['long']);
    await log.advance(day);
    assert.equal(await names(), []);
  }),
);

Kit(
  'does not wait for a consumer that is stopped, has failed or is paused',
  withLog(async (log) => {
    const handle = () => assert.unreachable();
    const [stopped] = ['stopped', 'paused'].map((group) => log.consume(group, { streams: 'jobs' }, handle));
    await log.advance(0);
    await Promise.all([stopped?.stop(), log.group('paused').pause()]);
    await failureOf(log.consume('failed', { streams: 'jobs', tries: 101 }, handle).done);
    await log.stream('jobs').append(['job']);
    await log.advance(day);
    assert.equal(
      (await log.listGroups()).map(({ lag }) => lag),
      [1, 1],
    );
  }),
);

Kit(
  'refuses a bad time, wait or handler',
  withLog(async (log) => {
    for (const ms of [-1, Number.NaN, Infinity, '30m', '5', undefined, new Date()])
      assert.match((await failureOf(log.advance(ms as number))).message, /^advance takes a number of milliseconds/);
    for (const handlerWaitMs of [-1, Number.NaN, '5' as never])
      for (const call of [() => log.advance(0, { handlerWaitMs }), () => testLog({ handlerWaitMs })])
        assert.match((await failureOf(call())).message, /^handlerWaitMs must be/);
    assert.throws(() => log.consume('jobs', { streams: 'jobs' }, undefined as never), /needs a handler/);
  }),
);

Kit('takes the options of connect, serves other clients, and stops its node when it is closed', async () => {
  const log = await testLog({ codec: json<{ n: number }>() });
  try {
    await log.append({ n: 1 });
    assert.is(((await (await fetch(`${log.url}/messages/1`)).json()) as { content: string }).content, '{"n":1}');
  } finally {
    await log.close();
  }
  await log.close();
  await failureOf(fetch(log.url));
  assert.is((await failureOf(log.advance(0))).code, 'CLOSED');
});

Kit.run();
