import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withTestCluster } from '../support/testCluster.ts';
import { blockEventLoop, pause, untilTrue } from '../support/waiting.ts';

const Cluster = suite('a test cluster');

const post = async (url: string, text: string): Promise<number> =>
  (await fetch(`${url}/?message=${text}&timeout=200`, { method: 'POST' })).status;
const contents = async (url: string): Promise<string[]> =>
  ((await (await fetch(`${url}/messages`)).json()) as { content: string }[]).map(({ content }) => content);

Cluster('elects another leader after a kill, and keeps the disks across restarts', () =>
  withTestCluster({}, async (cluster) => {
    assert.is(await post(cluster.node(1).url, 'a'), 200);
    await cluster.node(3).kill();
    await cluster.settle();
    assert.is(cluster.leader.id, 2);
    assert.is(await post(cluster.node(1).url, 'b'), 200);
    await cluster.node(2).stop();
    await cluster.node(1).kill();
    for (const node of cluster.nodes) await node.start();
    await cluster.settle();
    for (const url of cluster.urls) assert.equal(await contents(url), ['a', 'b']);
  }),
);

Cluster('refuses writes at a node that is cut off, until it is healed', () =>
  withTestCluster({}, async (cluster) => {
    cluster.cut(3);
    await cluster.settle([cluster.node(1), cluster.node(2)]);
    assert.is(await post(cluster.node(3).url, 'a'), 503);
    cluster.heal();
    await cluster.settle();
    assert.is(await post(cluster.node(3).url, 'b'), 200);
  }),
);

Cluster('lets a time to live run out when its clock is advanced', () =>
  withTestCluster({ nodes: 1 }, async (cluster) => {
    const url = `${cluster.node(1).url}/v1/stream/brief`;
    assert.is((await fetch(url, { method: 'PUT', headers: { 'Stream-TTL': '600' } })).status, 201);
    await cluster.advance(500_000);
    assert.is((await fetch(url, { method: 'HEAD' })).status, 200);
    await cluster.advance(500_000);
    assert.is((await fetch(url, { method: 'HEAD' })).status, 404);
  }),
);

Cluster('holds no election when the process stalls', () =>
  withTestCluster({}, async (cluster) => {
    const epochs = () => cluster.nodes.map(({ parts }) => parts.facade.status().epoch);
    const before = epochs();
    blockEventLoop(400);
    await pause(10);
    await cluster.advance(1_000);
    assert.equal(epochs(), before);
  }),
);

Cluster('settles although its log never stands still', () =>
  withTestCluster({}, async (cluster) => {
    let isWriting = true;
    const write = (): void => {
      if (!isWriting) return;
      void cluster.leader.parts.facade.append({ contents: [Buffer.from('a')], timeoutMs: 1_000 });
      setImmediate(write);
    };
    write();
    await cluster.settle().finally(() => (isWriting = false));
    assert.ok(cluster.node(1).parts.facade.status().lastId > 0);
  }),
);

Cluster('leaves no timer that keeps the process alive when a node is killed during a claim', async () => {
  const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;
  const before = timers();
  await withTestCluster({}, async ({ leader }) => {
    const call = (method: string, path: string, body: string) =>
      fetch(`${leader.url}/v1/${path}`, { method, body, headers: { 'Content-Type': 'application/json' } });
    await call('PUT', 'stream/jobs/1', '[1]');
    await call('PUT', 'groups/g', '{"streams":"jobs/*"}');
    // The node dies after it has granted the lease, while it reads the messages.
    Object.assign(leader.parts.facade.streams, { readMany: () => new Promise(() => leader.kill()) });
    assert.is(await call('POST', 'groups/g/claim?timeout=30000', '{"worker":"w"}').catch(() => 'killed'), 'killed');
  });
  await untilTrue('the timers to end', () => timers() <= before);
});

Cluster.run();
