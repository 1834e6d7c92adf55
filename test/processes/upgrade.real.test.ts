/**
 * A cluster moves between releases while clients write and read at every node. From 0.8.0 on, an application runs too, with the
 * library of that release beside the current one. From 0.9.0 on, the release also leaves jobs in every state. In the soak, 0.12.0 also
 * leaves deleted jobs, which must be gone from every disk before the others finish.
 */

import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { newestFormat } from '../../actors/protocol/formats/logFormats.ts';
import { connect } from '../../client/node.ts';
import { run } from '../command/running.ts';
import { isDone } from '../history/facts.ts';
import { hearsAll, succeeds } from '../support/operator.ts';
import {
  printNote,
  productionDefaults,
  type RealCluster,
  type RealNode,
  until,
  untilTrue,
  withCluster,
} from '../support/realCluster.ts';
import { keptReleases, lastRelease, libraryOf } from '../support/releases.ts';
import { heavy, isSoak } from '../support/seeds.ts';
import { createGroup } from '../support/shopLoad.ts';
import {
  agreedFormat,
  allIsWell,
  type Clients,
  failedStart,
  hasStreams,
  newestFormatOf,
  refusesStreams,
  remembersStarts,
  showsAll,
  startClients,
} from '../support/upgrade.ts';
import { Application } from '../support/upgradeApplication.ts';
import { type Backlog, backlogOf } from '../support/upgradeBacklog.ts';
import { folderMib, leaveGarbage, shrinks } from '../support/upgradeGarbage.ts';
import { automaticUses, usesOfFormat9 } from '../support/usesOfFormat9.ts';
import { drain, ok } from '../support/wholeReads.ts';

const Upgrade = suite('a rolling upgrade');

/** The oldest release whose library has workflows. */
const firstWithWorkflows = '0.9.0';
const hasWorkflows = (release: string): boolean => (newestFormatOf[release] as number) >= 6;
const hasNewestFormat = (release: string): boolean => newestFormatOf[release] === newestFormat;
const hasQueues = (release: string): boolean => (newestFormatOf[release] as number) >= 7;
const hasJobState = (release: string): boolean => (newestFormatOf[release] as number) >= 8;

/** How often each library must do each kind of work in a mixture of releases. Only the soak dwells in each. */
const workPerMixture = isSoak ? 5 : 1;

/** This is more than lies between two checkpoints, so the old release writes some of those too. */
const garbageMib = 96;
const leavesGarbage = (release: string): boolean => isSoak && release === '0.12.0';

const urlOf = ({ port }: RealNode): string => `http://127.0.0.1:${port}`;
const upgrade = ({ nodes }: RealCluster) => run(nodes.map(urlOf), ['upgrade', '--yes']);

/** Asserts that neither the command nor the API enables streams while a voter runs an earlier release. */
async function refusesUpgrade(cluster: RealCluster): Promise<void> {
  await cluster.leads(3);
  // A voter that is down does not block an upgrade, so all must be connected first.
  for (const node of cluster.nodes.filter(({ release }) => release === undefined)) {
    await hearsAll(node);
    // A node may answer 503 while the leader changes.
    const { status, json } = await until(`${node.id} to refuse the upgrade`, async () => {
      const answer = await node.call('/cluster', { method: 'PATCH', body: '{"format":5}' });
      return answer.status === 503 ? undefined : answer;
    });
    assert.equal([status, json.code, json.outcome], [409, 'CLUSTER_REFUSED', 'not_done']);
  }
  const { code, err } = await upgrade(cluster);
  assert.is(code, 1, err);
  assert.match(err, /Restart nodes? .* with the new release/);
  await refusesStreams(cluster);
}

/** If the command fails, this reports what it has printed, and how each node sees the cluster. `withCluster` adds their logs. */
async function changeVoters(cluster: RealCluster, voters: string): Promise<void> {
  const { code, out, err } = await run([urlOf(cluster.node(3))], ['voters', voters, '--yes']);
  if (code === 0) return;
  const lines = [
    `voters ${voters} exited with ${code} at ${new Date().toISOString()}, at a load of ${loadavg()[0]}:`,
    out + err,
  ];
  for (const node of cluster.nodes)
    for (const path of ['/health', '/cluster'])
      lines.push(`${path} at ${node.id}: ${await node.call(path).then(({ body }) => body, String)}`);
  throw new Error(lines.join('\n'));
}

/** Changes the voters and changes them back, and trims the first ten messages. */
async function administer(cluster: RealCluster): Promise<void> {
  const leader = cluster.node(3);
  for (const voters of ['3', '1,2,3']) await changeVoters(cluster, voters);
  cluster.trimmed = (await ok(leader.call('/messages?limit=10', { headers: { Accept: 'application/x-ndjson' } }))).body;
  await succeeds([leader], ['trim', '11', '--yes']);
  await cluster.ready();
}

/** Appends to a stream at each node, reads all of it at each node, and consumes it in a group. */
async function servesStreams({ nodes }: RealCluster, name: string): Promise<void> {
  const logs = nodes.map((node) => connect(urlOf(node)));
  let expected = '-1';
  for (const [i, log] of logs.entries()) expected = await log.stream(`${name}/tea`).append([i], { expected });
  for (const log of logs) {
    const values: unknown[] = [];
    for await (const { value } of log.stream(`${name}/tea`).read()) values.push(value);
    assert.equal(values, [0, 1, 2]);
    await log.close();
  }
  const [first, second] = nodes as [RealNode, RealNode];
  await createGroup(first, name, { streams: `${name}/*` });
  assert.equal(
    (await drain(second, name)).map(({ value }) => value),
    [0, 1, 2],
  );
}

/** Upgrades the log format while node 1 is down. From then on, no node can go back to the release. */
async function upgradesFormat(
  cluster: RealCluster,
  clients: Clients,
  release: string,
  application: Application,
): Promise<void> {
  const [first, second, third] = cluster.nodes as [RealNode, RealNode, RealNode];
  const { breaks } = application;
  if (!hasStreams(release)) await refusesStreams(cluster);
  if (leavesGarbage(release))
    for (const { dataDir } of cluster.nodes) assert.ok(folderMib(dataDir) > garbageMib, 'compacted too early');
  assert.is(await cluster.violations(), 0);
  await first.kill();
  const { code, out, err } = await application.across(() => upgrade(cluster));
  assert.equal([code, out], [0, `The log has format ${newestFormat} now.\n`], err);
  if (hasStreams(release) && !hasWorkflows(release)) await application.startWorkflows(firstWithWorkflows);

  // Node 1 missed the upgrade. The release starts there, but the others do not let it take part.
  first.release = release;
  await breaks.start(first);
  const why = `agreed on format ${newestFormat}`;
  await untilTrue('1 to hear why', () => first.logLines().some(({ msg }) => msg.includes(why)));
  await clients.served(20, [second, third]);
  await first.kill();
  first.release = undefined;
  await breaks.start(first);
  await cluster.ready();
  // An old node has no route for events, so steps begin only now that none is left.
  if (hasJobState(release)) await application.startSteps(release);
  await clients.served(20);

  // The way back is closed as soon as the format is agreed, even before anything uses it.
  assert.is(await cluster.violations(2), 0);
  await second.kill('SIGTERM');
  await breaks.during(refusesFolder(second, release));
  await breaks.start(second);
  await cluster.ready();
  if (leavesGarbage(release)) await freesGarbage(cluster, application);
}

/** The release has the newest format already, so an upgrade changes nothing, and a node can still go back. */
async function keepsFormat(
  cluster: RealCluster,
  clients: Clients,
  release: string,
  application: Application,
): Promise<void> {
  const { code, err } = await application.across(() => upgrade(cluster));
  assert.is(code, 0, err);
  const first = cluster.node(1);
  assert.is(await cluster.violations(1), 0);
  await first.kill();
  first.release = release;
  await application.breaks.start(first);
  await cluster.ready();
  await clients.served(20);
}

async function leaveWork({ nodes }: RealCluster, release: string, backlog: Backlog | undefined): Promise<void> {
  await backlog?.create();
  if (!leavesGarbage(release)) return;
  const log = (await libraryOf(release)).connect(nodes.map(urlOf), { timeoutMs: 120_000 });
  await leaveGarbage(log, garbageMib).finally(() => log.close());
}

/** Waits until every disk has shrunk, and restarts each node, so that it has to read what it has compacted. */
async function freesGarbage(cluster: RealCluster, { breaks }: Application): Promise<void> {
  // Under load, compaction would wait for the next two checkpoints, which is 128 MiB of writes.
  await breaks.during(Promise.all(cluster.nodes.map(({ dataDir }) => shrinks(dataDir, garbageMib))));
  for (const node of cluster.nodes) {
    assert.is(await cluster.violations(node.id), 0);
    await node.kill();
    await breaks.start(node);
    await cluster.ready();
  }
}

async function refusesFolder(node: RealNode, release: string): Promise<void> {
  assert.match(await failedStart(node, release), /written by a newer version of this program/);
}

/** Adds the application to the plain clients: `served` waits for both, and `stop` checks what the application has written. */
async function addApplication(clients: Clients, application: Application, release: string): Promise<Clients> {
  await application.startOrders(release);
  if (hasWorkflows(release)) await application.startWorkflows(release);
  if (hasQueues(release)) await application.startJobs(release);
  if (hasJobState(release)) await application.startPlainJobs(release);
  const begunAt = performance.now();
  const served: Clients['served'] = async (count, running) => {
    await Promise.all([clients.served(count, running), application.served(isSoak ? 100 : 1, /orders/)]);
  };
  const stop: Clients['stop'] = async () => {
    const seconds = (performance.now() - begunAt) / 1000;
    const orders = application.orderCount;
    const events = await clients.stop();
    await application.finish();
    const messages = events.filter((event) => event.kind === 'append' && event.beganAt >= begunAt && isDone(event));
    const rate = (count: number): number => Math.round(count / seconds);
    printNote(
      `${rate(orders + messages.length)} writes a second for ${Math.round(seconds)} s: ${rate(orders)} orders and ` +
        `${rate(messages.length)} plain messages, besides the writes of workers and workflows. ${application.summary}`,
    );
    return events;
  };
  return { served, stop };
}

const withApplication = (
  release: string,
  use: (cluster: RealCluster, application: Application, backlog?: Backlog) => Promise<void>,
) =>
  withCluster({ release, env: leavesGarbage(release) ? productionDefaults : {} }, async (cluster) => {
    const application = new Application(cluster.nodes);
    const backlog = await backlogOf(release, cluster.nodes.map(urlOf));
    await use(cluster, application, backlog).finally(() => Promise.all([application.close(), backlog?.close()]));
  });

for (const release of isSoak ? keptReleases : [lastRelease]) {
  // Each pass restarts all nodes with a release, or with this build.
  const passes = [undefined, release, undefined];
  // All nodes start at first, in each pass, and after they have freed the garbage.
  const rounds = 1 + passes.length + (leavesGarbage(release) ? 1 : 0);
  Upgrade(
    `from ${release}, back to it, forward again and on to the newest format loses and duplicates nothing`,
    async () => {
      await withApplication(release, async (cluster, application, backlog) => {
        cluster.start();
        await cluster.ready();
        await cluster.leads(3);
        const { breaks } = application;
        let clients = startClients(cluster, breaks.mayGoOn);
        await clients.served(20);
        const backup = join(cluster.folder, 'messages.ndjson');
        await succeeds(cluster.nodes, ['backup', backup]);
        if (release !== '0.1.0') await administer(cluster);
        await breaks.during(leaveWork(cluster, release, backlog));
        // The starts that each node's incident history should have. 0.1.0 records none.
        const starts = new Map(cluster.ids.map((id) => [id, release === '0.1.0' ? 0 : 1]));
        for (const [pass, next] of passes.entries()) {
          // The soak runs the application through the rollback too. In CI it starts with the last pass, when all nodes are old.
          if (hasStreams(release) && pass === (isSoak ? 0 : passes.length - 1))
            clients = await addApplication(clients, application, release);
          for (const node of cluster.nodes) {
            assert.is(await cluster.violations(node.id), 0); // Check now: the counter resets on restart.
            assert.equal(await node.kill('SIGTERM'), { code: 0, signal: null });
            await clients.served(20);
            node.release = next;
            await breaks.start(node);
            await cluster.ready(node.id);
            if (next !== '0.1.0') starts.set(node.id, (starts.get(node.id) ?? 0) + 1);
            // On the way forward the leader is the last old voter. On the way back a follower is the first.
            const isNewMixture = pass < 2 && node.id < 3;
            await Promise.all([
              clients.served(20),
              application.served(workPerMixture),
              node.id === 2 && Promise.all(cluster.nodes.map(({ port }) => showsAll(port))),
              isNewMixture &&
                (hasStreams(release) ? servesStreams(cluster, `mixed-${pass}-${node.id}`) : refusesUpgrade(cluster)),
            ]);
            // A node works on its incident report only between other work, so a saturated one can take half a minute.
            await breaks.during(remembersStarts(cluster, starts));
          }
          await Promise.all([cluster.leads(3), backlog?.isUnchanged()]);
        }
        const first = cluster.node(1);
        assert.is(await agreedFormat(first), newestFormatOf[release]);
        if ((newestFormatOf[release] as number) < 9) assert.equal([...usesOfFormat9(first.dataDir)], []);
        const isUpgraded = !hasNewestFormat(release);
        await (isUpgraded ? upgradesFormat : keepsFormat)(cluster, clients, release, application);
        await Promise.all([
          servesStreams(cluster, 'chat'),
          clients.served(20),
          application.served(workPerMixture),
          backlog?.finish(),
        ]);
        // The clients have run since before the upgrade, so they must have noticed it by themselves.
        if (hasJobState(release)) await application.uses(automaticUses);
        await allIsWell(cluster, await clients.stop(), 3 * rounds + (isUpgraded ? 3 : 1));
        await succeeds(cluster.nodes, ['backup', backup]);
        assert.ok(
          readFileSync(backup).equals(Buffer.concat([cluster.trimmed, await first.messages()])),
          'the backup differs',
        );

        await first.kill();
        if (isUpgraded) await refusesFolder(first, release);
      });
    },
  );
}

for (const [who, old] of [
  ['all its nodes', [1, 2, 3]],
  ['one of its nodes', [1]],
] as const) {
  heavy(Upgrade)(`keeps the way back open for an empty cluster that started with 0.1.0 on ${who}`, async () => {
    await withCluster({}, async (cluster) => {
      const restartAs = async (release: string | undefined): Promise<void> => {
        for (const id of old) {
          await cluster.kill(id, 'SIGTERM');
          cluster.node(id).release = release;
          cluster.start(id);
          await cluster.ready(id);
        }
        await cluster.leads(3);
      };
      for (const id of old) cluster.node(id).release = '0.1.0';
      cluster.start();
      await cluster.ready();
      await cluster.leads(3);

      await restartAs(undefined);
      // A leader agrees on a format before it appends the first message.
      assert.is((await cluster.node(3).post('first')).status, 200);
      assert.is(await agreedFormat(cluster.node(3)), 1);

      await restartAs('0.1.0');
      assert.is((await cluster.node(1).post('second')).json.id, 2);
    });
  });
}

Upgrade.run();
