import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { aCluster } from '../support/clusterScript.ts';
import { untilTrue } from '../support/waiting.ts';

const Cluster = suite('cluster process shutdown');

Cluster('stops its nodes gracefully even while they are starting', async () => {
  const { cluster, port } = await aCluster();
  await cluster.says(new RegExp(`  ${port + 2}  http`));
  cluster.child.kill('SIGTERM');
  assert.is(await cluster.ends(), 0, cluster.text());
});

/** A zombie process counts as ended too. */
const hasEnded = (pid: string): boolean =>
  /^(?:Z|$)/.test(spawnSync('ps', ['-o', 'stat=', '-p', pid], { encoding: 'utf8' }).stdout.trim());

Cluster('takes its nodes along when it is killed', async () => {
  const { cluster } = await aCluster();
  await cluster.says(/ready in/);
  cluster.child.kill('SIGKILL');
  await cluster.ends();
  const pids = [...cluster.text().matchAll(/ pid (\d+) /g)].map(([, pid = '']) => pid);
  assert.is(pids.length, 3);
  // A node's ports close some time before its process exits.
  for (const pid of pids) await untilTrue(`process ${pid} to end`, () => hasEnded(pid));
});

Cluster.run();
