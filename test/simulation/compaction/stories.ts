/** Scripted scenarios about compaction. Most are traps that other systems have met. Each returns its violations. */
import type { FailpointName } from '../../../actors/ports.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { unfinishedRewriteName } from '../../../protocol/formats/fileNames.ts';
import { create, forkOf, remove } from '../../support/streamWorld.ts';
import { storedBytesAt } from './checks.ts';
import { rewriteSteps } from './compactionRun.ts';
import { type CompactionStory, tell } from './story.ts';

type Story = (seed: number) => Promise<readonly string[]>;

/** Stops a follower, and lets the others compact a deletion that it misses. Its log ends inside a compacted batch of theirs. */
function leaveBehind(story: CompactionStory): NodeId {
  const [behind = 1] = story.followers;
  for (const name of ['doomed', 'lasting']) story.add(name);
  story.churn(1);
  story.run(500);
  story.cluster.kill(behind);
  story.apply(remove('doomed'));
  for (let i = 0; i < 6; i++) {
    story.add('lasting', 500);
    story.churn(4);
  }
  story.rest();
  return behind;
}

/** Kafka and NATS have brought deleted data back, because a replica missed a tombstone. */
export const missedDeletion: Story = (seed) =>
  tell({ seed }, (story) => {
    const { cluster } = story;
    const behind = leaveBehind(story);
    cluster.start(behind);
    story.run(3000);
    story.expect(cluster.compaction.counts.compactedReceived > 0, 'the follower got no compacted batch');
    story.checkNames(behind);
    // Neither its image nor its own old files may bring the stream back.
    cluster.crash(behind);
  });

/** The leader dies while a follower catches up. The next one has compacted differently, and the follower then loses its power. */
export const leaderDiesInCatchUp: Story = (seed) =>
  tell({ seed, latencyMs: 5, bytesPerSecond: 200_000 }, (story) => {
    const { cluster } = story;
    const { counts } = cluster.compaction;
    const behind = leaveBehind(story);
    cluster.start(behind);
    for (const victim of [story.leader, behind]) {
      const before = counts.compactedReceived;
      story.waitFor(() => counts.compactedReceived > before, 20_000, 'the follower gets no compacted batch');
      story.run(cluster.random.between(0, 10));
      cluster.crash(victim, { silent: false });
      cluster.start(victim);
    }
  });

/** A node with an empty disk has only compacted batches to learn from. */
export const newNode: Story = (seed) =>
  tell({ seed, autoVote: true }, (story) => {
    const behind = leaveBehind(story);
    story.cluster.wipe(behind);
    story.cluster.start(behind);
    story.run(5000);
  });

function cutPowerAt(story: CompactionStory, node: NodeId, step: FailpointName): void {
  const { cluster } = story;
  story.add(`before ${step}`);
  cluster.disk(node).faults.slowFsyncMs = 15;
  cluster.crashAtFailpoint(node, step);
  story.churnUntil(() => !cluster.isUp(node), `node ${node} does not reach ${step}`);
  cluster.start(node);
  story.run(1500);
}

/** NATS has lost messages by rewriting in place, and etcd has been corrupted by a file that an interrupted run left behind. */
export const interruptedRewrites: Story = (seed) =>
  tell({ seed }, (story) => {
    const { cluster } = story;
    const [node = 1] = story.followers;
    for (const step of rewriteSteps) cutPowerAt(story, node, step);
    story.rest();
    story.expect(!cluster.disk(node).has(unfinishedRewriteName), 'an unfinished file has stayed');
  });

/** A node without peers cannot repair anything. It dies after ever more steps of a rewrite, by a power cut or a kill. */
export const loneNodeDies: Story = (seed) =>
  tell({ seed, voters: [1] }, (story) => {
    const { cluster } = story;
    const isRewriting = (): boolean => cluster.disk(1).has(unfinishedRewriteName);
    for (let steps = seed % 2; steps < 24; steps += 2) {
      story.add('lasting');
      story.churn(8);
      story.waitFor(isRewriting, 20_000, 'no rewrite begins');
      for (let i = 0; i < steps; i++) cluster.clock.runNext();
      if (cluster.random.chance(0.3)) {
        cluster.kill(1);
        cluster.start(1);
        story.run(cluster.random.between(0, 3));
      }
      cluster.crash(1);
      cluster.start(1);
    }
  });

/** NATS has rewritten a block for ever that could not shrink. */
export const nothingToGain: Story = (seed) =>
  tell({ seed, voters: [1] }, (story) => {
    for (let i = 0; i < 60; i++) {
      story.add(`lasting ${i % 5}`, 3000);
      if (i % 10 === 0) story.churn(1);
    }
    story.churn(20);
    story.rest();
    const { rewrites } = story;
    const commit = story.cluster.twin.commit;
    story.cluster.kill(1);
    story.cluster.start(1);
    story.run(60_000);
    story.expect(story.rewrites === rewrites, `an idle node has made ${story.rewrites - rewrites} more rewrites`);
    story.expect(story.cluster.twin.commit === commit + 1, 'an idle log has grown by more than its barrier');
  });

/** Forty stuck messages have filled a disk of RabbitMQ, and its collector has fallen behind the writers. */
export const stuckMessages: Story = (seed) =>
  tell({ seed, voters: [1], totalBytes: 640 * 1024 }, (story) => {
    let mostBytes = 0;
    for (let i = 0; i < 40; i++) {
      story.add(`stuck ${i}`);
      story.churn(10);
      story.run(200);
      mostBytes = Math.max(mostBytes, storedBytesAt(story.cluster, 1));
    }
    story.expect(mostBytes < 400 * 1024, `the log grew to ${mostBytes} bytes while 1.2 MB passed through it`);
  });

/** etcd has crashed when it ran out of space while defragmenting. */
export const noSpaceToRewrite: Story = (seed) =>
  tell({ seed }, (story) => {
    const { cluster } = story;
    story.add('lasting');
    story.churn(20);
    const disks = cluster.voters.map((id) => cluster.disk(id).faults);
    const spaces = disks.map(({ freeBytes }) => freeBytes);
    // Another program takes whatever becomes free.
    for (let ms = 0; ms < 8000; ms += 5) {
      for (const disk of disks) disk.freeBytes = 0;
      story.run(5);
    }
    for (const node of cluster.voters) story.checkNames(node);
    for (const [i, disk] of disks.entries()) disk.freeBytes = spaces[i] as number;
  });

/** KurrentDB's readers have seen different events on different nodes. Here, reads go on while forks lose their sources. */
export const readsEverywhere: Story = (seed) =>
  tell({ seed }, async (story) => {
    const { cluster, reader } = story;
    reader.backupPauseMs = 20;
    for (let round = 0; round < 4; round++) {
      for (const name of [`app/source ${round}`, 'app/cut', `app/source ${round}`, 'app/cut']) story.add(name, 700);
      const { id = 0, messages = [] } =
        [...cluster.twin.streams.all.values()].find(({ name }) => name === 'app/cut') ?? {};
      const cut = { offset: messages.at(-2)?.offset ?? 0, count: messages.length - 1 };
      story.apply(create(`app/fork ${round}`, forkOf(`app/source ${round}`), 'own'), remove(`app/source ${round}`), {
        head: { kind: 'truncate', name: 'app/cut', id, cut },
        messages: [],
      });
      story.churn(10);
      const until = story.now + 2500;
      await story.during(reader.readWhile(() => story.now < until, 10));
    }
    story.expect(cluster.compaction.counts.messagesDropped > 0, 'nothing was compacted');
  });

/** A stream is deleted and could be compacted away, while a slow client has yet to get it from its backup. */
export const slowBackup: Story = (seed) =>
  tell({ seed, voters: [1] }, async (story) => {
    const { cluster, reader } = story;
    for (let i = 0; i < 40; i++) story.add('doomed', 3000);
    story.run(500);
    reader.backupPauseMs = 20_000;
    cluster.clock.setTimeout(() => story.send(remove('doomed'), () => {}), 10);
    await story.during(reader.read(1, 'backup'));
    story.expect(cluster.compaction.counts.twinReads === 1, 'the backup was not compared');
  });

/** A bit flips in a compacted file. Its node repairs that from the peers' own versions of the same entries. */
export const rottenCompactedFile: Story = (seed) =>
  tell({ seed }, (story) => {
    const { cluster } = story;
    const [node = 1] = story.followers;
    for (let i = 0; i < 5; i++) {
      story.add('lasting', 1000);
      story.churn(5);
    }
    story.rest();
    cluster.kill(node);
    const disk = cluster.disk(node);
    const name = disk.names.find((each) => /^segment-\d{10}$/.test(each)) as string;
    disk.flip(name, disk.content(name).indexOf('lasting'));
    disk.wipeSummaries();
    cluster.start(node);
    story.waitFor(() => story.lines('log_healed').length > 0, 20_000, 'the node is not repaired');
  });
