/** `distributed-log token` shows the token once, and writes a line that nodes accept. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Access } from '../../../http/auth/access.ts';
import { tokensIn } from '../../../http/auth/tokenFile.ts';
import { type Ran, run } from '../running.ts';

const Token = suite('distributed-log token');
const make = (...words: readonly string[]): Promise<Ran> => run(['http://nowhere'], ['token', ...words]);

Token('creates a token and appends only its digest to the file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-token-'));
  const file = join(folder, 'tokens');
  try {
    const first = await make('anna', '--may', 'read,write', '--file', file);
    assert.is(first.code, 0);
    const token = first.out.trim();
    assert.not.match(readFileSync(file, 'utf8') + first.err, token);
    const req = { headers: { authorization: `Bearer ${token}` } } as never;
    const access = new Access({ tokens: tokensIn(readFileSync(file, 'utf8')) });
    assert.is(access.callerOf(req)?.name, 'anna');

    writeFileSync(file, `\ufeff${readFileSync(file, 'utf8').trim()}`); // As an editor may leave it.
    const second = await make('anna', '--may=metrics', '--file', file, '--json');
    assert.equal(JSON.parse(second.out).may, ['metrics']);
    assert.match(second.err, 'anna already has a token in that file');
    assert.is(tokensIn(readFileSync(file, 'utf8').slice(1)).length, 2);

    writeFileSync(file, 'nonsense\n');
    const third = await make('ben', '--may', 'read', '--file', file);
    assert.equal([third.code, third.out], [1, '']);
    assert.match(third.err, /^No token was created\. .*line 1/);
    assert.is(readFileSync(file, 'utf8'), 'nonsense\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Token('says what is wrong with a name or a right', async () => {
  const { code, err } = await make('anna/ben', '--may', 'all');
  assert.is(code, 2);
  assert.match(err, /NAME: anna\/ben; accepted/);
  assert.match(err, /--may: all; accepted: one or more of metrics, read, write, admin/);
});

Token('refuses a prefix that does not end in a slash, unless it ends in a star', async () => {
  const refused = await make('anna', '--may', 'read:tenants/1,write:tenants/1/');
  assert.equal([refused.code, refused.out], [2, '']);
  assert.match(refused.err, 'must end in *');
  const { may, line } = JSON.parse((await make('anna', '--may', 'read:tenants/1*,write:a/*', '--json')).out);
  assert.equal(may, ['read:tenants/1*', 'write:a/']);
  assert.equal(tokensIn(line)[0]?.may, ['read:tenants/1', 'write:a/']);
  for (const right of ['read:tenants/1', 'read:*', 'read=a*', 'read:a*/'])
    assert.throws(() => tokensIn(line.replace('read:tenants/1*', right)), /line 1: .*must end in \*/);
});
Token.run();
