/** Directed scenarios of the archive (R60 to R69). */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../../actors/store/segments/segmentFiles.ts';
import type { Change } from '../../../protocol/membership/changes.ts';
import { heavy, sampled } from '../../support/seeds.ts';
import * as stories from './stories.ts';
import { ArchiveStory } from './story.ts';

const Archive = sampled(suite('the archive in a cluster'), 2);

Archive('a follower reads trimmed messages and streams from the bucket', () => {
  const story = new ArchiveStory().begin();
  const { cluster } = story;
  const notes = story.fill(2, 150);
  story.trim(1);
  assert.is(cluster.node(1).facade.cluster().firstId, 1500);
  const { get } = cluster.bucket.calls;
  assert.is(story.message(1, 1), 'message 1');
  assert.ok(cluster.bucket.calls.get > get);
  assert.equal(story.stream(1), notes);
  assert.equal(story.verdict(), []);
});

for (const [name, story] of Object.entries(stories))
  Archive(`the story ${name} violates nothing`, () => assert.equal(story(1), []));

const alone = { voters: [1] };
/** Restarts a node, which empties its caches. */
function restart(story: ArchiveStory, id: number): void {
  story.cluster.kill(id);
  story.cluster.start(id);
  story.run(3000);
}

const damages: Record<string, (objects: Map<string, Buffer>, name: string, bytes: Buffer) => void> = {
  missing: (objects, name) => objects.delete(name),
  corrupt: (objects, name, bytes) => objects.set(name, Buffer.from(bytes).fill(0xee, 1000, bytes.length - 1000)),
  truncated: (objects, name, bytes) => objects.set(name, bytes.subarray(0, 20)),
};
Archive('a missing or corrupt chunk gives 503, and is read again once it has been put back (R67)', () => {
  const story = new ArchiveStory(alone).begin();
  const { bucket } = story.cluster;
  const notes = story.fill(1, 150);
  story.trim(1);
  const name = bucket.names('/chunks/')[2] as string;
  const bytes = bucket.objects.get(name) as Buffer;
  const id = Number(name.split('-').at(-2)) + 100;
  for (const [kind, damage] of Object.entries(damages)) {
    damage(bucket.objects, name, bytes);
    restart(story, 1);
    assert.equal([story.message(1, id), story.stream(1)], ['ARCHIVE_UNAVAILABLE', 'ARCHIVE_UNAVAILABLE'], kind);
    assert.equal([story.message(1, 1), story.message(1, 1000)], ['message 1', 'message 1000'], kind);
    bucket.objects.set(name, bytes);
    story.message(1, id); // This read may still go by a listing that lacks the chunk.
    assert.equal([story.message(1, id), story.stream(1)], [`message ${id}`, notes], kind);
  }
  assert.equal(story.verdict(), []);
});

Archive('a leader reports a conflict while the last chunk is missing, and goes on once it is back (R63)', () => {
  const story = new ArchiveStory(alone).begin();
  const { bucket } = story.cluster;
  story.fill(1, 50);
  story.trim(1);
  const name = bucket.names('/chunks/').at(-1) as string;
  const bytes = bucket.objects.get(name) as Buffer;
  bucket.objects.delete(name);
  restart(story, 1);
  assert.is(story.error(1)?.kind, 'conflict');
  bucket.objects.set(name, bytes);
  story.until('the error ends', () => story.error(1) === null);
  story.fill(1, 5);
  story.trim(1);
  assert.equal(story.verdict(), []);
});

const losses: Record<string, (chunks: readonly string[]) => readonly string[]> = {
  all: (chunks) => chunks,
  oldest: (chunks) => chunks.slice(0, 1),
  middle: (chunks) => chunks.slice(2, 3),
  newest: (chunks) => chunks.slice(-1),
};
Archive('a trim is refused while the bucket has lost chunks of what it would remove (R64)', () => {
  for (const [which, choose] of Object.entries(losses)) {
    const story = new ArchiveStory(alone).begin();
    const { bucket } = story.cluster;
    story.fill(1, 150);
    story.run(1000);
    const lost = choose(bucket.names('/chunks/')).map((name) => [name, bucket.objects.get(name) as Buffer] as const);
    for (const [name] of lost) bucket.objects.delete(name);
    assert.is(story.ordered(1, { first_id: 1500 }).kind, 'refused', which);
    assert.is(story.error(1)?.kind, 'conflict', which);
    for (const [name, bytes] of lost) bucket.objects.set(name, bytes);
    story.until('the error ends', () => story.error(1) === null);
    story.trim(1);
    assert.equal(story.verdict(), [], which);
  }
});

Archive(
  'a leader that never trims notices that its bucket was emptied, and asks nothing while it is idle (R64)',
  () => {
    const story = new ArchiveStory(alone).begin();
    const { bucket } = story.cluster;
    story.fill(1, 5);
    story.run(10_000);
    const calls = { ...bucket.calls };
    story.run(30_000);
    assert.equal(bucket.calls, calls);
    bucket.objects.clear();
    story.fill(1, 1);
    story.until('it is noticed', () => story.error(1)?.kind === 'conflict', 10_000);
  },
);

heavy(Archive)('no node misses a file or a chunk that retention has deleted (R-D3, R64)', () => {
  const story = new ArchiveStory({ writeMs: [1, 10] }).begin();
  story.order(3, { keep: { bytes: 0, seconds: 10 } });
  story.order(3, { archive: { seconds: 10 } });
  // Leader time counts whole seconds, so the first trim comes with the second or the third of retention's checks.
  while (story.now < 45_000) {
    story.fill(3, 5);
    story.run(200);
  }
  assert.ok(story.audit.counts.expiredChunks > 2 && !story.cluster.disk(1).has(segmentName(3)));
  assert.equal([story.lines('log_damaged'), story.lines('archive_conflict')], [[], []]);
});

Archive('an outage of the store does not hold up a trim of what has been archived (R64)', () => {
  const story = new ArchiveStory(alone).begin();
  story.fill(1, 150);
  story.run(1000);
  story.cluster.bucket.faults.isDown = true;
  story.order(1, { first_id: 100 });
  story.cluster.bucket.heal();
  assert.equal(story.verdict(), []);
});

Archive('a node reads on although all the chunks that it had listed have expired (R68)', () => {
  const story = new ArchiveStory().begin();
  story.fill(3, 5);
  restart(story, 1);
  story.order(3, { archive: { seconds: 10 } });
  story.fill(3, 100);
  story.trim(3);
  story.fill(3, 100);
  story.run(12_000);
  story.trim(3);
  assert.ok(story.audit.counts.expiredChunks > 2);
  assert.equal([story.message(1, 1049), story.message(1, 1050)], ['MESSAGE_GONE', 'message 1050']);
  assert.is(story.stream(1), 'OFFSET_GONE');
  assert.equal(story.verdict(), []);
});

Archive('deltas are deleted although the retention cannot read an old chunk (R65)', () => {
  const story = new ArchiveStory(alone).begin();
  const { bucket } = story.cluster;
  story.fill(1, 150);
  story.trim(1);
  // The last chunk holds the local start, so a trim relies on it.
  const old = bucket
    .names('/chunks/')
    .slice(0, -1)
    .map((name) => [name, bucket.objects.get(name) as Buffer] as const);
  for (const [name] of old) bucket.objects.set(name, Buffer.alloc(20));
  story.order(1, { archive: { seconds: 86_400 } });
  story.fill(1, 1);
  story.run(500);
  const deltas = bucket.names('/deltas/');
  story.trim(1);
  story.run(31_000);
  assert.match(story.lines('archive_cleanup_failed')[0]?.message ?? '', 'is corrupt');
  assert.ok(deltas.length > 0);
  assert.equal(
    deltas.filter((name) => bucket.objects.has(name)),
    [],
  );
});

Archive('the cleaner does not list deleted deltas again, because a versioned bucket has a marker for each', () => {
  const story = new ArchiveStory(alone).begin();
  const { bucket } = story.cluster;
  const deltasOfChunk = (): string[] => {
    story.fill(1, 1);
    story.run(500);
    const names = bucket.names('/deltas/');
    story.trim(1);
    story.run(500);
    return names;
  };
  const [first = ''] = deltasOfChunk();
  assert.equal(bucket.names('/deltas/').includes(first), false);
  // An object in the place of the marker shows whether a listing comes by.
  bucket.objects.set(first, Buffer.alloc(0));
  const later = deltasOfChunk();
  assert.ok(later.length > 1);
  assert.equal(
    later.filter((name) => bucket.objects.has(name)),
    [first],
  );
  restart(story, 1);
  assert.not(bucket.objects.has(first), 'a new leader lists everything');
});

Archive('history starts later if an earlier timeline has expired it, even one that is not the oldest (R67)', () => {
  const story = new ArchiveStory(alone).begin();
  const grow = (): void => {
    story.fill(1, 70);
    story.trim(1);
    story.fill(1, 30);
    story.run(500);
  };
  grow();
  story.replaceWithRestored(1, story.audit.current!, null);
  grow();
  const second = story.audit.current!;
  const beforeId = story.cluster.invariants.nextId - 10;
  story.order(1, { archive: { seconds: 10 } });
  story.run(12_000);
  assert.ok(story.audit.counts.expiredChunks > 0);

  story.replaceWithRestored(1, second, beforeId);
  story.run(1000);
  const { first } = story.cluster.node(1).facade.idsAfter(0);
  assert.ok(first > 1_000_000_000 && first < beforeId - 300, `${first}`);
  assert.match(story.message(1, first), /^message/);
  assert.equal(story.verdict(), []);
});

Archive('a leader without ARCHIVE_URL holds back trims until the archive is turned off (R64)', () => {
  const story = new ArchiveStory().begin();
  const { cluster } = story;
  story.fill(3, 20);
  story.order(3, { first_id: 50 });
  const refusalOf = (change: Change): string => JSON.stringify(story.ordered(1, change));
  assert.match(refusalOf({ archive: 'off' }), 'restart all nodes without ARCHIVE_URL');
  cluster.withoutArchive.add(3);
  restart(story, 3);
  assert.is(cluster.settleLeader(3), 3);
  assert.equal([story.message(3, 1), story.message(1, 1)], ['ARCHIVE_UNAVAILABLE', 'message 1']);
  assert.match(refusalOf({ first_id: 100 }), 'the leader has no ARCHIVE_URL');
  story.order(1, { keep: { bytes: 0, seconds: 10 } });
  story.run(35_000);
  assert.is(cluster.node(1).facade.cluster().firstId, 50);

  const names = cluster.bucket.names();
  story.order(1, { archive: 'off' });
  story.until('retention trims the log', () => cluster.node(1).facade.cluster().firstId > 200);
  assert.is(cluster.node(1).facade.cluster().archive, null);
  assert.equal([story.message(3, 1), story.message(1, 1)], ['MESSAGE_GONE', 'MESSAGE_GONE']);
  assert.equal(cluster.bucket.names(), names);

  // The next leader that has the URL starts a new archive.
  cluster.stop(3);
  story.run(3000);
  story.fill(2, 5, 'later');
  story.trim(2);
  assert.is(story.audit.timelines.size, 2);
  assert.equal([story.message(1, 200), story.message(1, 201)], ['MESSAGE_GONE', 'message 201']);
  assert.equal(story.verdict([1, 2]), []);
});

/** Node 1 has no ARCHIVE_URL, and returns after two trims. Returns the different responses that it gives for these ids, in order. */
function answersWhileCopying(story: ArchiveStory, ids: readonly number[]): string[][] {
  const { cluster } = story;
  cluster.kill(1);
  for (const firstId of [500, 1000]) {
    story.fill(3, 110);
    story.order(3, { first_id: firstId });
  }
  story.run(3000);
  cluster.withoutArchive.add(1);
  cluster.disk(1).faults.slowFsyncMs = 20;
  cluster.start(1);
  const lastId = (): number => cluster.node(1).facade.status().lastId;
  story.until('node 1 has replaced its log', () => cluster.serves(1) && lastId() > 1000);
  const answers = ids.map(() => new Set<string>());
  for (let ms = 0; ms < 3000; ms += 10) {
    for (const [i, id] of ids.entries()) answers[i]?.add(story.message(1, id));
    story.run(10);
  }
  assert.equal(story.verdict([2, 3]), []);
  return answers.map((set) => [...set]);
}

Archive('a node without ARCHIVE_URL reports no archived message as trimmed while it copies the log (R67)', () => {
  const unavailable = ['LOG_NOT_CAUGHT_UP', 'ARCHIVE_UNAVAILABLE'];
  const answers = answersWhileCopying(new ArchiveStory().begin(), [1, 700, 1000]);
  assert.equal(answers, [unavailable, unavailable, ['message 1000']]);
});

Archive('without an archive, a node that copies the log reports messages as trimmed once it has the trim', () => {
  const story = new ArchiveStory();
  for (const id of story.cluster.voters) story.cluster.withoutArchive.add(id);
  const gone = ['LOG_NOT_CAUGHT_UP', 'MESSAGE_GONE'];
  assert.equal(answersWhileCopying(story.begin(), [1, 700, 1000]), [gone, gone, ['message 1000']]);
});

Archive('disks that fill up during an outage refuse writes, and recover after it without losing history (R64)', () => {
  const story = new ArchiveStory({ totalBytes: 400 * 1024 }).begin();
  const { cluster } = story;
  story.order(1, { keep: { bytes: 0, seconds: 10 } });
  cluster.bucket.faults.isDown = true;
  let last = story.written(2, {}, 100);
  while (last.kind === 'done') last = story.written(2, {}, 100);
  assert.is(last.code, 'DISK_FULL');
  assert.match(JSON.stringify(story.ordered(1, { first_id: 5000 })), 'the archive does not have these messages yet');
  story.run(20_000);
  const status = () => cluster.node(cluster.leader ?? 0).facade.status().archive;
  assert.is(cluster.node(3).facade.cluster().firstId, 1);
  assert.ok((status()?.lagSeconds ?? 0) > 25);

  cluster.bucket.heal();
  story.until('the archive has caught up', () => cluster.leader !== null && status()?.lagSeconds === 0);
  story.trim(1);
  story.run(2000);
  assert.is(story.written(2, {}, 100).kind, 'done');
  assert.equal(story.verdict(), []);
});

Archive.run();
