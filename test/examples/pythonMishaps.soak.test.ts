/** examples/python/distributed_log.py with forks, threads, timeouts, crashes and odd JSON. The scenarios are in mishaps.py. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { QueueCalls } from '../http/queues/queueCalls.ts';
import { needs } from '../support/needs.ts';
import { runPython } from '../support/python.ts';
import { longTimeouts, type RealCluster, until, withRunningCluster } from '../support/realCluster.ts';

const play = (cluster: RealCluster, scenario: string): Promise<unknown> =>
  runPython(['test/examples/mishaps.py', scenario], { DISTRIBUTED_LOG_URLS: cluster.node(1).url });

async function readDeepValue(cluster: RealCluster): Promise<void> {
  const queue = new QueueCalls(cluster.node(1), 'unreadable');
  const deep = `${'['.repeat(200_000)}${JSON.stringify('"]},:\\')}${']'.repeat(200_000)}`;
  await queue.add('answered');
  await queue.post('/complete', `{"receipt":"${(await queue.claim()).receipt}","result":${deep}}`);
  await queue.post('/jobs', `{"id":"deep","value":${deep}}`);
  await queue.add('plain');
  await play(cluster, 'unreadable');
}

/** With one try, the job outlives its first crash, but not its second. */
async function crashTwice(cluster: RealCluster): Promise<void> {
  const queue = new QueueCalls(cluster.node(1), 'crash');
  await queue.add('job');
  await play(cluster, 'crash');
  await play(cluster, 'crash');
  await until('the job to die', async () => (await queue.status('job')).state === 'dead' || undefined, 30_000, 100);
}

const Python = suite('examples/python in mishaps');
const withPython = needs('python3') ? Python : Python.skip;

withPython('loses no job, progress or order without saying so', () =>
  withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const scenarios = ['forks', 'timeouts', 'stuck', 'shutdown', 'threads', 'unstorable', 'exceptions', 'sleeps'];
    const endings = await Promise.allSettled([
      ...scenarios.map((scenario) => play(cluster, scenario)),
      readDeepValue(cluster),
      crashTwice(cluster),
    ]);
    assert.is(endings.map((ending) => (ending.status === 'rejected' ? `${ending.reason}\n` : '')).join(''), '');
  }),
);

Python.run();
