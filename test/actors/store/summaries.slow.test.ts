/** Segment summaries: startup recovers the same state with them as without them, but reads much less. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk, LogLines } from '../../../actors/ports.ts';
import { Scrubber } from '../../../actors/store/scrubber.ts';
import {
  type LogItem,
  type Recovered,
  SegmentedLog,
  type WriteOutcome,
} from '../../../actors/store/segments/segments.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import { KeyCheckpoint, keyedWrites } from '../../../protocol/dedup/keyCheckpoint.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { epochOf } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import {
  aDiskWorld,
  BatchGenerator,
  call,
  type DiskWorld,
  namesOf,
  readAll,
  smallSegments,
  writeGroup,
} from '../../support/logWorld.ts';
import { segment } from '../../support/recoveryFixture.ts';
import { slow } from '../../support/seeds.ts';

const Summaries = suite('segment summaries');

const memory = { volumes: 3, marks: 40, lastMs: 1 };
const noLog: LogLines = { write: () => {} };
const summariesOf = ({ platter }: DiskWorld): string[] => platter.names.filter((name) => name.length > 20);

interface Started {
  readonly log: SegmentedLog;
  readonly recovered: Recovered;
  readonly keys: KeyTable;
  /** The number of batches that were read. */
  readonly read: number;
}

/** Does what startup.ts does, but without an identity. */
function start({ clock }: DiskWorld, disk: Disk, stamp: number | null = 7): Started {
  const log = new SegmentedLog(disk, { ...smallSegments, ...(stamp !== null && { stamp }) });
  let keys = new KeyTable(memory);
  let read = 0;
  const waiting: Batch[] = [];
  const commitTo = (index: number): void => {
    while ((waiting[0]?.endIndex ?? Number.POSITIVE_INFINITY) <= index) {
      const batch = waiting.shift() as Batch;
      if (batch.told || batch.endIndex > keys.floor.index) keys.commit(batch);
    }
  };
  const recovered = call(clock, (done: Parameters<SegmentedLog['recover']>[1]) =>
    log.recover(
      {
        onFloor: (floor, marks) => {
          keys = new KeyTable(memory, [0, 0], floor, marks);
        },
        onStart: (first) => {
          keys.knownFrom = first;
        },
        onBatch: (batch) => {
          read++;
          waiting.push(batch);
        },
        onReplaced: (after) => {
          while ((waiting.at(-1)?.endIndex ?? 0) > after) waiting.pop();
        },
        onCommit: commitTo,
        onKeys: (packed) => keys.addPacked(packed),
      },
      done,
    ),
  );
  if (recovered.kind === 'failed') throw new Error(recovered.error.message);
  commitTo(recovered.commit);
  return { log, recovered, keys, read };
}

/** Runs the scrubber until it has nothing left to do. */
function keep({ clock }: DiskWorld, { log, keys }: Started, lines = noLog): void {
  const keeper = new Scrubber(log, keys, clock, lines);
  clock.advance(20_000);
  keeper.stop();
}

interface Story extends DiskWorld {
  readonly author: BatchGenerator;
}

/** A log with keys, truncations, leader changes and configurations. The last few batches are uncommitted. */
function aStory(seed: number, groups = 150): Story {
  const world = aDiskWorld(seed);
  const { clock, random, platter } = world;
  const author = new BatchGenerator();
  const { log } = start(world, platter.disk);
  let commit = 0;
  for (let i = 0; i < groups; i++) {
    const items = Array.from({ length: 1 + random.int(4) }, () =>
      random.chance(0.1) ? author.barrier() : author.next(1 + random.int(3), random.int(500), 97, random.chance(0.4)),
    );
    if (random.chance(0.05)) items.push(author.configuration());
    assert.is(writeGroup(clock, log, items, commit).kind, 'written');
    const open = author.batches.filter(({ endIndex }) => endIndex > commit);
    if (random.chance(0.15)) author.cut(random.int(open.length + 1));
    else commit = random.pick(open)?.endIndex ?? commit;
  }
  writeGroup(clock, log, author.group(2), commit);
  return { ...world, author };
}

/** Asserts that two startups recovered the same state. */
function same(story: Story, one: Started, other: Started): void {
  const [a, b] = [one.recovered, other.recovered];
  assert.equal(
    [a.verdict, a.last, a.lastLamport, a.nextId, a.commit],
    [b.verdict, b.last, b.lastLamport, b.nextId, b.commit],
  );
  assert.equal(a.log.runs, b.log.runs);
  assert.equal(namesOf(a.log.configurations), namesOf(b.log.configurations));
  assert.is(one.log.bytes, other.log.bytes);
  assert.equal([one.keys.count, one.keys.floor], [other.keys.count, other.keys.floor]);
  for (const key of story.author.batches.flatMap((batch) => [...keyedWrites(batch).keys()]))
    assert.is(one.keys.find(key), other.keys.find(key), key);
}

slow(Summaries)('startup recovers the same state with summaries as without, but reads only the end of the log', () => {
  const batches = { all: 0, read: 0 };
  for (let seed = 0; seed < 6; seed++) {
    const story = aStory(seed);
    const { clock, platter, author } = story;
    const all = start(story, platter.restart());
    keep(story, all);
    assert.ok(summariesOf(story).length > 5, `${summariesOf(story).length} summaries`);
    const without = start(story, platter.restart(), null);
    const quick = start(story, platter.restart());
    same(story, quick, without);
    batches.all += without.read;
    batches.read += quick.read;
    assert.equal(namesOf(readAll(clock, quick.log)), namesOf(author.batches));
    for (const { previous, batch } of author.items.filter((_, i) => i % 9 === 0)) {
      assert.is(readAll(clock, quick.log, previous.index, 1)[0]?.baseIndex, batch.baseIndex);
      assert.ok(quick.log.locateId(batch.firstId) <= previous.index);
    }
    // The recovered log can be written to as usual.
    author.resume(quick.recovered.last);
    for (let i = 0; i < 30; i++) writeGroup(clock, quick.log, author.group(3, 300), author.end.index - 9);
    keep(story, quick);
    same(story, start(story, platter.restart()), start(story, platter.restart(), null));
  }
  assert.ok(batches.read < batches.all / 2, `${batches.read} of ${batches.all} batches`);
});

Summaries('a summary with a flipped bit, another key stamp or from another log is ignored', () => {
  const story = aStory(3);
  const { platter, random } = story;
  keep(story, start(story, platter.restart()));
  const without = start(story, platter.restart(), null);
  assert.is(start(story, platter.restart(), 8).read, without.read, 'another stamp');
  for (let i = 0; i < 60; i++) {
    const name = random.pick(summariesOf(story));
    platter.flip(name, random.int(platter.content(name).length), random.int(8));
    same(story, start(story, platter.restart()), without);
  }
  // Use the summaries of another node, whose log is laid out differently.
  const other = aStory(4);
  keep(other, start(other, other.platter.restart()));
  for (const name of summariesOf(other)) story.platter.put(name, other.platter.content(name));
  same(story, start(story, platter.restart()), without);
});

Summaries('the data directory survives a downgrade to an older release and an upgrade back', () => {
  for (let seed = 0; seed < 10; seed++) {
    const story = aStory(seed, 60);
    const { clock, platter, author, random } = story;
    keep(story, start(story, platter.restart()));
    // The older release truncates a torn or damaged part, and then writes other entries to the same files.
    if (random.chance(0.5)) platter.flip(segment(1 + random.int(4)), 100 + random.int(9000));
    const old = start(story, platter.restart(), null);
    if (old.recovered.verdict.kind === 'damaged') call<WriteOutcome>(clock, (done) => old.log.quarantine(done));
    author.resume(old.recovered.last);
    for (let i = 0; i < 40; i++) writeGroup(clock, old.log, author.group(2, 400), author.end.index - 2);
    const again = start(story, platter.restart());
    same(story, again, start(story, platter.restart(), null));
    assert.equal(namesOf(readAll(clock, start(story, platter.restart()).log)), namesOf(author.batches));
  }
});

Summaries('damage in a segment that startup skips is found by the scrubber, and then by the next startup', () => {
  for (const place of [20, 70, 3000]) {
    const story = aStory(5);
    const { platter } = story;
    keep(story, start(story, platter.restart()));
    platter.flip(segment(2), place);
    const quick = start(story, platter.restart());
    const told: string[] = [];
    keep(story, quick, { write: (_, event) => told.push(event) });
    assert.ok(place < 64 || quick.recovered.verdict.kind === 'clean');
    if (quick.recovered.verdict.kind === 'clean') assert.equal(told, ['log_damaged']);
    assert.is(start(story, platter.restart()).recovered.verdict.kind, 'damaged');
  }
});

Summaries('a trimmed log loses the summaries of its deleted segments and recovers its start', () => {
  const story = aStory(2);
  const { clock, platter, author } = story;
  const { log, ...rest } = start(story, platter.restart());
  keep(story, { log, ...rest });
  const before = summariesOf(story).length;
  const first = 150;
  assert.is(call<WriteOutcome>(clock, (done) => log.drop(first, rest.recovered.commit, done)).kind, 'written');
  clock.advance(100);
  assert.ok(summariesOf(story).length < before, 'a summary without its segment');
  for (const stamp of [7, null]) {
    const again = start(story, platter.restart(), stamp);
    assert.is(again.recovered.verdict.kind, 'clean');
    assert.equal(again.log.beginning, log.beginning);
    assert.equal(again.recovered.last, author.end);
    const kept = author.batches.filter(({ baseIndex }) => baseIndex > log.beginning.index);
    assert.equal(namesOf(readAll(clock, again.log, log.beginning.index)), namesOf(kept));
  }
});

Summaries('key checkpoints give the same key table with summaries as without', () => {
  for (let seed = 0; seed < 8; seed++) {
    const story = aStory(seed);
    const { clock, platter, author } = story;
    const { log } = start(story, platter.restart());
    const keys = new KeyTable(memory);
    for (const batch of author.batches) keys.commit(batch);
    const write = (items: readonly LogItem[]): void => {
      assert.is(writeGroup(clock, log, items, (items[0] as LogItem).previous.index).kind, 'written');
      for (const { batch } of items) keys.commit(batch);
    };
    const first = 150;
    const telling = new KeyCheckpoint(keys, streamSizes.keyEntryBytes);
    for (const batch of author.batches) if (batch.baseIndex < first) telling.add(batch);
    telling.finish();
    for (let told = telling.next(); told; told = telling.next()) write([author.keys(told)]);
    write([author.keys(telling.remembered(keys.remembered(epochOf(1, 1))))]);
    for (let i = 0; i < 80; i++) write(Array.from({ length: 3 }, () => author.next(1, 400, 97, i % 8 === 0)));
    assert.is(call<WriteOutcome>(clock, (done) => log.drop(first, author.end.index, done)).kind, 'written');
    clock.advance(100);
    keep(story, start(story, platter.restart()));
    const [quick, without] = [start(story, platter.restart()), start(story, platter.restart(), null)];
    same(story, quick, without);
    assert.ok(quick.read < without.read / 2, `${quick.read} of ${without.read} batches`);
    for (const { keys: found } of [quick, without])
      assert.equal(found.remembered(found.firstEpoch), keys.remembered(epochOf(1, 1)), `seed ${seed}`);
    for (const key of author.batches.flatMap((batch) => [...keyedWrites(batch).keys()])) {
      assert.is(quick.keys.find(key), keys.find(key), `seed ${seed}: ${key}`);
      assert.is(quick.keys.placeOf(keys.find(key)), keys.placeOf(keys.find(key)));
    }
  }
});

Summaries('stopping the scrubber in the middle of a segment leaves no file open', () => {
  const story = aStory(6, 60);
  const { clock, platter } = story;
  let open = 0;
  const disk = platter.restart();
  const counted: Disk = {
    ...disk,
    open: (name, done) =>
      disk.open(name, (outcome) => {
        if (!outcome.ok) return done(outcome);
        const file = outcome.value;
        open++;
        const close = (): void => {
          open--;
          file.close();
        };
        const read: typeof file.read = (...args) => file.read(...args);
        const write: typeof file.write = (...args) => file.write(...args);
        done({ ok: true, value: { name, bytes: file.bytes, read, write, close } });
      }),
  };
  const { log, keys } = start(story, counted);
  const before = open;
  const keeper = new Scrubber(log, keys, clock, noLog);
  while (open === before) clock.runNext();
  keeper.stop();
  clock.advance(5000);
  assert.is(open, before);
});

Summaries('a power cut while summaries are being written is harmless', () => {
  for (let seed = 0; seed < 15; seed++) {
    const story = aStory(6, 60);
    const { clock, platter } = story;
    const before = start(story, platter.restart());
    const keeper = new Scrubber(before.log, before.keys, clock, noLog);
    clock.advance(1000 + seed * 14);
    platter.crash('power');
    keeper.stop();
    same(story, start(story, platter.restart()), start(story, platter.restart(), null));
  }
});

Summaries.run();
