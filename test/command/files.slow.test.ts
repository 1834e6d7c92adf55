/** The commands that read and write files, against an in-memory node. docs/*.mjs must make the same writes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { anHttpWorld, type HttpWorld, inWorld } from '../support/httpWorld.ts';
import { installedCommand, run } from './running.ts';

const docs = fileURLToPath(new URL('../../../docs/', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'dlog-files-')); // The runner removes what a test leaves here.
const fileOf = (name: string, text: string | Buffer): string => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};
const contentsIn = async ({ url }: HttpWorld): Promise<string[]> =>
  ((await (await fetch(`${url}/messages`)).json()) as { content: string }[]).map(({ content }) => content);
/** The idempotency key and the message count of each write that the node received. */
const writesTo = ({ node }: HttpWorld): unknown[] =>
  node.appends.map(({ key, contents }) => [key?.key, contents.length]);

/** Runs an example program from docs/ against the world's node. */
async function example(
  name: string,
  input: string,
  argumentsFor: (world: HttpWorld) => readonly string[],
  world: HttpWorld,
): Promise<void> {
  const child = spawn(process.execPath, [join(docs, name), ...argumentsFor(world)], {
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  child.stdin.end(input);
  assert.equal((await once(child, 'close'))[0], 0);
}

const writer = makeToken('writer', ['write']);

const Append = suite('distributed-log append');

Append(
  'appends the lines of files and standard input, and prints their ids',
  inWorld(async (world) => {
    const files = [
      fileOf('a.txt', '\ufeffone\r\n\r\ntwo  \r\n\r\n'),
      fileOf('b.txt', Buffer.from('\ufeffcafé €5', 'utf16le')),
    ];
    const ran = (words: readonly string[], input?: string): Promise<unknown> =>
      run([world.url], ['append', ...words], { ...(input !== undefined && { input }) });
    assert.equal(await ran(files), { code: 0, out: '4 messages: 1 to 4\n', err: '' });
    assert.equal(await ran([], 'x\n'), { code: 0, out: '1 message: 5\n', err: '' });
    assert.equal(await ran(['--json', '--from', '2', '--ndjson', '-'], '"a"\n"b"\n{"message":"c"}\n'), {
      code: 0,
      out: '{"count":2,"first_id":6}\n',
      err: '',
    });
    assert.equal(await ran([]), { code: 0, out: '0 messages\n', err: '' });
    assert.equal(await contentsIn(world), ['one', '', 'two  ', 'café €5', 'x', 'b', 'c']);
  }),
);
Append(
  'writes nothing if a later file is invalid',
  inWorld(async (world) => {
    const good = fileOf('good.txt', 'good\n');
    const bad = fileOf('bad.txt', Buffer.from('one\ncaf\xe9\n', 'latin1'));
    const refused = { code: 1, out: '', err: `${bad}, line 2: this is not UTF-8. Save the file as UTF-8\n` };
    assert.equal(await run([world.url], ['append', good, bad]), refused);
    const missing = { code: 1, out: '', err: `${folder}/none: no such file or directory\n` };
    assert.equal(await run([world.url], ['append', good, `${folder}/none`]), missing);
    assert.equal(await contentsIn(world), []);
  }),
);
Append(
  'works with a token that may only write',
  inWorld(
    async (world) => {
      const env = { API_TOKEN: writer.token };
      for (const session of [[], ['--session', 's']]) {
        const { code, err } = await run([world.url], ['append', ...session], { input: 'x\n', env });
        assert.is(code, 0, err);
      }
      assert.equal(await contentsIn(world), ['x', 'x']);
    },
    { tokens: tokensIn(writer.line), tokenFor: 'all' },
  ),
);
Append(
  'fails if --from is past the end of its input',
  inWorld(async ({ url }) => {
    const from = (n: number): Promise<unknown> => run([url], ['append', '--from', `${n}`], { input: 'a\nb\n' });
    assert.equal(await from(3), { code: 0, out: '0 messages\n', err: '' });
    assert.equal(await from(4), {
      code: 1,
      out: '',
      err: '--from 4 is past the end of the input, which has 2 messages.\n',
    });
  }),
);
Append('resumes where docs/append.mjs stopped, and vice versa', async () => {
  const lines = ['one', '', 'two', 'three', 'four'].map((line) => `${line}\n`);
  const theirs = (world: HttpWorld, count: number): Promise<void> =>
    example('append.mjs', lines.slice(0, count).join(''), ({ port }) => ['s', `ws://127.0.0.1:${port}`], world);
  const ours = async (world: HttpWorld, count: number): Promise<void> => {
    const ran = await run([world.url], ['append', '--session', 's'], { input: lines.slice(0, count).join('') });
    assert.equal(ran, { code: 0, out: `${count} messages\n`, err: '' });
  };
  const inTurn = async (first: typeof ours, second: typeof ours): Promise<void> => {
    const world = await anHttpWorld();
    try {
      await first(world, 3);
      await second(world, 5);
      assert.equal(await contentsIn(world), ['one', '', 'two', 'three', 'four']);
    } finally {
      await world.stop();
    }
  };
  await Promise.all([inTurn(ours, theirs), inTurn(theirs, ours)]);
});
Append.run();

const Backup = suite('distributed-log backup and restore');

Backup(
  'save a log to a file, extend the file, and load it again',
  inWorld(async (world) => {
    const odd = ['', ' ', '\r\n\r', 'a\u2028b', '"\\/', '\ufeff', '\0', '😀', '\u0001'.repeat(1024 * 1024)];
    world.node.fill(odd);
    const file = join(folder, 'backup.ndjson');
    const first = await run([world.url], ['backup', file]);
    assert.equal(first, { code: 0, out: '9 messages, 6.29 MB: 9 new\n', err: '' });
    world.node.fill(['later']);
    const second = await run([world.url], ['backup', file, '--json']);
    const { length } = readFileSync(file);
    assert.equal(second, { code: 0, out: `{"count":10,"new":1,"bytes":${length}}\n`, err: '' });
    const list = await fetch(`${world.url}/messages`, { headers: { accept: 'application/x-ndjson' } });
    assert.ok(readFileSync(file).equals(Buffer.from(await list.arrayBuffer())), 'byte for byte as the node lists them');

    const other = await anHttpWorld();
    assert.equal(await run([other.url], ['restore', file]), { code: 0, out: '10 messages restored\n', err: '' });
    assert.equal(await contentsIn(other), [...odd, 'later']);
    const again = await run([other.url], ['restore', file, '--json']);
    assert.equal(again, { code: 0, out: '{"count":10}\n', err: 'The cluster already has messages up to id 10\n' });
    await other.stop();
  }),
);
Backup(
  'restore with the writes that earlier releases made, as does docs/restore.mjs, so each can resume the other',
  async () => {
    const records = Array.from(
      { length: 12_000 },
      (_, i) => `${JSON.stringify({ id: i + 1, content: `${i}`.repeat(50) })}\n`,
    );
    const input = records.join('');
    const writesOf = async (restore: (world: HttpWorld) => Promise<unknown>): Promise<unknown[]> => {
      const world = await anHttpWorld();
      try {
        await restore(world);
        return writesTo(world);
      } finally {
        await world.stop();
      }
    };
    const [ours, theirs] = await Promise.all([
      writesOf(({ url }) => run([url], ['restore', '-'], { input })),
      writesOf((world) => example('restore.mjs', input, ({ url }) => [url], world)),
    ]);
    assert.equal(theirs, [
      ['restore:1', 5000],
      ['restore:5001', 5000],
      ['restore:10001', 2000],
    ]);
    assert.equal(ours, theirs);
  },
);
Backup(
  'refuse a backup with a gap, and a cluster that is not new',
  inWorld(async (world) => {
    const ran = (text: string): Promise<unknown> => run([world.url], ['restore', fileOf('c.ndjson', text)]);
    const file = `${folder}/c.ndjson`;
    const gap = `${file}, line 3: expected message 2; a backup must list every message in order\n`;
    assert.equal(await ran('{"id":1,"content":"a"}\n\n{"id":3,"content":"c"}\n'), { code: 1, out: '', err: gap });
    assert.equal(await contentsIn(world), []);
    world.node.fill(['x']);
    const there =
      'The cluster already has messages up to id 1\nmessage 1 in the cluster does not come from this backup: the cluster is not new\n';
    assert.equal(await ran('{"id":1,"content":"a"}\n'), { code: 1, out: '', err: there });
  }),
);
Backup.run();

const FullDisk = suite('on a full disk');

/** Runs a shell command in which `"$@"` is our command and files cannot grow beyond 2 KiB. Returns its exit code. */
async function withLittleRoom({ url }: HttpWorld, script: string): Promise<number> {
  const words = ['-c', `ulimit -f 2; ${script} --urls ${url}`, 'bash', process.execPath, installedCommand()];
  return (await once(spawn('bash', words, { cwd: folder, stdio: 'ignore' }), 'close'))[0];
}

FullDisk(
  'read fails even if only its last write is short, and backup leaves the earlier backup intact',
  inWorld(async (world) => {
    world.node.fill(['small']);
    assert.is(await withLittleRoom(world, '"$@" backup full.ndjson'), 0);
    const saved = readFileSync(join(folder, 'full.ndjson'), 'utf8');
    world.node.fill(['x'.repeat(3000)]);
    assert.is(await withLittleRoom(world, '"$@" read > full.txt'), 1);
    assert.is(await withLittleRoom(world, '"$@" backup full.ndjson'), 1);
    assert.is(readFileSync(join(folder, 'full.ndjson'), 'utf8'), saved);
  }),
);
FullDisk(
  'append exits with 4, not 1, if it has written its messages but cannot report that',
  inWorld(async (world) => {
    fileOf('report.txt', 'x'.repeat(2048));
    assert.is(await withLittleRoom(world, 'echo one | "$@" append >> report.txt'), 4);
    assert.equal(await contentsIn(world), ['one']);
  }),
);
FullDisk.run();
