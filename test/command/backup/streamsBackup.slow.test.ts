/** Backups of many or large streams. */
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { failureOf } from '../../client/outcomes.ts';
import { heavy } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { largeSegments } from '../localNode.ts';
import { behindProxy } from '../proxy.ts';
import { run } from '../running.ts';
import { asUser, json, pathOf, runWith, type User, userSuite } from '../user.ts';

const Streams = userSuite('backup and restore of named streams');

/** The settings and bytes of all streams. */
async function contentsOf(user: User): Promise<unknown[]> {
  const lines = `${await user.call('GET', '/v1/streams')}`.trim().split('\n');
  const rows = lines.map((line) => JSON.parse(line));
  return Promise.all(
    rows.map(async ({ stream, content_type, keep, closed, ttl_seconds, expires_at }) => {
      const bytes = await user.call('GET', `${pathOf(stream)}?offset=first`);
      return [stream, content_type, keep, closed, ttl_seconds, expires_at, bytes.toString('latin1')];
    }),
  );
}

heavy(Streams)(
  'restore brings back every setting and byte, resumes, and refuses what is damaged or foreign',
  largeSegments,
  async (user) => {
    await user.succeeds(['append'], 'tea\ncake\n');
    await user.call(
      'PUT',
      'a/exact',
      { ...json, 'Stream-Keep': 'true' },
      '[12345678901234567890123,{\r\n "a": 1.0},"\u2028é",null]',
    );
    await user.call('PUT', 'a/fork', { 'Stream-Forked-From': pathOf('a/exact') });
    await user.call('POST', 'a/fork', json, '"own"');
    await user.call('PUT', 'a/nested', { ...json, 'Stream-Closed': 'true' }, '[[1,2]]');
    await user.call('PUT', 'a/empty ?#%é', { 'Content-Type': 'text/plain; charset=utf-8', 'Stream-TTL': '3600' });
    await user.call(
      'PUT',
      'a/bytes',
      { 'Content-Type': 'image/png', 'Stream-Expires-At': '2999-01-01T00:00:00Z' },
      Buffer.from([0, 255]),
    );
    for (const size of [3, 4 * 1024 * 1024, 1])
      await user.call('POST', 'a/bytes', { 'Content-Type': 'image/png' }, Buffer.alloc(size, 200));
    await user.call('PUT', 'a/long', json);
    const numbers = Array.from({ length: 9_000 }, (_, i) => i);
    for (let i = 0; i < 2; i++) await user.call('POST', 'a/long', json, JSON.stringify(numbers));
    const file = join(user.folder, 'backup');
    assert.match((await user.succeeds(['backup', file])).out, /6 streams with 18014 messages/);
    const saved = readFileSync(`${file}.streams`, 'utf8');
    const lines = saved.split(/(?<=\n)/);
    await asUser(async (other) => {
      const copy = join(other.folder, 'copy');
      copyFileSync(file, copy);
      // The refusals need no large file. This one has all streams, but only their small messages, and 200 of the long one.
      const few = lines.slice(0, -1).filter((line) => line.length < 1_000 && !/"value":([1-9]\d{2,3})}/.test(line));
      const small = [...few, `{"streams":6,"messages":${few.length - 7}}\n`];
      const damages = [
        [small.slice(0, -1), /is cut off/],
        [small.toSpliced(100, 1), /totals do not match/],
        [small.with(100, '{"offset":\n'), /line 101: this is neither/],
        [small.slice(1), /not a backup of streams/],
      ] as const;
      for (const [damaged, pattern] of damages) {
        writeFileSync(`${copy}.streams`, damaged.join(''));
        await other.fails(['restore', copy], pattern);
      }
      assert.is(`${await other.call('GET', '/messages')}${await other.call('GET', '/v1/streams')}`.trim(), '[]');

      await other.call('PUT', 'foreign');
      writeFileSync(`${copy}.streams`, small.join(''));
      await other.fails(['restore', copy], /stream foreign .* the cluster is not new/);
      await other.call('DELETE', 'foreign');
      await other.succeeds(['restore', '--partial', '-'], readFileSync(file, 'utf8'));
      await other.call('PUT', 'a/long', json, '[0,1,2]'); // This is what an interrupted run leaves.
      for (let i = 0; i < 2; i++) {
        const { out, err } = await other.succeeds(['restore', file]);
        assert.is(out, '2 messages restored\n6 streams with 18014 messages restored\n');
        assert.match(err, /new offsets.*\nNot restored: producers/);
      }
      assert.equal(await contentsOf(other), await contentsOf(user));
      await other.call('POST', 'a/fork', json, '"later"');
      await other.fails(['restore', file], /stream a\/fork .* the cluster is not new/);
      await other.fails(['backup', file], /backup\.streams cannot be replaced: it is from another log/);
      assert.ok(readFileSync(`${file}.streams`, 'utf8') === saved);
    }, largeSegments)();
  },
);

Streams(
  'backup has each append to several streams whole or not at all, in a listing of over 1,000 streams',
  async (user) => {
    const append = (names: readonly string[]) =>
      user.call(
        'POST',
        '/v1/append',
        json,
        JSON.stringify({ appends: names.map((stream) => ({ stream, values: [stream] })) }),
      );
    for (let i = 0; i < 10; i++) await append(Array.from({ length: 100 }, (_, k) => `many/${i}/${k}`));
    await append(['0-first', 'z-last']);
    const write = async (path: string) => path.includes('/many/') || append(['0-first', 'z-last']);
    const file = join(user.folder, 'backup');
    assert.is((await runWith(user, write, ['backup', file])).code, 0);
    const saved = readFileSync(`${file}.streams`, 'utf8');
    const countOf = (value: string): number => saved.split(`"value":"${value}`).length - 1;
    assert.is(countOf('many/'), 1_000);
    assert.ok(countOf('0-first') > 1);
    assert.is(countOf('0-first'), countOf('z-last'));
    const listed = async (query: string) => `${await user.call('GET', `/v1/streams${query}`)}`.split('\n').length - 1;
    assert.equal([await listed(''), await listed('?limit=1001')], [1_000, 1_001]);
  },
);

Streams(
  'restore survives the loss of the leader, and backup --stale saves streams without a majority',
  { nodes: 3 },
  async (user) => {
    const { cluster } = user.node;
    const file = join(user.folder, 'backup');
    const streams = Array.from({ length: 70 }, (_, i) => [
      { stream: `s/${i}`, content_type: 'application/json', keep: false, closed: i % 2 === 0 },
      { offset: offsetText(i + 1), value: i },
    ]);
    const lines = [{ log_id: 'other', up_to: offsetText(70) }, ...streams.flat(), { streams: 70, messages: 70 }];
    writeFileSync(file, '');
    writeFileSync(`${file}.streams`, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    let appends = 0;
    const { out, err } = await behindProxy(
      user.node.url,
      ({ method }) => method === 'POST' && ++appends === 20 && cluster.leader.kill(),
      (url) => run([url], ['restore', file, '--json', '--timeout', '60']),
    );
    assert.is(out, '{"count":0,"streams":{"streams":70,"messages":70}}\n', err);
    assert.not.ok(cluster.node(3).isRunning);
    await cluster.node(2).kill();
    const stale = await user.run(['backup', '--stale', join(user.folder, 'stale'), '--timeout', '3']);
    assert.match(stale.out, /70 streams with 70 messages/, stale.err);
    assert.match(stale.err, /Writes to streams after the offset \S+ may be missing/);
  },
);

Streams(
  'backup saves the rest of a stream that is trimmed under it, at the same offset',
  largeSegments,
  async (user) => {
    const file = join(user.folder, 'backup');
    await user.call('PUT', 'events', json);
    for (let i = 0; i < 6; i++) await user.call('POST', 'events', json, JSON.stringify('.'.repeat(900_000)));
    await user.succeeds(['append'], 'tea\ncake\n');
    await user.call('POST', 'events', json, '"remains"');
    let pages = 0;
    const trim = async (path: string): Promise<void> => {
      if (!path.startsWith('/v1/stream/events') || ++pages !== 2) return;
      await user.node.change({ first_id: 2 });
      await user.call('POST', 'events', json, '"too late"');
    };
    const { code, err } = await runWith(user, trim, ['backup', file]);
    assert.equal([code, err], [0, 'Older messages of 1 stream have been trimmed. The backup has the rest.\n']);
    assert.match(
      readFileSync(`${file}.streams`, 'utf8'),
      /^.*\n.*"events".*"truncated":true.*\n.*"remains"}\n{"streams":1,"messages":1}\n$/,
    );
  },
);

Streams(
  'backup succeeds although a large stream is replaced and a backlog truncated before each request',
  largeSegments,
  async (user) => {
    const file = join(user.folder, 'backup');
    const backlog = Array.from({ length: 200 }, (_, i) => i);
    await user.call('PUT', 'line', json, JSON.stringify(backlog));
    const first = (await user.node.json<{ id: number }>('GET', '/v1/streams')).id + 1;
    await user.call('PUT', 'job', json);
    let done = 0;
    const work = async (): Promise<void> => {
      await user.call('POST', 'line', json, `${backlog.length + done++}`);
      await user.node.call('POST', '/v1/truncate', { stream: 'line', before: offsetText(first + done) });
      await user.call('DELETE', 'job');
      await user.call('PUT', 'job', json, JSON.stringify([done, '.'.repeat(1_100_000)]));
    };
    let turn = Promise.resolve();
    const before = (path: string): Promise<void> => {
      if (path.startsWith('/v1/stream')) turn = turn.then(work);
      return turn;
    };
    const { code, err } = await runWith(user, before, ['backup', file]);
    assert.equal([code, err], [0, '']);
    const lines = readFileSync(`${file}.streams`, 'utf8').trim().split('\n');
    const [moment, large, ...line] = lines.flatMap((text) => JSON.parse(text).value ?? []);
    assert.equal([large.length, line], [1_100_000, backlog.map((i) => moment + i)]);
  },
);

Streams('restore keeps the order of a prefix and the times of messages, also if it is interrupted', async (user) => {
  await user.call('PUT', 'bank/text', { 'Content-Type': 'text/plain', 'Stream-TTL': '3600' }, 'opened');
  for (let i = 0; i < 130; i++) {
    const appends = [`bank/${'ba'[i % 2]}`, `bank/${'dc'[i % 2]}`].map((stream) => ({ stream, values: [i] }));
    await user.call('POST', '/v1/append', json, JSON.stringify({ appends }));
  }
  await user.call('POST', 'bank/text', { 'Content-Type': 'text/plain', 'Stream-Closed': 'true' }, 'closed');
  const read = async (reader: User, path: string): Promise<{ time: string }[]> =>
    JSON.parse(`${await reader.call('GET', `/v1/stream/bank/${path}`)}`).map(
      ({ offset, ...message }: { offset: string }) => message,
    );
  const all = await read(user, '*');
  const range = `since=${all[60]?.time}&until=${all[220]?.time}`;
  const file = join(user.folder, 'backup');
  await user.succeeds(['backup', file]);
  await asUser(async (other) => {
    const backdated = JSON.stringify({ appends: [{ time: 1, append: { stream: 'a', values: [1] } }] });
    const refusal = await fetch(`${other.node.url}/v1/restore`, { method: 'POST', headers: json, body: backdated });
    assert.match(await refusal.text(), 'is only for a restore');
    let writes = 0;
    const interrupted = await behindProxy(
      other.node.url,
      ({ url }, res) => url?.startsWith('/v1/restore') && ++writes === 3 && res.writeHead(403).end(),
      (url) => run([url], ['restore', file, '--timeout', '3']),
    );
    assert.is.not(interrupted.code, 0);
    assert.not.match((await other.succeeds(['restore', file])).err, 'Warning');
    assert.equal(await read(other, '*'), all);
    for (const path of [`*?${range}`, `a?envelope=true&${range}`])
      assert.equal(await read(other, path), await read(user, path));
  })();
});

Streams('a replica whose first events are gone opens from its restored snapshot, or not at all', async (user) => {
  const logic = { initial: 0, version: '1', reduce: (sum: number, event: number) => sum + event };
  await using log = connect(user.urls);
  // The file has the streams by name, so these lie before and after their snapshots.
  for (const name of ['account', 'total', 'gap']) {
    const stream = log.stream<number>(name);
    const snapshotAt = await stream.append(Array(1_000).fill(1));
    const replica = await log.state(name, logic);
    await untilTrue('a snapshot', async () => (await log.listStreams({ prefix: `snapshots/${name}` })).length > 0);
    replica.close();
    await stream.append([10]);
    const last = await stream.append([100]);
    await stream.truncate({ before: name === 'gap' ? last : snapshotAt });
  }
  const file = join(user.folder, 'backup');
  await user.succeeds(['backup', file]);
  await asUser(async (other) => {
    for (let run = 0; run < 2; run++) await other.succeeds(['restore', file]);
    await using restored = connect(other.urls, { notice() {} });
    for (const name of ['account', 'total']) assert.is((await restored.state(name, logic)).state, 1_110);
    assert.is((await failureOf(restored.state('gap', logic))).code, 'OFFSET_GONE');
  })();
});

Streams('a first backup that fails at its streams leaves no file that could pass for a whole one', async (user) => {
  await user.call('PUT', 'a/kept', json, '[1]');
  const file = join(user.folder, 'backup');
  const { code } = await behindProxy(
    user.node.url,
    ({ url }, res) => url?.startsWith('/v1/stream') && res.writeHead(403).end(),
    (url) => run([url], ['backup', file, '--timeout', '3']),
  );
  assert.equal([code === 0, existsSync(file)], [false, false]);
});

Streams('a further backup does not vouch for a message that was changed in the file', async (user) => {
  await user.succeeds(['append'], 'first\npay 100\nlast\n');
  const file = join(user.folder, 'backup');
  await user.succeeds(['backup', file]);
  writeFileSync(file, readFileSync(file, 'utf8').replace('pay 100', 'pay 900'));
  for (const _ of ['once', 'again']) await user.fails(['backup', file], /checksum differs/);
});

Streams.run();
