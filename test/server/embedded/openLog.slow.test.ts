/** Opening, sharing and closing a log in this process, and the commands that reach it with `--dir`. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import * as assert from 'uvu/assert';
import { connect, json } from '../../../client/node.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { type Access, accessFileIn } from '../../../server/embedded/access.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { all, failureOf } from '../../client/outcomes.ts';
import { openLog } from '../../support/packaged.ts';
import { heavy } from '../../support/seeds.ts';
import { countConnections, embeddedSuite, headers, hostScript, token } from './world.ts';

const accessIn = (dir: string): Access => JSON.parse(readFileSync(accessFileIn(dir), 'utf8'));
const test = embeddedSuite('openLog');

test('keeps its data, and lets in only those who can read its token', async ({ open, dir }) => {
  const first = await open();
  await first.queue('q').add('kept', { id: 'a' });
  const { url, token: firstToken } = accessIn(dir);
  assert.equal(
    [dir, accessFileIn(dir)].map((path) => statSync(path).mode & 0o777),
    [0o700, 0o600],
  );
  for (const method of ['GET', 'POST']) assert.is((await fetch(`${url}/messages`, { method })).status, 401);
  await first.close();

  const second = await openLog({ dir, codec: json<{ n: number }>() });
  await second.append({ n: 1 }).finally(() => second.close());
  const third = await open();
  assert.is.not(accessIn(dir).token, firstToken);
  third.queue('q').work(({ value }) => value);
  assert.equal([await third.queue('q').job('a').result(), (await third.get(1))?.value], ['kept', '{"n":1}']);
});

test('its folder takes at most 2 MiB after ten jobs', async ({ open, dir }) => {
  const log = await open({ retention: { days: 1 } });
  const queue = log.queue('q');
  queue.work(({ value }) => value);
  for (let i = 0; i < 10; i++) await (await queue.add(`job ${i}`)).result();
  await log.close();
  await (await open()).close();
  const files = readdirSync(dir).map((name) => lstatSync(join(dir, name)));
  const bytes = files.reduce((sum, { size, blocks }) => sum + Math.max(size, 512 * blocks), 0);
  assert.ok(bytes <= 2 * 1024 * 1024, `${bytes} bytes`);
});

test('openings share a node under any name of the folder, until the last is closed', async (world) => {
  const { open, dir, parent, host } = world;
  symlinkSync(parent, join(parent, 'link'));
  const [a, b] = await Promise.all([open(), open({ dir: join(parent, 'link', 'data') })]);
  await a.append('a');
  await a.close();
  await a.close();
  assert.is((await b.append('b')).id, 2);

  const refused = host('idle');
  assert.is((await refused.ended)[0], 1);
  assert.match(refused.output, `${dir} is in use by another process (pid ${process.pid} `);
  assert.match(refused.output, 'FOLDER_IN_USE');
  assert.match(refused.output, 'give openLog() the option `shared: true` in each of them');

  // This instance is opened while the node is stopping.
  const [, c] = await Promise.all([b.close(), new Promise(setImmediate).then(() => open())]);
  await c.close();
  const idle = host('idle');
  assert.equal([await idle.ended, idle.output.split('\n').at(-2)], [[0, null], '3']);
});

heavy(test)('another thread shares the node, and takes it over when the first closes', async ({ open, dir }) => {
  const log = await open();
  const thread = new Worker(hostScript, { argv: [dir, 'relay'] });
  const append = (text: string) => {
    thread.postMessage(text);
    return once(thread, 'message');
  };
  try {
    assert.equal([await append('a'), (await log.append('b')).id], [[1], 2]);
    await log.close();
    assert.equal(await append('c'), [3]);
    // Now this thread is the guest, and the other one ends without closing.
    const guest = await open();
    await thread.terminate();
    assert.is((await guest.append('d')).id, 4);
  } finally {
    await thread.terminate();
  }
});

test("hides a new folder from git, but only the token in a folder with the user's files", async ({
  open,
  dir,
  parent,
}) => {
  await open();
  await open({ dir: parent });
  const ignored = [dir, parent].map((folder) => readFileSync(join(folder, '.gitignore'), 'utf8'));
  assert.equal(ignored, ['*\n', '/access\n']);
});

heavy(test)('needs no right to the parent folder under `node --permission`', async ({ dir }) => {
  const root = join(import.meta.dirname, '../../..');
  const rights = ['worker', 'net', `fs-read=${root}`, `fs-read=${dir}`, `fs-write=${dir}`];
  const program = `const log = await (await import('./server/index.ts')).openLog({ dir: process.argv[1] });
    console.log((await log.append('a')).id);
    await log.close();`;
  const args = ['--permission', ...rights.map((right) => `--allow-${right}`), '--eval', program, dir];
  mkdirSync(dir);
  assert.is((await promisify(execFile)(process.execPath, args, { cwd: root })).stdout, '1\n');
});

test('`port` opens the API and the dashboard, and `retention` sets the limits', async ({ open, parent }) => {
  const port = await freePort();
  const keepNow = async () =>
    asRecord(await (await fetch(`http://127.0.0.1:${port}/cluster`, { headers })).json()).keep;
  const log = await open({ port, token, retention: { days: 7, gb: 0.5 } });
  const outside = connect(`http://127.0.0.1:${port}`, { auth: token });
  await outside.append('a').finally(() => outside.close());
  assert.is((await log.append('b')).id, 2);
  assert.match(await (await fetch(`http://127.0.0.1:${port}/dashboard`)).text(), '<html');
  await open();
  assert.equal(await keepNow(), { bytes: 5e8, seconds: 604_800 });
  await open({ retention: { days: 1 } });
  assert.equal(await keepNow(), { bytes: 0, seconds: 86_400 });
  await open({ retention: {} });
  assert.equal(await keepNow(), { bytes: 0, seconds: 0 });

  assert.is((await failureOf(open({ port: await freePort() }))).code, 'FOLDER_IN_USE');
  assert.match((await failureOf(open({ port, token: `${token}-2` }))).message, 'with another token');
  const other = join(parent, 'other');
  assert.is((await failureOf(open({ dir: other, port }))).code, 'PORT_IN_USE');
  await open({ dir: other, port: await freePort() });
  const { url, token: made } = accessIn(other);
  const refused = await fetch(`${url}/messages`);
  assert.is(refused.status, 401);
  assert.match(await refused.text(), 'the option `token` of openLog');
  assert.is((await fetch(`${url}/messages`, { headers: { Authorization: `Bearer ${made}` } })).status, 200);
});

test('bad options are named, and nothing is created', async ({ dir, parent }) => {
  const cases: [unknown, RegExp][] = [
    [dir, /as an object/],
    [{ path: dir }, /no option "path"/],
    [{ dir: undefined }, /dir must be the path of a folder, but it is undefined/],
    [{ dir, shared: 'yes' }, /shared must be true or false/],
    [{ dir, compaction: 0 }, /compaction must be true or false/],
    [{ dir, port: '8080' }, /port must be an integer .* "8080"/],
    [{ dir, token }, /give `port` too/],
    [{ dir, port: 8080, token: 'short' }, /token must be 16 to 128/],
    [{ dir, port: 6000 }, /refuse port 6000/],
    [{ dir, retention: { days: 0 } }, /retention.days must be a number from 1/],
    [{ dir, keep: { gb: 1 } }, /no option "keep".*`retention`/],
    [{ dir, retention: 7 }, /retention must be an object/],
    [{ dir, retention: { day: 7 } }, /retention has no option "day"/],
    [{ dir, retention: { gb: Number.NaN } }, /retention.gb must be a number from 0.27/],
  ];
  for (const [options, words] of cases) assert.match((await failureOf(openLog(options as never))).message, words);
  assert.not.ok(existsSync(dir));
  writeFileSync(join(parent, 'file'), '');
  assert.match(
    (await failureOf(openLog({ dir: join(parent, 'file') }))).message,
    /a file with this name already exists/,
  );
});

heavy(test)('a node that fails rejects the calls, and the folder can be opened again', async ({ open, dir }) => {
  const log = await open({ notice: () => {} });
  const worker = log.queue('q').work(() => {});
  const job = await log.queue('idle').add(1);
  const waiting = [job.result(), all(log.follow()), all(log.stream('jobs/*').follow()), worker.done].map(failureOf);
  const acknowledged = (await log.append('early')).id;
  // A new length of this file tells the node that it has lost the folder.
  appendFileSync(join(dir, 'identity'), Buffer.alloc(1));
  const failure = await failureOf(log.append('refused'));
  const later = await failureOf(log.append('late'));
  const codes = [failure, later, ...(await Promise.all(waiting))].map(({ code }) => code);
  assert.equal([...new Set(codes)], ['NODE_FAILED']);
  assert.is(later.outcome, 'not_done');
  assert.is((await (await open()).get(acknowledged))?.id, acknowledged);
});

heavy(test)(
  'no write is acknowledged into a deleted folder, and the next opening starts afresh',
  async ({ open, dir }) => {
    const first = await open();
    await first.append('old');
    rmSync(dir, { recursive: true });
    const second = await open();
    assert.match((await failureOf(first.append('lost'))).message, 'has been deleted');
    assert.is((await second.append('new')).id, 1);
    rmSync(dir, { recursive: true });
    const { code, message } = await failureOf(second.append('lost'));
    assert.equal([code, message.includes('has been deleted')], ['NODE_FAILED', true]);
    assert.not.match(message, 'Error:');
  },
);

heavy(test)("the node's thread does not run what NODE_OPTIONS preloads", async ({ host, parent }) => {
  const preload = join(parent, 'preload.cjs');
  writeFileSync(preload, "if (!require('node:worker_threads').isMainThread) throw new Error('loaded twice');");
  const idle = host('idle', { NODE_OPTIONS: `--require "${preload}"` });
  assert.equal(await idle.ended, [0, null], idle.output);
});

test("its calls do not go through the application's fetch", async ({ open }) => {
  const { fetch } = globalThis;
  globalThis.fetch = () => Promise.reject(new Error('the proxy refuses this address'));
  try {
    const log = await open();
    const large = 'é'.repeat(100_000);
    const queue = log.queue('q');
    queue.work(({ value }) => value);
    assert.is(await (await queue.add(large)).result(), large);
    await log.append(large);
    for await (const { value } of log.follow({ after: 0 })) {
      assert.is(value, large);
      break;
    }
    assert.is(await log.get(2), undefined);
  } finally {
    globalThis.fetch = fetch;
  }
});

test('its jobs need no network connection, even if they come faster than the node takes them', async ({ open }) => {
  const log = await open();
  const value = 'x'.repeat(20_000);
  const connections = await countConnections(async () => {
    const queue = log.queue('q');
    queue.work(({ value }) => value);
    assert.is(await (await queue.add('small')).result(), 'small');
    const streams = Array.from({ length: 200 }, (_, i) => log.stream(`notes/${i}`));
    await Promise.all(streams.map((stream) => stream.append([value])));
    const read = await Promise.all(streams.map((stream) => all(stream.read())));
    assert.ok(read.every(([message]) => message?.value === value));
  });
  assert.is(connections, 0);
});

test('a damaged folder is refused with the reason', async ({ open, dir }) => {
  const log = await open();
  await log.append('x'.repeat(10_000));
  await log.close();
  truncateSync(join(dir, 'segment-0000000001'), 4096);
  const cut = await failureOf(open());
  assert.equal([cut.code, /damaged/.test(cut.message), /rescue/.test(`${cut.hint}`)], ['NODE_FAILED', true, true]);

  rmSync(join(dir, 'identity'));
  mkdirSync(join(dir, 'identity'));
  const { code, message } = await failureOf(open());
  assert.equal([code, /identity/.test(message)], ['NODE_FAILED', true]);
});

test('a folder whose last write has turned into zeros since it was closed is refused', async ({ open, dir }) => {
  const log = await open();
  await log.append('first');
  await log.append('second');
  await log.close();
  const file = join(dir, 'segment-0000000001');
  const bytes = readFileSync(file);
  writeFileSync(file, bytes.fill(0, bytes.indexOf('second')));
  const { code, message } = await failureOf(open());
  assert.equal([code, /damaged/.test(message)], ['NODE_FAILED', true]);
});

heavy(test)('commands reach an open log, open a closed one, and restore into a new one', async (world) => {
  const { open, command, parent, dir } = world;
  const file = join(parent, 'backup.ndjson');
  const log = await open();
  await log.queue('q').add(1, { id: 'a' });
  const saved = await command(['backup', file]);
  assert.is(saved.code, 0);
  assert.not.match(saved.out, /^0 messages/);
  await log.close();

  // Something else listens at the old address by now.
  const stranger = createServer((socket) => socket.destroy()).listen(
    Number(new URL(accessIn(dir).url).port),
    '127.0.0.1',
  );
  stranger.on('error', () => {}); // Then something else has taken the port already.
  const status = await command(['jobs', 'q', 'a']).finally(() => stranger.close());
  assert.match(status.out, 'The job a is waiting');

  const restored = join(parent, 'restored');
  const typo = await command(['status'], restored);
  assert.equal([typo.code, /There is no log in/.test(typo.err), existsSync(restored)], [1, true, false]);
  assert.is((await command(['restore', file], restored)).code, 0);
  assert.is((await (await open({ dir: restored })).queue('q').counts()).waiting, 1);
  assert.is((await command(['status', '--urls', 'http://127.0.0.1:1'])).code, 2);
});

heavy(test)(
  'commands reach the node directly, even if the global fetch goes through a proxy',
  async ({ open, command, parent }) => {
    await (await open()).queue('q').add(1, { id: 'a' });
    const { fetch } = globalThis;
    globalThis.fetch = () => Promise.reject(new Error('the proxy refuses this address'));
    try {
      const backup = ['backup', join(parent, 'backup.ndjson')];
      for (const words of [
        ['status'],
        ['incidents'],
        ['jobs', 'q', 'a'],
        ['streams'],
        ['retention', '--days', '9', '--yes'],
        backup,
      ]) {
        const { code, err } = await command(words);
        assert.is(code, 0, `${words}: ${err}`);
      }
    } finally {
      globalThis.fetch = fetch;
    }
  },
);

heavy(test)(
  'a copy of the folder is a log of its own, also while the original is open',
  async ({ open, command, parent, dir }) => {
    const log = await open();
    await log.queue('q').add(1, { id: 'a' });
    const copy = join(parent, 'copy');
    // Like `cp -r` on macOS, this leaves the socket of the lock out.
    cpSync(dir, copy, { recursive: true, filter: (path) => !path.includes('.lock-') });
    assert.is((await command(['jobs', 'q', 'a', '--cancel'], copy)).code, 0);
    assert.is((await log.queue('q').job('a').status()).state, 'waiting');

    const second = join(parent, 'second');
    cpSync(copy, second, { recursive: true });
    assert.ok(existsSync(join(second, '.lock-1')));
    assert.is((await (await open({ dir: second })).queue('q').job('a').status()).state, 'cancelled');
  },
);

test.run();
