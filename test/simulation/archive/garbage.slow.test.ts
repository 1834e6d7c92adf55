/** An archive of a log that compaction keeps small, so that its start never moves (R68, R69). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, sampled, seeds } from '../../support/seeds.ts';
import { remove } from '../../support/streamWorld.ts';
import { checkBucketSize } from './bucketSize.ts';
import { GarbageStory, retentionSeconds } from './garbageStory.ts';
import { type BucketFaultName, bucketFaults } from './plan.ts';

const Garbage = sampled(suite('an archive of a compacted log'), 2);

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

heavy(Garbage)('each new leader continues an unfinished base', () => {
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
