/**
 * Small writes mixed with reads, on nodes with default settings under a memory cap. Reads churn through buffers, so whatever a node
 * keeps of a write ends up alone in a large block, unless it owns its memory. CHAT_MINUTES sets another time.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../client/node.ts';
import { ClosedLoop } from '../../command/shared/closedLoop.ts';
import { MemoryCaps, obstacleToCaps } from '../../tools/harness/memoryCaps.ts';
import { allowed } from '../support/needs.ts';
import { urlsOf } from '../support/operator.ts';
import { longTimeouts, pause, printNote, productionDefaults, withRunningCluster } from '../support/realCluster.ts';

const Chat = suite('a chat');
const minutes = Number(process.env.CHAT_MINUTES ?? 20);
const samples = 40;
const capMiB = 512;
const pageSize = 50;
/** Without memory of their own, this many messages would hold more than the cap. */
const minMessages = 20_000;

/** Appends a message, and then reads the room's last page, as a chat's server would. */
async function say(log: Log, room: string, n: number): Promise<void> {
  const stream = log.stream<{ n: number; text: string }>(room);
  await stream.append([{ n, text: '.'.repeat(210) }]);
  const page = await Array.fromAsync(stream.read({ last: pageSize }), ({ value }) => value.n);
  assert.equal([page.length, page.at(-1)], [Math.min(n + 1, pageSize), n]);
}

(allowed(obstacleToCaps()) ? Chat : Chat.skip)(`levels off in resident memory, below ${capMiB} MiB`, async () => {
  using caps = new MemoryCaps(capMiB);
  await withRunningCluster({ env: { ...productionDefaults, ...longTimeouts }, under: caps.under }, async (cluster) => {
    // Each node serves one room, so that followers read as much as the leader.
    const logs = cluster.nodes.map((node) => connect(urlsOf([node])));
    let messages = 0;
    const load = new ClosedLoop().start(
      logs.map((log, room) => ({ call: (n) => say(log, `chat/${room}`, n).then(() => void messages++) })),
    );
    const memoryMiB: number[] = [];
    try {
      for (let i = 1; i <= samples; i++) {
        await Promise.race([pause((minutes * 60_000) / samples), load.finished()]);
        for (const node of cluster.nodes) assert.ok(node.running, `node ${node.id} has ended`);
        const now = cluster.nodes.map((node) => node.rssMib());
        memoryMiB.push(Math.max(...now));
        printNote(`${i}/${samples}: ${messages} messages, ${now.join(' / ')} MiB`);
      }
    } finally {
      await Promise.allSettled([load.stop()]);
      await Promise.all(logs.map((log) => log.close()));
    }

    assert.ok(messages > minMessages, `${messages} messages are too few to show a steady state`);
    const peakBetween = (from: number, to: number): number =>
      Math.max(...memoryMiB.slice(from * samples, to * samples));
    assert.ok(peakBetween(0.75, 1) < 1.15 * peakBetween(0.25, 0.75), 'the memory keeps growing');
  });
});

Chat.run();
