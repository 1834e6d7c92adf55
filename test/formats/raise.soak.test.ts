/**
 * Real nodes raise a saved folder to the floor format on a bad day (R40). The simulator tries crashes at every point, and
 * test/processes/belowFloor.soak.test.ts has the clusters that run an earlier release.
 */
import { mkdtempSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { refusedRelease } from '../../tools/harness/releases.ts';
import { run } from '../command/running.ts';
import { allowed } from '../support/needs.ts';
import { healthSays, succeeds, urlsOf } from '../support/operator.ts';
import { printNote, type RealCluster, type RealNode, untilTrue, withCluster } from '../support/realCluster.ts';
import { batchesIn } from '../support/storedLog.ts';
import { agreedFormat, becomesReady, localValuesOf } from '../support/upgrade.ts';
import { ok } from '../support/wholeReads.ts';
import { reasonAgainstDisks, withDisks } from '../torture/root/disks.ts';
import { damage, rescue } from './damage.ts';
import { folderOf, unpacked, unpackFolder } from './folders.ts';
import { clockSettingAfter, readRecording, withSavedArchive } from './opening.ts';
import { parts } from './recording.ts';

const Raise = suite('the raise of an old log');
const OnDisks = allowed(reasonAgainstDisks()) ? Raise : Raise.skip;

/** The format of the newest configuration in a node's files, whether or not it is committed. */
const storedFormatOf = ({ dataDir }: RealNode): number =>
  [...batchesIn(dataDir)].findLast(({ configuration }) => configuration)?.configuration?.format ?? 1;

/** Reads the node's log only after it has changed, because that holds up the cables in this process. */
function watchForRaise(node: RealNode): () => boolean {
  const newestSegment = join(node.dataDir, segmentName(2));
  let seenMs = statSync(newestSegment).mtimeMs;
  return () => {
    const { mtimeMs } = statSync(newestSegment);
    if (mtimeMs === seenMs) return false;
    seenMs = mtimeMs;
    return storedFormatOf(node) > 1;
  };
}

Raise('goes on after kill -9 of all nodes, as soon as one of them has begun to store it', () =>
  withCluster({ nodes: 5, cables: true }, async (cluster) => {
    const ids = [1, 4, 5];
    const nodes = ids.map((id) => cluster.node(id));
    for (const { id, dataDir } of nodes) unpackFolder(join(folderOf(1), `${id}`), dataDir);
    // Format 1 needs two entries, and the delay leaves time for a crash between them.
    for (const cable of cluster.cables) cable.impose({ delayMs: 50 });
    cluster.start(...ids);
    const looks = nodes.map(watchForRaise);
    await untilTrue('the raise to begin', () => looks.some((hasBegun) => hasBegun()), 60_000);
    await Promise.all(nodes.map((node) => node.kill()));
    printNote(`the nodes have stored the formats ${nodes.map(storedFormatOf).join(', ')}`);

    cluster.heal();
    cluster.start(...ids);
    await cluster.ready(...ids);
    const whole = unpacked(join(folderOf(1), 'messages.ndjson'));
    for (const node of nodes) {
      await becomesReady(node);
      assert.ok((await node.messages()).equals(whole), `node ${node.id} shows other messages`);
      assert.is(await agreedFormat(node), floorFormat);
    }
    await ok(cluster.node(1).post('after the crash'));
  }),
);

const version = 9;
const recording = readRecording(version);
const oneNode = { nodes: 1, env: clockSettingAfter(recording) };

function withSavedFolder(cluster: RealCluster, folder = cluster.node(1).dataDir): RealNode {
  unpackFolder(join(folderOf(version), '1'), folder);
  return withSavedArchive(cluster, version);
}

/** Asserts that the node serves a stream of each part, and that `backup` saves their streams. */
async function servesReads(cluster: RealCluster, ...flags: string[]): Promise<void> {
  const node = cluster.node(1);
  const file = join(mkdtempSync(join(cluster.folder, 'backup-')), 'messages.ndjson');
  await succeeds([node], ['backup', file, ...flags]);
  for (const stream of parts.map((name) => `${name}/json`)) {
    assert.equal(
      await localValuesOf(node, stream),
      recording.contents[stream]?.map(({ value }) => value),
    );
    assert.match(readFileSync(`${file}.streams`, 'utf8'), `"stream":"${stream}"`);
  }
}

const takesWrite = (node: RealNode): Promise<void> =>
  untilTrue('a write to succeed', async () => (await node.post('in the new format')).status === 200);

OnDisks('leaves a full disk readable, and is done once there is room', () =>
  withDisks({ ...oneNode, diskMib: 512 }, async (cluster, disks) => {
    const node = withSavedFolder(cluster, disks.folder(1));
    // The saved folder lacks the lock of an orderly stop, without which a node needs room to copy its files.
    node.release = refusedRelease;
    cluster.start();
    await cluster.ready();
    await node.kill('SIGTERM');
    await disks.fill(1, 256 * 1024);
    node.release = undefined;
    // The reserve grows with the segments. So the log is full, whether or not the old node has prepared its next one.
    node.env.SEGMENT_MB = '64';
    cluster.start();
    await healthSays(node, 'DISK_FULL');
    await servesReads(cluster, '--stale');

    await disks.makeRoom(1);
    await takesWrite(node);
    assert.is(await agreedFormat(node), floorFormat);
    await servesReads(cluster);
  }),
);

Raise('leaves a damaged log readable, and follows its rescue', () =>
  withCluster(oneNode, async (cluster) => {
    const node = withSavedFolder(cluster);
    damage(node, 'jobs/open-parcels/');
    cluster.start();
    await healthSays(node, 'DAMAGED');
    await servesReads(cluster, '--stale');
    assert.is((await node.call('/messages?timeout=300', { body: '["too early"]' })).json.outcome, 'not_done');
    assert.is(await agreedFormat(node), version);

    await node.kill('SIGTERM');
    await rescue(cluster, node);
    await takesWrite(node);
    assert.is(await agreedFormat(node), floorFormat);
    await servesReads(cluster);
  }),
);

Raise('is part of the restore of an old archive, whose node takes its first write', () =>
  withCluster(oneNode, async (cluster) => {
    const node = withSavedArchive(cluster, version);
    const words = ['archive', 'restore', node.env.ARCHIVE_URL as string, node.dataDir];
    const { code, err } = await run(urlsOf([node]), words, { env: { NODE_ID: '1' } });
    assert.is(code, 0, err);

    cluster.start();
    await cluster.ready();
    await ok(node.post('the first write'));
    assert.is(await agreedFormat(node), floorFormat);
    await servesReads(cluster);
  }),
);

Raise.run();
