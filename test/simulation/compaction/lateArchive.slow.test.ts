/** An archive that is turned on after compaction has begun. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Bucket } from '../../../actors/archive/bucket.ts';
import { ArchiveError, type Task, Tasks } from '../../../actors/archive/tasks.ts';
import { type Before, PointRefused } from '../../../actors/restore/points.ts';
import { restore } from '../../../actors/restore/restore.ts';
import { type Source, timelinesIn } from '../../../actors/restore/timelines.ts';
import { type Verified, verify } from '../../../actors/restore/verify.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { CrashDisk } from '../../support/crashDisk.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { SimulatedProcess } from '../../support/simulatedProcess.ts';
import { remove } from '../../support/streamWorld.ts';
import { batchesOn, RescueStory, sizes } from './rescueStory.ts';

const Late = suite('an archive that is turned on late');

class LateArchive extends RescueStory {
  constructor(options: ClusterOptions = {}) {
    super({ ...options, archive: { sizes: { chunkBytes: 2048, blockBytes: 512 } } });
    for (const id of this.cluster.voters) this.cluster.withoutArchive.add(id);
  }

  turnOn(): this {
    for (const id of this.cluster.voters) this.cluster.kill(id);
    this.cluster.withoutArchive.clear();
    return this.begin();
  }
  withBucket<T>(task: (source: Source, timeline: string) => Task<T>): T | ArchiveError {
    const { clock, bucket } = this.cluster;
    const tasks = new Tasks((step) => clock.setTimeout(step, 0));
    const source = { tasks, bucket: new Bucket(bucket.seenBy(new SimulatedProcess(clock))) };
    function* inTimeline(): Task<T> {
      return yield* task(source, (yield* timelinesIn(source))[0] as string);
    }
    return this.answerTo((done) => tasks.run(inTimeline(), done));
  }
  verified(): Verified {
    const outcome = this.withBucket(verify);
    if (outcome instanceof ArchiveError) throw outcome;
    return outcome;
  }
  restored(before: Before | null): RescueStory | ArchiveError {
    const { clock, random, segmentBytes, bucket } = this.cluster;
    const disk = new CrashDisk({ clock, random: () => random.next() });
    const input = { before, disk: disk.disk, nodeId: 1, segmentBytes, random, wallTime: 1 };
    const outcome = this.withBucket((source, timeline) => restore(source, { ...input, timeline }));
    return outcome instanceof ArchiveError
      ? outcome
      : this.successorOn(disk, { archive: { objects: new Map(bucket.objects) } }).begin();
  }
  assertRestores(at: NodeId): void {
    this.run(5000);
    assert.equal(this.verified().foreign, []);
    assert.equal((this.restored(null) as RescueStory).streams(1), this.streams(at));
    assert.equal([...this.lines('archive_conflict'), ...this.cluster.violations], []);
  }
}

Late('restores every point after the compaction, and says why it cannot restore an earlier one', () => {
  const story = new LateArchive().open().work(36).compact(1).turnOn().work(8);
  story.assertRestores(1);
  const refusal = story.restored({ id: 4 });
  assert.ok(refusal instanceof PointRefused);
  const { message, instead } = refusal as PointRefused;
  assert.match(
    message,
    /^that part of the log was compacted before it was archived.* The earliest point to restore is$/,
  );
  for (const before of instead)
    for (const [name, texts] of (story.restored(before) as RescueStory).streams(1))
      assert.equal(texts, story.history.get(name)?.slice(0, texts.length));
});

Late('serves trimmed streams from compacted batches', () => {
  const story = new LateArchive().open().work(36).compact(1).turnOn().work(4);
  const streams = story.streams(1);
  story.order({ first_id: story.done().length });
  story.run(3000);
  assert.not.ok(batchesOn(story.cluster.disk(1)).some(({ batch }) => batch.bytes.includes('note/0 0')));
  assert.equal(story.streams(1), streams);
  story.assertRestores(1);
});

Late('begins inside a compacted batch if the log starts there', () => {
  const story = new LateArchive({
    voters: [1, 2, 3],
    totalBytes: 2 ** 21,
    streamSizes: { ...sizes, compactedBatchBytes: 4000 },
  }).open();
  const { cluster } = story;
  // Retention starts the log where one of the leader's files begins. The files of a node that was down begin elsewhere.
  cluster.kill(2);
  for (let round = 0; round < 400; round++) {
    story.add('long');
    if (round < 20) story.run(300);
  }
  cluster.start(2);
  story.run(3000);
  story.order({ keep: { bytes: 2 * cluster.segmentBytes, seconds: 0 } });
  for (let round = 0; story.view(3).startIndex === 1; round++) {
    assert.ok(round < 2000, 'nothing is trimmed');
    story.add('long');
    story.run(20);
  }
  story.order({ keep: { bytes: 0, seconds: 0 } });
  story.toStreams(remove('long'));
  story.work(36, false).compact(2);
  const { startIndex } = story.view(2);
  const stored = batchesOn(cluster.disk(2));
  assert.ok(stored.some(({ batch }) => batch.baseIndex < startIndex && startIndex <= batch.endIndex));
  for (const id of cluster.voters) cluster.kill(id);
  cluster.withoutArchive.clear();
  cluster.start(1, 2);
  story.run(5000);
  story.assertRestores(2);
});

Late('is continued by a leader that has compacted differently (R63)', () => {
  const story = new LateArchive({ voters: [1, 2, 3] }).open().work(10);
  const { cluster } = story;
  cluster.kill(2);
  story.work(3);
  cluster.start(2);
  story.work(40).compact(2).compact(3);
  const checksumsAt = (id: NodeId): number[] => batchesOn(cluster.disk(id)).map(({ batch }) => batch.crc);
  assert.not.equal(checksumsAt(2).slice(0, 30), checksumsAt(3).slice(0, 30));
  for (const id of cluster.voters) cluster.kill(id);
  cluster.withoutArchive.clear();
  cluster.start();
  for (const chunks of [1, 2, 3, 4]) {
    story.waitFor(
      () => [...cluster.bucket.objects.keys()].filter((name) => /chunk/.test(name)).length >= chunks,
      60_000,
      'no chunk',
    );
    const { leader } = story;
    cluster.kill(leader);
    story.waitFor(() => story.leader > 0 && story.leader !== leader, 20_000, 'nobody leads');
    cluster.start(leader);
  }
  story.assertRestores(3);
});

Late.run();
