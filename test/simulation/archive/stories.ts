/** Scripted scenarios of the archive that seeded bugs need (bugs/table.ts). Each returns its violations. */
import { Scenario } from '../../support/scenario.ts';
import { checkBucketSize } from './bucketSize.ts';
import { GarbageStory, retentionSeconds } from './garbageStory.ts';
import { ArchiveStory, tell } from './story.ts';

/** One node is enough where nothing depends on replication, and it is three times as fast. */
const alone = { voters: [1] };

/** An isolated leader goes on appending what will never be committed. */
export const isolatedUploader = (seed: number) =>
  tell({ seed }, (story) => {
    const { network } = story.cluster;
    story.fill(3, 3);
    for (const id of [1, 2]) network.cut(3, id);
    story.write(3);
    story.run(3000);
    story.fill(2, 3);
    network.heal();
  });

/** The store ignores conditions, and a lost response makes the leader repeat an upload. */
export const carelessStore = (seed: number) => {
  const story = new ArchiveStory({ seed, ...alone });
  const { bucket } = story.cluster;
  Object.assign(bucket.faults, { ignoresConditions: true, losing: 0.5 });
  return story.play(() => {
    story.fill(1, 40);
    bucket.faults.losing = 0;
    story.run(40_000);
    story.expect('R62', 'the objects besides the probe', bucket.names('s/'), []);
    story.expect('R62', 'the error', /overwrote an object/.test(story.error(1)?.message ?? ''), true);
    story.expect('R64', 'a trim', story.ordered(1, { first_id: 100 }).kind, 'refused');
  });
};

/** A second cluster is started from a copy of the disk, and uploads first. Only that one may go on. */
export const copiedDisks = (seed: number) =>
  tell({ seed, ...alone }, (story) => {
    const { cluster } = story;
    story.fill(1, 5);
    cluster.kill(1);
    story.run(100);
    const twin = new Scenario({
      seed,
      ...alone,
      segmentBytes: 32 * 1024,
      archive: { objects: cluster.bucket.objects },
    });
    twin.cluster.disk(1).copyFrom(cluster.disk(1));
    cluster.bucket.faults.isDown = true;
    cluster.start(1);
    cluster.settleLeader(1);
    for (let i = 0; i < 60; i++) story.written(1);
    twin.cluster.start();
    twin.cluster.settleLeader(1);
    twin.writeText(1, ['of', 'the', 'twin']);
    twin.run(1000);
    story.expect('R63', 'a trim of the twin', twin.ordered(1, { first_id: 53 }).kind, 'done');
    twin.run(1000);

    const names = cluster.bucket.names();
    cluster.bucket.heal();
    story.run(5000);
    story.expect('R63', 'the error', story.error(1)?.kind, 'conflict');
    story.expect('R63', 'a trim', story.ordered(1, { first_id: 100 }).kind, 'refused');
    story.expect('R63', 'the objects', cluster.bucket.names(), names);
    story.expect('R63', 'a write', story.written(1).kind, 'done');
    story.expect('R63', "the twin's error", twin.cluster.node(1).facade.status().archive?.error, null);
  });

/**
 * The leader stops during the slow upload of a chunk. That chunk gets in the way of its successor's longer one, and the last delta
 * reaches beyond it.
 */
export const stopsDuringUpload = (seed: number) =>
  tell({ seed, archive: { sizes: { chunkBytes: 1024 * 1024, deltasPerChunk: 1000 } } }, (story) => {
    const { cluster } = story;
    story.fill(3, 20);
    story.run(1000);
    cluster.bucket.faults.msPerKiB = 200;
    story.write(3);
    story.run(5);
    const order = { revision: null, change: { first_id: 100 } };
    cluster.ask(3, 'council', { type: 'order.given', order, settle: () => {} });
    story.run(250);
    story.fill(3, 6, 'later');
    const { commitIndex } = cluster.node(3).facade.status();
    cluster.stop(3);
    story.until('node 3 has stopped', () => !cluster.isUp(3));
    story.expect('R61', 'whether the last delta has all', (story.audit.current?.end ?? 0) >= commitIndex, true);
    story.run(10_000);
    cluster.bucket.heal();
    story.fill(2, 2, 'later');
    story.trim(2);
    story.run(1000);
    story.expect('R65', 'the number of deltas', cluster.bucket.names('/deltas/').length <= 1, true);
    cluster.start(3);
  });

/** The log is trimmed to where only deltas reach, and then the bucket goes down. */
export const outage = (seed: number) =>
  tell({ seed, ...alone }, (story) => {
    const { bucket } = story.cluster;
    const notes = story.fill(1, 100);
    story.trim(1);
    bucket.faults.isDown = true;
    story.expect('I34', 'an old message', story.message(1, 1), 'ARCHIVE_UNAVAILABLE');
    story.expect('I34', 'the stream', story.stream(1), 'ARCHIVE_UNAVAILABLE');
    story.expect('I34', 'a recent message', story.message(1, 1000), 'message 1000');
    story.expect('R61', 'a write', story.written(1).kind, 'done');
    bucket.heal();
    story.expect('I34', 'an old message', story.message(1, 1), 'message 1');
    story.expect('I34', 'the stream', story.stream(1), notes);
  });

/**
 * The log is restored to an earlier point, after which the first timeline goes on differently. Later the new cluster expires its
 * history, and the first timeline is restored once more.
 */
export const restoredEarlier = (seed: number) =>
  tell({ seed, ...alone }, (story) => {
    const key = { key: { key: 'first', bodyHash: Buffer.alloc(16) } };
    story.written(1, key);
    const notes = story.fill(1, 70);
    story.trim(1);
    notes.push(...story.fill(1, 2, 'notes', 'kept'));
    const beforeId = story.cluster.invariants.nextId;
    story.fill(1, 40, 'notes', 'undone');
    story.trim(1);
    const first = story.audit.current!;
    const messages = story.cluster.messages(1).filter(({ id }) => id < beforeId);

    story.replaceWithRestored(1, first, beforeId);
    notes.push(...story.fill(1, 70, 'notes', 'new'));
    story.trim(1);
    story.expect('I34', 'the stream', story.stream(1), notes);
    const read = story.cluster.messages(1);
    story.expect('I34', 'the old messages', read.slice(0, -700), messages);
    story.expect('I35', 'the first new id', read.at(-700)?.id, 1_000_000_000);
    story.expect('I35', 'a repeated key', 'repeated' in story.written(1, key), true);
    story.told.pop();

    story.order(1, { archive: { seconds: 10 } });
    story.fill(1, 30, 'other');
    story.run(12_000);
    story.expect('R68', 'the first message', story.message(1, 1), 'MESSAGE_GONE');
    story.restoredDisk(1, first, null);
  });

/** Streams are written and deleted again, in an archive with a retention. */
export const expiredGarbage = (seed: number) => {
  const story = new GarbageStory({ seed });
  return story.play(() => {
    story.expire().churn(40);
    checkBucketSize(story.cluster, story.timeline, retentionSeconds);
  });
};
