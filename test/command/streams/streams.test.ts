/** The commands for named streams. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { redirecting, withServer } from '../../support/loopbackServer.ts';
import { slow } from '../../support/seeds.ts';
import { Call, run } from '../running.ts';
import { json, runWith, userSuite } from '../user.ts';

const Streams = userSuite('commands for named streams');

Streams('streams lists by prefix', async (user) => {
  await user.call('PUT', 'list/one', { ...json, 'Stream-Keep': 'true', 'Stream-Closed': 'true' }, '[1,22]');
  const { out } = await user.succeeds(['streams', 'list/']);
  assert.is(
    out,
    'stream    messages  bytes  type              notes\nlist/one         2      3  application/json  kept, closed\n',
  );
  assert.is((await user.run(['streams', '--delete', 'list/*'])).code, 2);
});

Streams('append and read use a stream with --stream', async (user) => {
  const [append, read] = [
    ['append', '--stream', 'chat/é 7'],
    ['read', '--stream', 'chat/é 7'],
  ];
  await user.fails(read, /does not exist/);
  const { out } = await user.succeeds(append, 'hello\n{"a":1}\n');
  const [, offset = ''] = /^2 messages, up to offset (\S+)\n$/.exec(out) ?? [];
  await user.fails([...append, '--ndjson'], /line 1: the number 9007199254740993 is too large/, '[9007199254740993]\n');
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
    /^{"stream":"exact","offset":"\w+","time":"[\dT:.-]+Z","value":12345678901234567890123}\n.*:{"a": 1\.0}}\n/,
  );
  assert.is((await user.succeeds([...read, '--limit', '2'])).out, 'hello\n{"a":1}\n');
  assert.equal(JSON.parse((await user.succeeds([...read, '--after', offset, '--limit', '1', '--json'])).out).value, {
    b: '" 9007199254740993',
  });
  const following = new Call(user.urls, [...read, '--last', '1', '--follow', '--limit', '2']);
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
});

Streams('retention and trim count the streams that are not kept, and backup saves what a trim leaves', async (user) => {
  await user.call('PUT', 'trim/kept', { ...json, 'Stream-Keep': 'true' }, '"old"');
  for (const name of ['trim/plain', 'trim/other']) await user.call('PUT', name, json, '"old"');
  await user.succeeds(['append'], 'a\n');
  const id = JSON.parse((await user.succeeds(['append', '--json'], 'b\n')).out).first_id;
  for (const name of ['trim/kept', 'trim/plain']) await user.call('POST', name, json, '"new"');
  const warning = '2 of 3 named streams are not kept';
  assert.match((await user.run(['retention', '--days', '7'])).err, warning);
  assert.match((await user.succeeds(['trim', `${id}`, '--yes'])).err, warning);
  const read = ['read', '--stream', 'trim/plain'];
  assert.equal(await user.run(read), { code: 0, out: 'new\n', err: 'Older messages have been trimmed.\n' });
  await user.fails([...read, '--after', offsetText(1)], /The output is incomplete/);
  const file = join(user.folder, 'backup');
  assert.match((await user.succeeds(['backup', file])).err, /Older messages of \d+ streams have been trimmed/);
  const saved = readFileSync(`${file}.streams`, 'utf8');
  assert.match(saved, /"trim\/kept".*\n.*"old"}\n.*"new"}\n/);
  assert.match(saved, /"trim\/plain".*\n.*"new"}\n/);
});

Streams(
  'backup writes a second file only once the log has had streams, and never replaces one that may have more',
  async (user) => {
    const file = join(user.folder, 'backup');
    assert.is((await user.succeeds(['backup', file, '--json'])).out, '{"count":0,"new":0,"bytes":0}\n');
    assert.not(existsSync(`${file}.streams`));
    await user.call('PUT', 'brief', json, '[1,2]');
    assert.match(
      (await user.succeeds(['backup', file])).out,
      /^1 stream with 2 messages, \d+ bytes: .*backup\.streams\n$/,
    );
    assert.is((await user.succeeds(['streams', '--yes', '--delete', 'brief'])).out, 'The stream brief is deleted.\n');
    assert.is((await user.succeeds(['streams', '--yes', '--delete', 'brief'])).out, 'There is no stream brief.\n');
    assert.match((await user.succeeds(['backup', file, '--stale'])).out, /\n0 streams with 0 messages/);
    const header = JSON.parse(readFileSync(`${file}.streams`, 'utf8').split('\n')[0] ?? '');
    writeFileSync(`${file}.streams`, JSON.stringify({ ...header, up_to: offsetText(1e12) }));
    await user.fails(['backup', file], /cannot be replaced: it is newer than what these nodes have/);
    writeFileSync(`${file}.streams`, JSON.stringify({ ...header, rescue: 1e9 }));
    await user.fails(['backup', file], /cannot be replaced: it is from before a rescue/);
    assert.equal(readdirSync(user.folder), ['backup', 'backup.bookmark', 'backup.streams']);
  },
);

slow(Streams)(
  'backup moves on to a later offset when a stream is deleted under it, and does not restart a time to live',
  async (user) => {
    const file = join(user.folder, 'backup');
    const commit = async () => (await fetch(`${user.node.url}/v1/streams`)).headers.get('Lamport-Time');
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
    assert.equal(await runWith(user, move, ['backup', file]).then(({ code, err }) => [code, err]), [0, '']);
    const saved = readFileSync(`${file}.streams`, 'utf8');
    assert.match(saved, /^.*\n.*"quiet".*\n.*"same"}\n.*"to".*\n.*"to 1"}\n.*"from 1"}\n{"streams":2,"messages":3}\n$/);

    // A listing cannot bring the messages of a new fork along, so each draft has to read it.
    const fork = () => user.call('PUT', 'from', { 'Stream-Forked-From': '/v1/stream/to' });
    await fork();
    const replace = async (path: string): Promise<void> => {
      if (!/^\/v1\/stream(?!\/quiet|\/to)/.test(path)) return;
      await user.call('DELETE', 'from');
      await fork();
    };
    const { code, err } = await runWith(user, replace, ['backup', file]);
    assert.match(`${code} ${err}`, /^1 Streams were deleted or truncated before they could be saved, 10 times/);
    assert.is(readFileSync(`${file}.streams`, 'utf8'), saved);
    assert.equal(readdirSync(user.folder), ['backup', 'backup.bookmark', 'backup.streams']);
    for (const name of ['from', 'to', 'quiet']) await user.call('DELETE', name);
  },
);

Streams('backup shows one moment of an application that deletes streams all the time', async (user) => {
  await user.call('PUT', 'all', json, '0');
  await user.call('PUT', 'fork', { 'Stream-Forked-From': '/v1/stream/all' });
  let [n, turn] = [100, Promise.resolve()];
  const replaceOldestJob = async (): Promise<void> => {
    n++;
    await user.node.call('POST', '/v1/append', {
      appends: ['all', `job/${n}`].map((stream) => ({ stream, values: [n] })),
    });
    if (n > 102) await user.call('DELETE', `job/${n - 2}`);
  };
  const file = join(user.folder, 'backup');
  const { code, err } = await runWith(user, () => (turn = turn.then(replaceOldestJob)), ['backup', file]);
  assert.equal([code, err], [0, '']);
  const lines = readFileSync(`${file}.streams`, 'utf8')
    .trim()
    .split('\n')
    .slice(1, -1)
    .map((line) => JSON.parse(line));
  const last = lines.at(-1).value;
  const all = Array.from({ length: last - 100 }, (_, i) => 101 + i);
  assert.equal(
    lines.map(({ stream, value }) => stream ?? value),
    ['all', 0, ...all, 'fork', 0, `job/${last - 1}`, last - 1, `job/${last}`, last],
  );
});

Streams('restore brings back all of a backup that the command of 0.8.0 wrote', async (user) => {
  const saved = readFileSync(new URL('../../../test/command/backup/backup-0.8.0.streams', import.meta.url), 'utf8');
  user.file('old.streams', saved);
  await user.succeeds(['restore', user.file('old', '')]);
  await user.succeeds(['backup', join(user.folder, 'new')]);
  const contentsOf = (text: string): string => text.replace(/^.*\n|"offset":"\w+"(,"time":"[^"]+")?/g, '');
  assert.is(contentsOf(readFileSync(join(user.folder, 'new.streams'), 'utf8')), contentsOf(saved));
});

Streams('restore leaves out a stream that has expired, which is not a failure', async (user) => {
  const settings = { content_type: 'application/json', keep: false, closed: true };
  const lines = [
    { log_id: 'other', up_to: offsetText(1) },
    { stream: 'live', ...settings },
    { stream: 'old', ...settings, expires_at: '2001-01-01T00:00:00Z' },
    { streams: 2, messages: 0 },
  ];
  user.file('backup.streams', lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  const { out, err } = await user.succeeds(['restore', user.file('backup', '')]);
  assert.match(out, '1 stream with 0 messages restored');
  assert.match(err, /expiry or cleanup was due: 1 stream\./);
});

Streams('a write follows a 301 to the same call at another address', async (user) => {
  await user.call('PUT', 'moved', json, '[1]');
  const { url } = user.node;
  await withServer(redirecting(301, url), async (old) =>
    assert.is((await run([old], ['streams', '--yes', '--delete', 'moved'])).code, 0),
  );
  assert.is((await fetch(`${url}/v1/stream/moved`)).status, 404);
});

Streams.run();
