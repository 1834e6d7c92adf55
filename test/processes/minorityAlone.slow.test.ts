/** One node of three is left. It serves committed messages, refuses writes, and recovers by itself. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { refusesAndReads, unhealthy, written } from '../support/minority.ts';
import { untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Minority = suite('a minority');

Minority('left after two nodes were killed refuses writes, serves reads, and recovers when they return', async () => {
  await withRunningCluster({}, async (cluster) => {
    const messages = await written(cluster);
    await Promise.all([cluster.kill(2), cluster.kill(3)]);
    const alone = cluster.node(1);
    await unhealthy(alone);
    assert.is((await alone.health())?.json.reason, 'no_leader');
    await refusesAndReads(alone, messages);

    // A follower that restarts alone still serves its messages, because it saves its commit index on shutdown.
    assert.is((await alone.kill('SIGTERM')).code, 0);
    alone.start();
    await untilTrue(
      'it to serve',
      async () => (await alone.call('/health/live').catch(() => undefined))?.status === 200,
    );
    await refusesAndReads(alone, messages);

    cluster.start(2, 3);
    await cluster.ready();
    assert.is((await alone.post('heard again')).status, 200);
  });
});

Minority.run();
