/** A leader crash, as seen by clients of the other nodes and by clients that retry with idempotency keys. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { startLoad } from '../support/loadClient.ts';
import { printNote, withRunningCluster } from '../support/realCluster.ts';

const Failover = suite('kill -9 of the leader, further cases');

Failover('is barely noticed by clients of other nodes: their writes are found in the log or resent', async () => {
  await withRunningCluster({}, async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(0, 2), connections: 64 });
    await load.progress(500);
    await cluster.kill(3);
    await load.progress(500);
    const operations = await load.stop();
    assert.equal(await cluster.faults(operations, 1, 2), []);
    // Even without idempotency keys, no write ends with an unknown outcome (R10a).
    assert.equal(Object.keys(load.counts), ['done']);
  });
});

Failover('yields the same answer and only one message when clients retry with their keys', async () => {
  await withRunningCluster({}, async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 32, retryByKey: true });
    await load.progress(400);
    await cluster.kill(3);
    await load.progress(400);
    const operations = await load.stop();

    const faults = await cluster.faults(operations, 1, 2);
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
    assert.equal(await cluster.faults(operations, 1, 2), []);
  });
});

Failover.run();
