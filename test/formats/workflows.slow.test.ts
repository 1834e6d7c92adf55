/**
 * Instances that 0.9.0 has started. `6/workflows` is the data folder of a node that was killed while a worker ran orders in every kind
 * of state. The id of an instance names that state, and `runs.json` has the keys of the tasks that had begun.
 */
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { taskOf, workflows } from '../../client/xstate.ts';
import { all } from '../client/outcomes.ts';
import { withInProcessCluster } from '../support/inProcessCluster.ts';
import { urlsOf } from '../support/operator.ts';
import { isSoak } from '../support/seeds.ts';
import { folderOf, unpacked, unpackFolder } from './folders.ts';
import { deadlineMs, options, orderMachine } from './workflowsOfFormat6.ts';

const Released = suite('workflows of 0.9.0');

const folder = join(folderOf(6), 'workflows');
const saved: { savedAt: number; keys: Record<string, string> } = JSON.parse(`${unpacked(join(folder, 'runs.json'))}`);

const { now } = Date;
const setClock = (ms: number): void => {
  const offsetMs = saved.savedAt + ms - now();
  Date.now = () => now() + offsetMs;
};
Released.after.each(() => {
  Date.now = now;
});

for (const logs of isSoak ? [false, true] : [true])
  Released(
    `finish from any state, and their tasks keep their keys${logs ? ', even if the deploy adds an action' : ''}`,
    () =>
      withInProcessCluster({ nodes: 1 }, async (cluster) => {
        const node = cluster.node(1);
        setClock(0);
        unpackFolder(join(folder, '1'), node.dataDir);
        cluster.start();
        await cluster.ready();
        const log = connect(urlsOf([node]));
        const runs: string[] = [];
        const machine = orderMachine((task, id, args) => {
          const name = `${id} ${task}`;
          if (task !== 'log') runs.push(name);
          if (name in saved.keys && id !== 'failed') assert.is(taskOf(args).key, saved.keys[name]);
          if (task === 'log') assert.is.not(id, 'finished');
        }, logs);
        const orders = workflows(log, 'orders', machine, options);
        try {
          assert.equal(
            (await all(orders.list({ status: 'failed' }))).map(({ id }) => id),
            ['failed'],
          );
          assert.is(await orders.result('finished'), 'paid');
          await log.group('orders').resume();
          await log.group('orders').retry({ stream: 'orders/packing' });
          orders.work();
          await orders.retry('failed');
          await orders.send('unseen', { type: 'pay' });
          for (const id of ['unhandled', 'unseen', 'failed', 'charging', 'mailing', 'packing'])
            assert.is(await orders.result(id), 'paid', id);

          await node.kill();
          setClock(deadlineMs);
          node.start();
          assert.equal([await orders.result('delayed'), await orders.result('unpaid')], ['paid', 'expired']);
          const whole = ['unhandled', 'unseen', 'failed', 'charging', 'delayed'].flatMap((id) => [
            `${id} charge`,
            `${id} mail`,
            `${id} bill`,
          ]);
          const rest = [
            'mailing mail',
            'mailing bill',
            'packing mail',
            'packing bill',
            ...Array(100).fill('packing pack'),
          ];
          assert.equal(runs.sort(), [...whole, ...rest].sort());
        } finally {
          await log.close({ timeoutMs: 0 });
        }
      }),
  );

Released.run();
