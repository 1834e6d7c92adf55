/**
 * `node dist/test/formats/saveWorkflows.js` has saved `test/formats/6/workflows`: the data folder of a 0.9.0 node, which was killed while
 * a 0.9.0 worker ran orders in every kind of state. `runs.json` has the keys of the tasks that had begun.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { urlsOf } from '../support/operator.ts';
import { longTimeouts, pause, withCluster } from '../support/realCluster.ts';
import { libraryOf } from '../support/releases.ts';
import { folderOf, packFolder } from './folders.ts';
import { deadlineMs, options, orderMachine } from './workflowsOfFormat6.ts';

const folder = join(folderOf(6), 'workflows');
if (existsSync(folder)) throw new Error(`${folder} exists.`);
const { connect, RetryLater, taskOf, workflows } = await libraryOf('0.9.0');

await withCluster({ nodes: 1, release: '0.9.0', env: longTimeouts }, async (cluster) => {
  cluster.start();
  await cluster.ready();
  const log = connect(urlsOf(cluster.nodes));
  const keys: Record<string, string> = {};
  const machine = orderMachine((task, id, args) => {
    keys[`${id} ${task}`] = taskOf(args).key;
    if (id === 'failed') throw new Error('ECONNRESET');
    if (id === 'delayed') throw new RetryLater({ afterMs: 30 * 86_400_000 });
    return `${id} ${task}` === 'charging charge' || `${id} ${task}` === 'mailing mail'
      ? new Promise(() => {})
      : undefined;
  });
  const orders = workflows(log, 'orders', machine, options);
  orders.work({ leaseMs: 1_000 });
  for (const id of ['unpaid', 'unhandled', 'packing', 'finished', 'failed', 'delayed', 'charging', 'mailing'])
    await orders.start(id, id);
  for (const id of ['finished', 'failed', 'delayed', 'charging', 'mailing']) await orders.send(id, { type: 'pay' });
  await orders.send('packing', { type: 'pack' });
  await pause(3_000);

  // No worker sees these events.
  await log.group('orders').pause();
  await orders.send('unhandled', { type: 'pay' });
  await orders.start('unseen', 'unseen');
  await cluster.kill(1);
  packFolder(cluster.node(1).dataDir, join(folder, '1'));
  writeFileSync(join(folder, 'runs.json.gz'), gzipSync(JSON.stringify({ savedAt: Date.now(), deadlineMs, keys })));
  await log.close({ timeoutMs: 0 });
});
