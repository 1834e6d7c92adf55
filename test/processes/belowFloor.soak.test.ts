/** This build meets a cluster that a release without the floor format has founded (R40). */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { lastRelease, refusedRelease } from '../../tools/harness/releases.ts';
import { hearsAll, problemsAt, succeeds } from '../support/operator.ts';
import {
  longTimeouts,
  type RealCluster,
  type RealNode,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';
import { postJson } from '../support/shopLoad.ts';
import { agreedFormat, becomesReady, localValuesOf } from '../support/upgrade.ts';
import { ok, valuesOf } from '../support/wholeReads.ts';

const BelowFloor = suite('a cluster below the floor format');

/** The newest format that the refused release knows. */
const oldFormat = 9;

const append = (node: RealNode, value: string, query = '') =>
  postJson(node, `/v1/append${query}`, { appends: [{ stream: 'notes', values: [value] }] });

/** Every node of the cluster has stored the note `old`. */
const withOldCluster = (use: (cluster: RealCluster) => Promise<void>): Promise<void> =>
  withRunningCluster({ release: refusedRelease, env: longTimeouts }, async (cluster) => {
    await ok(append(cluster.node(3), 'old'));
    for (const node of cluster.nodes) await ok(node.call('/v1/stream/notes?consistency=linearizable'));
    await use(cluster);
  });

/** Without a release, the node runs this build. */
async function restart(node: RealNode, release?: string): Promise<void> {
  await node.kill('SIGTERM');
  node.release = release;
  node.start();
  await untilTrue(`${node.id} to listen`, async () => (await node.health()) !== undefined);
}

/** Waits until the node's health has a problem with all of these texts, and asserts that the node is not ready. */
async function isNotReady(node: RealNode, ...texts: readonly string[]): Promise<void> {
  const hasTexts = (problem: object): boolean => texts.every((text) => JSON.stringify(problem).includes(text));
  await untilTrue(`${node.id} to say ${texts.join(' and ')}`, async () => (await problemsAt(node)).some(hasTexts));
  assert.is((await node.call('/health/ready')).status, 503);
}

BelowFloor(
  `refuses a new node beside ${refusedRelease}, and holds its writes beside ${lastRelease} until upgrade`,
  () =>
    withOldCluster(async (cluster) => {
      const [first, , leader] = cluster.nodes as [RealNode, RealNode, RealNode];
      await restart(first);
      await isNotReady(first, 'OLD_RELEASE', lastRelease);
      assert.match((await first.logged('peer_refused')).msg, new RegExp(`${refusedRelease}.*${lastRelease}`));
      await ok(append(leader, 'meanwhile'));
      assert.is((await append(first, 'refused', '?timeout=300')).json.outcome, 'not_done');

      await restart(first, refusedRelease);
      await cluster.ready();
      await ok(append(first, 'back'));

      // This is the way forward that the refusal names.
      for (const node of cluster.nodes) {
        await restart(node, lastRelease);
        await cluster.ready();
      }
      await cluster.leads(3);
      await restart(first);
      await isNotReady(first, 'OLD_LOG_FORMAT', 'distributed-log upgrade');
      assert.equal(await localValuesOf(first, 'notes'), ['old', 'meanwhile', 'back']);
      const held = append(first, 'held', '?timeout=60000');
      assert.is((await append(first, 'expired', '?timeout=300')).json.outcome, 'not_done');
      await ok(append(leader, 'before the upgrade'));
      assert.is(await agreedFormat(leader), oldFormat);

      await hearsAll(leader);
      await succeeds(cluster.nodes, ['upgrade', '--yes']);
      await ok(held);
      await becomesReady(first);
      assert.is(await agreedFormat(first), floorFormat);
      assert.equal(await valuesOf(first, 'notes'), ['old', 'meanwhile', 'back', 'before the upgrade', 'held']);
    }),
);

BelowFloor('serves reads and a backup from a minority, which can go back, and is raised by a majority', () =>
  withOldCluster(async (cluster) => {
    const [first, second, third] = cluster.nodes as [RealNode, RealNode, RealNode];
    await Promise.all(cluster.nodes.map((node) => node.kill('SIGTERM')));
    await restart(third);
    const backup = join(cluster.folder, 'backup');
    await succeeds([third], ['backup', backup, '--stale']);
    assert.match(readFileSync(`${backup}.streams`, 'utf8'), '"stream":"notes"');
    assert.equal(await localValuesOf(third, 'notes'), ['old']);
    assert.is((await append(third, 'alone', '?timeout=300')).json.outcome, 'not_done');
    assert.is((await third.call('/health/ready')).status, 503);

    for (const node of [third, second]) await restart(node, refusedRelease);
    await cluster.ready();
    await ok(append(third, 'back'));
    assert.is(await agreedFormat(third), oldFormat);

    // Node 1 has missed that write.
    await second.kill('SIGTERM');
    for (const node of [third, first]) await restart(node);
    await cluster.ready();
    await ok(append(first, 'new'));
    assert.is(await agreedFormat(first), floorFormat);
    assert.equal(await valuesOf(first, 'notes'), ['old', 'back', 'new']);
  }),
);

BelowFloor.run();
