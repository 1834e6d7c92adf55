/** Machines are lost, replaced and return empty while clients write. An operator runs the commands that `status` suggests. */
import { rmSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView } from '../../api/cluster.ts';
import { inProcess, withRunningInProcess } from '../support/inProcessCluster.ts';
import { startLoad } from '../support/loadClient.ts';
import { statusSays, succeeds } from '../support/operator.ts';
import { type RealCluster, type RealNode, untilTrue } from '../support/realCluster.ts';

const Voters = suite('membership changes');

const viewOf = async (node: RealNode): Promise<ClusterView> =>
  (await node.call('/cluster')).json as unknown as ClusterView;

const hasRoles = (node: RealNode, roles: RegExp): Promise<void> =>
  untilTrue(`${node.id} to list ${roles}`, async () =>
    roles.test((await viewOf(node)).nodes.map(({ id, role }) => `${id} ${role}`).join(', ')),
  );

async function lose(cluster: RealCluster, id: number): Promise<void> {
  await cluster.kill(id);
  rmSync(cluster.node(id).dataDir, { recursive: true });
}

Voters('lose and duplicate nothing', async () => {
  await withRunningInProcess({}, async (cluster) => {
    const { nodes } = cluster;
    const second = cluster.node(2);
    const fourth = inProcess(cluster, await cluster.join(4, [2]));
    const load = startLoad({
      targets: cluster.targets,
      connections: 16,
      retryByKey: true,
      thinkMs: 100,
    });
    await load.progress(100);

    // A machine is lost, and a fourth joins. It knows only one member, a follower.
    await lose(cluster, 1);
    fourth.start();
    const third = cluster.node(3);
    await hasRoles(third, /4 copies/);
    await statusSays(nodes, /distributed-log voters 2,3,4\n/);
    await succeeds(nodes, ['voters', '2,3,4', '--yes']);
    await hasRoles(second, /^2 votes, 3 votes, 4 votes$/);
    await load.progress(50);

    // Node 4 listens on all interfaces. The others have learned its address, and can restart without it in PEERS.
    assert.is((await viewOf(second)).nodes[2]?.address, `127.0.0.1:${fourth.peerPort}`);
    await cluster.kill(2);
    second.start();
    await cluster.ready(2, 3, 4);
    await cluster.leads(4);

    // Replace the leader with node 1, which has returned with an empty disk.
    cluster.node(1).start();
    await hasRoles(fourth, /1 copies/);
    await succeeds(nodes, ['voters', '1,2,3', '--yes']);
    await cluster.leads(3);
    await hasRoles(second, /^1 votes, 2 votes, 3 votes, 4 copies$/);
    await load.progress(50);

    // A voter loses its disk but keeps its id.
    await lose(cluster, 2);
    second.start();
    await hasRoles(third, /2 copies/);
    await statusSays(nodes, /distributed-log voters 1,2,3 --new-disk 2\n/);
    await succeeds(nodes, ['voters', '1,2,3', '--new-disk', '2', '--yes']);
    await cluster.ready(1, 2, 3);
    await hasRoles(third, /^1 votes, 2 votes, 3 votes, 4 copies$/);
    await load.progress(50);

    assert.equal(await cluster.faults(await load.stop()), []);
  });
});

Voters.run();
