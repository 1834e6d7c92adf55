/** `npm run cloud -- update` end to end, with simulated nodes and load balancer. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { digest, errors, exitOf, failure } from './cloudWorld.ts';
import { FakeCloudCluster } from './playedCluster.ts';

const update = (cluster: FakeCloudCluster, ...given: readonly string[]): Promise<number> =>
  exitOf(cluster.world, 'update', '--image', digest, ...given);
/** The node that each matching command was about, in order. */
const about = (cluster: FakeCloudCluster, kinds: RegExp): readonly string[] =>
  cluster.world.ran.filter((line) => kinds.test(line)).map((line) => /log-node-\d/.exec(line)?.[0] ?? '');

const Update = suite('cloud update');

Update("sets one node's image, restarts it and waits before it moves on", async () => {
  const cluster = new FakeCloudCluster();
  assert.is(await update(cluster), 0);
  assert.equal(about(cluster, /reboot|add-metadata/), [
    ...['log-node-2', 'log-node-2', 'log-node-3', 'log-node-3', 'log-node-1', 'log-node-1'],
  ]);
  assert.match(cluster.world.said.at(-1) ?? '', 'all 3 nodes run it');
});
Update('stops a node only once it is drained, and the next only once this one serves again', async () => {
  const cluster = new FakeCloudCluster();
  await update(cluster);
  assert.equal(cluster.harm, []);
  for (const { share } of cluster.vms.values()) assert.is(share, 1);
});
Update('of a single node sends no request that Google refuses, and ends when the node serves again', async () => {
  const cluster = new FakeCloudCluster(['us-central1-a']);
  assert.is(await update(cluster), 0);
  assert.not.ok(cluster.world.ran.some((line) => line.includes('capacity-scaler')));
  assert.ok(cluster.world.now() >= 65_000);
});
Update('recreates a VM if there is a newer OS image, with its previous settings', async () => {
  const cluster = new FakeCloudCluster();
  for (const name of ['log-node-1', 'log-node-2']) cluster.vms.get(name)!.system = 'cos-129-1';
  assert.is(await update(cluster), 0);
  assert.equal(cluster.harm, []);
  assert.equal(about(cluster, / reboot /), ['log-node-3']);
  assert.equal(about(cluster, /instances create/), ['log-node-2', 'log-node-1']);
  for (const { system, settings, id, isMember } of cluster.vms.values())
    assert.equal([system, settings, isMember], [cluster.newest, `#cloud-config of ${id}`, true]);
  const create = cluster.world.ran.find((line) => line.includes('instances create log-node-1')) ?? '';
  for (const word of ['name=log-node-1-data', 'private-network-ip=10.80.1.10', '--machine-type=e2-micro', digest])
    assert.match(create, word);
});
Update('keeps the OS image with --keep-system', async () => {
  const cluster = new FakeCloudCluster();
  for (const vm of cluster.vms.values()) vm.system = 'cos-129-1';
  assert.is(await update(cluster, '--keep-system'), 0);
  assert.equal(about(cluster, /instances (?:create|delete)/), []);
  assert.is(about(cluster, / reboot /).length, 3);
});
Update('resumes after a zone ran out of capacity', async () => {
  let hasRoom = false;
  const cluster = new FakeCloudCluster(undefined, (line) =>
    !hasRoom && line.includes('instances create') ? failure('ZONE_RESOURCE_POOL_EXHAUSTED') : undefined,
  );
  for (const vm of cluster.vms.values()) vm.system = 'cos-129-1';
  assert.is(await update(cluster), 1);
  assert.equal(
    [...cluster.vms.values()].map(({ isMade }) => isMade),
    [true, false, true],
    'no other was touched',
  );
  hasRoom = true;
  assert.is(await update(cluster), 0);
  assert.equal(cluster.harm, []);
  for (const { system, isMade, share } of cluster.vms.values())
    assert.equal([system, isMade, share], [cluster.newest, true, 1]);
});
Update('stops no node if another has died in the meantime', async () => {
  const cluster = new FakeCloudCluster(undefined, (line) => {
    if (line.includes('--capacity-scaler=0')) cluster.vms.get('log-node-3')!.upAt = Infinity;
    return undefined;
  });
  cluster.vms.get('log-node-3')!.downAt = 1;
  assert.is(await update(cluster), 1);
  assert.match(errors.join(), 'some nodes are unhealthy');
  assert.equal(about(cluster, / reboot /), []);
  assert.is(cluster.vms.get('log-node-2')?.share, 1, 'and it gets requests as before');
});
Update('suggests upgrading the log once all nodes support a newer format', async () => {
  const cluster = new FakeCloudCluster();
  cluster.format = 2;
  assert.is(await update(cluster), 0);
  assert.match(
    cluster.world.said.join('\n'),
    /all 3 nodes run it\.\n.*distributed-log upgrade\n.*cloud -- tunnel --ssh/,
  );
});
Update('recreates a lost disk, and continues once its node is a voter again', async () => {
  const cluster = new FakeCloudCluster();
  const lost = cluster.vms.get('log-node-3')!;
  Object.assign(lost, { isMade: false, isMember: false, hasDisk: false });
  cluster.world.write('results/cloud/demo-project/log-node-3.yaml', lost.settings);
  assert.is(await update(cluster), 1);
  const made = about(cluster, /(?:disks|instances) create/);
  assert.equal(made, ['log-node-3', 'log-node-3']);
  assert.match(cluster.world.ran.join('\n'), /disks create log-node-3-data \S+ --type=pd-ssd --size=50GB/);
  assert.equal(about(cluster, / reboot /), [], 'no other was touched');
  assert.match(errors.join(), /log-node-3: it has copied the log but does not vote/);
  assert.match(errors.join(), 'distributed-log voters 8001,8002,8003 --new-disk 8003');
  lost.votes = true;
  assert.is(await update(cluster), 0);
  assert.equal(cluster.harm, []);
});
Update('prints what it would run, and runs none of it', async () => {
  const cluster = new FakeCloudCluster();
  cluster.vms.get('log-node-1')!.system = 'cos-129-1';
  assert.is(await update(cluster, '--dry-run'), 0);
  assert.equal(cluster.world.changes, []);
  const said = cluster.world.said.join('\n');
  assert.match(
    said,
    /capacity-scaler=0[\s\S]*instances delete log-node-1[\s\S]*instances create log-node-1[\s\S]*capacity-scaler=1/,
  );
  assert.match(said, /add-metadata log-node-2[\s\S]*reboot/);
});
Update.run();
