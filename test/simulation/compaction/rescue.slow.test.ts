/** The rescue of a compacted log (R155, R156). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk } from '../../../actors/ports.ts';
import type { Losses } from '../../../actors/store/salvage/salvage.ts';
import { segmentsAmong } from '../../../actors/store/segments/segmentFiles.ts';
import type { Survivor } from '../../../actors/store/survivor.ts';
import { countsOf } from '../../../database/reading/jobState.ts';
import { streamWritesOf } from '../../../database/table/committed.ts';
import { encodeBatch } from '../../../protocol/formats/batch.ts';
import { unfinishedRewriteName } from '../../../protocol/formats/fileNames.ts';
import { encodeFrameHeader, frameBytes, frameHeaderBytes } from '../../../protocol/formats/record.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import type { CrashDisk } from '../../support/crashDisk.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { heavy, isSoak, sampled, seeds } from '../../support/seeds.ts';
import { create, remove } from '../../support/streamWorld.ts';
import { batchesOn, corrupt, logFilesOn, RescueStory, type StoredBatch } from './rescueStory.ts';

const Rescue = sampled(suite('the rescue of a compacted log'), 3);

/** A stopped node without peers. Its log has several epochs, and an end that is not compacted. */
function aLoneNode(): RescueStory {
  const story = new RescueStory().open().work(12);
  for (const _ of [1, 2]) {
    story.cluster.kill(1);
    story.begin().work(4);
  }
  story.work(16).compact(1).work(3);
  story.cluster.kill(1);
  return story;
}
let shared: RescueStory | undefined;
function aCopy(): { story: RescueStory; disk: CrashDisk; stored: StoredBatch[] } {
  shared ??= aLoneNode();
  const disk = shared.copyOf(shared.cluster.disk(1));
  return { story: shared, disk, stored: batchesOn(disk) };
}

const holds = (text: string) => (stored: StoredBatch) => stored.batch.bytes.includes(text);
const isCheckpoint = ({ batch }: StoredBatch): boolean =>
  streamWritesOf(batch)[0]?.firstStep.head.kind === 'checkpoint';
const lossesIn = ({ losses }: Survivor): Losses => losses as Losses;

/**
 * Rescues the disk and starts a node on it. Each stream must be a piece of its history without a hole, and must lack just as many of
 * its first messages as the rescue has said. The plain messages must be the ones that it has promised.
 */
function rescued(story: RescueStory, disk: CrashDisk, what = ''): { next: RescueStory; survivor: Survivor } {
  const survivor = story.rescue(disk);
  if (!survivor || 'reason' in survivor) throw new Error(`${what}: ${survivor?.reason}`);
  const next = story.successorOn(disk).begin();
  const { table } = next.view(1);
  const reported = new Map(survivor.losses?.streams.map((loss) => [loss.name, loss]));
  for (const [name, texts] of next.streams(1)) {
    const loss = reported.get(name);
    const inherited = name === 'fork' ? 1 : 0;
    const lost = (loss?.messages ?? 0) + (loss?.losesInherited ? inherited : 0);
    assert.equal(texts, story.history.get(name)?.slice(lost, inherited + table.named(name)!.count), `${what}: ${name}`);
  }
  const { firstId } = next.cluster.node(1).facade.cluster();
  const ids = next.cluster.messages(1, firstId).map(({ id }) => id);
  assert.equal(
    ids,
    Array.from({ length: survivor.lastId - firstId + 1 }, (_, i) => firstId + i),
    what,
  );
  assert.equal(next.troubles, [], what);
  return { next, survivor };
}

/** It takes writes, compacts them, takes two peers, and those serve the same streams. */
function assertGoesOn(next: RescueStory): void {
  const { cluster } = next;
  const from = cluster.node(1).facade.status().lastIndex;
  next.work(24).compact(1, from);
  assert.ok(cluster.messages(1).at(-1)!.id >= 1_000_000_000);
  for (const id of [2, 3]) {
    cluster.join(id);
    cluster.start(id);
  }
  next.run(5000);
  next.order({ voters: [1, 2, 3].map((id) => ({ id })) });
  const streams = next.streams(1);
  cluster.kill(1);
  next.waitFor(() => next.leader === 3, 20_000, 'a new peer does not lead');
  cluster.start(1);
  next.run(3000);
  for (const id of [1, 2, 3]) assert.equal(next.streams(id), streams);
  assert.equal(next.troubles, []);
}

Rescue('leaves an intact log in its files', () => {
  const { story, disk } = aCopy();
  const { survivor } = rescued(story, disk);
  assert.is(survivor.losses, null);
  assert.not.ok(disk.names.some((name) => name.startsWith('quarantined')));
});

Rescue('does not take a torn write for damage', () => {
  const { story, disk, stored } = aCopy();
  const { name, offset, batch } = stored.at(-1)!;
  const at = { segment: segmentsAmong([name])[0]!, offset: offset + frameBytes(batch.bytes.length) + 1024 };
  const previous = { epoch: batch.epoch, index: batch.endIndex + 1 };
  const { epoch, nextId: firstId, endLamport } = batch;
  const header = { epoch, firstId, baseIndex: previous.index + 1, baseLamport: endLamport + 2, count: 1 };
  const late = encodeBatch({ ...header, type: 'barrier' }, []);
  const frame = Buffer.concat([Buffer.alloc(frameHeaderBytes), late.bytes]);
  const fields = { previousCrc: 0, write: 1e6, writeStart: at.offset - 1024, previous, commit: batch.endIndex };
  encodeFrameHeader(frame, 0, at, fields, late);
  disk.overwrite(name, at.offset, frame);
  assert.is(rescued(story, disk).survivor.losses, null);
});

Rescue('skips a damaged compacted batch, truncates what it held, and cancels its jobs', () => {
  const { story, disk, stored } = aCopy();
  const hit = stored.find(holds('diary 3'))!;
  assert.is(hit.batch.type, 'compacted');
  corrupt(disk, hit);
  const old = [...logFilesOn(disk).values()];
  const { next, survivor } = rescued(story, disk);
  const { holes, streamsEnd, streams } = lossesIn(survivor);
  assert.equal([holes, streamsEnd], [[{ from: hit.batch.baseIndex, to: hit.batch.endIndex }], null]);
  const inBatch = [...story.history].filter(([, texts]) => texts.some((text) => hit.batch.bytes.includes(text)));
  assert.equal(
    streams.map(({ name }) => name),
    [...inBatch.map(([name]) => name), 'fork'].sort(),
  );
  assert.is(next.streams(1).size, story.history.size);
  assert.is(next.streams(1).get('diary')?.at(-1), story.history.get('diary')?.at(-1));
  assert.is(survivor.lastId, story.done().length);
  const { table } = next.view(1);
  const { cancelled } = countsOf(table, table.groups.named('q')!);
  assert.is(cancelled, streams.filter(({ name }) => name.startsWith('jobs/')).length);
  assert.ok(cancelled > 0);
  assert.equal(
    [...logFilesOn(disk)].filter(([name]) => name.startsWith('quarantined')).map(([, bytes]) => bytes),
    old,
  );
  assertGoesOn(next);
});

Rescue('loses nothing to a damaged header', () => {
  const { story, disk } = aCopy();
  disk.flip('segment-0000000001', 20);
  const { next, survivor } = rescued(story, disk);
  assert.equal(survivor.losses, { holes: [], streamsEnd: null, streams: [] });
  assert.is(next.streams(1).size, story.history.size);
});

Rescue('saves the plain messages before a lost one, and all streams', () => {
  const { story, disk, stored } = aCopy();
  corrupt(disk, stored.find(holds('message 3'))!);
  const { next, survivor } = rescued(story, disk);
  assert.equal([survivor.lastId, lossesIn(survivor).streams], [2, []]);
  assert.equal(next.streams(1).get('diary'), story.history.get('diary'));
  assertGoesOn(next);
});

Rescue('goes back to the previous checkpoint if the newest one is damaged', () => {
  const { story, disk, stored } = aCopy();
  const hit = stored.findLast(isCheckpoint)!;
  corrupt(disk, hit);
  const { next, survivor } = rescued(story, disk);
  assert.is(lossesIn(survivor).streamsEnd?.index, hit.batch.baseIndex - 1);
  assert.is(survivor.lastId, story.done().length);
  assertGoesOn(next);
});

Rescue('serves no stream with a hole, whichever batch or file is lost', () => {
  const { story, stored } = aCopy();
  for (const hit of stored.filter((_, i) => isSoak || i % 16 === 0)) {
    const { disk } = aCopy();
    corrupt(disk, hit);
    rescued(story, disk, `${hit.batch.type} ${hit.batch.baseIndex}`);
  }
  for (const name of new Set(stored.map(({ name }) => name))) {
    const { disk } = aCopy();
    disk.wipe(name);
    rescued(story, disk, name);
  }
});

Rescue('refuses and changes nothing without a complete checkpoint, or without room', () => {
  const { story, disk, stored } = aCopy();
  corrupt(disk, stored[0]!);
  const small = story.copyOf(disk);
  small.faults.freeBytes = 20_000;
  for (const hit of stored.filter(isCheckpoint)) corrupt(disk, hit);
  for (const [each, reason] of [
    [disk, /no complete checkpoint/],
    [small, /a disk with room for both/],
  ] as const) {
    const contents = (): unknown => each.names.map((name) => [name, each.content(name).toString('hex')]);
    const before = contents();
    assert.match(`${asRecord(story.rescue(each)).reason}`, reason);
    assert.equal(contents(), before);
  }
});

Rescue('is needed before a node without peers starts again, which sets nothing aside', () => {
  const { story, disk, stored } = aCopy();
  corrupt(disk, stored.find(holds('diary 3'))!);
  disk.wipeSummaries();
  const { cluster } = story.successorOn(disk);
  cluster.start(1);
  cluster.run(1000);
  assert.match(cluster.failures[0]?.reason ?? '', /nothing has been changed\. Run "distributed-log rescue FOLDER"/);
  assert.equal(logFilesOn(cluster.disk(1)), logFilesOn(disk));
});

Rescue('is not needed after a rename with an unknown outcome, which stops the node', () => {
  const story = new RescueStory();
  const { cluster } = story;
  const platter = cluster.disk(1);
  const restart = platter.restart.bind(platter);
  const failure = { ok: false, error: { kind: 'failed', message: 'EIO' } } as const;
  platter.restart = (): Disk => {
    const disk = restart();
    let hasRenamed = false;
    return {
      ...disk,
      rename: (from, to, done) => {
        hasRenamed ||= from === unfinishedRewriteName;
        disk.rename(from, to, (outcome) => done(hasRenamed ? failure : outcome));
      },
      open: (name, done) => disk.open(name, (outcome) => done(hasRenamed && !outcome.ok ? failure : outcome)),
    };
  };
  story.open();
  story.add('diary');
  for (let round = 0; round < 4; round++) {
    story.toStreams(create('garbage', {}, 'x'.repeat(6000)));
    story.toStreams(remove('garbage'));
  }
  cluster.runUntil(() => cluster.failures.length > 0, 60_000);
  assert.match(cluster.failures[0]?.reason ?? '', 'may or may not have replaced');
  platter.restart = restart;
  const next = story.successorOn(story.copyOf(platter)).begin();
  assert.equal(next.streams(1).get('diary'), story.history.get('diary'));
});

Rescue('has either happened or not, whenever the power fails', () => {
  const ends = new Set<string>();
  // Once files are staged, the time in which a restart completes the rescue may be shorter than a step.
  for (let ms = 0, isDone = false; !isDone; ms += isSoak || ends.size > 0 ? 1 : 4) {
    const { story, disk, stored } = aCopy();
    corrupt(disk, stored.find(holds('diary 3'))!);
    disk.wipeSummaries();
    const before = logFilesOn(disk);
    isDone = story.rescue(disk, ms) !== undefined;
    const isStaged = disk.names.some((name) => name.startsWith('rescued'));
    const next = story.successorOn(disk);
    next.cluster.start(1);
    next.run(2000);
    const isRescued = next.leader === 1;
    if (isRescued) assert.is(next.streams(1).get('diary')?.at(-1), story.history.get('diary')?.at(-1));
    else assert.equal(logFilesOn(next.cluster.disk(1)), before);
    if (isStaged) ends.add(isRescued ? 'completed' : 'undone');
  }
  assert.equal([...ends], ['undone', 'completed']);
});

Rescue('reports a stream whose deletion it has lost, after compaction has taken its messages', () => {
  const story = new RescueStory().open().work(6);
  const { cluster } = story;
  story.toStreams(create('doomed', {}, 'first'.padEnd(6000), 'second'.padEnd(6000)));
  story.history.set('doomed', []);
  story.work(30).compact(1).toStreams(remove('doomed'));
  const { lastIndex: deletedAt } = cluster.node(1).facade.status();
  for (let waited = 0; batchesOn(cluster.disk(1)).some(holds('second ')); waited++) {
    assert.ok(waited < 600, 'its messages stay');
    story.run(100);
  }
  cluster.kill(1);
  const disk = story.copyOf(cluster.disk(1));
  for (const hit of batchesOn(disk)) if (hit.batch.endIndex >= deletedAt) corrupt(disk, hit);
  const { next, survivor } = rescued(story, disk);
  assert.equal(lossesIn(survivor).streams, [{ name: 'doomed', messages: 2, losesInherited: false }]);
  assertGoesOn(next);
});

Rescue('saves what a node had before it began to catch up from compacted batches', () => {
  const story = new RescueStory({ voters: [1, 2, 3] }).open().work(10);
  const { cluster } = story;
  story.run(500);
  const before = story.streams(1);
  const { lastIndex } = cluster.node(1).facade.status();
  cluster.kill(1);
  story.work(60).compact(3, lastIndex);
  cluster.network.shape(3, 1, { bytesPerSecond: 10_000 });
  cluster.start(1);
  const hasCompacted = ({ batch }: StoredBatch): boolean => batch.baseIndex > lastIndex && batch.asOf > 0;
  while (!batchesOn(cluster.disk(1)).some(hasCompacted)) story.run(20);
  for (const id of cluster.voters) cluster.kill(id);
  const { next, survivor } = rescued(story, story.copyOf(cluster.disk(1)));
  assert.equal(lossesIn(survivor).streams, []);
  for (const [name, texts] of before) assert.equal(next.streams(1).get(name)?.slice(0, texts.length), texts);
  assertGoesOn(next);
});

Rescue('uses the files that a voter has set aside', () => {
  const story = new RescueStory({ voters: [1, 2, 3] }).open().work(36).compact(1);
  const { cluster } = story;
  for (const id of cluster.voters) cluster.kill(id);
  corrupt(cluster.disk(1), batchesOn(cluster.disk(1)).find(holds('diary 3'))!);
  cluster.disk(1).wipeSummaries();
  cluster.start(1);
  story.run(1000);
  cluster.kill(1);
  assert.not.ok(batchesOn(cluster.disk(1)).some(isCheckpoint));
  const { next, survivor } = rescued(story, story.copyOf(cluster.disk(1)));
  assert.equal([next.streams(1).size, survivor.lastId], [story.history.size, story.done().length]);
});

/** A stopped node whose log has been trimmed, so that its kept streams have copies. */
function aTrimmedNode(): RescueStory {
  const story = new RescueStory().open().work(20);
  story.order({ first_id: story.done().length });
  for (const name of story.history.keys()) if (name.startsWith('note/')) story.toStreams(remove(name));
  story.work(30).compact(1);
  story.cluster.kill(1);
  return story;
}

Rescue('finds the messages of a kept stream in its copy, and misses a part of that', () => {
  const story = aTrimmedNode();
  const stored = batchesOn(story.cluster.disk(1));
  const isDiaryCut = (hit: StoredBatch): boolean => {
    const disk = story.copyOf(story.cluster.disk(1));
    corrupt(disk, hit);
    return lossesIn(rescued(story, disk).survivor).streams.some(({ name }) => name === 'diary');
  };
  assert.not.ok(isDiaryCut(stored.findLast(({ batch }) => batch.type === 'data')!));
  assert.ok(isDiaryCut(stored.findLast(holds('diary 0'))!));
});

heavy(Rescue)('copes with several bad sectors, also in a trimmed log, and can be repeated', () => {
  const stories = [aLoneNode(), aTrimmedNode()];
  for (const seed of seeds(40)) {
    const random = new SeededRandom(`sectors ${seed}`);
    const story = random.pick(stories);
    const disk = story.copyOf(story.cluster.disk(1));
    const stored = batchesOn(disk);
    // The checkpoint at the horizon stays, so that there is something to rescue.
    const spared = stored.findLast(({ batch }) => batch.configuration)!.batch.configuration!.horizon;
    for (const _ of [1, 2, 3]) {
      const { name, offset } = random.pick(stored.filter(({ batch }) => batch.endIndex < spared));
      disk.overwrite(name, offset, Buffer.alloc(Math.min(100, disk.content(name).length - offset)));
    }
    corrupt(disk, stored.at(-1 - random.int(10))!);
    const { next } = rescued(story, disk, `seed ${seed}`);
    const streams = next.streams(1);
    next.cluster.kill(1);
    const again = next.copyOf(next.cluster.disk(1));
    again.flip('segment-0000000001', 20);
    assert.equal((next.rescue(again) as Survivor).losses?.streams, [], `seed ${seed}`);
    assert.equal(next.successorOn(again).begin().streams(1), streams, `seed ${seed}`);
  }
});

Rescue.run();
