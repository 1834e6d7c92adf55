/** The commands that read and write files. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { slow } from '../support/seeds.ts';
import { largeSegments } from './localNode.ts';
import { run } from './running.ts';
import { asUser, userSuite } from './user.ts';

const reader = makeToken('reader', ['read']);
const writer = makeToken('writer', ['write']);

const Append = userSuite('distributed-log append');

Append('appends the lines of files and standard input, and prints their ids', async (user) => {
  const files = [user.file('a.txt', '\ufeffone\r\n\r\ntwo  \r\n\r\n'), user.file('b.txt', 'café €5')];
  const ran = (words: readonly string[], input?: string) => user.run(['append', ...words], input);
  assert.equal(await ran(files), { code: 0, out: '4 messages: 1 to 4\n', err: '' });
  assert.equal(await ran([], 'x\n'), { code: 0, out: '1 message: 5\n', err: '' });
  assert.equal(await ran(['--json', '--from', '2', '--ndjson', '-'], '"a"\n"b"\n{"message":"c"}\n'), {
    code: 0,
    out: '{"count":2,"first_id":6}\n',
    err: '',
  });
  assert.equal(await ran([]), { code: 0, out: '0 messages\n', err: '' });
  assert.equal(await user.node.texts(), ['one', '', 'two  ', 'café €5', 'x', 'b', 'c']);
});
Append('writes nothing if a later file is invalid', async (user) => {
  const good = user.file('good.txt', 'good\n');
  const bad = user.file('bad.txt', Buffer.from('one\ncaf\xe9\n', 'latin1'));
  const refused = { code: 1, out: '', err: `${bad}, line 2: this is not UTF-8. Save the file as UTF-8\n` };
  assert.equal(await run(user.urls, ['append', good, bad]), refused);
  const missing = { code: 1, out: '', err: `${user.folder}/none: no such file or directory\n` };
  assert.equal(await run(user.urls, ['append', good, `${user.folder}/none`]), missing);
  assert.equal(await user.node.texts(), []);
});
Append(
  'works with a token that may only write',
  { http: { tokens: tokensIn(`${writer.line}\n${reader.line}`), tokenFor: 'all' } },
  async (user) => {
    const env = { API_TOKEN: writer.token };
    for (const session of [[], ['--session', 's']]) {
      const { code, err } = await run(user.urls, ['append', ...session], { input: 'x\n', env });
      assert.is(code, 0, err);
    }
    assert.is((await run(user.urls, ['read'], { env: { API_TOKEN: reader.token } })).out, 'x\nx\n');
  },
);
Append('fails if --from is past the end of its input', async (user) => {
  const from = (n: number): Promise<unknown> => run(user.urls, ['append', '--from', `${n}`], { input: 'a\nb\n' });
  assert.equal(await from(3), { code: 0, out: '0 messages\n', err: '' });
  assert.equal(await from(4), {
    code: 1,
    out: '',
    err: '--from 4 is past the end of the input, which has 2 messages.\n',
  });
});
Append.run();

const Backup = userSuite('distributed-log backup and restore');

slow(Backup)('save a log to a file, extend the file, and load it again', largeSegments, async (user) => {
  const odd = ['', ' ', '\r\n\r', 'a\u2028b', '"\\/', '\ufeff', '\0', '😀', '\u0001'.repeat(1024 * 1024)];
  await user.node.append(odd.slice(0, -1));
  await user.call('POST', '/', { 'Content-Type': 'text/plain' }, odd.at(-1)); // As JSON, it is too large for a request.
  const file = join(user.folder, 'backup.ndjson');
  const first = await run(user.urls, ['backup', file]);
  assert.equal(first, { code: 0, out: '9 messages, 6.29 MB: 9 new\n', err: '' });
  await user.node.append(['later']);
  const second = await run(user.urls, ['backup', file, '--json']);
  const { length } = readFileSync(file);
  assert.equal(second, { code: 0, out: `{"count":10,"new":1,"bytes":${length}}\n`, err: '' });
  assert.ok(readFileSync(file).equals(await user.node.list()), 'byte for byte as the node lists them');

  await asUser(async (other) => {
    assert.equal(await other.run(['restore', file]), { code: 0, out: '10 messages restored\n', err: '' });
    assert.equal(await other.node.texts(), [...odd, 'later']);
    const again = await other.run(['restore', file, '--json']);
    assert.equal(again, { code: 0, out: '{"count":10}\n', err: 'The cluster already has messages up to id 10\n' });
  }, largeSegments)();
});
Backup('refuse a backup with a gap, and a cluster that is not new', async (user) => {
  const ran = (text: string): Promise<unknown> => run(user.urls, ['restore', '--partial', user.file('c.ndjson', text)]);
  const file = `${user.folder}/c.ndjson`;
  const gap = `${file}, line 3: expected message 2; a backup must list every message in order\n`;
  assert.equal(await ran('{"id":1,"content":"a"}\n\n{"id":3,"content":"c"}\n'), { code: 1, out: '', err: gap });
  assert.equal(await user.node.texts(), []);
  await user.node.append(['x']);
  const there =
    'The cluster already has messages up to id 1\nmessage 1 in the cluster does not come from this backup: the cluster is not new\n';
  assert.equal(await ran('{"id":1,"content":"a"}\n'), { code: 1, out: '', err: there });
});
Backup.run();
