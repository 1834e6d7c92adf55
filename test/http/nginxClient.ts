/** A user's program that exercises the client library at the address in its first argument. It throws on a wrong result. */
import assert from 'node:assert/strict';
import { connect } from '../../client/node.ts';

const [url = ''] = process.argv.slice(2);
const log = connect(url, { auth: process.env.API_TOKEN ?? '', timeoutMs: 60_000 });

const { id } = await log.append('first');
assert.equal((await log.get(id))?.value, 'first');

// The tail never ends by itself, so a proxy that buffers it would hold these messages back.
const tail = log.follow({ after: id })[Symbol.asyncIterator]();
for (const value of ['live 1', 'live 2']) {
  const [next] = await Promise.all([tail.next(), log.append(value)]);
  assert.equal(next.value.value, value);
}
await tail.return?.();

// This batch is close to the node's limit of 4 MiB; by default nginx refuses more than 1 MiB.
const large = Array.from({ length: 4 }, (_, index) => `${index}`.repeat(1_000_000));
await log.appendBatch(large);

const streamed = Array.from({ length: 1000 }, (_, index) => `streamed ${index}`);
assert.equal((await log.appendFrom(streamed, { session: `after-${id}` })).count, streamed.length);

const values: string[] = [];
for await (const { value } of log.read({ after: id })) values.push(value);
assert.deepEqual(values, ['live 1', 'live 2', ...large, ...streamed]);

// Calls to streams and groups must take the socket, without falling back to HTTP.
globalThis.fetch = () => assert.fail('a call went over HTTP');
await log.stream(`jobs/${id}`).append([20]);
const pool = log.consume<number>(`doubling-${id}`, { streams: `jobs/${id}` }, ({ value }) => {
  void pool.stop();
  return [{ stream: `done/${id}`, values: [2 * value] }];
});
await pool.done;
assert.equal((await log.stream(`done/${id}`).read()[Symbol.asyncIterator]().next()).value.value, 40);
await log.close();
