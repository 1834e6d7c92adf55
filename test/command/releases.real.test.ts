/** The command against nodes of the last release, of a release that is too old, and against new nodes below the floor format. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { libraryOf } from '../../tools/harness/releases.ts';
import { urlsOf } from '../support/operator.ts';
import { type RealCluster, type RealNode, until, withCluster } from '../support/realCluster.ts';
import { heavy } from '../support/seeds.ts';
import { addJobs, finishes, hasStates, unfinished } from './backup/queuesWorld.ts';
import { type Ran, run } from './running.ts';
import { asUser } from './user.ts';

const released = await libraryOf('0.13.0');

async function exits(code: number, nodes: readonly RealNode[], ...words: readonly string[]): Promise<Ran> {
  const ran = await run(urlsOf(nodes), words);
  assert.is(ran.code, code, `${words.join(' ')}: ${ran.err}`);
  return ran;
}

/** Runs `use` with nodes of 0.12.0, whose log of format 9 has a plain message and jobs in every state. */
const withFormat9 = (nodes: number, use: (cluster: RealCluster, file: string) => Promise<void>): Promise<void> =>
  withCluster({ nodes, release: '0.12.0' }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    const log = released.connect(urlsOf(cluster.nodes), { notice: () => {} });
    try {
      await log.append('plain');
      await addJobs(log, released);
    } finally {
      await log.close();
    }
    await use(cluster, join(cluster.folder, 'backup'));
  });

/** Stops all nodes, and starts those that are given. `undefined` stands for the current build. */
async function restart(cluster: RealCluster, releases: readonly (string | undefined)[]): Promise<void> {
  await Promise.all(cluster.nodes.filter(({ running }) => running).map((node) => node.kill('SIGTERM')));
  for (const [i, release] of releases.entries()) {
    cluster.node(i + 1).release = release;
    cluster.start(i + 1);
  }
}

const readinessOf = async (node: RealNode): Promise<string> => {
  const answer = await fetch(`${urlsOf([node])[0]}/health/ready`);
  const { status, reason = status } = (await answer.json()) as { status: string; reason?: string };
  return reason;
};

const reported = (node: RealNode, code: string): Promise<string> =>
  until(code, async () => {
    const troubles = (await node.health())?.json.troubles as { code: string; hint: string }[] | undefined;
    return troubles?.find((problem) => problem.code === code)?.hint;
  });

/** The second restore finds that the leader has deleted the backup's group `q.dead`. */
const restoresWhole = (file: string): Promise<void> =>
  asUser(async (user) => {
    for (let runs = 0; runs < 2; runs++) await user.succeeds(['restore', file]);
    assert.is((await user.succeeds('read')).out, 'plain\n');
    assert.not.match((await user.succeeds('groups')).out, 'q.dead');
    await hasStates(user);
    await finishes(user, unfinished);
  })();

const Releases = suite('the command and other releases');

Releases('refuses nodes from before 0.13.0, names the way forward, and writes no backup', () =>
  withFormat9(1, async ({ nodes }, file) => {
    const lines = [['status'], ['upgrade', '--yes'], ['backup', file], ['backup', file, '--stale'], ['restore', '-']];
    for (const words of [...lines, ['jobs', 'q', 'video', '--steps']]) {
      const { err } = await exits(1, nodes, ...words);
      assert.match(err, /older than release 0\.13\.0.*backup.*one by one with 0\.13\.0.* upgrade.*Stop all nodes/s);
    }
    assert.not(existsSync(file));
  }),
);

heavy(Releases)('saves and upgrades nodes of 0.13.0 in an older format, and restores only after that', () =>
  withFormat9(1, async (cluster, file) => {
    const { nodes } = cluster;
    await restart(cluster, ['0.13.0']);
    await cluster.ready();
    assert.match((await exits(0, nodes, 'status')).err, /support log format 10.* upgrade$/m);
    await exits(0, nodes, 'backup', file);
    assert.match(readFileSync(`${file}.streams`, 'utf8'), '"group":"q.dead"');
    assert.match((await exits(1, nodes, 'restore', file)).err, /^Nothing was changed: .*format 9.* upgrade\n$/);
    assert.is((await exits(0, nodes, 'upgrade', '--yes')).out, 'The log has format 10 now.\n');
    await restoresWhole(file);

    await withCluster({ nodes: 1, release: '0.13.0' }, async (empty) => {
      empty.start();
      await empty.ready();
      await exits(0, empty.nodes, 'restore', file);
    });
  }),
);

heavy(Releases)('a new node under a leader of 0.13.0 is not ready until the upgrade, and says so', () =>
  withFormat9(3, async (cluster, file) => {
    const { nodes } = cluster;
    await restart(cluster, ['0.13.0', '0.13.0', '0.13.0']);
    await cluster.leads(3);
    const fresh = cluster.node(1);
    await fresh.kill('SIGTERM');
    fresh.release = undefined;
    fresh.start();
    assert.match(await reported(fresh, 'OLD_LOG_FORMAT'), /format 9.*distributed-log upgrade$/);
    assert.is(await readinessOf(fresh), 'old_format');
    const { err } = await exits(0, nodes, 'status');
    assert.equal(
      err.match(/^.*log upgrade$/gm)?.map((line) => line.split(' The')[0]),
      ['OLD_LOG_FORMAT: [node 1]'],
    );

    const held = await run(urlsOf([fresh]), ['group', 'g', '--streams', 's', '--timeout', '1']);
    assert.match(`${held.code} ${held.err}`, /^[14] .*OLD_LOG_FORMAT: .*log upgrade/s);
    await exits(0, [fresh], 'backup', file);
    await exits(0, [fresh], 'upgrade', '--yes');
    await until('the new node to be ready', async () => (await readinessOf(fresh)) === 'ready' || undefined);
    assert.not.match((await exits(0, nodes, 'status')).err, 'upgrade');
    await restoresWhole(file);
  }),
);

heavy(Releases)('a new node among older ones says why it refuses them, and backup saves it without a majority', () =>
  withFormat9(3, async (cluster, file) => {
    const alone = cluster.node(1);
    await restart(cluster, [undefined, '0.12.0', '0.12.0']);
    assert.match(await reported(alone, 'OLD_RELEASE'), /too old.*0\.13\.0.*stop all nodes/);
    assert.match((await exits(3, [alone], 'status')).err, /OLD_RELEASE/);
    assert.is(await readinessOf(alone), 'no_leader');

    await restart(cluster, [undefined]);
    await reported(alone, 'NO_MAJORITY');
    assert.not.match((await exits(3, [alone], 'status')).err, 'upgrade');
    await exits(0, [alone], 'backup', file, '--stale');
    await restoresWhole(file);
  }),
);

heavy(Releases)('backup saves what a damaged log below the floor still has, and says that the rest is missing', () =>
  withFormat9(1, async (cluster, file) => {
    const node = cluster.node(1);
    await node.kill('SIGTERM');
    const segment = join(node.dataDir, readdirSync(node.dataDir).find((name) => name.startsWith('segment-')) ?? '');
    const bytes = readFileSync(segment);
    bytes.write('X', bytes.indexOf('delayed-in-line'));
    writeFileSync(segment, bytes);
    await restart(cluster, [undefined]);
    await reported(node, 'DAMAGED');
    assert.not.match((await exits(3, [node], 'status')).err, 'upgrade');
    assert.match((await exits(3, [node], 'backup', file, '--timeout', '1')).err, 'backup --stale');
    const { err } = await exits(0, [node], 'backup', file, '--stale');
    assert.match(err, /messages after id 1 may be missing.*Writes to streams after the offset \w+ may be missing/s);
    assert.match(readFileSync(`${file}.streams`, 'utf8'), '"stream":"jobs/q/video"');
  }),
);

Releases.run();
