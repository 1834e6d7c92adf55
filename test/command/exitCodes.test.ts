/** The exit codes of commands, and the messages that go with them. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { freePort } from '../../tools/harness/ports.ts';
import { requestError } from '../support/faultyFacade.ts';
import { httpSuite, inWorld } from '../support/httpWorld.ts';
import { withServer } from '../support/loopbackServer.ts';
import { slow } from '../support/seeds.ts';
import { untilTrue } from '../support/waiting.ts';
import { Call, type Ran, run } from './running.ts';
import { userSuite } from './user.ts';

const Read = httpSuite('distributed-log read');

Read('prints the requested range, unescaped when piped', async ({ node, url }) => {
  node.fill(['one', 'two\x1b[2J', 'three']);
  const out = async (...words: readonly string[]): Promise<string> => (await run([url], ['read', ...words])).out;
  assert.is(await out(), 'one\ntwo\x1b[2J\nthree\n');
  assert.is(await out('--after', '1', '--limit', '1', '--linearizable'), 'two\x1b[2J\n');
  const list = await fetch(`${url}/messages?last=2`, { headers: { accept: 'application/x-ndjson' } });
  assert.is(await out('--last', '2', '--json'), await list.text());
});
Read.run();

const Write = httpSuite('distributed-log append');

Write('waits for writes in flight after Ctrl-C, and says how to resume', async ({ node, url }) => {
  for (const session of [[], ['--session', 's']]) {
    const before = node.appends.length;
    node.holding = true;
    const writing = new Call([url], ['append', ...session]);
    writing.stdin.write('one\n');
    await untilTrue('the write', () => node.appends.length > before);
    writing.ctrlC.abort();
    node.release();
    const { code, out, err } = await writing.ended;
    assert.is(code, 130);
    assert.match(out, session.length === 0 ? '1 message: 1\n' : '1 message\n');
    const words = ['npx distributed-log append', ...session, '--from 2 (with the same input)\n'].join(' ');
    assert.is(err, `To resume: ${words}`);
  }
});
slow(Write)(
  'exits with 4 and prints the command to resume if some messages may be in the log',
  async ({ node, url }) => {
    const again = `npx distributed-log append --ndjson --urls ${url.replace('http:', "'http:")}' --from`;
    const cases = [
      ['DISK_FULL', 'not_done', [`To resume: ${again} 2`]],
      [
        'OUTCOME_UNKNOWN',
        'unknown',
        ['Messages 2 to 3 of the input may be', `If so, resume with: ${again} 4`, `If not, resume with: ${again} 2`],
      ],
    ] as const;
    for (const [code, outcome, words] of cases) {
      const before = node.status().lastId;
      const writing = new Call([url], ['append', '--ndjson', '--timeout', '1', '--urls', url]);
      writing.stdin.write('"one"\n');
      await untilTrue('the first', () => node.status().lastId > before);
      node.writeError = requestError(code, { outcome });
      writing.stdin.end('"two"\n"three"\n');
      const ended = await writing.ended;
      node.writeError = undefined;
      assert.is(ended.code, 4, ended.err);
      assert.match(ended.out, /^1 message: \d+\n$/);
      for (const each of words) assert.ok(ended.err.includes(each), ended.err);
    }
  },
);
Write.run();

const Failure = suite('a command that cannot proceed');

Failure('exits with 3 if no node answers, with a reason for each address and how to start a cluster', async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  const file = join(tmpdir(), `dlog-none-${process.pid}`);
  const each = [['status'], ['append'], ['backup', file]];
  const all = await Promise.all(each.map((words) => run([url], [...words, '--timeout', '0.2'], { input: 'x\n' })));
  for (const { code, out, err } of all) {
    assert.is(code, 3, err);
    assert.match(out + err, new RegExp(`${url} .*connection refused\\n[^]*npx distributed-log start\\n$`), out + err);
  }
  assert.not.ok(existsSync(file), 'no file that looks like a backup');
});
Failure('recognizes an address where something other than a node answers', async () => {
  const { code, out } = await withServer(
    (_, res) => res.end('hello'),
    (url) => run([url], ['status']),
  );
  assert.is(code, 3);
  assert.match(out, 'answers 200, but is not a distributed-log node');
});
Failure(
  'exits with 3 if there is no leader',
  inWorld(async ({ node, url }) => {
    node.statusPatch = { leaderId: null, role: 'follower' };
    node.confirmError = requestError('NO_LEADER');
    const { code, err } = await run([url], ['append', '--timeout', '0.2'], { input: 'x\n' });
    assert.equal(
      [code, err.split('\n').slice(0, 2)],
      [3, [`${url}  knows no leader`, 'There is no leader: a majority of the voters must be running and connected.']],
    );
  }),
);
Failure(
  'exits with 2 if its arguments are invalid',
  inWorld(async ({ url }) => {
    const { code, err } = await run([url], ['read', '--last', 'x', '--after', '1']);
    assert.is(code, 2);
    assert.match(
      err,
      /^npx distributed-log read:\n {2}--last: x; accepted: .*\n {2}--after and --last cannot be used together\n/,
    );
  }),
);
Failure.run();

const Token = userSuite('the token of a command');
Token('comes from the environment or a file, and is never shown', { http: { apiToken: 'sesame' } }, async (user) => {
  const { url } = user.node;
  const file = user.file('token', '\ufeffsesame\r\n');
  const envs = [{ API_TOKEN: 'sesame' }, { API_TOKEN_FILE: file }, { API_TOKEN: 'sesam-wrong' }];
  const all = await Promise.all(envs.map((env) => run([url], ['append'], { input: 'x\n', env })));
  assert.equal(
    all.map(({ code }) => code),
    [0, 0, 1],
  );
  const refused = all[2] as Ran;
  assert.match(refused.err, /^Token required/);
  assert.not.match(refused.out + refused.err, /sesam/);
});
Token.run();
