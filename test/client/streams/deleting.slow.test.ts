/** What a deletion takes with it besides the stream. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PermanentFailure } from '../../../client/node.ts';
import type { TestLog } from '../../../testing/index.ts';
import { json } from '../../command/user.ts';
import { all } from '../outcomes.ts';
import { namesIn, queueTests, valuesOf } from '../queues/queues.ts';

const Deleting = suite('deleting a stream');
const test = queueTests(Deleting);

/** Gives each user a stream, a snapshot and a dead letter, in this order. */
async function addUsers(log: TestLog, ...users: string[]): Promise<void> {
  const consumer = log.consume('crm', { streams: 'users/*' }, () => Promise.reject(new PermanentFailure('no use')));
  for (const user of users) {
    await log.stream(`users/${user}`).append([`address of ${user}`]);
    await log.stream(`snapshots/users/${user}`).append([`address of ${user}`]);
    await log.advance(0);
  }
  await consumer.stop();
}
const openLetters = async (log: TestLog) => (await all(log.group('crm').deadLetters())).map(({ stream }) => stream);
const deleteBelow = (log: TestLog, body: object) =>
  fetch(`${log.url}/v1/delete`, { method: 'POST', headers: json, body: JSON.stringify(body) }).then((res) =>
    res.json(),
  );

test('deletes its snapshot, and nobody can read its dead letters, even behind an open one', async (log) => {
  await addUsers(log, 'ann', 'bob');
  await log.stream('users/bob').delete();
  assert.equal([await namesIn(log, 'snapshots/'), await openLetters(log)], [['snapshots/users/ann'], ['users/ann']]);

  const delivered: unknown[] = [];
  log.consume('auditor', { streams: 'dead/crm' }, ({ value }) => void delivered.push(value));
  await log.advance(0);
  const paths = ['stream/dead/crm', 'stream/dead/crm?offset=last', 'stream/dead/*'];
  const reads = await Promise.all(paths.map((path) => fetch(`${log.url}/v1/${path}`).then((res) => res.text())));
  for (const text of [...reads, JSON.stringify(delivered)]) {
    assert.match(text, '"erased":true');
    assert.not.match(text, 'address of bob');
  }

  await deleteBelow(log, { prefix: 'users/' });
  assert.equal([await namesIn(log, 'snapshots/'), await openLetters(log)], [[], []]);
});

test('spares open letters if it only cleans up idle streams, and a kept stream that is no snapshot', async (log) => {
  await addUsers(log, 'ann');
  await log.stream('users/bob').append(['address']);
  await log.stream('snapshots/users/bob', { keep: true }).append(['a photo']);
  await log.stream('users/bob').delete();
  await log.advance(10_000);
  await deleteBelow(log, { prefix: 'users/', idle_ms: 1_000 });
  assert.equal([await namesIn(log, 'users/'), await openLetters(log)], [[], ['users/ann']]);
  assert.equal(await valuesOf(log, 'snapshots/users/bob'), ['a photo']);
  assert.equal(await namesIn(log, 'snapshots/'), ['snapshots/users/bob']);
});

Deleting.run();
