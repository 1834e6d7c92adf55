/** Handlers that read the results of earlier messages. The library's simulation adds prefixes, replicas and faults. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Log } from '../../../client/node.ts';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { connectIn } from '../../../client/session/full.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';
import { clientTests, type World } from '../world.ts';

const Results = suite('client: handlers that read their results');
const test = clientTests(Results);

/** Books the payments below `NAME/` in the stream NAME. A negative one is a new balance, and needs no read. Resolves with all runs. */
async function book(
  { log: own, values }: World,
  log: Log<string>,
  name: string,
  expected: number[],
): Promise<number[]> {
  const runs: number[] = [];
  await own.stream(name).append([0]);
  const consumer = log.consume<number>(name, { streams: `${name}/*`, tries: 1 }, async ({ value }) => {
    runs.push(value);
    if (value < 0) return [{ stream: name, values: [-value] }];
    const [last] = await all(log.stream<number>(name).read({ last: 1 }));
    return [{ stream: name, values: [Number(last?.value) + value] }];
  });
  await untilTrue('all bookings', async () => (await values(name)).length > expected.length);
  await consumer.stop();
  assert.equal(await values(name), [0, ...expected]);
  return runs;
}

test('each sees the result before it, and runs once', async (world) => {
  await world.log.stream('balance/a').append([10, 20, 30]);
  assert.equal(await book(world, world.log, 'balance', [10, 30, 60]), [10, 20, 30]);
});

test('the first to read runs again if results were waiting, without using a try', async (world) => {
  await world.log.stream('surprise/a').append([-100, 1, -200, 2]);
  assert.equal(await book(world, world.log, 'surprise', [100, 101, 200, 202]), [-100, 1, 1, -200, 2]);
});

test("a read waits for the acknowledgement of another stream's lease", async (world) => {
  await world.log.appendAll(Array.from({ length: 10 }, (_, i) => ({ stream: `total/${i}`, values: [1] })));
  // The acknowledgements take a round trip longer than the reads.
  const slowAcks: typeof fetch = async (url, init) => {
    if (`${url}`.includes('/ack')) await world.values('total');
    return fetch(url, init);
  };
  await book(world, world.client({ fetch: slowAcks }).log, 'total', [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
});

test('a list of timers and a send to an open replica see earlier results too', async ({ log, values }) => {
  const sum = await log.state('sum', { initial: 0, reduce: (total: number, n: number) => total + n });
  const seen: number[] = [];
  const looks = {
    timers: async () => (await log.stream('sum').timers()).length,
    send: () => sum.send(0),
  };
  for (const [name, look] of Object.entries(looks)) {
    await log.stream(name).append(['write', 'look']);
    const before = seen.length;
    const consumer = log.consume(name, { streams: name }, async ({ value }) => {
      if (value === 'write') return [{ stream: 'sum', values: [5], timers: { [name]: { afterMs: 1e9, value: 0 } } }];
      seen.push(await look());
      return [];
    });
    await untilTrue('the second message', () => seen.length > before);
    await consumer.stop();
  }
  assert.equal(
    [seen, await values('sum')],
    [
      [1, 10],
      [5, 5, 0],
    ],
  );
});

test('on a platform without async contexts, results are written before the next handler begins', async (world) => {
  const log = connectIn({ ...nodeRuntime, handlerReads: undefined }, () => 'page')(world.cluster.urls);
  await world.log.stream('page/a').append([-5, 10, 20]);
  assert.equal(await book(world, log, 'page', [5, 15, 35]), [-5, 10, 20]);
  await log.close();
});

Results.run();
