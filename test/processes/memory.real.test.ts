/** Clusters that keep their log in memory only. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { newestFormat } from '../../actors/protocol/membership/configuration.ts';
import { startLoad } from '../support/loadClient.ts';
import { untilTrue, withCluster, withRunningCluster } from '../support/realCluster.ts';

const Memory = suite('an in-memory log');

Memory('is copied from the other nodes after a restart', async () => {
  await withRunningCluster({ env: { MEMORY: '1' } }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 8, thinkMs: 0 });
    await load.progress(500);
    for (const id of [1, 3]) {
      await cluster.kill(id);
      await cluster.leader();
      await load.progress(200);
      cluster.start(id);
      await cluster.ready(id);
    }
    await load.progress(200);
    const operations = await load.stop();
    assert.equal(await cluster.faults(operations), []);
    assert.is(await cluster.violations(), 0);
  });
});

Memory('that a majority has lost does not start over: no write is acknowledged on an empty log', async () => {
  await withCluster({ env: { MEMORY: '1' } }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    assert.is((await cluster.node(1).post('kept by one')).json.id, 1);
    await untilTrue('all to have it', async () => {
      const answers = await Promise.all(cluster.nodes.map((node) => node.call('/messages/1')));
      return answers.every(({ status }) => status === 200);
    });
    await Promise.all([cluster.kill(2), cluster.kill(3)]);
    cluster.start(2, 3);
    for (const id of [2, 3]) {
      await untilTrue(`${id} to answer`, async () => (await cluster.node(id).health()) !== undefined);
      const { status, json } = await cluster.node(id).post('first again?', { timeoutMs: 2_000 });
      if (status === 200) assert.is(json.id, 2, 'only behind what was there');
      else assert.is(status, 503);
    }
  });
});

Memory('that all nodes have lost starts again in the format that it had', async () => {
  await withRunningCluster({ env: { MEMORY: '1' } }, async (cluster) => {
    const allUseNewestFormat = (): Promise<void> =>
      untilTrue('the newest format', async () => {
        const answers = await Promise.all(cluster.nodes.map((node) => node.call('/cluster')));
        return answers.every(({ json }) => (json.format as { agreed: number }).agreed === newestFormat);
      });
    await allUseNewestFormat();
    assert.is((await cluster.node(1).post('lost')).status, 200);
    await Promise.all(cluster.ids.map((id) => cluster.kill(id)));
    cluster.start();
    await cluster.ready();
    await allUseNewestFormat();
  });
});

Memory.run();
