/** Machines are lost, replaced and return empty while clients write. An operator runs the commands that `status` suggests. */
import { rmSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView, MemberView } from '../../http/cluster/clusterView.ts';
import { run } from '../command/running.ts';
import { longestGap } from '../history/checkers.ts';
import { messagesIn } from '../history/messages.ts';
import { now, startLoad } from '../support/loadClient.ts';
import {
  longTimeouts,
  printNote,
  type RealCluster,
  type RealNode,
  untilTrue,
  withCluster,
} from '../support/realCluster.ts';
import { keptReleases } from '../support/releases.ts';
import { begunBy, failedStart } from '../support/upgrade.ts';

const Voters = suite('membership changes');

const urlsOf = ({ nodes }: RealCluster): string[] => nodes.map(({ port }) => `http://127.0.0.1:${port}`);
const viewOf = async (node: RealNode): Promise<ClusterView> =>
  (await node.call('/cluster')).json as unknown as ClusterView;

async function command(cluster: RealCluster, ...words: readonly string[]): Promise<string> {
  const { code, out, err } = await run(urlsOf(cluster), words);
  assert.is(code, 0, `${words.join(' ')}: ${out}${err}`);
  return out + err;
}
async function rolesOf(node: RealNode): Promise<string> {
  const { nodes } = await viewOf(node);
  return nodes.map(({ id, role }: MemberView) => `${id} ${role}`).join(', ');
}

async function lose(cluster: RealCluster, id: number): Promise<void> {
  await cluster.kill(id);
  rmSync(cluster.node(id).dataDir, { recursive: true });
}

Voters('lose and duplicate nothing, and barely delay clients', async () => {
  await withCluster({ env: longTimeouts }, async (cluster) => {
    await begunBy(keptReleases[0] as string, cluster);
    const second = cluster.node(2);
    const fourth = await cluster.join(4, [2]);
    const load = startLoad({ targets: cluster.targets, connections: 16, retryByKey: true });
    await load.progress(500);
    const beganAt = now();

    // A machine is lost before the log format is upgraded, and a fourth joins. It knows only one member, a follower.
    await lose(cluster, 1);
    fourth.start();
    const third = cluster.node(3);
    await untilTrue('4 to copy', async () => (await rolesOf(third)).includes('4 copies'));
    await untilTrue('1 to be missed', async () => (await viewOf(third)).nodes[0]?.is_up === false);
    const advice = await command(cluster, 'status');
    assert.match(advice, /distributed-log upgrade\n.*distributed-log voters 2,3,4\n/);
    await command(cluster, 'upgrade', '--yes');
    await command(cluster, 'voters', '2,3,4', '--yes');
    assert.is(await rolesOf(second), '2 votes, 3 votes, 4 votes');
    await load.progress(200);

    // Node 4 listens on all interfaces. The others have learned its address, and can restart without it in PEERS.
    assert.is((await viewOf(second)).nodes[2]?.address, `127.0.0.1:${fourth.peerPort}`);
    await cluster.kill(2);
    second.start();
    await cluster.ready(2, 3, 4);
    await cluster.leads(4);

    // Replace the leader with node 1, which has returned with an empty disk.
    cluster.node(1).start();
    await untilTrue('1 to copy', async () => (await rolesOf(fourth)).includes('1 copies'));
    await command(cluster, 'voters', '1,2,3', '--yes');
    await cluster.leads(3);
    assert.is(await rolesOf(second), '1 votes, 2 votes, 3 votes, 4 copies');
    await load.progress(200);

    // A voter loses its disk but keeps its id.
    await lose(cluster, 2);
    second.start();
    await untilTrue('2 to copy', async () => (await rolesOf(third)).includes('2 copies'));
    assert.match(await command(cluster, 'status'), /distributed-log voters 1,2,3 --new-disk 2\n/);
    await command(cluster, 'voters', '1,2,3', '--new-disk', '2', '--yes');
    await cluster.ready(1, 2, 3);
    assert.is(await rolesOf(third), '1 votes, 2 votes, 3 votes, 4 copies');
    await load.progress(200);

    const endedAt = now();
    const operations = await load.stop();
    const faults = await cluster.faults(operations);
    // That message was written before the clients started.
    assert.equal(
      faults.filter((fault) => !fault.includes('(the first)')),
      [],
    );
    const gap = longestGap(operations, beganAt, endedAt);
    printNote(`longest gap: ${gap.ms.toFixed(0)} ms; ${operations.length} writes: ${JSON.stringify(load.counts)}`);
    assert.ok(gap.ms < 15_000, 'clients would see their time-outs');
  });
});

for (const release of keptReleases) {
  Voters(
    `after a format upgrade: nodes rolled back to ${release} change nothing, and recover with this release`,
    async () => {
      await withCluster({ env: longTimeouts }, async (cluster) => {
        await begunBy(release, cluster);
        const [first, second, third] = cluster.nodes as [RealNode, RealNode, RealNode];
        const write = async (text: string): Promise<void> => assert.is((await third.post(text)).status, 200);
        await write('before');
        await cluster.kill(1);
        await command(cluster, 'upgrade', '--yes');
        await write('after');
        await cluster.kill(2, 'SIGTERM');

        // Node 2 has the new format on its disk.
        await failedStart(second, release);
        second.start();
        await cluster.ready(2, 3);
        await write('two of three');

        // Node 1 missed the upgrade. It starts, but the others do not let it take part.
        first.release = release;
        first.start();
        await untilTrue('1 to hear why', () => first.logLines().some(({ msg }) => msg.includes('agreed on format 5')));
        await write('without the first');
        await cluster.kill(1);
        first.release = undefined;
        first.start();
        await cluster.ready();
        for (const node of cluster.nodes) {
          const texts = messagesIn(await node.messages()).map(({ text }) => text);
          assert.equal(texts, ['the first', 'before', 'after', 'two of three', 'without the first']);
        }
      });
    },
  );
}

Voters.run();
