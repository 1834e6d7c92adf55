/** A follower gets SIGTERM under load, and later a second SIGTERM while it is draining. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { startLoad } from '../support/loadClient.ts';
import { longTimeouts, pause, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Stop = suite('SIGTERM of a follower');

Stop('stops it without pausing the other nodes, and its clients move to them', async () => {
  await withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(1), connections: 16 });
    const own = startLoad({ targets: cluster.targets, connections: 16, name: 'own' });
    await own.progress(200);
    assert.is((await cluster.kill(1, 'SIGTERM')).code, 0);
    await own.progress(200);
    cluster.start(1);
    await cluster.ready(1);
    const operations = [...(await load.stop()), ...(await own.stop())];
    assert.equal(Object.keys(load.counts), ['done']);
    // Every write got a definite answer. A refused one is safe to retry.
    for (const outcome of Object.keys(own.counts)) assert.match(outcome, /^(done$|not_done 503 )/);
    assert.equal(await cluster.faults(operations), []);
    assert.is((await cluster.leader()).id, 3);

    // No peer acknowledges this write, so the node would wait several seconds for it.
    for (const id of [2, 3]) cluster.pause(id);
    const node = cluster.node(1);
    const write = node.post('last').catch(({ code }: NodeJS.ErrnoException) => code);
    await untilTrue('the write arrives', async () => {
      const metrics = await node.call('/metrics', { headers: { accept: 'text/plain' } });
      return /\ndlog_http_open_connections 2\n/.test(`${metrics.body}`);
    });
    const ended = node.kill('SIGTERM');
    await pause(600);
    node.signal('SIGTERM');
    assert.equal(await ended, { code: 1, signal: null }, 'the second signal ends it');
    assert.is(await write, 'ECONNRESET');
  });
});

Stop.run();
