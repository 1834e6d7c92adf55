/** A full disk on the leader, and on all nodes. test/operations/outages.test.ts covers a follower. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { filled, largeBytes, saysFull } from '../support/fullDisk.ts';
import { startLoad } from '../support/loadClient.ts';
import { allowed } from '../support/needs.ts';
import { printNote, until, untilTrue } from '../support/realCluster.ts';
import { reasonAgainstDisks, withDisks } from '../torture/root/disks.ts';

const Disk = suite('a full disk');
const Full = allowed(reasonAgainstDisks()) ? Disk : Disk.skip;

Full('on the leader: another node takes over, and no acknowledged write is lost, even after kill -9', async () => {
  await withDisks({}, async (cluster, disks) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    const operations = [...(await filled(cluster, disks, 3))];
    const { id } = await cluster.leader(1, 2);
    printNote(`${id} leads while the disk of 3 is full`);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    cluster.start();
    await until('the leader of the others', async () => (await cluster.leader(1, 2)).id);
    const load = startLoad({ name: 'after', targets: cluster.targets.slice(0, 2), connections: 4 });
    await load.progress(100);
    operations.push(...(await load.stop()));
    await disks.makeRoom(3);
    await untilTrue('room to be noticed', async () => !(await saysFull(cluster, 3)));
    assert.equal(await cluster.faults(operations), []);
  });
});

Full(
  'on all three nodes: each reports it, no write has an unknown outcome, and writes resume once there is space',
  async () => {
    await withDisks({}, async (cluster, disks) => {
      cluster.start();
      await cluster.ready();
      await cluster.leads(3);
      for (const id of cluster.ids) await disks.fill(id);
      const load = startLoad({
        name: 'fill',
        targets: cluster.targets,
        connections: 4,
        bytes: largeBytes,
        timeoutMs: 3_000,
      });
      for (const id of cluster.ids) await cluster.node(id).logged('disk_full');
      const operations = [...(await load.stop())];
      for (const id of cluster.ids) {
        const refused = await cluster.node(id).post('no room');
        assert.equal([refused.status, refused.json.code, refused.json.outcome], [507, 'DISK_FULL', 'not_done']);
        await untilTrue(`/health of ${id} to name all of them`, async () => {
          const health = await cluster.node(id).health();
          return health?.status === 200 && /"code":"DISK_FULL","nodes":\[1,2,3\]/.test(health.body.toString());
        });
      }
      assert.equal(
        operations.filter(({ outcome }) => outcome.kind === 'unknown'),
        [],
      );
      for (const id of cluster.ids) await disks.makeRoom(id);
      const again = startLoad({ name: 'again', targets: cluster.targets, connections: 4 });
      await again.progress(50);
      operations.push(...(await again.stop()));
      assert.equal(await cluster.faults(operations), []);
    });
  },
);

Full('frees space by itself when the log is trimmed, and its node catches up', async () => {
  await withDisks({ env: { SEGMENT_MB: '16' } }, async (cluster, disks) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    const write = async (count: number): Promise<void> => {
      const load = startLoad({
        name: `${count}`,
        targets: cluster.targets.slice(1),
        connections: 4,
        bytes: largeBytes,
      });
      await load.progress(count);
      await load.stop();
    };
    await write(120);
    await filled(cluster, disks, 1);
    await write(60);
    const newest = (await cluster.node(2).post('newest')).json.id as number;
    const trim = { method: 'PATCH', body: JSON.stringify({ first_id: newest }) };
    assert.is((await cluster.node(2).call('/cluster', trim)).status, 200);
    await untilTrue('room to be made', async () => !(await saysFull(cluster, 1)));
    assert.is((await cluster.node(1).post('there is room')).status, 200);
    const gone = await cluster.node(1).call('/messages?after=0');
    assert.equal([gone.status, gone.json.first_id], [410, newest]);
    assert.is(await cluster.violations(1, 2, 3), 0);
  });
});

Disk.run();
