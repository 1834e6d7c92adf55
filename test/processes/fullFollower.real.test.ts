/** One disk fills up. That node refuses writes and says why, the others continue, and it recovers once there is space. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { reasonAgainstDisks, withDisks } from '../../tools/torture/root/disks.ts';
import { filled, saysFull } from '../support/fullDisk.ts';
import { startLoad } from '../support/loadClient.ts';
import { allowed } from '../support/needs.ts';
import { untilTrue } from '../support/realCluster.ts';

const Disk = suite('a full disk');
const Full = allowed(reasonAgainstDisks()) ? Disk : Disk.skip;

Full('on a follower: it answers 507, the others accept writes, and it catches up once there is space', async () => {
  await withDisks({}, async (cluster, disks) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    const operations = [...(await filled(cluster, disks, 1))];
    const refused = await cluster.node(1).post('no room');
    assert.equal([refused.status, refused.json.code, refused.json.outcome], [507, 'DISK_FULL', 'not_done']);
    assert.ok(await saysFull(cluster, 1));
    const reads = await cluster.node(1).call('/messages?limit=1');
    assert.is(reads.status, 200);

    const load = startLoad({ name: 'meanwhile', targets: cluster.targets.slice(1), connections: 8 });
    await load.progress(200);
    await disks.makeRoom(1);
    await untilTrue('room to be noticed', async () => !(await saysFull(cluster, 1)));
    operations.push(...(await load.stop()));
    const again = startLoad({ name: 'again', targets: cluster.targets.slice(0, 1), connections: 4 });
    await again.progress(50);
    operations.push(...(await again.stop()));
    assert.equal(await cluster.faults(operations), []);
  });
});

Disk.run();
