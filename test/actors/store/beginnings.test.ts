/** Logs that start after their first entry (R34, R35): deleting old segments, and replacing the whole log. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogItem, ReadOutcome, SegmentedLog, WriteOutcome } from '../../../actors/store/segments/segments.ts';
import type { Index } from '../../../protocol/epoch.ts';
import { LogicalLog } from '../../../protocol/logicalLog.ts';
import {
  aDiskWorld,
  BatchGenerator,
  call,
  type DiskWorld,
  namesOf,
  type OpenedLog,
  openLog,
  readAll,
  writeGroup,
} from '../../support/logWorld.ts';
import { quarantine, segment } from '../../support/recoveryFixture.ts';

const Beginnings = suite('trimming and replacing a log');

interface Story extends DiskWorld {
  readonly author: BatchGenerator;
  readonly log: SegmentedLog;
}

/** A log of several segments with occasional truncations. Everything but the last batch is committed. */
function aLog(seed = 1, groups = 60): Story {
  const world = aDiskWorld(seed);
  const author = new BatchGenerator();
  const { log } = openLog(world.clock, world.platter.disk);
  for (let i = 0; i < groups; i++) {
    const commit = author.end.index;
    const items = author.group(3, 300);
    writeGroup(world.clock, log, items, commit);
    if (i % 9 === 8) author.cut(2);
  }
  writeGroup(world.clock, log, author.group(1), author.end.index);
  return { ...world, author, log };
}
const open = ({ clock, platter }: DiskWorld): OpenedLog => openLog(clock, platter.restart());
const drop = ({ clock }: DiskWorld, log: SegmentedLog, first: Index): void =>
  assert.is(call<WriteOutcome>(clock, (done) => log.drop(first, first - 1, done)).kind, 'written');
const read = ({ clock }: DiskWorld, log: SegmentedLog, after: Index): ReadOutcome =>
  call<ReadOutcome>(clock, (done) => log.read(after, 1000, done));
const lowest = ({ platter }: DiskWorld): string | undefined =>
  platter.names.find((name) => name.startsWith('segment-'));
const batchesBehind = ({ author }: Story, index: Index): string[] =>
  namesOf(author.batches.filter(({ baseIndex }) => baseIndex > index));

Beginnings('whole segments are deleted from the front, and the retained entries survive a restart', () => {
  const story = aLog();
  const { clock, author } = story;
  let { log } = story;
  const before = log.bytes;
  for (const first of [40, 90, 90, 120]) {
    drop(story, log, first);
    clock.advance(100);
    const { beginning } = log;
    assert.ok(beginning.index > 0 && beginning.index < first, `${beginning.index}`);
    assert.ok(beginning.index > first - 60, 'all whole files before it are gone');
    assert.equal(read(story, log, beginning.index - 1), { kind: 'gone' });
    assert.equal(namesOf(readAll(clock, log, beginning.index)), batchesBehind(story, beginning.index));
    const again = open(story);
    assert.is(again.recovered.verdict.kind, 'clean');
    assert.equal(again.log.beginning, beginning);
    assert.equal(again.recovered.last, author.end);
    assert.equal(namesOf(again.reported), batchesBehind(story, beginning.index));
    assert.is(again.log.bytes, log.bytes);
    log = again.log;
  }
  assert.ok(lowest(story) !== segment(1) && log.bytes < before);
  const logical = new LogicalLog(open(story).recovered.log, 1000);
  assert.equal(logical.beginning, log.beginning);
  assert.is(logical.nextId, author.batches.at(-1)?.nextId);
});

Beginnings('a segment is closed early only if it holds the erasure, and the disk has room', () => {
  const story = aLog(1, 1);
  const { clock, platter, author, log } = story;
  const at = author.batches.at(-1)?.endLamport ?? 0;
  const segmentsAfter = (freeBytes: number): number => {
    log.closeAfter(at, freeBytes);
    clock.advance(100);
    writeGroup(clock, log, author.group(1), author.end.index);
    return log.segments;
  };
  assert.equal([20_000, 1e9, 1e9].map(segmentsAfter), [1, 2, 2]);
  assert.is(platter.content(segment(1)).length, 4096);
  drop(story, log, author.end.index);
  assert.ok(log.lowestLamport > at);
  assert.is(open(story).log.lowestLamport, log.lowestLamport);
});

Beginnings('a crash at any point of closing a segment early loses nothing, and writes go on', () => {
  for (let step = 0; step < 40; step++) {
    const story = aLog(step, 1);
    const { clock, platter, author, log } = story;
    const before = author.end;
    log.closeAfter(Number.POSITIVE_INFINITY, 1e9);
    clock.advance(100);
    const items = author.group(1);
    log.write(items, before.index, () => {});
    for (let i = 0; i < step % 3; i++) clock.runNext();
    platter.crash(step % 2 === 0 ? 'power' : 'kill');
    const { recovered, log: again } = open(story);
    assert.is.not(recovered.verdict.kind, 'damaged', `step ${step}`);
    assert.ok(recovered.last.index >= before.index);
    if (recovered.last.index === before.index) writeGroup(clock, again, items, before.index);
    for (let i = 0; i < 20; i++) writeGroup(clock, again, author.group(3, 300), before.index);
    platter.crash('power');
    assert.equal(namesOf(open(story).reported), namesOf(author.batches));
  }
});

Beginnings('a power cut at any point of a drop leaves the old start, the new start, or one in between', () => {
  const found = new Set<number>();
  for (let step = 0; step < 40; step++) {
    const story = aLog(step);
    const { clock, platter, author, log } = story;
    log.drop(130, 129, () => {});
    for (let i = 0; i < step; i++) clock.runNext();
    platter.crash('power');
    const { recovered, reported, log: again } = open(story);
    assert.is.not(recovered.verdict.kind, 'damaged', `step ${step}`);
    assert.equal(recovered.last, author.end);
    assert.equal(namesOf(reported), batchesBehind(story, again.beginning.index));
    assert.ok(again.beginning.index < 130);
    found.add(again.beginning.index);
    drop(story, again, 130);
    clock.advance(100);
    assert.ok(again.beginning.index > 70);
    assert.is(open(story).recovered.verdict.kind, 'clean');
    assert.equal(open(story).log.beginning, again.beginning);
  }
  assert.ok(found.size > 2, `${found.size} beginnings`);
});

/** A batch that starts a log far beyond the end of `aLog`, and an author for the batches after it. */
function far(): { readonly first: LogItem; readonly author: BatchGenerator } {
  const author = new BatchGenerator();
  author.group(400);
  author.cut(0);
  const { previous, batch } = author.next(5, 200);
  return { first: { previous, batch, begins: true }, author };
}

Beginnings('a batch can replace the whole log, and the old segments are deleted', () => {
  const story = aLog();
  const { clock, log } = story;
  const { first, author } = far();
  assert.is(writeGroup(clock, log, [first, author.next(1, 100)], 180).kind, 'written');
  clock.advance(100);
  const expected = namesOf(author.batches.slice(-2));
  assert.equal(log.beginning, first.previous);
  assert.equal(read(story, log, 100), { kind: 'gone' });
  assert.equal(namesOf(readAll(clock, log, 400)), expected);
  const { recovered, reported, log: again } = open(story);
  assert.is(recovered.verdict.kind, 'clean');
  assert.is(recovered.commit, 400);
  assert.equal(namesOf(reported), expected);
  assert.equal(again.beginning, first.previous);
  const logical = new LogicalLog(recovered.log, 1000, new Map([[1, 'a']]));
  assert.equal([logical.nextId, logical.commit, logical.firstEpoch], [407, 400, 0]);
  assert.equal(logical.configurations.newest.voters, [], 'the roster says who voted long ago');
  for (let i = 0; i < 20; i++) writeGroup(clock, again, author.group(3, 500), 405);
  drop(story, again, 402);
  assert.is(open(story).recovered.verdict.kind, 'clean');
  assert.is.not(lowest(story), segment(1));
});

Beginnings('a power cut at any point of a replacement leaves either the old log or the new one', () => {
  const ends = new Set<number>();
  for (let step = 0; step < 30; step++) {
    const story = aLog(step);
    const { first } = far();
    story.log.write([first], 180, () => {});
    for (let i = 0; i < step; i++) story.clock.runNext();
    story.platter.crash('power');
    const { recovered, log } = open(story);
    assert.is.not(recovered.verdict.kind, 'damaged', `step ${step}`);
    const isNew = recovered.last.index === 405;
    assert.equal(recovered.last, isNew ? first.batch.end : story.author.end);
    assert.equal(log.beginning, isNew ? first.previous : { epoch: 0, index: 0 });
    ends.add(recovered.last.index);
  }
  assert.is(ends.size, 2);
});

/** Appends several segments of uncommitted entries to `aLog`, and then replaces them. Returns the commit index. */
function replaceLongTail(story: Story): Index {
  const { clock, log, author } = story;
  const [commit, { segments }] = [author.end.index, log];
  let batches = 0;
  for (; log.segments < segments + 3; batches += 3) writeGroup(clock, log, author.group(3, 300), commit);
  author.cut(batches);
  writeGroup(clock, log, author.group(1), commit);
  return commit;
}

Beginnings('a replaced log opens although its lowest file starts inside a discarded tail', () => {
  for (const beyond of [1, 2, 30, 400]) {
    const story = aLog();
    const { clock, log, author } = story;
    const commit = replaceLongTail(story);
    author.cut(1);
    author.group(beyond);
    const first: LogItem = { ...author.next(5, 200), begins: true };
    assert.is(writeGroup(clock, log, [first], commit).kind, 'written');
    clock.advance(100);
    const again = open(story);
    assert.equal(again.recovered.verdict, { kind: 'clean' }, `${beyond} entries after the commit`);
    assert.equal([again.log.beginning, again.recovered.last], [first.previous, author.end]);
    assert.equal(namesOf(again.reported), batchesBehind(story, first.previous.index));
  }
});

Beginnings('a power cut during a drop may leave a lowest file that starts inside a discarded tail', () => {
  const lowestFiles = new Set<string | undefined>();
  for (let step = 0; step < 40; step++) {
    const story = aLog();
    const { clock, log, author, platter } = story;
    replaceLongTail(story);
    for (const { segments } = log; log.segments < segments + 2;) {
      const commit = author.end.index;
      writeGroup(clock, log, author.group(3, 300), commit);
    }
    writeGroup(clock, log, author.group(1), author.end.index);
    log.drop(author.end.index, author.end.index, () => {});
    for (let i = 0; i < step; i++) clock.runNext();
    platter.crash('power');
    const again = open(story);
    assert.is.not(again.recovered.verdict.kind, 'damaged', `step ${step}`);
    assert.equal(again.recovered.last, author.end);
    const { index } = again.log.beginning;
    assert.equal(namesOf(readAll(clock, again.log, index)), batchesBehind(story, index));
    lowestFiles.add(lowest(story));
  }
  assert.ok(lowestFiles.size > 6, `${[...lowestFiles]}`);
});

Beginnings('a log is never replaced from a point that it has already committed (R7)', () => {
  const { clock, log, author } = aLog();
  const { previous, batch } = author.items.at(-4) as LogItem;
  assert.throws(() => writeGroup(clock, log, [{ previous, batch, begins: true }], 0), /R7/);
});

Beginnings('in a trimmed log, only the part after the damage is quarantined (R-D3)', () => {
  const story = aLog();
  drop(story, story.log, 60);
  story.clock.advance(100);
  const { beginning } = story.log;
  story.platter.flip(lowest(story) as string, 9000);
  const { recovered, log } = open(story);
  assert.is(recovered.verdict.kind, 'damaged');
  assert.ok(recovered.last.index > beginning.index);
  quarantine(story, log);
  const again = open(story);
  assert.is(again.recovered.verdict.kind, 'clean');
  assert.equal([again.log.beginning, again.recovered.last], [beginning, recovered.last]);
});

Beginnings(
  'a segment that is missing without having been dropped is damage, whether first or in the middle (R-D3)',
  () => {
    for (const dropped of [0, 60])
      for (const lost of [0, 1]) {
        const story = aLog();
        if (dropped) drop(story, story.log, dropped);
        story.clock.advance(100);
        const names = story.platter.names.filter((name) => name.startsWith('segment-'));
        story.platter.wipe(names[lost] as string);
        const { recovered, log } = open(story);
        assert.is(recovered.verdict.kind, 'damaged', `${names[lost]} of ${names[0]}…`);
        quarantine(story, log);
        const { author } = story;
        author.items = author.items.filter(({ batch }) => batch.endIndex <= recovered.last.index);
        author.resume(recovered.last);
        assert.is(writeGroup(story.clock, log, author.group(9, 900), recovered.last.index).kind, 'written');
        const again = open(story);
        assert.is(again.recovered.verdict.kind, 'clean');
        assert.equal(again.recovered.last, author.end);
      }
  },
);

Beginnings.run();
