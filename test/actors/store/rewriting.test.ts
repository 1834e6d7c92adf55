/** The exchange of full files for a compacted one, beside reads, writes, trims and crashes (R139, R140). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk } from '../../../actors/ports.ts';
import { indexName, segmentName, summaryName } from '../../../actors/store/segments/segmentFiles.ts';
import { unfinishedRewriteName } from '../../../protocol/formats/fileNames.ts';
import { call } from '../../support/logWorld.ts';
import { seeds, slow } from '../../support/seeds.ts';
import { aFullLog, RewriteWorld } from './rewriteWorld.ts';

const Rewrite = suite('rewriting files');

/** Restarts the log on a disk that answers a rename only when the returned function is called. */
function holdRename(world: RewriteWorld) {
  const held: (() => void)[] = [];
  world.wrap = (disk): Disk => ({
    ...disk,
    rename: (from, to, done) => disk.rename(from, to, (outcome) => held.push(() => done(outcome))),
  });
  world.start();
  world.wrap = (disk) => disk;
  return { reach: () => world.runUntil(() => held.length > 0), release: () => held.shift()?.() };
}

Rewrite('a run becomes one small file, and a start reads only its summary and that of the file before', () => {
  const world = aFullLog();
  world.scrub();
  const before = { bytes: world.log.bytes, summary: world.platter.content(summaryName(1)) };
  world.rewrite(2, 4);
  assert.equal(world.segments.slice(0, 4), [1, 2, 5, 6]);
  assert.not.ok(world.platter.has(summaryName(3)) || world.platter.has(indexName(4)));
  assert.ok(world.log.bytes < before.bytes - 2 * 4096);
  world.check();
  world.scrub();
  const { bytes } = world.log;
  world.checkAfterRestart();
  assert.ok(Math.min(...world.segmentsRead) > 5);
  assert.equal(world.platter.content(summaryName(1)), before.summary);
  assert.equal([world.recovered.log.asOf, world.log.bytes], [world.end.index, bytes]);
});

Rewrite('compacted files are merged again, so their number stays small', () => {
  const world = new RewriteWorld();
  for (let segment = 4; segment < 20; segment += 3) {
    world.writeUntil(segment);
    world.rewrite(1, segment - 1);
    assert.equal(world.segments.slice(0, 2), [1, segment]);
  }
  world.checkAfterRestart();
});

Rewrite('only committed files before the index are listed, and a run cannot begin or end inside a truncation', () => {
  const world = new RewriteWorld();
  world.writeUntil(3);
  world.writeDoomed(70);
  assert.is(world.files.at(-1)?.segment, 2);
  world.writeUntil(7);
  const ends = world.files.map(
    ({ segment, mayBegin, mayEnd }) => `${mayBegin ? '[' : ''}${segment}${mayEnd ? ']' : ''}`,
  );
  assert.equal(ends, ['[1]', '[2]', '[3', '4', '5]', '[6]']);
  assert.is(world.log.fullFilesBefore(world.files[1]!.endIndex).length, 1);
  world.rewrite(3, 5);
  world.scrub();
  world.checkAfterRestart();
  assert.not.ok(world.segmentsRead.includes(3));
});

Rewrite('the record of a trim survives, though the file that held it is gone', () => {
  const world = aFullLog();
  world.trim(world.files[2]!.after + 1);
  world.writeUntil(9);
  world.rewrite(6, 8);
  world.checkAfterRestart();
  world.rewrite(3, 8);
  world.scrub();
  world.checkAfterRestart();
  assert.is(world.segments[0], 3);
});

Rewrite('a log that was replaced leaves the oldest file, which then has a summary', () => {
  for (const segment of [1, 3]) {
    const world = new RewriteWorld();
    world.writeUntil(segment);
    world.write();
    world.beginAnew();
    const { beginning } = world.log;
    world.writeUntil(7);
    world.rewrite(segment, 4);
    world.scrub();
    world.checkAfterRestart();
    assert.equal(world.log.beginning, beginning);
    assert.not.ok(world.segmentsRead.includes(segment));
  }
});

Rewrite("the exchange waits for its caller, and for the commit of the file's asOf on this disk", () => {
  const world = aFullLog();
  const unwritten = world.decide();
  let mayExchange = true;
  const outcomes = world.beginRewrite(world.runOf(1, 2), { mayExchange: () => mayExchange });
  world.clock.advance(200);
  mayExchange = false;
  world.write(unwritten);
  world.clock.advance(200);
  assert.equal([outcomes, world.files[0]?.isCompacted], [[], false]);
  mayExchange = true;
  assert.is(world.outcomeOf(outcomes), 'exchanged');
});

Rewrite('a trim, a replacement of the log and damage each cancel it, and leave no file', () => {
  const events = [
    (world: RewriteWorld) => world.trim(world.files[2]!.after + 1),
    (world: RewriteWorld) => world.beginAnew(),
    (world: RewriteWorld) => world.log.surveys.distrust(5, () => {}),
  ];
  for (const happen of events) {
    const world = aFullLog();
    const outcomes = world.beginRewrite(world.runOf(2, 4), { mayExchange: () => false });
    world.clock.advance(100);
    happen(world);
    assert.is(world.outcomeOf(outcomes), 'cancelled');
    assert.not.ok(world.platter.has(unfinishedRewriteName));
    world.checkAfterRestart();
  }
});

Rewrite('a full disk fails it, and changes nothing', () => {
  const world = aFullLog();
  world.platter.faults.freeBytes = 0;
  assert.is(world.outcomeOf(world.beginRewrite(world.runOf(1, 3))), 'failed');
  assert.equal(world.segments.slice(0, 3), [1, 2, 3]);
  world.checkAfterRestart();
});

Rewrite('a rename that fails loses nothing, whether or not it has happened', () => {
  for (const hasHappened of [false, true]) {
    const world = aFullLog();
    const failure = { ok: false, error: { kind: 'failed', message: 'EIO' } } as const;
    world.wrap = (disk): Disk => ({
      ...disk,
      rename: (from, to, done) =>
        hasHappened ? disk.rename(from, to, () => done(failure)) : disk.list(() => done(failure)),
    });
    world.start();
    assert.is(world.outcomeOf(world.beginRewrite(world.runOf(1, 3))), 'failed');
    world.write();
    assert.equal(world.segments.slice(0, 3), [1, 2, 3]);
    world.checkAfterRestart();
    assert.is(world.segments[1], hasHappened ? 4 : 2);
  }
});

Rewrite('if nobody can tell whether a rename has happened, the run is not read again before a start', () => {
  for (const hasHappened of [false, true]) {
    const world = aFullLog();
    const failure = { ok: false, error: { kind: 'failed', message: 'EIO' } } as const;
    world.wrap = (disk): Disk => ({
      ...disk,
      rename: (from, to, done) =>
        hasHappened ? disk.rename(from, to, () => done(failure)) : disk.list(() => done(failure)),
      open: (name, done) => (name === unfinishedRewriteName ? disk.list(() => done(failure)) : disk.open(name, done)),
    });
    world.start();
    world.wrap = (disk) => disk;
    assert.is(world.outcomeOf(world.beginRewrite(world.runOf(1, 3))), 'inDoubt');
    world.log.read(0, 1000, () => assert.unreachable('a file of unknown version was read'));
    world.clock.advance(100);
    assert.is(world.start(), 'clean');
    world.check();
    assert.is(world.segments[1], hasHappened ? 4 : 2);
  }
});

Rewrite('during the rename, writes and reads of other files go on, and reads of the run wait for the new file', () => {
  const world = aFullLog();
  const rename = holdRename(world);
  const [first, later] = [world.files[0]!, world.files[4]!];
  const outcomes = world.beginRewrite(world.runOf(1, 3));
  rename.reach();
  let answered = 0;
  for (let i = 0; i < 10; i++) {
    world.checkBatches(first.after, () => answered++);
    world.checkPage('kept-0', 0, () => answered++);
  }
  world.write();
  call<void>(world.clock, (done) => world.checkBatches(later.after, done));
  world.clock.advance(100);
  assert.is(answered, 0);
  rename.release();
  assert.is(world.outcomeOf(outcomes), 'exchanged');
  world.runUntil(() => answered === 20);
});

Rewrite('a trim during the rename keeps the whole run if it ends inside it, and otherwise deletes it', () => {
  for (const [start, lowest] of [
    [3, 2],
    [5, 5],
  ] as const) {
    const world = aFullLog();
    const rename = holdRename(world);
    const first = world.files[start - 1]!.after + 1;
    const outcomes = world.beginRewrite(world.runOf(2, 4));
    rename.reach();
    world.trim(first);
    world.clock.advance(100);
    rename.release();
    world.outcomeOf(outcomes);
    world.clock.advance(100);
    assert.is(world.segments[0], lowest);
    world.checkAfterRestart();
  }
});

Rewrite('readers, the scrubber and the rebuilding of indexes never mix two versions, nor report damage', () => {
  for (const seed of seeds(200)) {
    const world = aFullLog(seed);
    if (world.random.chance(0.5)) world.scrub();
    const scrubber = world.startScrubber();
    world.clock.advance(world.random.between(960, 1000));
    const stopReaders = world.startReaders();
    for (const [first, last] of [
      [2, 2],
      [2, 4],
      [5, 6],
      [1, 6],
    ] as const) {
      const loseIndexes = (): void => {
        for (const name of world.platter.names) if (name.startsWith('index-')) world.platter.wipe(name);
      };
      const outcomes = world.beginRewrite(world.runOf(first, last), { at: { 'rewrite.written': loseIndexes } });
      world.write();
      assert.is(world.outcomeOf(outcomes), 'exchanged');
    }
    stopReaders();
    world.clock.advance(6000);
    scrubber.stop();
    world.checkAfterRestart();
  }
});

slow(Rewrite)('a crash or a power cut at any step leaves the old files or the new one, and no leftovers', () => {
  for (const seed of seeds(20))
    for (const kind of ['kill', 'power'] as const) {
      const outcomes = new Set<string>();
      for (let steps = 0, isOver = false; !isOver; steps++) {
        const world = new RewriteWorld(`${seed} ${steps}`);
        world.writeUntil(5);
        if (seed % 2 === 1) world.scrub();
        const ended = world.beginRewrite(world.runOf(1, 3));
        for (let i = 0; i < steps && ended.length === 0; i++) world.clock.runNext();
        isOver = ended.length > 0;
        world.platter.crash(kind);
        assert.is(world.start(), 'clean');
        world.platter.crash('power');
        assert.is(world.start(), 'clean');
        outcomes.add(`${world.segments.filter((segment) => segment < 5)}`);
        assert.not.ok(world.platter.has(unfinishedRewriteName));
        world.check();
      }
      assert.equal([...outcomes], ['1,2,3,4', '1,4']);
    }
});

Rewrite.run();

const Damage = suite('damage around a compacted file');

/** Segments 2 to 4 are one file. It also returns the old ones. */
function aCompactedLog() {
  const world = aFullLog();
  world.scrub();
  const old = new Map(world.platter.names.map((name) => [name, world.platter.content(name)]));
  world.rewrite(2, 4);
  const restore = (name: string, bytes?: number): void => world.platter.put(name, old.get(name)!.subarray(0, bytes));
  return { world, restore };
}

/** Returns the last entry that the start has kept. */
function expectRepair(world: RewriteWorld): number {
  const names = world.platter.names;
  assert.is(world.start(), 'damaged');
  assert.equal(world.platter.names, names);
  const kept = world.recovered.last.index;
  assert.is(
    call(world.clock, (done: Parameters<typeof world.log.quarantine>[0]) => world.log.quarantine(done)).kind,
    'written',
  );
  const compacted = world.platter.has(segmentName(2)) && world.platter.content(segmentName(2));
  assert.is(world.start(), 'clean');
  assert.is(world.recovered.last.index, kept);
  world.catchUp();
  if (compacted && compacted.length < 4096) assert.equal(world.platter.content(segmentName(2)), compacted);
  world.scrub();
  world.checkAfterRestart();
  world.rewrite(1, 99);
  world.checkAfterRestart();
  return kept;
}

Damage('covered files that are still there, whole or in part, are never read, and a start deletes them', () => {
  const { world, restore } = aCompactedLog();
  world.scrub();
  restore(segmentName(3), 1000);
  for (const name of [segmentName(4), summaryName(4), indexName(4)]) restore(name);
  world.checkAfterRestart();
  assert.not.ok(world.segmentsRead.includes(3) || world.segmentsRead.includes(4));
  assert.equal(
    world.platter.names.filter((name) => /0[34]$/.test(name)),
    [],
  );
});

slow(Damage)('a flipped bit or a cut anywhere in the file is found, and the batches before it stay', () => {
  const kept = new Set<number>();
  const { length } = aCompactedLog().world.platter.content(segmentName(2));
  for (let offset = 4; offset < length - 8; offset += 64) {
    const { world, restore } = aCompactedLog();
    const name = segmentName(2);
    if (offset % 128 === 4) world.platter.flip(name, offset);
    else world.platter.put(name, world.platter.content(name).subarray(0, offset));
    if (offset % 3 === 0) restore(segmentName(3));
    kept.add(expectRepair(world));
  }
  assert.ok(kept.size > 2);
});

Damage('a missing file is found, be it the compacted one or its successor, with or without covered files', () => {
  for (const missing of [[2], [5], [5, 6, 7, 8]])
    for (const leftovers of [[], [4], [3, 4]]) {
      const { world, restore } = aCompactedLog();
      const { endIndex } = world.files[missing[0] === 2 ? 0 : 1]!;
      for (const segment of leftovers) restore(segmentName(segment));
      for (const segment of missing) world.platter.wipe(segmentName(segment));
      assert.is(expectRepair(world), endIndex);
    }
});

Damage('an old copy in its place is found by the patrol, and by a start', () => {
  const { world, restore } = aCompactedLog();
  world.scrub();
  restore(segmentName(2));
  const findings = [0, 1].map(() => {
    world.write();
    return call<{ readonly why: string } | null>(world.clock, (done) => world.log.patrol.round(done));
  });
  assert.match(findings.find(Boolean)?.why ?? '', 'older copy');
  expectRepair(world);
});

Damage('the scrubber finds rot that the summary hides from a start', () => {
  const { world } = aCompactedLog();
  world.scrub();
  world.platter.flip(segmentName(2), 300);
  assert.is(world.start(), 'clean');
  world.scrub();
  assert.match(world.errors.splice(0).join(), 'segment 2');
  expectRepair(world);
});

slow(Damage)('a power cut at any step of the quarantine leaves a log that can be repaired', () => {
  for (let steps = 0, isOver = false; !isOver; steps++) {
    const { world } = aCompactedLog();
    world.platter.flip(segmentName(2), 600);
    world.start();
    const kept = world.recovered.last;
    world.log.quarantine(() => {
      isOver = true;
    });
    for (let i = 0; i < steps && !isOver; i++) world.clock.runNext();
    world.platter.crash('power');
    const verdict = world.start();
    assert.equal(world.recovered.last, kept);
    if (verdict === 'damaged') world.repair();
    else world.catchUp();
    world.checkAfterRestart();
  }
});

Damage.run();
