/** The leader of three nodes crashes, or goes silent without closing its connections, while clients write. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { longestGap } from '../history/checkers.ts';
import { now, startLoad } from '../support/loadClient.ts';
import { startReading } from '../support/readers.ts';
import { type LogLine, printNote, productionDefaults, untilTrue } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';

const Defaults = suite('a cluster with the production defaults');
const production = new SharedCluster(Defaults, { env: productionDefaults });

Defaults('starts with all nodes ready, the highest id leading, and the same log at every node', async () => {
  await production.use(async (cluster) => {
    for (const [i, node] of cluster.nodes.entries()) {
      const { status, json, headers } = await production.post(node, `to ${node.id}`);
      assert.is(status, 200);
      assert.is(json.id, i + 1);
      assert.is(json.node_id, node.id);
      assert.is(headers['lamport-time'], `${json.lamport_timestamp}`);
      // A client that sends the Lamport token back sees the message on any node.
      for (const other of cluster.nodes) {
        const read = await other.call(`/messages/${json.id}`, {
          headers: { 'Lamport-Time': `${json.lamport_timestamp}` },
        });
        assert.is(read.json.content, `to ${node.id}`);
      }
    }
    const [first, ...others] = await Promise.all(cluster.nodes.map((node) => node.messages()));
    for (const other of others) assert.ok(first?.equals(other));
    assert.is(await cluster.violations(), 0);
  });
});

Defaults('loses and duplicates nothing when its leader is killed; that node catches up and leads again', async () => {
  await production.use(async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 64 });
    await load.progress(800);

    const killedAt = now();
    await cluster.kill(3);
    await cluster.leads(2);
    await load.progress(800);
    const failedOverAt = now();

    cluster.start(3);
    await cluster.leads(3);
    await load.progress(400);
    const handedOverAt = now();
    const operations = await load.stop();

    assert.equal(await production.faults(operations), []);
    assert.is(await cluster.violations(), 0);
    const failover = longestGap(operations, killedAt - 100, failedOverAt);
    const handover = longestGap(operations, failedOverAt, handedOverAt);
    printNote(
      `longest gap: ${failover.ms.toFixed(0)} ms at the kill, ${handover.ms.toFixed(0)} ms from the restart to the hand-over`,
    );
    printNote(`${operations.length} writes: ${JSON.stringify(load.counts)}`);
    // A tenth of this is typical. Above it, clients would time out.
    assert.ok(failover.ms < 10_000 && handover.ms < 10_000);
  });
});

const Failover = suite('a leader that is stopped');
const shared = new SharedCluster(Failover, {});

Failover('by SIGSTOP is replaced; when it resumes, it steps down and serves no stale read', async () => {
  await shared.use(async (cluster) => {
    const load = startLoad({
      targets: cluster.targets,
      connections: 24,
      patienceMs: 4_000,
      timeoutMs: 3_000,
      name: 'silent',
    });
    await load.progress(200);
    const reading = startReading(cluster.nodes, load);
    const silentAt = now();
    cluster.pause(3);
    await cluster.leader(1, 2);
    await load.progress(200);
    await untilTrue('3 s of silence', () => now() - silentAt > 3_000);
    const linesBefore = cluster.node(3).logLines().length;
    cluster.resume(3);
    // It soon leads again, so check its log rather than /health.
    const follows = ({ event, leader }: LogLine): boolean => event === 'leader_elected' && leader !== 3;
    await untilTrue('the old leader to follow', () => cluster.node(3).logLines().slice(linesBefore).some(follows));
    const leaderAgain = await cluster.leader(1, 2, 3);
    await load.progress(200);
    const operations = await load.stop();
    const reads = await reading.stop();

    assert.equal(await shared.faults([...operations, ...reads]), []);
    assert.is(await cluster.violations(), 0);
    const fromOld = reads.filter(({ node }) => node === 3).length;
    const gap = longestGap(operations, silentAt - 100, silentAt + 3_000);
    printNote(
      `longest gap ${gap.ms.toFixed(0)} ms; ${reads.length} reads, ${fromOld} of them by the old leader; now ${leaderAgain.id} leads`,
    );
    printNote(`${operations.length} writes: ${JSON.stringify(load.counts)}`);
    assert.ok(reads.length > 50);
  });
});

Failover(
  'by kill -9 is barely missed by clients of other nodes: their writes are found in the log or resent',
  async () => {
    await shared.use(async (cluster) => {
      const load = startLoad({ targets: cluster.targets.slice(0, 2), connections: 64, name: 'others' });
      await load.progress(500);
      await cluster.kill(3);
      await load.progress(500);
      const operations = await load.stop();
      assert.equal(await shared.faults(operations, 1, 2), []);
      // Even without idempotency keys, no write ends with an unknown outcome (R10a).
      assert.equal(Object.keys(load.counts), ['done']);
    });
  },
);

Failover('by kill -9 leaves one message and one answer for a write that is retried with its key', async () => {
  await shared.use(async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 32, retryByKey: true, name: 'keyed' });
    await load.progress(400);
    await cluster.kill(3);
    await load.progress(400);
    const operations = await load.stop();

    const faults = await shared.faults(operations, 1, 2);
    assert.equal(faults, []);
    printNote(`${operations.length} writes by key: ${JSON.stringify(load.counts)}`);
    // Retry again at other nodes, including writes that were answered before the kill.
    for (const { texts, outcome } of [...operations.slice(0, 20), ...operations.slice(-20)]) {
      const [text = ''] = texts;
      if (outcome.kind !== 'done') continue;
      for (const id of [1, 2]) {
        const { status, json } = await cluster.node(id).post(text, { key: text });
        assert.is(status, 200);
        assert.is(json.id, outcome.firstId);
        assert.is(json.lamport_timestamp, outcome.firstLamport);
      }
    }
    const other = await cluster.node(1).post('another body', { key: operations[0]?.key ?? '' });
    assert.is(other.status, 422);
    assert.equal(await shared.faults([], 1, 2), []);
  });
});

for (const each of [Defaults, Failover]) each.run();
