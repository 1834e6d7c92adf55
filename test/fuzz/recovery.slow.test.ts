/**
 * Corrupts a log or an identity file on disk in arbitrary ways. Recovery must return a true prefix of what was written, and must
 * report damage if a later write proves that the lost data was durable (R-D3). The oracle knows the disk's original contents.
 */
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { IdentityFile, type IdentityOutcome, type SaveOutcome } from '../../actors/store/identityFile.ts';
import type { LogItem, WriteOutcome } from '../../actors/store/segments/segments.ts';
import type { Position } from '../../protocol/epoch.ts';
import { type Batch, decodeBatch } from '../../protocol/formats/batch.ts';
import { identityName } from '../../protocol/formats/fileNames.ts';
import { type Identity, slotBytes } from '../../protocol/formats/identityRecord.ts';
import { findFrames, frameHeaderBytes, segmentHeaderBytes } from '../../protocol/formats/record.ts';
import {
  aDiskWorld,
  BatchGenerator,
  call,
  type DiskWorld,
  growingSegments,
  namesOf,
  openLog,
  readAll,
  smallSegments,
  writeGroup,
} from '../support/logWorld.ts';
import { anyDamage, type Damage, damaged, damageInPlace, holds, part, record } from './property.ts';

// ------------------------------------------------------------------------------------------------------------ logs

/** One disk write: either some batches, which may replace the newest ones as a new leader would, or only a commit marker. */
interface Step {
  readonly batches: number;
  readonly bytes: number;
  readonly replaced: number;
  readonly isMarker: boolean;
}
const step: fc.Arbitrary<Step> = record({
  batches: fc.integer({ min: 1, max: 4 }),
  bytes: fc.oneof(fc.nat(100), fc.integer({ min: 300, max: 1500 })),
  replaced: fc.oneof(
    { weight: 5, arbitrary: fc.constant(0) },
    { weight: 1, arbitrary: fc.integer({ min: 1, max: 3 }) },
  ),
  isMarker: fc.nat(9).map((value) => value === 0),
});

/** A disk fault. It selects its segment by a fraction of the list of segments. */
type DiskFault =
  | { readonly kind: 'rot'; readonly segment: number; readonly damage: Damage }
  /** Overwrites exactly this frame, or everything from this frame to the end of the segment. */
  | {
      readonly kind: 'frame';
      readonly segment: number;
      readonly frame: number;
      readonly toEnd: boolean;
      readonly fill: number;
    }
  /** A misdirected write: a frame is copied to the wrong position. */
  | { readonly kind: 'moved'; readonly segment: number; readonly frame: number; readonly to: number }
  | { readonly kind: 'header'; readonly segment: number; readonly fill: number }
  | { readonly kind: 'lost'; readonly segment: number }
  | { readonly kind: 'swapped'; readonly segment: number; readonly other: number };
const fill = fc.constantFrom(0, 0, 0xd1, 0xff);
const blow: fc.Arbitrary<DiskFault> = fc.oneof(
  { weight: 6, arbitrary: record({ kind: fc.constant('rot' as const), segment: part, damage: damageInPlace }) },
  {
    weight: 4,
    arbitrary: record({ kind: fc.constant('frame' as const), segment: part, frame: part, toEnd: fc.boolean(), fill }),
  },
  { weight: 3, arbitrary: record({ kind: fc.constant('moved' as const), segment: part, frame: part, to: part }) },
  { weight: 2, arbitrary: record({ kind: fc.constant('header' as const), segment: part, fill }) },
  { weight: 1, arbitrary: record({ kind: fc.constant('lost' as const), segment: part }) },
  { weight: 1, arbitrary: record({ kind: fc.constant('swapped' as const), segment: part, other: part }) },
);

interface Story extends DiskWorld {
  readonly author: BatchGenerator;
  readonly sizes: typeof smallSegments;
}

function written(steps: readonly Step[], sizes = smallSegments): Story {
  const world = aDiskWorld();
  const author = new BatchGenerator();
  const { log } = openLog(world.clock, world.platter.restart(), sizes);
  let commit = 0;
  for (const { batches, bytes, replaced, isMarker } of steps) {
    if (isMarker && author.end.index > commit) {
      commit = author.end.index;
      call<WriteOutcome>(world.clock, (done) => log.mark(commit, done));
      continue;
    }
    const uncommitted = author.items.filter(({ batch }) => batch.baseIndex > commit).length;
    if (replaced > 0 && uncommitted > 0) author.cut(Math.min(replaced, uncommitted));
    const before = author.items.length;
    writeGroup(world.clock, log, author.group(batches, bytes), commit);
    commit = Math.max(commit, author.items[before - 2]?.batch.endIndex ?? 0);
  }
  world.clock.advance(200); // The next segment may be on its way.
  return { ...world, author, sizes };
}

interface Kept {
  readonly segment: number;
  readonly offset: number;
  readonly writeStart: number;
  /** The header and the batch, without padding. */
  readonly bytes: Buffer;
  readonly item: LogItem | null;
}
const segmentNames = ({ platter }: Story): string[] => platter.names.filter((name) => name.startsWith('segment-'));
const numberOf = (name: string): number => Number(name.slice('segment-'.length));

/** Every frame on the disk, in file order. */
function framesOn(story: Story): Kept[] {
  return segmentNames(story).flatMap((name) => {
    const content = story.platter.content(name);
    const segment = numberOf(name);
    return [...findFrames(content, { segment, offset: 0 })].map((header): Kept => {
      const { offset, writeStart, previous, batchBytes } = header;
      const bytes = content.subarray(offset, offset + frameHeaderBytes + batchBytes);
      const batch = batchBytes === 0 ? null : decodeBatch(Buffer.from(bytes.subarray(frameHeaderBytes)));
      if (batch === 'malformed') throw new Error('a frame of no batch');
      return { segment, offset, writeStart, bytes, item: batch && { previous, batch } };
    });
  });
}

function strike(story: Story, blows: readonly DiskFault[], frames: readonly Kept[]): void {
  const { platter } = story;
  for (const blow of blows) {
    const names = segmentNames(story);
    const name = names[Math.floor(blow.segment * names.length)];
    if (name === undefined) return;
    const content = platter.content(name);
    // An earlier blow may have swapped this segment for a smaller one.
    const own = frames.filter(
      ({ segment, offset, bytes }) => segment === numberOf(name) && offset + bytes.length <= content.length,
    );
    switch (blow.kind) {
      case 'rot':
        // The damage can land anywhere in the segment, including the part that was never written.
        platter.overwrite(name, 0, damaged(content.subarray(0, content.length), [blow.damage]));
        break;
      case 'frame': {
        const frame = own[Math.floor(blow.frame * own.length)];
        if (!frame) break;
        const end = blow.toEnd ? content.length : frame.offset + frame.bytes.length;
        platter.overwrite(name, frame.offset, Buffer.alloc(end - frame.offset, blow.fill));
        break;
      }
      case 'moved': {
        const [from, to] = [blow.frame, blow.to].map((where) => own[Math.floor(where * own.length)]);
        if (!from || !to) break;
        // The copy overwrites another frame, or lands after the last one.
        const last = own.at(-1) as Kept;
        const at = from === to ? (last.offset + last.bytes.length + 7) & ~7 : to.offset;
        platter.overwrite(name, at, from.bytes.subarray(0, content.length - at));
        break;
      }
      case 'header':
        platter.overwrite(name, 0, Buffer.alloc(segmentHeaderBytes, blow.fill));
        break;
      case 'lost':
        platter.wipe(name);
        break;
      case 'swapped': {
        const other = names[Math.floor(blow.other * names.length)] as string;
        const theirs = platter.content(other);
        platter.put(other, Buffer.from(content));
        platter.put(name, Buffer.from(theirs));
      }
    }
  }
}

/** The log that results from replaying these frames. */
function replayed(frames: readonly Kept[]): LogItem[] {
  const items: LogItem[] = [];
  for (const { item } of frames) {
    if (!item) continue;
    while ((items.at(-1)?.batch.endIndex ?? 0) > item.previous.index) items.pop();
    items.push(item);
  }
  return items;
}

interface Judgement {
  /** The log up to the first corrupted position. */
  readonly items: LogItem[];
  /** True if a record of a later write is intact, which proves that the lost data was durable. */
  readonly isProven: boolean;
}

function judge(story: Story, frames: readonly Kept[], headers: ReadonlyMap<number, Buffer>): Judgement {
  const now = new Map(segmentNames(story).map((name) => [numberOf(name), story.platter.content(name)]));
  const isHeaderWhole = (segment: number): boolean =>
    headers.get(segment)?.equals(now.get(segment)?.subarray(0, segmentHeaderBytes) ?? Buffer.alloc(0)) ?? false;
  const isWhole = ({ segment, offset, bytes }: Kept): boolean =>
    now
      .get(segment)
      ?.subarray(offset, offset + bytes.length)
      .equals(bytes) ?? false;
  const firstBad = frames.findIndex((frame) => !isHeaderWhole(frame.segment) || !isWhole(frame));
  const hasGap = [...now.keys()].some((number, i) => number !== i + 1);
  if (firstBad < 0) return { items: replayed(frames), isProven: hasGap };
  const bad = frames[firstBad] as Kept;
  const place = isHeaderWhole(bad.segment) ? bad.offset : 0;
  // Suppose that one fault leaves only zeros, as at the end of a segment, and another destroys the headers of the next segment
  // and of its first frame. The rest of that segment's first write is then indistinguishable from a torn write.
  const isErased =
    now
      .get(bad.segment)
      ?.subarray(place)
      .every((byte) => byte === 0) ?? true;
  const isFrameHeaderWhole = (frame: Kept): boolean =>
    isWhole({ ...frame, bytes: frame.bytes.subarray(0, frameHeaderBytes) });
  const hasBeginning = (segment: number): boolean =>
    isHeaderWhole(segment) ||
    frames.some((frame) => frame.segment === segment && frame.offset === 64 && isFrameHeaderWhole(frame));
  const looksTorn = (frame: Kept): boolean =>
    place > 0 &&
    isErased &&
    frame.segment === bad.segment + 1 &&
    frame.writeStart === 0 &&
    !hasBeginning(frame.segment);
  const isProof = (frame: Kept): boolean =>
    (frame.segment > bad.segment || frame.writeStart > place) && isWhole(frame) && !looksTorn(frame);
  // Without the next header, stray bytes after a segment's last frame could be the remains of a write that was durable.
  const before = place === 0 ? frames[firstBad - 1] : undefined;
  const rest = before && now.get(before.segment)?.subarray((before.offset + before.bytes.length + 7) & ~7);
  const followsStrayBytes = rest?.some((byte) => byte !== 0) === true && frames.slice(firstBad).some(isWhole);
  const isProven =
    hasGap ||
    followsStrayBytes ||
    frames.slice(firstBad).some(isProof) ||
    [...headers.keys()].some((segment) => segment > bad.segment && isHeaderWhole(segment));
  return { items: replayed(frames.slice(0, firstBad)), isProven };
}

const batchesOf = (items: readonly LogItem[]): Batch[] => items.map(({ batch }) => batch);

const Logs = suite('any damage: logs');

Logs('are recovered up to the first corruption, which counts as damage if a later write survives', async () => {
  await holds(
    fc.property(
      fc.array(step, { minLength: 1, maxLength: 25 }),
      fc.array(blow, { minLength: 1, maxLength: 3 }),
      fc.constantFrom(smallSegments, growingSegments),
      (steps, blows, sizes) => {
        const story = written(steps, sizes);
        const frames = framesOn(story);
        const headers = new Map(
          [...new Set(frames.map(({ segment }) => segment))].map((segment) => [
            segment,
            story.platter.content(`segment-${String(segment).padStart(10, '0')}`).subarray(0, segmentHeaderBytes),
          ]),
        );
        assert.equal(namesOf(batchesOf(replayed(frames))), namesOf(story.author.batches), 'the judge knows the log');
        strike(story, blows, frames);
        const { items, isProven } = judge(story, frames, headers);

        const { recovered, reported, log } = openLog(story.clock, story.platter.restart(), sizes);
        assert.equal(namesOf(reported), namesOf(batchesOf(items)));
        assert.is(recovered.verdict.kind === 'damaged', isProven, recovered.verdict.kind);
        if (recovered.verdict.kind === 'damaged') {
          assert.is(call<WriteOutcome>(story.clock, (done) => log.quarantine(done)).kind, 'written');
        }
        goesOn(story, items, recovered.last);
      },
    ),
    1,
  );
});

Logs(
  'with an erased segment and an erased next header are damaged, because the next segment continues the lost one',
  () => {
    // The second segment holds only one write, so nothing within it proves an earlier write.
    const story = written(Array<Step>(4).fill({ batches: 4, bytes: 1156, replaced: 0, isMarker: false }));
    const frames = framesOn(story);
    assert.ok(frames.some(({ segment }) => segment === 2));
    assert.ok(frames.every(({ segment, writeStart }) => segment === 1 || (segment === 2 && writeStart === 0)));
    strike(
      story,
      [
        { kind: 'frame', segment: 0, frame: 0, toEnd: true, fill: 0 },
        { kind: 'header', segment: 0.5, fill: 0 },
      ],
      frames,
    );
    assert.is(openLog(story.clock, story.platter.restart()).recovered.verdict.kind, 'damaged');
  },
);

Logs('with a blank segment are damaged, even if only the header of the next segment is left', () => {
  const story = written(Array<Step>(4).fill({ batches: 4, bytes: 1156, replaced: 0, isMarker: false }));
  const faults: DiskFault[] = [
    { kind: 'header', segment: 0, fill: 0 },
    { kind: 'frame', segment: 0, frame: 0, toEnd: true, fill: 0 },
    { kind: 'frame', segment: 0.5, frame: 0, toEnd: true, fill: 0 },
  ];
  strike(story, faults, framesOn(story));
  assert.is(openLog(story.clock, story.platter.restart()).recovered.verdict.kind, 'damaged');
});

/** Checks that the log accepts writes again, and still has all of them after the next restart. */
function goesOn(story: Story, items: readonly LogItem[], last: Position): void {
  const { clock, platter, author, sizes } = story;
  author.items = [...items];
  author.resume(last);
  const { log } = openLog(clock, platter.restart(), sizes);
  for (let i = 0; i < 3; i++) assert.is(writeGroup(clock, log, author.group(2, 900), last.index).kind, 'written');
  assert.equal(namesOf(readAll(clock, log, 0, 20_000)), namesOf(author.batches));
  const { recovered, reported } = openLog(clock, platter.restart(), sizes);
  assert.is(recovered.verdict.kind, 'clean');
  assert.equal(namesOf(reported), namesOf(author.batches));
}

Logs('that contain only noise yield no entries', async () => {
  await holds(
    fc.property(fc.array(fc.uint8Array({ maxLength: 200 }), { minLength: 1, maxLength: 3 }), (pieces) => {
      const world = aDiskWorld();
      for (const [i, piece] of pieces.entries()) {
        const content = Buffer.alloc(smallSegments.segmentBytes);
        content.set(piece);
        world.platter.put(`segment-000000000${i + 1}`, content);
      }
      const { reported } = openLog(world.clock, world.platter.restart());
      assert.equal(reported, []);
    }),
    0.5,
  );
});
Logs.run();

// -------------------------------------------------------------------------------------------------------- identity

const identityAt = (promised: number): Identity => ({
  clusterId: 'c',
  nodeId: 1,
  incarnation: 'i',
  roster: new Map([[1, 'i']]),
  membership: [1],
  promised,
  promisedTo: null,
  boot: promised,
  damaged: false,
});

const Identities = suite('any damage: identity');

Identities(
  'a promise never goes back: one intact slot yields the newest promise, and an older one is never returned',
  async () => {
    const inSlot = record({ slot: fc.nat(1), damage: anyDamage });
    await holds(
      fc.property(fc.integer({ min: 1, max: 5 }), fc.array(inSlot, { maxLength: 4 }), (saves, damages) => {
        const { clock, platter } = aDiskWorld();
        const first = new IdentityFile(platter.restart());
        call<IdentityOutcome>(clock, (done) => first.read(done));
        for (let n = 1; n <= saves; n++) call<SaveOutcome>(clock, (done) => first.save(identityAt(n), done));
        const whole = platter.content(identityName);
        for (const { slot, damage } of damages) {
          const at = slot * slotBytes;
          const changed = damaged(platter.content(identityName).subarray(at, at + slotBytes), [damage]);
          platter.overwrite(identityName, at, changed.subarray(0, slotBytes));
        }
        const isWhole = (slot: number): boolean => {
          const [from, to] = [slot * slotBytes, (slot + 1) * slotBytes];
          return platter.content(identityName).subarray(from, to).equals(whole.subarray(from, to));
        };
        const again = new IdentityFile(platter.restart());
        const outcome = call<IdentityOutcome>(clock, (done) => again.read(done));
        if (outcome.kind === 'found') assert.equal(outcome.identity, identityAt(saves));
        else assert.ok(!isWhole(0) && !isWhole(1), `${outcome.kind} although a slot is whole`);
        if (outcome.kind !== 'found') assert.ok(outcome.kind === 'lost' || outcome.kind === 'empty disk', outcome.kind);
      }),
      2,
    );
  },
);
Identities.run();
