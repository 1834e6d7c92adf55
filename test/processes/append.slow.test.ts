/** An append stream to a real three-node cluster, while the node that it is connected to shuts down. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { logOf, numbers, same, sendSlowly } from '../support/numbered.ts';
import { untilTrue, withRunningCluster } from '../support/realCluster.ts';
import { StreamClient } from '../support/streamClient.ts';

const Append = suite('append streams on shutdown');

Append('send the pending answers, then report that the node is stopping', async () => {
  await withRunningCluster({}, async (cluster) => {
    const client = new StreamClient(cluster.node(1).port, '?session=s');
    const messages = numbers(100_000); // Enough to last until the node stops, however slow the first answers are.
    void sendSlowly(client, messages, 1);
    await untilTrue('a thousand answers', () => client.answered >= 1000);
    const { code } = await cluster.kill(1, 'SIGTERM');
    assert.is(code, 0);
    const end = await client.closed;
    assert.equal([end.code, end.reason, end.failure?.code], [1001, 'STOPPING', 'STOPPING']);
    assert.is(end.failure?.n, client.answered + 1);
    cluster.start(1);
    await cluster.ready();
    const log = await logOf(cluster);
    if (end.failure?.outcome === 'not_done') assert.is(log.length, client.answered);
    else assert.ok(log.length >= client.answered, 'what was under way may be there, in order');
    same(log, messages.slice(0, log.length));
  });
});

Append.run();
