/** The folder of `openLog` goes to a single node, and then grows into a cluster of three by the steps in docs/embedding.md. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine } from 'xstate';
import { connect, PermanentFailure } from '../../../client/node.ts';
import { workflows } from '../../../client/xstate.ts';
import { makeToken } from '../../../http/auth/tokenFile.ts';
import { openLog } from '../../../server/index.ts';
import { failureOf } from '../../client/outcomes.ts';
import { hearsAll, succeeds, urlsOf } from '../../support/operator.ts';
import { freePort, NodeProcess, withCluster } from '../../support/realCluster.ts';

const order = createMachine({
  initial: 'unpaid',
  states: { unpaid: { on: { pay: 'paid' } }, paid: { type: 'final' } },
  output: 'shipped',
});

async function fill(dir: string): Promise<void> {
  const log = await openLog({ dir, notice: () => {} });
  try {
    const mails = log.queue('mails');
    const worker = mails.work(({ value }) => value === 'good' || Promise.reject(new PermanentFailure('bad')));
    await (await mails.add('good', { id: 'done' })).result();
    await failureOf((await mails.add('bad', { id: 'dead' })).result());
    await worker.stop();
    await mails.add('good', { id: 'waiting' });
    await mails.add('good', { id: 'delayed', afterMs: 3_600_000 });
    await workflows(log, 'orders', order, { version: '1' }).start('17');
  } finally {
    await log.close();
  }
}

async function addAtSingleNode(dir: string): Promise<void> {
  const { token, line } = makeToken('web', ['write:jobs/mails/']);
  const port = await freePort();
  const single = new NodeProcess({ HOST: '127.0.0.1', PORT: `${port}`, DATA_DIR: dir, TOKENS: line });
  try {
    await using log = connect(`http://127.0.0.1:${port}`, { auth: token });
    await log.queue('mails').add('good', { id: 'single' });
    assert.is((await failureOf(log.queue('other').add(1))).code, 'RIGHT_MISSING');
  } finally {
    single.child.kill('SIGTERM');
    assert.is((await single.ended).code, 0);
  }
}

const Growing = suite('an embedded log');

Growing(
  'becomes a single node, and then a cluster of three with its jobs and workflows, which outlives the first folder',
  () =>
    withCluster({}, async (cluster) => {
      const log = connect(urlsOf(cluster.nodes), { notice: () => {} });
      try {
        const dir = cluster.node(1).dataDir;
        await fill(dir);
        await addAtSingleNode(dir);
        cluster.start();
        await cluster.ready(1);
        await hearsAll(cluster.node(1));
        await succeeds(cluster.nodes, ['voters', '1,2,3', '--yes']);
        await cluster.ready();
        await cluster.kill(1, 'SIGTERM');

        const mails = log.queue('mails');
        const counts = { delayed: 1, waiting: 2, running: 0, retrying: 0, parked: 0, done: 1, dead: 1, cancelled: 0 };
        assert.equal(await mails.counts(), counts);
        mails.work(() => 'in the cluster');
        assert.is(await mails.job('waiting').result(), 'in the cluster');
        const orders = workflows(log, 'orders', order, { version: '1' });
        orders.work();
        await orders.send('17', { type: 'pay' });
        assert.is(await orders.result('17'), 'shipped');

        const refusal = await failureOf(openLog({ dir }));
        assert.match(`${refusal.message} ${refusal.hint}`, /has peers.*connect\(\)/);

        await cluster.kill(2, 'SIGTERM');
        for (const id of [1, 2]) {
          const single = new NodeProcess({ PORT: `${await freePort()}`, DATA_DIR: cluster.node(id).dataDir });
          assert.is((await single.ended).code, 1);
          assert.match(single.stderr, `cannot run as a single node. Set NODE_ID=${id} and`);
          cluster.start(id);
        }
        await cluster.ready();
        assert.is(await mails.job('single').result(), 'in the cluster');
      } finally {
        await log.close();
      }
    }),
);

Growing.run();
