import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk, DiskFile } from '../../../actors/ports.ts';
import { type LogItem, SegmentedLog, type WriteOutcome } from '../../../actors/store/segments/segments.ts';
import { encodeFrameHeader, findFrames, frameHeaderBytes } from '../../../protocol/formats/record.ts';
import { LogicalLog } from '../../../protocol/logicalLog.ts';
import type { CrashDiskOptions } from '../../support/crashDisk.ts';
import {
  aDiskWorld,
  BatchGenerator,
  call,
  namesOf,
  openLog,
  readAll,
  smallSegments,
  writeGroup,
} from '../../support/logWorld.ts';

const Segments = suite('segmented log');

/** An open log on a new disk, and a generator of its batches. */
function anEmptyLog(options: Partial<CrashDiskOptions> = {}) {
  const { clock, platter } = aDiskWorld(1, options);
  return { clock, platter, author: new BatchGenerator(), log: openLog(clock, platter.disk).log };
}

/** Tracks a count and its peak. */
class Gauge {
  #now = 0;
  highest = 0;
  add(more: number): void {
    this.#now += more;
    this.highest = Math.max(this.highest, this.#now);
  }
}

/** Counts the open files and the reads in flight. */
function measured(disk: Disk, files: Gauge, reads: Gauge): Disk {
  const counted = (file: DiskFile): DiskFile => {
    files.add(1);
    return {
      name: file.name,
      bytes: file.bytes,
      write: (offset, parts, done) => file.write(offset, parts, done),
      read: (offset, length, done) => {
        reads.add(1);
        file.read(offset, length, (outcome) => {
          reads.add(-1);
          done(outcome);
        });
      },
      close: () => {
        files.add(-1);
        file.close();
      },
    };
  };
  const open: Disk['open'] = (name, done) =>
    disk.open(name, (outcome) => done(outcome.ok ? { ok: true, value: counted(outcome.value) } : outcome));
  return { ...disk, open };
}

Segments('an empty data directory opens as an empty log, and its first segment is created', () => {
  const { clock, platter } = aDiskWorld();
  const { recovered, log } = openLog(clock, platter.disk);
  assert.is(recovered.verdict.kind, 'clean');
  assert.is(recovered.fresh, true);
  assert.equal(recovered.last, { epoch: 0, index: 0 });
  assert.is(recovered.nextId, 1);
  assert.equal(platter.names, ['segment-0000000001']);
  assert.equal(readAll(clock, log), []);
});

Segments('everything written survives a restart, across many segments', () => {
  const { clock, platter, author, log } = anEmptyLog();
  for (let i = 0; i < 60; i++) {
    const before = author.end.index;
    assert.is(
      writeGroup(clock, log, [author.barrier(), author.next(3, 200), author.next(1, 401)], before).kind,
      'written',
    );
  }
  const { recovered, reported, log: again } = openLog(clock, platter.restart());
  assert.is(recovered.verdict.kind, 'clean');
  assert.is(recovered.fresh, false);
  assert.is(recovered.nextId, 241);
  assert.is(recovered.lastLamport, 300);
  assert.is(recovered.commit, 295);
  assert.equal(recovered.last, author.end);
  assert.equal(namesOf(reported), namesOf(author.batches));
  assert.equal(namesOf(readAll(clock, again)), namesOf(author.batches));
  assert.is(again.bytes, log.bytes);
  assert.ok(again.segments > 3);
  assert.equal(recovered.log.runs, [{ epoch: author.end.epoch, firstIndex: 1 }]);
});

Segments('recovery returns all uncommitted batches, and as many older ones as the cache allows', () => {
  const { clock, platter, author, log } = anEmptyLog();
  for (let i = 0; i < 100; i++) writeGroup(clock, log, [author.next(1, 300)], Math.min(i, 60));
  const { recovered } = openLog(clock, platter.restart(), { ...smallSegments, cacheBytes: 1000 });
  const logical = new LogicalLog(recovered.log, 1000);
  assert.is(logical.commit, 60);
  assert.equal(logical.last, author.end);
  assert.is(logical.nextId, 101);
  assert.is(recovered.log.tail[0]?.baseIndex, 61);
  const { recovered: wide } = openLog(clock, platter.restart(), { ...smallSegments, cacheBytes: 45 * 370 });
  const first = wide.log.tail[0]?.baseIndex ?? 0;
  assert.ok(first > 50 && first < 61, `the tail begins at ${first}`);
});

Segments('a marker preserves the commit index across a restart', () => {
  const { clock, platter, author, log } = anEmptyLog();
  writeGroup(clock, log, author.group(5), 0);
  assert.is(call(clock, (done: Parameters<SegmentedLog['mark']>[1]) => log.mark(4, done)).kind, 'written');
  const { recovered, log: again } = openLog(clock, platter.restart());
  assert.is(recovered.commit, 4);
  writeGroup(clock, again, author.group(2), 5);
  assert.equal(namesOf(readAll(clock, again)), namesOf(author.batches));
});

Segments('a group commit is a single disk write', () => {
  const { clock, author, log } = anEmptyLog({ writeMs: [1, 1] });
  writeGroup(clock, log, author.group(1));
  const before = clock.now();
  writeGroup(clock, log, author.group(20));
  assert.is(clock.now() - before, 1);
});

Segments('replaced batches are neither recovered nor read, even across segments', () => {
  const { clock, platter } = aDiskWorld();
  const author = new BatchGenerator();
  let { log } = openLog(clock, platter.disk);
  let seed = 7;
  let commit = 0;
  for (let i = 0; i < 200; i++) {
    commit = Math.max(commit, author.end.index - 30);
    seed = (seed * 75 + 74) % 65_537;
    const uncommitted = author.items.filter(({ batch }) => batch.baseIndex > commit).length;
    if (i % 7 === 6) author.cut(seed % (uncommitted + 1));
    const items = author.group(1 + (seed % 3), 50 + (seed % 300));
    if (i % 11 === 10) {
      author.cut(1); // Replaced within the same write.
      items.push(author.next());
    }
    assert.is(writeGroup(clock, log, items, commit).kind, 'written');
    if (i % 50 === 49) {
      const opened = openLog(clock, platter.restart());
      assert.is(opened.recovered.verdict.kind, 'clean');
      assert.equal(namesOf(opened.reported), namesOf(author.batches));
      log = opened.log;
    }
    if (i % 10 === 0) assert.equal(namesOf(readAll(clock, log)), namesOf(author.batches));
  }
  for (const { previous } of author.items) {
    const rest = author.batches.filter(({ baseIndex }) => baseIndex > previous.index);
    assert.equal(namesOf(readAll(clock, log, previous.index, 100_000)), namesOf(rest));
  }
});

Segments('a reader that continues after a truncation does not see the truncated batches', () => {
  const { clock, author, log } = anEmptyLog();
  writeGroup(clock, log, author.group(10));
  const first = call(clock, (done: Parameters<SegmentedLog['read']>[2]) => log.read(5, 1, done));
  assert.ok(first.kind === 'batches' && first.batches.at(-1)?.endIndex === 6);
  author.cut(5);
  writeGroup(clock, log, author.group(5));
  assert.equal(namesOf(readAll(clock, log, 6, 1)), namesOf(author.batches.slice(6)));
});

Segments('a valid frame that holds the wrong batch is damage', () => {
  const { clock, platter, author, log } = anEmptyLog();
  writeGroup(clock, log, author.group(10), 0);
  writeGroup(clock, log, author.group(1), 10);
  const [frame] = [...findFrames(platter.content('segment-0000000001'), { segment: 1, offset: 0 })].slice(4);
  if (!frame) throw new Error('no frame');
  const wrong = Buffer.alloc(frame.bytes);
  const { previous, batch } = author.items[5] as LogItem;
  encodeFrameHeader(wrong, 0, { segment: 1, offset: frame.offset }, { ...frame, previous }, batch);
  batch.bytes.copy(wrong, frameHeaderBytes);
  platter.overwrite('segment-0000000001', frame.offset, wrong);
  const outcome = call(clock, (done: Parameters<SegmentedLog['read']>[2]) => log.read(0, 100_000, done));
  assert.ok(outcome.kind === 'damaged' && outcome.why === 'found entry 6 after 4', JSON.stringify(outcome));
});

Segments('a read from the middle of a batch starts with the batch that holds the next entry', () => {
  const { clock, author, log } = anEmptyLog();
  for (let i = 0; i < 20; i++) writeGroup(clock, log, [author.next(10, 100)], author.end.index);
  assert.is(readAll(clock, log, 54)[0]?.baseIndex, 51);
  assert.is(readAll(clock, log, 60)[0]?.baseIndex, 61);
});

Segments('the sparse index locates a message id within a short scan', () => {
  const { clock, platter } = aDiskWorld();
  const author = new BatchGenerator();
  const options = { segmentBytes: 256 * 1024, cacheBytes: 4096 };
  const { log } = openLog(clock, platter.disk, options);
  for (let i = 0; i < 400; i++) writeGroup(clock, log, [author.barrier(), author.next(4, 500)], author.end.index);
  for (const id of [1, 2, 700, 1599, 1600]) {
    const batches = readAll(clock, log, log.locateId(id), 70_000);
    const at = batches.findIndex(({ firstId, nextId }) => firstId <= id && id < nextId);
    const bytes = batches.slice(0, at).reduce((sum, batch) => sum + batch.bytes.length + 64, 0);
    assert.ok(at >= 0 && bytes <= 66 * 1024, `${id} came after ${bytes} bytes`);
  }
});

Segments('a batch that is larger than the read block is returned whole', () => {
  const { clock, platter } = aDiskWorld();
  const author = new BatchGenerator();
  const { log } = openLog(clock, platter.disk, { segmentBytes: 8 * 1024 * 1024, cacheBytes: 0 });
  writeGroup(clock, log, [author.next(), author.next(1, 5_000_000), author.next()], 1);
  assert.equal(namesOf(readAll(clock, log, 0, 1)), namesOf(author.batches));
  const { recovered, log: again } = openLog(clock, platter.restart(), { segmentBytes: 8 * 1024 * 1024, cacheBytes: 0 });
  assert.equal(recovered.last, author.end);
  assert.equal(namesOf(readAll(clock, again, 1)), namesOf(author.batches.slice(1)));
});

Segments('a group that does not fit into the segment continues in the next one', () => {
  const { clock, platter, author, log } = anEmptyLog();
  writeGroup(clock, log, author.group(10, 1000));
  assert.is(log.segments, 1);
  writeGroup(clock, log, author.group(10, 1000));
  assert.is(log.segments, 2);
  assert.equal(namesOf(openLog(clock, platter.restart()).reported), namesOf(author.batches));
});

Segments('a log created with smaller segments accepts groups of the new, larger size', () => {
  const { clock, platter, author, log } = anEmptyLog();
  while (log.bytes < 10_000) writeGroup(clock, log, author.group(1, 500));
  clock.advance(100); // The next segment now exists, still with the small size.
  const { log: wider } = openLog(clock, platter.restart(), { segmentBytes: 128 * 1024, cacheBytes: 0 });
  assert.is(writeGroup(clock, wider, author.group(20, 4000)).kind, 'written');
  assert.equal(namesOf(openLog(clock, platter.restart()).reported), namesOf(author.batches));
});

Segments('the next segment is preallocated, so no write waits for it', () => {
  const { clock, author, log } = anEmptyLog({ createMs: [20, 20], writeMs: [1, 1] });
  let longest = 0;
  for (let i = 0; i < 200; i++) {
    const before = clock.now();
    writeGroup(clock, log, author.group(1, 60));
    longest = Math.max(longest, clock.now() - before);
  }
  assert.ok(log.segments >= 2);
  assert.ok(longest <= 1.5, `a write took ${longest} ms`);
});

Segments(
  'a full disk refuses a write that needs a new segment, changes nothing, and accepts it once there is room',
  () => {
    const { clock, platter, author, log } = anEmptyLog({ totalBytes: 20 * 1024 });
    while (log.bytes < 14_000) writeGroup(clock, log, author.group(1, 1000));
    const before = log.bytes;
    const group = author.group(4, 1000); // Its first batches would fit.
    for (let i = 0; i < 3; i++) assert.is(writeGroup(clock, log, group).kind, 'full');
    assert.is(log.bytes, before);
    assert.equal(namesOf(openLog(clock, platter.disk).reported), namesOf(author.batches.slice(0, -4)));
    platter.faults.freeBytes = 100_000;
    assert.is(writeGroup(clock, log, group).kind, 'written');
    assert.equal(namesOf(openLog(clock, platter.restart()).reported), namesOf(author.batches));
  },
);

Segments('a full disk is reported while half a segment is still free, and so is the return of free space', () => {
  const { clock, platter, author, log } = anEmptyLog({ totalBytes: 20 * 1024 });
  const heard: boolean[] = [];
  log.onRoomChanged = () => heard.push(log.hasRoom);
  for (; log.hasRoom; clock.advance(10)) assert.is(writeGroup(clock, log, author.group(1, 1000)).kind, 'written');
  assert.ok(log.bytes < 10_000, `${log.bytes} bytes of 16 KiB`);
  for (const freeBytes of [1000, 100_000]) {
    platter.faults.freeBytes = freeBytes;
    log.seekRoom();
    clock.advance(100);
  }
  assert.equal(heard, [false, true]);
});

Segments('a full disk reserves room for the markers that are needed to delete segments', () => {
  const { clock, platter, author, log } = anEmptyLog({ totalBytes: 40 * 1024 });
  let group = author.group(1, 1);
  for (; writeGroup(clock, log, group).kind === 'written'; group = author.group(1, 1)) clock.advance(10);
  assert.is(log.segments, 2);
  const commit = log.last.index;
  for (let i = 0; i < 3; i++) assert.is(call<WriteOutcome>(clock, (done) => log.mark(commit, done)).kind, 'written');
  assert.is(call<WriteOutcome>(clock, (done) => log.drop(commit, commit, done)).kind, 'written');
  assert.ok(log.beginning.index > 0);
  clock.advance(100);
  assert.is(writeGroup(clock, log, group).kind, 'written');
  assert.is(openLog(clock, platter.restart()).recovered.verdict.kind, 'clean');
});

Segments('a failed fsync is permanent', () => {
  const { clock, platter, author, log } = anEmptyLog();
  platter.faults.failingFsync = true;
  assert.is(writeGroup(clock, log, author.group(1)).kind, 'failed');
  platter.faults.failingFsync = false;
  assert.throws(() => writeGroup(clock, log, author.group(1)), /log state:/);
});

Segments('corruption found by a read is reported, never skipped', () => {
  const { clock, platter, author, log } = anEmptyLog();
  for (let i = 0; i < 20; i++) writeGroup(clock, log, [author.next(1, 100)], author.end.index);
  platter.flip('segment-0000000001', 2000);
  const outcome = call(clock, (done: Parameters<SegmentedLog['read']>[2]) => log.read(0, 100_000, done));
  assert.is(outcome.kind, 'damaged');
  platter.flip('segment-0000000001', 2000);
  assert.equal(namesOf(readAll(clock, log)), namesOf(author.batches));
});

Segments('open files and reads in flight stay bounded however many readers there are', () => {
  const { clock, platter } = aDiskWorld(1, { readMs: [1, 5] });
  const author = new BatchGenerator();
  const { log: writing } = openLog(clock, platter.disk);
  while (writing.segments < 40) writeGroup(clock, writing, author.group(10, 1000), author.end.index);
  const [open, reads] = [new Gauge(), new Gauge()];
  const { log } = openLog(clock, measured(platter.restart(), open, reads));
  open.highest = 0;
  reads.highest = 0;
  const found = new Set<number | undefined>();
  for (const { baseIndex } of author.batches) {
    log.read(baseIndex - 1, 1, (outcome) => {
      if (outcome.kind === 'batches') found.add(outcome.batches[0]?.baseIndex);
    });
  }
  while (clock.runNext());
  assert.is(found.size, author.batches.length);
  assert.ok(open.highest <= 16, `${open.highest} files`);
  assert.ok(reads.highest <= 4, `${reads.highest} reads`);
});

Segments('a write that would replace committed entries stops the node', () => {
  const { clock, platter, author, log } = anEmptyLog();
  writeGroup(clock, log, author.group(5), 0);
  writeGroup(clock, log, author.group(1), 5);
  author.cut(3);
  const before = platter.content('segment-0000000001');
  assert.throws(() => writeGroup(clock, log, author.group(1), 5), /R7/);
  assert.ok(platter.content('segment-0000000001').equals(before), 'and not before it was written');
});

Segments('two concurrent writes, or a write before recovery, violate an invariant', () => {
  const { clock, platter } = aDiskWorld();
  const author = new BatchGenerator();
  const early = new SegmentedLog(platter.disk, smallSegments);
  assert.throws(() => early.write(author.group(1), 0, () => {}), /log state:/);
  const { log } = openLog(clock, platter.disk);
  author.items = [];
  log.write(author.group(1), 0, () => {});
  assert.throws(() => log.write(author.group(1), 0, () => {}), /log state:/);
});

Segments.run();
