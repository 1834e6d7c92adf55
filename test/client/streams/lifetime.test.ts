/** Times to live, changes of settings, truncation and deletion by prefix, through the client. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { until } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { account, ones } from '../state/replicas.ts';
import { clientTests } from '../world.ts';

const Lifetime = suite('client: the lifetime of streams');
const test = clientTests(Lifetime, { nodes: 1 });

test('gives a time to live wherever it creates a stream', async ({ log }) => {
  await log.stream('ttl/append', { ttlSeconds: 100 }).append([1]);
  await log.appendAll([{ stream: 'ttl/atomic', values: [1], ttlSeconds: 200 }]);
  log.consume('ttl', { streams: 'ttl/append' }, () => [{ stream: 'ttl/result', values: [1], ttlSeconds: 300 }]);
  const replica = await log.state('ttl/state', { ...account, version: '1' }, { ttlSeconds: 400 });
  await replica.send(1);
  await log.stream('ttl/state').append(ones(1_000));
  await log.stream('ttl/timer', { ttlSeconds: 500 }).schedule(1, { afterMs: 60_000 });
  const rows = await until('all streams', () =>
    log.listStreams().then((found) => (found.length > 5 ? found : undefined)),
  );
  assert.equal(
    rows.map(({ ttl_seconds }) => ttl_seconds),
    [400, 100, 200, 300, 400, 500],
  );
  assert.match((await failureOf(log.stream('ttl/nan', { ttlSeconds: Number.NaN }).append([1]))).message, 'ttl_seconds');
});

test('changes only the settings that it is given, and truncates', async ({ log }) => {
  const stream = log.stream('changed', { ttlSeconds: 100 });
  const [first, before] = [await stream.append([1]), await stream.append([2])];
  const listed = async () => (await log.listStreams({ prefix: 'changed' }))[0];
  await stream.configure({ keep: true });
  assert.is((await failureOf(stream.configure({ ttlSeconds: Number.NaN }))).code, 'PARAMETER_INVALID');
  assert.is((await listed())?.ttl_seconds, 100);
  await stream.configure({ ttlSeconds: null });
  await stream.truncate({ before });
  const row = await listed();
  assert.equal([row?.keep, row?.ttl_seconds, row?.messages, row?.truncated_to], [true, undefined, 1, first]);
  assert.is((await failureOf(all(stream.read()))).code, 'OFFSET_GONE');
});

test('counts and deletes by prefix and idle time, in steps', async ({ log, cluster }) => {
  for (let i = 0; i < 13; i++)
    await log.appendAll(ones(100).map((one, k) => ({ stream: `many/${i}/${k}`, values: [one] })));
  await cluster.advance(20_000);
  await log.stream('many/busy').append([1]);
  const steps: number[] = [];
  assert.is(await log.deleteStreams({ prefix: 'many/', dryRun: true }), 1_301);
  const mistake = await failureOf(log.deleteStreams({ prefix: 'many/', idleMs: undefined as never }));
  assert.is(mistake.code, 'PARAMETER_INVALID');
  assert.is(
    await log.deleteStreams({ prefix: 'many/', idleMs: 15_000, progress: (count) => steps.push(count) }),
    1_300,
  );
  assert.equal([steps.length > 1, steps.at(-1)], [true, 1_300]);
  assert.is((await log.listStreams({ prefix: 'many/' })).length, 1);
});

Lifetime.run();
