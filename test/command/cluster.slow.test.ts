/** Runs commands against three real nodes, some of which are killed along the way. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { messagesIn } from '../history/messages.ts';
import { pause, type RealCluster, withRunningCluster } from '../support/realCluster.ts';
import { Running, run } from './running.ts';

const urlsOf = ({ nodes }: RealCluster): string[] => nodes.map(({ port }) => `http://127.0.0.1:${port}`);

/** Feeds the input slowly, so that it is still arriving when a node is killed. */
async function feed(running: Running, lines: readonly string[]): Promise<void> {
  for (const [i, line] of lines.entries()) {
    running.child.stdin.write(`${line}\n`);
    if (i % 20 === 0) await pause(5);
  }
}

const Cluster = suite('commands');

Cluster('finish their work when nodes die', async () => {
  await withRunningCluster({}, async (cluster) => {
    const urls = urlsOf(cluster);
    const plain = Array.from({ length: 3000 }, (_, i) => `plain ${i}`);
    const named = Array.from({ length: 3000 }, (_, i) => `named ${i}`);
    const appending = [new Running(urls, ['append']), new Running(urls, ['append', '--session', 's'])] as const;
    const feedAll = async (from: number, to: number): Promise<void> => {
      await Promise.all([plain, named].map((lines, i) => feed(appending[i] as Running, lines.slice(from, to))));
    };
    await feedAll(0, 1000);
    const feeding = feedAll(1000, 3000);
    await cluster.kill(3);
    await feeding;
    for (const { child } of appending) child.stdin.end();
    const [one, other] = await Promise.all(appending.map(({ ended }) => ended));
    assert.equal([one?.code, other?.code], [0, 0], `${one?.err}${other?.err}`);
    assert.match(one?.out ?? '', /^3000 messages: \d+ to \d+/);
    assert.is(other?.out, '3000 messages\n');
    const { out } = await run(urls, ['read', '--linearizable']);
    const log = out.trimEnd().split('\n');
    assert.is(log.length, 6000);
    assert.equal(
      [log.filter((line) => line.startsWith('p')), log.filter((line) => line.startsWith('n'))],
      [plain, named],
    );

    await cluster.leads(2);
    const two = await run(urls, ['status']);
    assert.is(two.code, 0);
    assert.match(
      two.out,
      new RegExp(
        `^1 +${urls[0]} .*follows 2\\n2 +${urls[1]} .*leads\\n\\? +${urls[2]} .*down: connection refused\\n$`,
        'm',
      ),
    );
    assert.match(two.err, `Restart the nodes that are down: ${urls[2]}`);

    const file = join(mkdtempSync(join(tmpdir(), 'dlog-backup-')), 'log.ndjson');
    assert.match((await run(urls, ['backup', file])).out, /^6000 messages, \d+ KB: 6000 new\n$/);
    assert.ok(readFileSync(file).equals(await cluster.node(1).messages()));
    const waiting = new Running(urls, ['append', '--json', '--timeout', '60']);
    waiting.child.stdin.write('x\n');
    await waiting.says(/"first_id":6001/);
    await cluster.kill(2);
    waiting.child.stdin.write('y\n');
    const [alone, late] = await Promise.all([
      run(urls, ['status', '--json']),
      run(urls, ['append', '--timeout', '2'], { input: 'x\n' }),
    ]);
    assert.equal([alone.code, JSON.parse(alone.out).leader_id], [3, null]);
    assert.is(late.code, 3, late.err);
    assert.match(late.err, 'There is no leader: a majority of the voters must be running');
    // No node can answer, so it gives up a few seconds after Ctrl-C. Whether a write was in flight then depends on timing.
    waiting.child.kill('SIGINT');
    const { code, err } = await waiting.ended;
    assert.is(code, 130);
    assert.match(err, /^(?:Message 2 of the input may be in the log, or may still arrive\.|To resume: .*--from 2)/);

    await withRunningCluster({ nodes: 1 }, async (another) => {
      assert.equal(await run(urlsOf(another), ['restore', file]), {
        code: 0,
        out: '6000 messages restored\n',
        err: '',
      });
      const texts = messagesIn(await another.node(1).messages()).map(({ text }) => text);
      assert.equal(texts, log);

      const bench = await run(urlsOf(another), ['bench', '--json', '--clients', '3', '--write', '20']);
      assert.is(bench.code, 0, bench.err);
      assert.match(bench.err, 'writing 20 messages of 100 bytes: they will stay in the log');
      const { rows } = JSON.parse(bench.out) as {
        readonly rows: readonly { readonly what: string; readonly count: number }[];
      };
      assert.equal(rows.at(-1)?.what, 'write');
      assert.ok(rows.every(({ count }) => count > 0) && rows.at(-1)?.count === 20, bench.out);
      assert.is(messagesIn(await another.node(1).messages()).length, 6020);
    });
  });
});

Cluster.run();
