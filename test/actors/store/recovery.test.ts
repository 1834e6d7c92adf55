/** Recovering a log whose last write was torn by a power cut (R-D3). */
import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type LogItem, SegmentedLog } from '../../../actors/store/segments/segments.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { aDiskWorld, BatchGenerator, readAll, smallSegments, writeGroup } from '../../support/logWorld.ts';
import { aLogOf, expectTorn, framesOf, imageOf, open, segment } from '../../support/recoveryFixture.ts';
import { slow } from '../../support/seeds.ts';

// ------------------------------------------------------------------------------------------------------ torn tails

const Torn = suite('recovery: torn tails');

Torn('if a later frame of a group is lost, the frames before it are kept', () => {
  const story = aLogOf(5);
  const last = framesOf(story, 1).at(-2);
  story.platter.overwrite(segment(1), last?.offset ?? 0, Buffer.alloc(last?.bytes ?? 0));
  expectTorn(story, { ...story.author.end, index: 13 });
});

Torn('a valid frame from the same write is not proof of damage', () => {
  const story = aLogOf(5);
  const first = framesOf(story, 1).at(-3);
  story.platter.flip(segment(1), (first?.offset ?? 0) + 70);
  expectTorn(story, { ...story.author.end, index: 12 });
});

Torn('garbage after the end is ignored and zeroed', () => {
  const story = aLogOf(5);
  const end = story.author.end;
  story.platter.overwrite(segment(1), 12_000, Buffer.alloc(700, 0xd1));
  expectTorn(story, end);
});

Torn('garbage in a preallocated segment is zeroed', () => {
  const story = aLogOf(15);
  story.clock.advance(100);
  assert.is(framesOf(story, 2).length, 0);
  story.platter.overwrite(segment(2), 5000, Buffer.alloc(700, 0xd1));
  const { recovered } = open(story);
  assert.is(recovered.verdict.kind, 'torn');
  assert.ok(story.platter.content(segment(2)).every((byte) => byte === 0));
  assert.equal(recovered.last, story.author.end);
});

Torn('if the first write of a segment is torn, that segment is blanked and the earlier ones are kept', () => {
  const story = aLogOf(40);
  const { author } = story;
  const frames = framesOf(story, 2);
  const firstWrite = frames.filter(({ writeStart }) => writeStart === 0);
  // Erase every write in segment 2 but the first, and then that write's segment header and first frame.
  const content = story.platter.content(segment(2));
  const end = (firstWrite.at(-1)?.offset ?? 0) + (firstWrite.at(-1)?.bytes ?? 0);
  story.platter.overwrite(segment(2), end, Buffer.alloc(content.length - end));
  for (const name of story.platter.names) if (name > segment(2)) story.platter.wipe(name);
  story.platter.overwrite(segment(2), 0, Buffer.alloc(128));
  const lastKept = (firstWrite[0]?.previous.index ?? 0) as number;
  expectTorn(story, { epoch: author.end.epoch, index: lastKept });
});

Torn('two torn writes in a row are still not damage', () => {
  const story = aLogOf(5);
  const frames = framesOf(story, 1);
  story.platter.overwrite(segment(1), frames.at(-2)?.offset ?? 0, Buffer.alloc(frames.at(-2)?.bytes ?? 0));
  const { recovered, log } = open(story);
  assert.is(recovered.verdict.kind, 'torn');
  story.author.resume(recovered.last);
  writeGroup(story.clock, log, story.author.group(3, 100), 0);
  const next = framesOf(story, 1).at(-3);
  story.platter.flip(segment(1), (next?.offset ?? 0) + 8);
  expectTorn(story, recovered.last);
});

Torn('a client that stores a log inside the log cannot forge proof of damage', () => {
  const story = aLogOf(5);
  const { log, recovered } = open(story);
  const inner = story.platter.content(segment(1)).subarray(0, 5000);
  const item = story.author.next(1, 5000);
  inner.copy(item.batch.bytes, item.batch.bytes.length - 5000);
  item.batch.bytes.writeUInt32BE(crc32(item.batch.bytes.subarray(8)), 4);
  writeGroup(story.clock, log, [item], 0);
  const frame = framesOf(story, 1).at(-1);
  story.platter.flip(segment(1), (frame?.offset ?? 0) + 8);
  expectTorn(story, recovered.last);
});

Torn('data that a killed process left in the page cache is durable once the log is open', () => {
  for (let seed = 0; seed < 40; seed++) {
    const world = aDiskWorld(seed);
    const author = new BatchGenerator();
    const { log } = open(world);
    writeGroup(world.clock, log, author.group(2));
    log.write(author.group(3), 0, () => assert.unreachable());
    world.platter.crash('kill');
    assert.equal(open(world).recovered.last, author.end);
    world.platter.crash('power');
    assert.equal(open(world).recovered.last, author.end, `seed ${seed}`);
  }
});

Torn('zeros that a killed recovery left in the page cache are durable once the log is open', () => {
  let killed = 0;
  for (let seed = 0; seed < 700; seed++) {
    const world = aDiskWorld(seed, { createMs: [0.1, 0.2] });
    const { clock, random, platter } = world;
    const author = new BatchGenerator();
    const { log } = open(world);
    writeGroup(clock, log, author.group(12, 984));
    // This write spills into the next segment, which may lose its header but keep the frames after it.
    log.write(author.group(9, 600), 0, () => {});
    clock.advance(random.between(0.3, 0.9));
    platter.crash('power');
    const isTorn = (): boolean => platter.has(segment(2)) && framesOf(world, 2).length > 0;
    if (!isTorn() || platter.content(segment(2))[0] !== 0) continue;
    new SegmentedLog(platter.restart(), smallSegments).recover({}, () => {});
    while (isTorn() && clock.runNext());
    platter.crash('kill');
    killed++;
    const { log: third, recovered } = open(world);
    author.resume(recovered.last);
    third.write(author.group(1, 300), 0, () => {});
    platter.crash('power');
    assert.is.not(open(world).recovered.verdict.kind, 'damaged', `seed ${seed}`);
  }
  assert.ok(killed > 20, `${killed} were killed`);
});

Torn('data that a failed fsync left in the page cache is durable once the log is open', () => {
  for (let seed = 0; seed < 40; seed++) {
    const world = aDiskWorld(seed);
    const author = new BatchGenerator();
    const { log } = open(world);
    writeGroup(world.clock, log, author.group(2));
    world.platter.faults.failingFsync = true;
    assert.is(writeGroup(world.clock, log, author.group(3)).kind, 'failed');
    world.platter.faults.failingFsync = false;
    world.platter.crash('kill');
    const { recovered } = open(world);
    world.platter.crash('power');
    assert.equal(open(world).recovered.last, recovered.last, `seed ${seed}`);
  }
});

Torn('a frame from a newer release is neither torn nor damaged: startup fails and changes nothing', () => {
  const story = aLogOf(3);
  const frame = framesOf(story, 1).at(-1);
  const at = frame?.offset ?? 0;
  const content = story.platter.content(segment(1));
  content[at + 8] = 2;
  content.writeUInt32BE(crc32(content.subarray(at + 8, at + 64), (0x9e37_79b1 + at) >>> 0), at + 4);
  story.platter.overwrite(segment(1), 0, content);
  const before = imageOf(story);
  assert.throws(() => open(story), /newer version/);
  assert.is(imageOf(story), before);
});

Torn.run();

// ------------------------------------------------------------------------------------------------------ power cuts

const PowerCuts = suite('recovery: power cuts');

/** The logs that are allowed after a crash: the durable items plus any prefix of the items in flight. */
function possibleLogs(durable: readonly LogItem[], inFlight: readonly LogItem[]): LogItem[][] {
  const logs = [[...durable]];
  for (const item of inFlight) {
    const kept = [...(logs.at(-1) as LogItem[])];
    while ((kept.at(-1)?.batch.endIndex ?? 0) > item.previous.index) kept.pop();
    logs.push([...kept, item]);
  }
  return logs;
}

/** Compares from the end, where any difference would be. */
function sameLog(items: readonly LogItem[], batches: readonly Batch[]): boolean {
  if (items.length !== batches.length) return false;
  for (let i = items.length - 1; i >= 0; i--) {
    if (!items[i]?.batch.bytes.equals((batches[i] as Batch).bytes)) return false;
  }
  return true;
}

slow(PowerCuts)(
  '1,000 power cuts during group commits lose nothing acknowledged and are never mistaken for damage',
  () => {
    let torn = 0;
    for (let seed = 0; seed < 50; seed++) {
      const world = aDiskWorld(`cuts ${seed}`, { createMs: [0.5, 3] });
      const { clock, random, platter } = world;
      const author = new BatchGenerator();
      let commit = 0;
      let durableCommit = 0;
      let { log } = open(world);
      for (let cut = 0; cut < 20; cut++) {
        let durable = [...author.items];
        let inFlight: LogItem[] = [];
        const write = (): void => {
          durable = [...author.items];
          inFlight = [];
          commit = random.chance(0.7) ? random.pick([commit, author.end.index]) : commit;
          if (random.chance(0.2)) {
            log.mark(commit, write);
            return;
          }
          const replaceable = author.items.filter(({ previous }) => previous.index >= commit).length;
          if (random.chance(0.3)) author.cut(random.int(replaceable + 1));
          for (let i = random.int(6); i >= 0; i--) inFlight.push(author.next(1 + random.int(3), random.int(750)));
          const sent = commit;
          log.write(inFlight, commit, ({ kind }) => {
            assert.is(kind, 'written');
            durableCommit = sent;
            write();
          });
        };
        write();
        clock.advance(random.between(0, 6));
        platter.crash(random.chance(0.8) ? 'power' : 'kill');
        if (random.chance(0.3)) {
          // Cut the power again during the recovery.
          new SegmentedLog(platter.restart(), smallSegments).recover({}, () => {});
          clock.advance(random.between(0, 3));
          platter.crash('power');
        }
        const opened = open(world);
        const { verdict, last, commit: found } = opened.recovered;
        assert.is.not(verdict.kind, 'damaged', `seed ${seed} cut ${cut}: ${JSON.stringify(verdict)}`);
        if (verdict.kind === 'torn') torn++;
        const { reported } = opened;
        const isPossible = possibleLogs(durable, inFlight).some((items) => sameLog(items, reported));
        assert.ok(isPossible, `seed ${seed} cut ${cut}: ${reported.length} batches, end ${last.index}`);
        assert.ok(
          found >= durableCommit && found <= commit,
          `commit ${found}, durable ${durableCommit}, was ${commit}`,
        );
        author.items = opened.reported.map((batch, i) => ({
          previous: opened.reported[i - 1]?.end ?? { epoch: 0, index: 0 },
          batch,
        }));
        author.resume(last);
        if (cut % 4 === 0) assert.ok(sameLog(author.items, readAll(clock, opened.log, 0, 100_000)));
        commit = found;
        durableCommit = found;
        log = opened.log;
      }
    }
    assert.ok(torn > 150, `only ${torn} were torn`);
  },
);

PowerCuts.run();
