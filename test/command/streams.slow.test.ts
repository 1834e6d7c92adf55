/** The commands for named streams, against real nodes. The tests share one log, and each uses names of its own. */
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { offsetText } from '../../http/request/offsets.ts';
import { pathOf } from '../../scripts/command/streamCalls.ts';
import { longTimeouts, type RealCluster, untilTrue, withCluster, withRunningCluster } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';
import { type Ran, Running, run } from './running.ts';

const Streams = suite('commands for named streams');
const options = { nodes: 1, env: longTimeouts };
const shared = new SharedCluster(Streams, options);
const json = { 'Content-Type': 'application/json' };

class User {
  readonly url: string;
  readonly folder: string;

  constructor(cluster: RealCluster) {
    this.url = `http://127.0.0.1:${cluster.nodes[0]?.port}`;
    this.folder = mkdtempSync(join(cluster.folder, 'files-'));
  }

  run(words: readonly string[], input = ''): Promise<Ran> {
    return run([this.url], [...words, '--timeout', '60'], { input });
  }
  async succeeds(words: readonly string[], input = ''): Promise<Ran> {
    const ran = await this.run(words, input);
    assert.is(ran.code, 0, ran.err);
    return ran;
  }
  async fails(words: readonly string[], pattern: RegExp, input = ''): Promise<void> {
    const { code, err } = await this.run(words, input);
    assert.match(err, pattern);
    assert.is(code, 1);
  }
  /** Runs a command through a proxy, which awaits `before` for each request. */
  async runWith(before: (path: string) => Promise<unknown>, words: readonly string[]): Promise<Ran> {
    const proxy = createServer(async (req, res) => {
      const { url = '', method, headers } = req;
      await before(url);
      const onward = request(this.url + url, { method, headers }, (answer) =>
        answer.pipe(res.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
      req.pipe(onward.on('error', () => res.destroy()));
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    return run([url], [...words, '--timeout', '60']).finally(() => proxy.close());
  }
  async call(method: string, path: string, headers = {}, body: string | Buffer | null = null): Promise<Buffer> {
    const answer = await fetch(this.url + (path.startsWith('/') ? path : pathOf(path)), { method, headers, body });
    const bytes = Buffer.from(await answer.arrayBuffer());
    assert.ok(answer.ok, `${method} ${path}: ${bytes.subarray(0, 300)}`);
    return bytes;
  }
  /** The settings and bytes of all streams. */
  async contents(): Promise<unknown[]> {
    const lines = `${await this.call('GET', '/v1/streams')}`.trim().split('\n');
    const rows = lines.map((line) => JSON.parse(line));
    return Promise.all(
      rows.map(async ({ stream, content_type, keep, closed, ttl_seconds, expires_at }) => {
        const bytes = await this.call('GET', `${pathOf(stream)}?offset=first`);
        return [stream, content_type, keep, closed, ttl_seconds, expires_at, bytes.toString('latin1')];
      }),
    );
  }
}
const asUser = (test: (user: User) => Promise<void>) => () => shared.use((cluster) => test(new User(cluster)));
const inNewCluster = (test: (user: User) => Promise<void>) =>
  withRunningCluster(options, (cluster) => test(new User(cluster)));

Streams(
  'backup writes a second file only once the log has had streams, and never replaces one that may have more',
  asUser(async (user) => {
    const file = join(user.folder, 'backup');
    assert.is((await user.succeeds(['backup', file, '--json'])).out, '{"count":0,"new":0,"bytes":0}\n');
    assert.not(existsSync(`${file}.streams`));
    await user.call('PUT', 'brief', json, '[1,2]');
    assert.match(
      (await user.succeeds(['backup', file])).out,
      /\n1 stream with 2 messages, \d+ bytes: .*backup\.streams\n$/,
    );
    assert.is((await user.succeeds(['streams', '--delete', 'brief'])).out, 'The stream brief is deleted.\n');
    assert.is((await user.succeeds(['streams', '--delete', 'brief'])).out, 'There is no stream brief.\n');
    assert.match((await user.succeeds(['backup', file, '--stale'])).out, /\n0 streams with 0 messages/);
    const header = JSON.parse(readFileSync(`${file}.streams`, 'utf8').split('\n')[0] ?? '');
    writeFileSync(`${file}.streams`, JSON.stringify({ ...header, up_to: offsetText(1e12) }));
    await user.fails(['backup', file], /cannot be replaced: it is newer than what these nodes have/);
    writeFileSync(`${file}.streams`, JSON.stringify({ ...header, rescue: 1e9 }));
    await user.fails(['backup', file], /cannot be replaced: it is from before a rescue/);
    assert.equal(readdirSync(user.folder), ['backup', 'backup.streams']);
  }),
);

Streams(
  'backup moves on to a later offset when a stream is deleted under it, and does not restart a time to live',
  asUser(async (user) => {
    const file = join(user.folder, 'backup');
    const commit = async () => (await fetch(`${user.url}/v1/streams`)).headers.get('Lamport-Time');
    await user.call('PUT', 'quiet', { ...json, 'Stream-TTL': '3600' }, '"same"');
    const before = await commit();
    await user.succeeds(['backup', file]);
    assert.is(await commit(), before, 'the backup has logged a read');

    for (const name of ['from', 'to']) await user.call('PUT', name, json, `"${name} 1"`);
    let drafts = 0;
    const move = async (path: string): Promise<void> => {
      if (!path.startsWith('/v1/stream/from') || ++drafts > 1) return;
      await user.call('POST', 'to', json, '"from 1"');
      await user.call('DELETE', 'from');
    };
    assert.equal(await user.runWith(move, ['backup', file]).then(({ code, err }) => [code, err]), [0, '']);
    const saved = readFileSync(`${file}.streams`, 'utf8');
    assert.match(saved, /^.*\n.*"quiet".*\n.*"same"}\n.*"to".*\n.*"to 1"}\n.*"from 1"}\n{"streams":2,"messages":3}\n$/);

    await user.call('PUT', 'from');
    const replace = async (path: string): Promise<void> => {
      if (path.startsWith('/v1/stream/from')) for (const method of ['DELETE', 'PUT']) await user.call(method, 'from');
    };
    const { code, err } = await user.runWith(replace, ['backup', file]);
    assert.match(`${code} ${err}`, /^1 Streams were deleted before they could be saved, 10 times/);
    assert.is(readFileSync(`${file}.streams`, 'utf8'), saved);
    assert.equal(readdirSync(user.folder), ['backup', 'backup.streams']);
    for (const name of ['from', 'to', 'quiet']) await user.call('DELETE', name);
  }),
);

Streams(
  'restore brings back every setting and byte, resumes, and refuses what is damaged or foreign',
  asUser(async (user) => {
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
    await inNewCluster(async (other) => {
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
      assert.match(
        (await other.succeeds(['restore', '-'], readFileSync(file, 'utf8'))).err,
        /No named streams were restored/,
      );
      await other.call('PUT', 'a/long', json, '[0,1,2]'); // This is what an interrupted run leaves.
      for (let i = 0; i < 2; i++) {
        const { out, err } = await other.succeeds(['restore', file]);
        assert.is(out, '2 messages restored\n6 streams with 18014 messages restored\n');
        assert.match(err, /new offsets.*\nNot restored: producers/);
      }
      assert.equal(await other.contents(), await user.contents());
      await other.call('POST', 'a/fork', json, '"later"');
      await other.fails(['restore', file], /stream a\/fork .* the cluster is not new/);
      await other.fails(['backup', file], /backup\.streams cannot be replaced: it is from another log/);
      assert.ok(readFileSync(`${file}.streams`, 'utf8') === saved);

      // Expired streams are not a failure.
      const expired =
        '{"stream":"old","content_type":"application/json","keep":false,"closed":true,"expires_at":"2001-01-01T00:00:00Z"}\n';
      await other.call('DELETE', 'a/fork');
      writeFileSync(`${copy}.streams`, [...lines.slice(0, -1), expired, '{"streams":7,"messages":18014}\n'].join(''));
      assert.match((await other.succeeds(['restore', copy])).err, /Not restored: 1 expired stream\./);
    });
  }),
);

Streams(
  'streams lists by prefix',
  asUser(async (user) => {
    await user.call('PUT', 'list/one', { ...json, 'Stream-Keep': 'true', 'Stream-Closed': 'true' }, '[1,22]');
    const { out } = await user.succeeds(['streams', 'list/']);
    assert.is(
      out,
      'stream    messages  bytes  type              notes\nlist/one         2      3  application/json  kept, closed\n',
    );
    assert.is((await user.run(['streams', '--delete', 'list/*'])).code, 2);
  }),
);

Streams(
  'append and read use a stream with --stream',
  asUser(async (user) => {
    const [append, read] = [
      ['append', '--stream', 'chat/é 7'],
      ['read', '--stream', 'chat/é 7'],
    ];
    await user.fails(read, /does not exist/);
    const { out } = await user.succeeds(append, 'hello\n{"a":1}\n');
    const [, offset = ''] = /^2 messages, up to offset (\S+)\n$/.exec(out) ?? [];
    await user.fails(
      [...append, '--ndjson'],
      /line 1: the number 9007199254740993 is too large/,
      '[9007199254740993]\n',
    );
    await user.succeeds([...append, '--ndjson'], '{"b": "\\" 9007199254740993"}\n\n[7]\n');
    assert.is(
      `${await user.call('GET', 'chat/é 7')}`,
      JSON.stringify(['hello', '{"a":1}', { b: '" 9007199254740993' }, [7]]),
    );
    await user.call('PUT', 'exact', json, '[12345678901234567890123,{\r\n  "a": 1.0},"\\u0041"]');
    const exact = ['read', '--stream', 'exact'];
    assert.is((await user.succeeds(exact)).out, '12345678901234567890123\n{"a": 1.0}\nA\n');
    assert.match(
      (await user.succeeds([...exact, '--json'])).out,
      /^{"stream":"exact","offset":"\w+","value":12345678901234567890123}\n.*:{"a": 1\.0}}\n/,
    );
    assert.is((await user.succeeds([...read, '--limit', '2'])).out, 'hello\n{"a":1}\n');
    assert.equal(JSON.parse((await user.succeeds([...read, '--after', offset, '--limit', '1', '--json'])).out).value, {
      b: '" 9007199254740993',
    });
    const following = new Running([user.url], [...read, '--last', '1', '--follow', '--limit', '2']);
    await following.says(/\[7]/).finally(() => user.call('POST', 'chat/é 7', json, '"bye"'));
    assert.equal(await following.ended, { code: 0, out: '[7]\nbye\n', err: '' });
    await user.call('PUT', 'chat/text', { 'Content-Type': 'text/plain' }, 'a line\n');
    assert.match((await user.succeeds(['read', '--stream', 'chat/*'])).out, /^hello\n.*\nbye\na line\n$/s);
    for (const words of [
      [...read, '--after', '3'],
      [...append, '--session', 's'],
      ['append', '--stream', 'a/../b'],
    ])
      assert.is((await user.run(words)).code, 2);
  }),
);

Streams(
  'keep and trim count the streams that are not kept, and backup saves what a trim leaves',
  asUser(async (user) => {
    await user.call('PUT', 'trim/kept', { ...json, 'Stream-Keep': 'true' }, '"old"');
    await user.call('PUT', 'trim/plain', json, '"old"');
    await user.succeeds(['append'], 'a\n');
    const id = JSON.parse((await user.succeeds(['append', '--json'], 'b\n')).out).first_id;
    for (const name of ['trim/kept', 'trim/plain']) await user.call('POST', name, json, '"new"');
    const rows = `${await user.call('GET', '/v1/streams')}`.trim().split('\n');
    const warning = `${rows.filter((row) => !JSON.parse(row).keep).length} of ${rows.length} named streams are not kept`;
    assert.match((await user.run(['keep', '--days', '7'])).err, warning);
    assert.match((await user.succeeds(['trim', `${id}`, '--yes'])).err, warning);
    const read = ['read', '--stream', 'trim/plain'];
    assert.equal(await user.run(read), { code: 0, out: 'new\n', err: 'Older messages have been trimmed.\n' });
    await user.fails([...read, '--after', offsetText(1)], /The output is incomplete/);
    const file = join(user.folder, 'backup');
    assert.match((await user.succeeds(['backup', file])).err, /Older messages of \d+ streams have been trimmed/);
    const saved = readFileSync(`${file}.streams`, 'utf8');
    assert.match(saved, /"trim\/kept".*\n.*"old"}\n.*"new"}\n/);
    assert.match(saved, /"trim\/plain".*\n.*"new"}\n/);
  }),
);

Streams(
  'backup has each append to several streams whole or not at all, in a listing of over 1,000 streams',
  asUser(async (user) => {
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
    assert.is((await user.runWith(write, ['backup', file])).code, 0);
    const saved = readFileSync(`${file}.streams`, 'utf8');
    const countOf = (value: string): number => saved.split(`"value":"${value}`).length - 1;
    assert.is(countOf('many/'), 1_000);
    assert.ok(countOf('0-first') > 1);
    assert.is(countOf('0-first'), countOf('z-last'));
    const listed = async (query: string) => `${await user.call('GET', `/v1/streams${query}`)}`.split('\n').length - 1;
    assert.equal([await listed(''), await listed('?limit=1001')], [1_000, 1_001]);
  }),
);

Streams('restore survives the loss of the leader, and backup --stale saves streams without a majority', () =>
  withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const user = new User(cluster);
    const urls = cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`).reverse();
    const file = join(user.folder, 'backup');
    const streams = Array.from({ length: 200 }, (_, i) => [
      { stream: `s/${i}`, content_type: 'application/json', keep: false, closed: i % 2 === 0 },
      { offset: offsetText(i + 1), value: i },
    ]);
    const lines = [{ log_id: 'other', up_to: offsetText(200) }, ...streams.flat(), { streams: 200, messages: 200 }];
    writeFileSync(file, '');
    writeFileSync(`${file}.streams`, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    const restoring = run(urls, ['restore', file, '--json', '--timeout', '60']);
    await untilTrue('the first streams', async () => (await user.call('GET', '/v1/streams')).length > 0);
    await cluster.kill(3);
    const { out, err } = await restoring;
    assert.is(out, '{"count":0,"streams":{"streams":200,"messages":200}}\n', err);
    await user.call('GET', '/v1/streams'); // After this read, node 1 knows that everything is committed.
    await cluster.kill(2);
    const stale = await run(urls, ['backup', '--stale', join(user.folder, 'stale'), '--timeout', '60']);
    assert.match(stale.out, /200 streams with 200 messages/, stale.err);
    assert.match(stale.err, /Writes to streams after the offset \S+ may be missing/);
  }),
);

Streams('a cluster from before streams is backed up and trimmed as before, and says how to get streams', () =>
  withCluster(options, async (cluster) => {
    const user = new User(cluster);
    const file = join(user.folder, 'backup');
    for (const [i, release] of ['0.7.1', undefined].entries()) {
      cluster.node(1).release = release;
      cluster.start();
      await cluster.ready();
      await user.succeeds(['append'], 'a\nb\n');
      assert.match((await user.succeeds(['backup', file])).out, /^\d messages, \d+ bytes: 2 new\n$/);
      assert.not.match((await user.succeeds(['trim', `${2 + i}`, '--yes'])).err, /stream/);
      for (const words of [['streams'], ['append', '--stream', 's']])
        await user.fails(words, /then run: .* upgrade/, 'a\n');
      await cluster.kill(1);
    }
    assert.not(existsSync(`${file}.streams`));
  }),
);

Streams.run();
