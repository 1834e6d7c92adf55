/** Commands against real nodes: a leader that is killed, and nodes of earlier releases. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { messagesIn } from '../history/messages.ts';
import { urlsOf } from '../support/operator.ts';
import { pause, type RealNode, withCluster, withRunningCluster } from '../support/realCluster.ts';
import { Call, run } from './running.ts';

const textsOf = async (node: RealNode): Promise<string[]> => messagesIn(await node.messages()).map(({ text }) => text);

/** Feeds the input slowly, so that it is still arriving when a node is killed. */
async function feed(call: Call, lines: readonly string[]): Promise<void> {
  for (const [i, line] of lines.entries()) {
    call.stdin.write(`${line}\n`);
    if (i % 20 === 0) await pause(5);
  }
}

const Real = suite('commands with real nodes');

Real('append writes each line once and in order, although the leader is killed', async () => {
  await withRunningCluster({}, async (cluster) => {
    const urls = urlsOf(cluster.nodes);
    const plain = Array.from({ length: 3000 }, (_, i) => `plain ${i}`);
    const named = Array.from({ length: 3000 }, (_, i) => `named ${i}`);
    const appending = [
      new Call(urls, ['append', '--timeout', '60']),
      new Call(urls, ['append', '--session', 's', '--timeout', '60']),
    ] as const;
    const feedAll = async (from: number, to: number): Promise<void> => {
      await Promise.all([plain, named].map((lines, i) => feed(appending[i] as Call, lines.slice(from, to))));
    };
    await feedAll(0, 1000);
    const feeding = feedAll(1000, 3000);
    await cluster.kill(3);
    await feeding;
    for (const { stdin } of appending) stdin.end();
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
  });
});

for (const release of ['0.1.0', '0.7.1']) {
  Real(`extend and restore a file that was saved from release ${release}, with its nodes and with ours`, async () => {
    const withNode = (ofRelease: string | undefined, use: (node: RealNode) => Promise<void>): Promise<void> =>
      withCluster({ nodes: 1 }, async (cluster) => {
        cluster.node(1).release = ofRelease;
        cluster.start();
        await cluster.ready();
        await use(cluster.node(1));
      });
    await withNode(release, async (old) => {
      const file = join(old.dataDir, '..', 'backup.ndjson');
      for (const text of ['café €5', 'a\r\nb\u2028']) await old.post(text);
      writeFileSync(file, await old.messages()); // Both curl and the command of 0.7.1 saved exactly this list.
      assert.is((await run(urlsOf([old]), ['append'], { input: 'later\n' })).code, 0);
      for (const more of [['--stale'], []]) assert.is((await run(urlsOf([old]), ['backup', file, ...more])).code, 0);
      assert.ok(readFileSync(file).equals(await old.messages()));
      for (const target of [release, undefined])
        await withNode(target, async (node) => {
          assert.equal(await run(urlsOf([node]), ['restore', file]), {
            code: 0,
            out: '3 messages restored\n',
            err: '',
          });
          assert.equal(await textsOf(node), await textsOf(old));
        });
    });
  });
}

Real('a cluster from before streams is backed up and trimmed as before, and says how to get streams', () =>
  withCluster({ nodes: 1 }, async (cluster) => {
    const exits = async (code: number, words: readonly string[], input = '') => {
      const ran = await run(urlsOf(cluster.nodes), words, { input });
      assert.is(ran.code, code, ran.err);
      return ran;
    };
    const file = join(cluster.folder, 'backup');
    for (const [i, release] of ['0.7.1', undefined].entries()) {
      cluster.node(1).release = release;
      cluster.start();
      await cluster.ready();
      await exits(0, ['append'], 'a\nb\n');
      assert.match((await exits(0, ['backup', file])).out, /^\d messages, \d+ bytes: 2 new\n$/);
      assert.not.match((await exits(0, ['trim', `${2 + i}`, '--yes'])).err, /stream/);
      for (const words of [['streams'], ['append', '--stream', 's']])
        assert.match((await exits(1, words, 'a\n')).err, /then run: .* upgrade/);
      await cluster.kill(1);
    }
    assert.not(existsSync(`${file}.streams`));
  }),
);

Real.run();
