/** Commands against real nodes, whose leader is killed. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { urlsOf } from '../support/operator.ts';
import { pause, withRunningCluster } from '../support/realCluster.ts';
import { Call, run } from './running.ts';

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

Real.run();
