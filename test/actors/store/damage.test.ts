import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { WriteOutcome } from '../../../actors/store/segments/segments.ts';
import { aDiskWorld, call, namesOf, smallSegments, writeGroup } from '../../support/logWorld.ts';
import { aLogOf, expectDamage, framesOf, open, quarantine, segment, writeOn } from '../../support/recoveryFixture.ts';

const Damage = suite('recovery: damage');

Damage('a corrupt frame in an earlier write of the last segment is damage', () => {
  for (const part of [0, 4, 8, 40, 64, 90]) {
    const story = aLogOf(5);
    const frame = framesOf(story, 1)[7];
    story.platter.flip(segment(1), (frame?.offset ?? 0) + part);
    expectDamage(story, { ...story.author.end, index: 7 });
  }
});

Damage('a corrupt last frame of a write is damage once a later write follows it', () => {
  const story = aLogOf(5);
  const frame = framesOf(story, 1).at(-4);
  story.platter.flip(segment(1), (frame?.offset ?? 0) + 90);
  expectDamage(story, { ...story.author.end, index: 11 });
});

Damage('a marker after the last write proves that the write was fsynced', () => {
  const story = aLogOf(5);
  const { log } = open(story);
  call<WriteOutcome>(story.clock, (done) => log.mark(15, done));
  const frame = framesOf(story, 1).at(-2);
  story.platter.flip(segment(1), (frame?.offset ?? 0) + 90);
  expectDamage(story, { ...story.author.end, index: 14 });
});

Damage('a corrupt marker between writes is damage', () => {
  const story = aLogOf(5);
  const { log } = open(story);
  call<WriteOutcome>(story.clock, (done) => log.mark(15, done));
  writeGroup(story.clock, log, story.author.group(1));
  const frame = framesOf(story, 1).at(-2);
  story.platter.flip(segment(1), (frame?.offset ?? 0) + 20);
  expectDamage(story, { ...story.author.end, index: 15 });
});

Damage('one corrupt byte in the middle of a sealed segment is damage', () => {
  const story = aLogOf(100);
  const frames = framesOf(story, 2);
  const frame = frames[Math.floor(frames.length / 2)];
  story.platter.flip(segment(2), (frame?.offset ?? 0) + 80);
  expectDamage(story, { ...story.author.end, index: frame?.previous.index ?? 0 });
});

Damage('a corrupt or zeroed last frame of a sealed segment is damage', () => {
  for (const zeros of [false, true]) {
    const story = aLogOf(100);
    const frame = framesOf(story, 1).at(-1);
    if (zeros) story.platter.overwrite(segment(1), frame?.offset ?? 0, Buffer.alloc(frame?.bytes ?? 0));
    else story.platter.flip(segment(1), (frame?.offset ?? 0) + 80);
    expectDamage(story, { ...story.author.end, index: frame?.previous.index ?? 0 });
  }
});

Damage('a corrupt header in the first, a middle or the last segment is damage', () => {
  for (const number of [1, 2, 3]) {
    const story = aLogOf(100);
    const first = framesOf(story, number)[0];
    story.platter.flip(segment(number), 20);
    const index = first?.previous.index ?? 0;
    expectDamage(story, { epoch: index === 0 ? 0 : story.author.end.epoch, index });
  }
});

Damage('a zeroed or missing segment is damage, including a missing first segment', () => {
  for (const what of ['zeros', 'missing', 'first']) {
    const story = aLogOf(100);
    const index = what === 'first' ? 0 : (framesOf(story, 2)[0]?.previous.index ?? 0);
    if (what === 'zeros') story.platter.overwrite(segment(2), 0, Buffer.alloc(smallSegments.segmentBytes));
    else story.platter.wipe(segment(what === 'first' ? 1 : 2));
    expectDamage(story, { epoch: index === 0 ? 0 : story.author.end.epoch, index });
  }
});

Damage('two swapped segments are damage', () => {
  const story = aLogOf(100);
  const index = framesOf(story, 2)[0]?.previous.index ?? 0;
  const [second, third] = [story.platter.content(segment(2)), story.platter.content(segment(3))];
  story.platter.overwrite(segment(2), 0, third);
  story.platter.overwrite(segment(3), 0, second);
  // Frames are invalid at another location, because their CRC covers it. Segment 4 is the proof that data was written.
  assert.ok(framesOf(story, 4).length > 0);
  expectDamage(story, { ...story.author.end, index });
});

Damage('frames from another log at the same offsets are damage', () => {
  const story = aLogOf(5);
  const other = aLogOf(5, 100, 98).platter.content(segment(1));
  const frame = framesOf(story, 1)[6];
  const at = frame?.offset ?? 0;
  story.platter.overwrite(segment(1), at, other.subarray(at, at + (frame?.bytes ?? 0) * 3));
  expectDamage(story, { ...story.author.end, index: 6 });
});

Damage('a segment from another log with the same number is damage', () => {
  const story = aLogOf(100);
  const index = framesOf(story, 2)[0]?.previous.index ?? 0;
  story.platter.overwrite(segment(2), 0, aLogOf(100, 100, 98).platter.content(segment(2)));
  expectDamage(story, { ...story.author.end, index });
});

Damage('a segment from another log with the same number is damage, even if it holds only one write', () => {
  let groups = 12;
  while (aLogOf(groups, 200).platter.names.length < 2 || framesOf(aLogOf(groups, 200), 2).length === 0) groups++;
  const story = aLogOf(groups, 200);
  const index = framesOf(story, 2)[0]?.previous.index ?? 0;
  assert.ok(framesOf(story, 2).every(({ writeStart }) => writeStart === 0));
  story.platter.overwrite(segment(2), 0, aLogOf(groups, 200, 98).platter.content(segment(2)));
  expectDamage(story, { ...story.author.end, index });
});

Damage('corruption in the padding or in the unused rest of a sealed segment is harmless', () => {
  const story = aLogOf(100);
  const last = framesOf(story, 1).at(-1);
  story.platter.flip(segment(1), (last?.offset ?? 0) + (last?.bytes ?? 0) + 8);
  const { recovered, reported } = open(story);
  assert.is(recovered.verdict.kind, 'clean');
  assert.equal(namesOf(reported), namesOf(story.author.batches));
});

Damage('any flipped bit yields the whole log, a torn last write or damage, but never a silently wrong log', () => {
  for (let seed = 0; seed < 120; seed++) {
    const story = aLogOf(30);
    const random = aDiskWorld(`flip ${seed}`).random;
    const numbers = [1, 2, 3].filter((number) => story.platter.names.includes(segment(number)));
    const number = random.pick(numbers);
    story.platter.flip(segment(number), random.int(smallSegments.segmentBytes), random.int(8));
    const { recovered, reported } = open(story);
    const all = namesOf(story.author.batches);
    assert.equal(namesOf(reported), all.slice(0, reported.length));
    const lastGroup = reported.length >= all.length - 3;
    assert.ok(recovered.verdict.kind === 'damaged' || lastGroup, `seed ${seed}: ${reported.length}`);
  }
});

Damage('a crash at any point of the quarantine leaves a log that can be opened or quarantined again', () => {
  for (let seed = 0; seed < 60; seed++) {
    const story = aLogOf(60);
    const { platter, clock } = story;
    const random = aDiskWorld(`quarantine ${seed}`).random;
    const frames = framesOf(story, 2);
    const frame = random.pick(frames.slice(0, -3));
    platter.flip(segment(2), frame.offset + 30);
    const rotten = platter.content(segment(2));
    let opened = open(story);
    for (let crash = 0; crash < 3 && opened.recovered.verdict.kind === 'damaged'; crash++) {
      opened.log.quarantine(() => {});
      clock.advance(random.between(0, 30));
      platter.crash('power');
      opened = open(story);
    }
    if (opened.recovered.verdict.kind === 'damaged') quarantine(story, opened.log);
    assert.equal(opened.recovered.last, { ...story.author.end, index: frame.previous.index }, `seed ${seed}`);
    assert.ok(
      platter.names.some((name) => platter.content(name).equals(rotten)),
      `seed ${seed}: the rot is gone`,
    );
    writeOn(story, opened.log, opened.recovered.last);
  }
});

Damage.run();
