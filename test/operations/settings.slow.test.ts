/** Environment variables that differ between the nodes of a cluster. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withInProcessCluster } from '../support/inProcessCluster.ts';
import { type RealNode, until } from '../support/realCluster.ts';

const Secret = suite('a wrong secret');

const secrets = ['never-in-any-log-line-1', 'never-in-any-log-line-2'] as const;

/** Waits until /health names a peer with a different secret, and returns what it says. */
const strangersOf = (node: RealNode): Promise<readonly unknown[]> =>
  until(`${node.id} to name who has another secret`, async () => {
    const answer = await node.health();
    const { reason, wrong_secret, hint } = answer?.json ?? {};
    return wrong_secret ? [answer?.status, reason, wrong_secret, typeof hint] : undefined;
  });

Secret("is reported in the listener's log, and by /health on both sides", async () => {
  const envOf = (id: number): NodeJS.ProcessEnv => ({ CLUSTER_SECRET: secrets[id === 1 ? 1 : 0] });
  await withInProcessCluster({ envOf }, async (cluster) => {
    for (const node of cluster.nodes) node.start();
    const odd = cluster.node(1);
    const { msg, address, claimed } = await odd.logged('greeting_refused');
    assert.match(msg, /^refused a connection from a peer claiming to be node [23] at .*: wrong cluster secret$/);
    assert.ok([2, 3].includes(Number(claimed)) && address !== undefined);
    // The other two cannot form a cluster without it.
    for (const id of [2, 3]) assert.equal(await strangersOf(cluster.node(id)), [503, 'no_leader', [1], 'string']);
    const told = (): unknown[] => odd.logLines().filter(({ event }) => event === 'greeting_refused');
    await until('both to have called', () => told().length >= 2 || undefined);
    assert.equal(await strangersOf(odd), [503, 'no_leader', [2, 3], 'string']);
    assert.is(told().length, 2, 'once of each, however often they call');
    for (const node of cluster.nodes) {
      const text = readFileSync(node.logFile, 'utf8');
      for (const secret of secrets) assert.not.match(text, secret);
    }
  });
});

const Priority = suite('NODE_PRIORITY');

Priority('decides which node leads, and appears in the metrics', async () => {
  const priorities = ['10', '5', '0'];
  await withInProcessCluster({ envOf: (id) => ({ NODE_PRIORITY: priorities[id - 1] }) }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(1);
    for (const node of cluster.nodes) {
      const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
      assert.match(String(body), `\ndlog_priority ${priorities[node.id - 1]}\n`);
    }
  });
});

for (const each of [Secret, Priority]) each.run();
