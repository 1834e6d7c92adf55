/** An archive of a log that compaction keeps small, so that its start never moves (R68, R69). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { heavy, seeds } from '../../support/seeds.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { append, create, remove } from '../../support/streamWorld.ts';
import { sizes } from '../compaction/rescueStory.ts';
import type { AuditedTimeline } from './audit.ts';
import { checkBucketSize } from './bucketSize.ts';
import { type BucketFaultName, bucketFaults } from './plan.ts';
import { ArchiveStory } from './story.ts';

const Garbage = suite('an archive of a compacted log');
const retentionSeconds = 20;

class GarbageStory extends ArchiveStory {
  readonly notes: string[] = [];

  constructor(options: ClusterOptions = {}) {
    super({ voters: [1], streamSizes: sizes, archive: { sizes: { chunkBytes: 4096, blockBytes: 1024 } }, ...options });
  }
  get leader(): NodeId {
    return this.cluster.settleLeader() as NodeId;
  }
  get timeline(): AuditedTimeline {
    return this.audit.current as AuditedTimeline;
  }

  toStreams(step: Step<StreamRequest>): void {
    const request = { contents: requestCodec.encode([step]), timeoutMs: 5000, isStreams: true as const };
    const { leader } = this;
    this.answerTo((settle) => this.cluster.ask(leader, 'ingress', { type: 'write.requested', request, settle }));
  }
  /** Each round leaves a plain message, a note in a kept stream and in another, and 10 KB of garbage. */
  churn(rounds: number): this {
    for (let round = 0; round < rounds; round++) {
      this.written(this.leader);
      this.notes.push(`note ${this.notes.length}`);
      this.toStreams(append('notes', { ifMissing: { keep: false } }, this.notes.at(-1) as string));
      this.toStreams(append('diary', { ifMissing: { keep: true } }, this.notes.at(-1) as string));
      this.toStreams(create('garbage', {}, 'x'.repeat(10_000)));
      this.toStreams(remove('garbage'));
      this.run(100);
    }
    return this;
  }
  expire(): this {
    this.order(this.leader, { archive: { seconds: retentionSeconds } });
    return this;
  }
  assertHasAll(at: NodeId): void {
    assert.equal(this.stream(at), this.notes);
    for (let id = 1; id <= this.notes.length; id++) assert.is(this.message(at, id), `message ${id}`);
    assert.equal([...this.verdict(), ...this.lines('archive_conflict')], []);
  }
}

Garbage('a restore leaves out the garbage, although the archive keeps everything', () => {
  const story = new GarbageStory().begin().churn(60);
  story.run(5000);
  story.replaceWithRestored(1, story.timeline, null);
  story.assertHasAll(1);
});

Garbage('the retention bounds the bucket, and a restore still has all that is live', () => {
  const story = new GarbageStory().begin().expire();
  for (let period = 0; period < 2; period++) {
    story.churn(40);
    checkBucketSize(story.cluster, story.timeline, retentionSeconds);
  }
  story.replaceWithRestored(1, story.timeline, null);
  story.assertHasAll(1);
});

Garbage('a deleted stream can be restored for the whole period', () => {
  const story = new GarbageStory().begin().churn(60);
  story.toStreams(remove('notes'));
  story.written(1);
  story.run(3000);
  story.expire().run(retentionSeconds * 1000 - 5000);
  assert.ok(story.cluster.bucket.names('/sealed').length > 0);
  story.replaceWithRestored(1, story.timeline, 60);
  assert.equal(story.stream(1), story.notes.slice(0, 59));
  assert.equal(story.verdict(), []);
});

Garbage('a node goes on reading trimmed history when a base has replaced its chunks', () => {
  const story = new GarbageStory({ voters: [1, 2, 3] }).begin().churn(60);
  const { bucket } = story.cluster;
  story.run(3000);
  story.expire().until('a base is complete', () => bucket.names('/sealed').length > 0);
  story.run(retentionSeconds * 500);
  story.trim(3);
  story.assertHasAll(1);
  const chunks = bucket.names('/chunks/').length;
  story.until('the chunks are deleted', () => bucket.names('/chunks/').length < chunks / 4);
  story.assertHasAll(1);
});

Garbage('each new leader continues an unfinished base', () => {
  const story = new GarbageStory({ voters: [1, 2, 3] }).begin().churn(80);
  const { cluster } = story;
  story.run(3000);
  cluster.bucket.faults.slowMs = 200;
  story.expire();
  for (const parts of [1, 2]) {
    story.until('a part is written', () => cluster.bucket.names('/bases/').length >= parts);
    const { leader } = story;
    cluster.kill(leader);
    story.until('another node leads', () => (cluster.leader ?? leader) !== leader);
    cluster.start(leader);
  }
  cluster.bucket.heal();
  checkBucketSize(cluster, story.timeline, retentionSeconds);
  story.restoredDisk(1, story.timeline, null);
  story.assertHasAll(1);
});

for (const seed of seeds(20))
  heavy(Garbage)(`bases survive crashes, trims and a failing bucket, with seed ${seed}`, () => {
    const story = new GarbageStory({ voters: [1, 2, 3], seed }).begin();
    const { cluster } = story;
    const random = cluster.random.fork('garbage');
    story.order(3, { archive: { seconds: 10 } });
    const trimRound = random.int(16);
    for (let round = 0; round < 8; round++) {
      story.churn(8);
      if (round === trimRound) story.trim(story.leader);
      const name = random.pick(Object.keys(bucketFaults) as BucketFaultName[]);
      Object.assign(cluster.bucket.faults, { [name]: random.pick<number | boolean>(bucketFaults[name]) });
      story.run(random.int(5000));
      const victim = random.chance(0.7) ? story.leader : random.pick(cluster.voters);
      cluster.kill(victim);
      story.run(random.int(3000));
      cluster.bucket.heal();
      cluster.start(victim);
      story.run(5000);
    }
    checkBucketSize(cluster, story.timeline, 10);
    story.restoredDisk(1, story.timeline, null);
    assert.ok(story.audit.counts.usedBases > 0);
    assert.equal(story.stream(1, 'diary'), story.notes);
    assert.equal([...story.verdict(), ...story.lines('archive_conflict')], []);
  });

Garbage.run();
