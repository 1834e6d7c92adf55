/** Builds logs on a simulated disk for tests to corrupt, and checks how recovery handles them. */
import { crc32 } from 'node:zlib';
import * as assert from 'uvu/assert';
import type { SegmentedLog, WriteOutcome } from '../../actors/store/segments/segments.ts';
import type { Position } from '../../protocol/epoch.ts';
import { findFrames } from '../../protocol/formats/record.ts';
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
} from './logWorld.ts';

export const segment = (number: number): string => `segment-000000000${number}`;
export const open = ({ clock, platter }: DiskWorld): OpenedLog => openLog(clock, platter.restart());

export function quarantine({ clock }: DiskWorld, log: SegmentedLog): void {
  const outcome = call<WriteOutcome>(clock, (done) => log.quarantine(done));
  assert.is(outcome.kind, 'written');
}

/** The valid frames of a segment, in order. */
export const framesOf = ({ platter }: DiskWorld, number: number) => [
  ...findFrames(platter.content(segment(number)), { segment: number, offset: 0 }),
];

/** A fingerprint of all files on the platter. */
export const imageOf = ({ platter }: DiskWorld): string =>
  platter.names.map((name) => `${name}:${crc32(platter.content(name))}`).join(' ');

export interface RecoveryFixture extends DiskWorld {
  readonly author: BatchGenerator;
}

/** Builds a log with `groups` group commits of three batches each. */
export function aLogOf(groups: number, bytes = 100, fill = 97): RecoveryFixture {
  const world = aDiskWorld();
  const author = new BatchGenerator();
  const { log } = open(world);
  for (let i = 0; i < groups; i++) writeGroup(world.clock, log, author.group(3, bytes, fill), author.end.index - 3);
  return { ...world, author };
}

/** Expects recovery to find a torn tail and this end. Then appends more, restarts and expects the whole log. */
export function expectTorn(fixture: RecoveryFixture, end: Position): void {
  const { recovered, log } = open(fixture);
  assert.is(recovered.verdict.kind, 'torn');
  assert.equal(recovered.last, end);
  writeOn(fixture, log, end);
}

export function writeOn(fixture: RecoveryFixture, log: SegmentedLog, end: Position): void {
  fixture.author.resume(end);
  for (let i = 0; i < 4; i++) {
    const written = writeGroup(fixture.clock, log, fixture.author.group(2, 150), end.index);
    assert.is(written.kind, 'written');
  }
  assert.equal(namesOf(readAll(fixture.clock, log, 0, 50_000)), namesOf(fixture.author.batches));
  const again = open(fixture);
  assert.is(again.recovered.verdict.kind, 'clean');
  assert.equal(namesOf(again.reported), namesOf(fixture.author.batches));
}

/**
 * Expects recovery to report damage and this end without changing any file. Then quarantines the damage, and expects that nothing
 * was deleted and that the log works.
 */
export function expectDamage(fixture: RecoveryFixture, end: Position): void {
  const before = imageOf(fixture);
  const rotten = fixture.platter.names.map((name) => fixture.platter.content(name));
  const { recovered, log, reported } = open(fixture);
  assert.is(recovered.verdict.kind, 'damaged');
  assert.equal(recovered.last, end);
  assert.is(reported.at(-1)?.endIndex ?? 0, end.index);
  assert.is(imageOf(fixture), before, 'something was touched');
  quarantine(fixture, log);
  for (const content of rotten) {
    const kept = fixture.platter.names.some((name) => fixture.platter.content(name).equals(content));
    assert.ok(kept, 'something was deleted');
  }
  writeOn(fixture, log, end);
}
