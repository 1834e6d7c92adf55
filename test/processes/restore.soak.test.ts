/** Backs up one cluster and restores into another, using the exact commands in docs/backup.md. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../../testing/cluster.ts';
import { installedCommand } from '../../tools/harness/command.ts';
import { largeSegments } from '../command/localNode.ts';
import { installedRestoreExample } from '../command/running.ts';
import { asUser } from '../command/user.ts';
import { messagesIn } from '../history/messages.ts';
import { untilTrue } from '../support/waiting.ts';

const root = join(import.meta.dirname, '../../');
const page = readFileSync(join(root, 'docs/backup.md'), 'utf8');

/** The first command block under the heading that starts with these words. */
function commands(heading: string): string {
  const section = page.split(/^#+ /m).find((text) => text.startsWith(heading)) ?? '';
  const block = /^```sh\n([\s\S]*?)^```$/m.exec(section)?.[1];
  assert.ok(block, `docs/backup.md has no commands under ${heading}`);
  return block;
}

/** Adapts documented commands to this cluster. In the docs, 8001 … is the first cluster and 8101 … the second. */
const typed = (text: string, cluster: TestCluster): string =>
  text
    .replace(/127\.0\.0\.1:8[01]0(\d)/g, (_, n) => `127.0.0.1:${cluster.node(Number(n)).port}`)
    .replace(/^distributed-log/gm, `node ${installedCommand()}`);

interface Ran {
  readonly code: number | null;
  readonly said: string;
}

async function run(script: string, folder: string): Promise<Ran> {
  const child = spawn('bash', ['-e', '-c', script], { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += text));
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, said };
}

const contentsOf = (ndjson: Buffer): string[] => messagesIn(ndjson).map(({ text }) => text);

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i} ${'x'.repeat(400)}`);
/** Messages that could trip up JSON, line splitting or a shell. */
const odd = ['', ' ', '\r\n\r', 'a\u2028b\u2029c', '"\\/', '{"id":1}', '😀 é', '\u0001'.repeat(1024 * 1024)];

const three = { ...largeSegments, nodes: 3 };

const Restore = suite('backup and restore');

Restore(
  'copy every message to a new cluster once, in order and under its old id, despite crashes',
  asUser(async ({ node: old, folder }) => {
    const file = (): Buffer => readFileSync(join(folder, 'messages.ndjson'));
    await old.append(numbers(4_000));
    await old.append(odd.slice(0, -1));
    await old.call('POST', '/', odd.at(-1), { 'Content-Type': 'text/plain' }); // As JSON, it is too large for a request.
    const backup = async (heading: string, said: RegExp): Promise<void> => {
      const ran = await run(typed(commands(heading), old.cluster), folder);
      assert.is(ran.code, 0, ran.said);
      assert.match(ran.said, said);
    };
    await backup('Backup and restore', /^4008 messages, .*: 4008 new\n$/);
    assert.ok(file().equals(await old.list()));
    await old.append(['later', 'and later']);
    await backup('Backup and restore', /^4010 messages, .*: 2 new\n$/);
    assert.ok(file().equals(await old.list()), 'what came since is added');
    await backup('Without a majority', /after id 4010 may be missing/);
    const contents = contentsOf(file());
    assert.is(contents.length, odd.length + 4_002);

    await asUser(async ({ node, urls }) => {
      const { cluster } = node;
      const restore = typed(commands('Restore'), cluster);
      // The first attempt is killed halfway through.
      const wrapper = [installedRestoreExample(), ...urls];
      const child = spawn(process.execPath, wrapper, { stdio: ['pipe', 'ignore', 'ignore'] });
      child.stdin.on('error', () => {}); // It is killed before it has read everything.
      const half = file();
      child.stdin.write(half.subarray(0, half.length / 2));
      await untilTrue('some of it', () => cluster.leader.parts.facade.status().lastId > 8).finally(() =>
        child.kill('SIGKILL'),
      );
      if (child.exitCode === null && child.signalCode === null) await once(child, 'close');
      await cluster.node(3).kill();
      assert.is(contentsOf(await node.list()).length < contents.length, true, 'in the middle');
      // The second attempt resumes, even though the first node in its list is down.
      await cluster.node(3).start();
      await cluster.node(1).kill();
      await cluster.settle();
      const { code, said } = await run(restore, folder);
      assert.is(code, 0, said);
      assert.match(said, /^The cluster already has messages up to id \d+\n4010 messages restored\n$/);
      await cluster.node(1).start();
      await cluster.settle();
      const there = await node.list();
      assert.ok(contentsOf(there).every((content, i) => content === contents[i]));
      assert.equal(
        messagesIn(there).map(({ id }) => id),
        contents.map((_, i) => i + 1),
      );
      // A third attempt finds everything there and does nothing.
      assert.match(
        (await run(restore, folder)).said,
        /^The cluster already has messages up to id 4010\n4010 messages restored\n$/,
      );
      assert.ok((await node.list()).equals(there));
      // A cluster that holds other messages is refused.
      await node.append(['of somebody else']);
      const foreignId = messagesIn(await node.list()).at(-1)?.id;
      const refusal = `the cluster has message ${foreignId}, but the backup ends at 4010\n`;
      assert.match((await run(restore, folder)).said, refusal);
      const gap = await run(`sed 2d messages.ndjson | node ${wrapper.join(' ')}`, folder);
      const why = 'standard input, line 2: expected message 2; a backup must list every message in order';
      assert.equal(gap, { code: 1, said: `The cluster already has messages up to id ${foreignId}\n${why}\n` });
    }, three)();
  }, three),
);

Restore.run();
