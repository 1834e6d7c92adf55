/** `npm start` and a single node as users run them: their output, signals and exit codes. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { prepareFolder } from '../../command/localCluster/folder.ts';
import { defaultOptions, planOf } from '../../command/localCluster/plan.ts';
import { aCluster, freePort, run, clusterScript as script } from '../support/clusterScript.ts';
import { call, until, untilTrue, withCluster } from '../support/realCluster.ts';
import { heavy } from '../support/seeds.ts';

const Cluster = suite('npm start');
const Node = suite('a node process');

const serveScript = join(import.meta.dirname, '../../scripts/serve.ts');

Cluster('starts, reports readiness, and stops on Ctrl-C with exit code 0', async () => {
  const { cluster, port, args, env } = await aCluster();
  await cluster.says(/ready in \d+\.\d+ s/);
  const { status } = await fetch(`http://127.0.0.1:${port + 2}/health`);
  assert.is(status, 200);

  const second = run(script, args, env);
  assert.is(await second.ends(), 1);
  assert.match(second.text(), `port ${port} (clients of node ${port}) is taken: node ${port} is already running there`);

  cluster.child.kill('SIGINT');
  cluster.child.kill('SIGINT'); // npm forwards the signal, so it arrives twice.
  assert.is(await cluster.ends(), 0);
  assert.match(cluster.text(), /stopped in \d+\.\d+ s/);
  const lines = readFileSync(join(env.LOG_DIR ?? '', `node_${port}.log`), 'utf8')
    .trim()
    .split('\n');
  const last = JSON.parse(lines.at(-1) ?? '') as Record<string, unknown>;
  assert.is(last.event, 'node_stopped');
  assert.is(last.node_id, port);
});

heavy(Cluster)('reports a node that exited, and prints a command that restarts it', async () => {
  const { cluster, port, env } = await aCluster('--chaos');
  await cluster.says(/ready in/);
  const victim = port + 1;
  await fetch(`http://127.0.0.1:${victim}/kill`, { method: 'POST' }).catch(() => undefined);
  await cluster.says(new RegExp(`${victim} ended.*: killed by SIGKILL`));
  const [, command = ''] = await cluster.says(/bring it back, in another terminal: {2}npm start -- (.*?) {2}/);
  assert.ok(command.endsWith(`--only ${victim}`), command);

  const back = run(script, command.split(' '), env);
  await back.says(/ready in/);
  await cluster.says(new RegExp(`${victim} is back`));

  back.child.kill('SIGTERM');
  assert.is(await back.ends(), 0);
  cluster.child.kill('SIGTERM');
  assert.is(await cluster.ends(), 0);
});

heavy(Cluster)('explains what a node started alone is waiting for, and which commands help', async () => {
  const port = await freePort();
  const folder = mkdtempSync(join(tmpdir(), 'cluster-'));
  const args = ['--port', `${port}`, '--data', join(folder, 'data')];
  const env = { LOG_DIR: join(folder, 'logs') };
  // The data directories exist, but the nodes have never met.
  prepareFolder(planOf({ ...defaultOptions, firstPort: port, dataDir: join(folder, 'data') }, ''), defaultOptions);
  const alone = run(script, [...args, '--only', `${port + 1}`], env);
  await alone.says(new RegExp(`${port + 1} is waiting for the others: .* and ${port}, ${port + 2} are not running`));
  // While the node is still loading its log, it does not know yet that it belongs to no cluster.
  const health = await until('a hint', async () => {
    const { json } = await call(port + 1, '/health');
    return json.hint === undefined ? undefined : json;
  });
  assert.is(health.reason, 'no_leader');
  assert.match(String(health.hint), `once all of ${port}, ${port + 1}, ${port + 2} are connected`);
  const [, commands = ''] = await alone.says(/start them, in another terminal: {2}(.*)\n/);
  await alone.says(/or stop this one and start all: {2}npm start -- --port \d+ --data \S+\n/);

  const others = commands.split('    ').map((command) => run(script, command.split(' ').slice(3), env));
  for (const told of [alone, ...others]) await told.says(/ready in/);
  for (const told of [alone, ...others]) {
    told.child.kill('SIGTERM');
    assert.is(await told.ends(), 0);
  }
});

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

Node('reports all errors in its configuration', async () => {
  const node = run(serveScript, [], { NODE_ID: '8001', PORT: 'x', PEERS: '8001@10.0.0.1:9001', SUSPECT_MS: '20' });
  assert.is(await node.ends(), 2);
  assert.match(node.text(), /PORT: x; accepted: integer 1\.\.65535/);
  assert.match(node.text(), /CLUSTER_SECRET: \(not set\)/);
  assert.match(node.text(), /SUSPECT_MS: 20; accepted: at least 3/);
  assert.match(node.text(), '"event":"config_refused"');
});

Node('says which port is taken when it cannot start', async () => {
  const port = await freePort();
  const folder = mkdtempSync(join(tmpdir(), 'node-'));
  const holder = createServer();
  await new Promise<void>((resolve) => holder.listen(port, '127.0.0.1', resolve));
  const node = run(serveScript, [], {
    NODE_ID: `${port}`,
    PEERS: `${port}@127.0.0.1:${port + 1000}`,
    DATA_DIR: join(folder, 'data'),
    LOG_DIR: join(folder, 'logs'),
  });
  assert.is(await node.ends(), 1);
  holder.close();
  assert.match(node.text(), `port ${port} on 127.0.0.1 is taken`);
  assert.match(node.text(), '"event":"client_port_refused"');
});

Node('warns in its log about a port that fetch refuses', () =>
  withCluster({ nodes: 1, env: { PORT: '10080' } }, async (cluster) => {
    cluster.start();
    assert.match((await cluster.node(1).logged('port_blocked')).msg, 'refuse port 10080');
  }),
);

Node('says at startup that its limit on open files is too low', () =>
  withCluster({ under: () => ['sh', '-c', 'ulimit -n 150; exec "$0" "$@"'] }, async (cluster) => {
    cluster.start(1);
    const { process } = cluster.node(1);
    assert.is((await process?.ended)?.code, 1);
    const advice = 'this process may open only 150 files, but needs at least 176: raise its limit (ulimit -n)';
    assert.match(process?.stderr ?? '', advice);
  }),
);

Cluster.run();
Node.run();
