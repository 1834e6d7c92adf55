/**
 * A cluster moves from the last release to this build, partly back, and forward again, while clients write and read at every node. An
 * application runs too, with the library of that release beside the current one. The release also leaves jobs and steps in every
 * state, which go on after `upgrade` has enabled the new log format.
 */

import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { floorFormat, newestFormat } from '../../protocol/formats/logFormats.ts';
import { lastRelease, libraryOf } from '../../tools/harness/releases.ts';
import { run } from '../command/running.ts';
import { isDone } from '../history/facts.ts';
import { succeeds, urlsOf } from '../support/operator.ts';
import { printNote, type RealCluster, type RealNode, withCluster } from '../support/realCluster.ts';
import { createGroup } from '../support/shopLoad.ts';
import { agreedFormat, allIsWell, type Clients, remembersStarts, showsAll, startClients } from '../support/upgrade.ts';
import { Application } from '../support/upgradeApplication.ts';
import { Backlog } from '../support/upgradeBacklog.ts';
import { drain, ok } from '../support/wholeReads.ts';

const Upgrade = suite('a rolling upgrade');

/** How often each library must do each kind of work in a mixture of releases. */
const workPerMixture = 5;

/** Each stage restarts these nodes in turn, with a release or with this build. Node 3 leads whenever it is up. */
const stages = [
  { ids: [1, 2, 3], release: undefined },
  { ids: [1, 2, 3], release: lastRelease },
  { ids: [1, 2, 3], release: undefined },
];

const urlOf = ({ port }: RealNode): string => `http://127.0.0.1:${port}`;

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

/** Adds the application to the plain clients: `served` waits for both, and `stop` checks what the application has written. */
async function addApplication(clients: Clients, application: Application): Promise<Clients> {
  await application.start();
  const begunAt = performance.now();
  const served: Clients['served'] = async (count, running) => {
    await Promise.all([clients.served(count, running), application.served(100, /orders/)]);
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

const withApplication = (use: (cluster: RealCluster, application: Application, backlog: Backlog) => Promise<void>) =>
  withCluster({ release: lastRelease }, async (cluster) => {
    const application = new Application(cluster.nodes);
    const backlog = new Backlog(await libraryOf(lastRelease), urlsOf(cluster.nodes));
    await use(cluster, application, backlog).finally(() => Promise.all([application.close(), backlog.close()]));
  });

Upgrade(`from ${lastRelease}, back to it and forward again loses and duplicates nothing`, () =>
  withApplication(async (cluster, application, backlog) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    const { breaks } = application;
    const plainClients = startClients(cluster, breaks.mayGoOn);
    await plainClients.served(20);
    const backup = join(cluster.folder, 'messages.ndjson');
    await succeeds(cluster.nodes, ['backup', backup]);
    await administer(cluster);
    await breaks.during(backlog.create());
    const clients = await addApplication(plainClients, application);
    // The starts that each node's incident history should have.
    const starts = new Map(cluster.ids.map((id) => [id, 1]));

    const restart = async (node: RealNode, release: string | undefined): Promise<void> => {
      assert.is(await cluster.violations(node.id), 0); // Check now: the counter resets on restart.
      assert.equal(await node.kill('SIGTERM'), { code: 0, signal: null });
      await clients.served(20);
      node.release = release;
      await breaks.start(node);
      await cluster.ready(node.id);
      starts.set(node.id, (starts.get(node.id) ?? 0) + 1);
    };

    for (const [stage, { ids, release }] of stages.entries()) {
      for (const id of ids) {
        const restartNode = (): Promise<void> => restart(cluster.node(id), release);
        const replacesOldLeader = stage === 0 && id === 3;
        await (replacesOldLeader ? application.across(restartNode) : restartNode());
        await Promise.all([
          clients.served(20),
          application.served(workPerMixture),
          servesStreams(cluster, `mixed-${stage}-${id}`),
          id === 1 && Promise.all(cluster.nodes.map(({ port }) => showsAll(port))),
        ]);
        // A node works on its incident report only between other work, so a saturated one can take half a minute.
        await breaks.during(remembersStarts(cluster, starts));
      }
      await Promise.all([cluster.leads(3), backlog.isUnchanged()]);
    }

    assert.is(await agreedFormat(cluster.node(3)), floorFormat);
    await succeeds(cluster.nodes, ['upgrade', '--yes']);
    assert.is(await agreedFormat(cluster.node(3)), newestFormat);
    await Promise.all([clients.served(20), application.served(workPerMixture), backlog.finish()]);
    const startCount = [...starts.values()].reduce((sum, count) => sum + count);
    await allIsWell(cluster, await clients.stop(), startCount);
    await succeeds(cluster.nodes, ['backup', backup]);
    const whole = Buffer.concat([cluster.trimmed, await cluster.node(1).messages()]);
    assert.ok(readFileSync(backup).equals(whole), 'the backup differs');
  }),
);

Upgrade.run();
