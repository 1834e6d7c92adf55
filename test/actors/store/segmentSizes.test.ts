/** A log that starts with a small segment (R-D1). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { CrashDiskOptions } from '../../support/crashDisk.ts';
import { aDiskWorld, BatchGenerator, growingSegments, namesOf, openLog, writeGroup } from '../../support/logWorld.ts';

const Sizes = suite('growing segments');

function aSmallLog(seed = 1, options: Partial<CrashDiskOptions> = {}) {
  const { clock, platter } = aDiskWorld(seed, options);
  const author = new BatchGenerator();
  const open = () => openLog(clock, platter.restart(), growingSegments);
  const { log } = open();
  const write = (bytes: number): void => assert.is(writeGroup(clock, log, author.group(1, bytes)).kind, 'written');
  const kibibytes = (): number[] => {
    clock.advance(100);
    return platter.names.map((name) => platter.content(name).length / 1024);
  };
  return { clock, platter, author, open, log, write, kibibytes };
}

Sizes('double until they have the full size', () => {
  const { log, write, kibibytes } = aSmallLog();
  assert.equal(kibibytes(), [1]);
  while (log.segments < 6) write(100);
  assert.equal(kibibytes(), [1, 2, 4, 8, 16, 16]);
});

Sizes('grow to fit a large write, also if a smaller one was ready', () => {
  const { write, kibibytes } = aSmallLog();
  write(500);
  assert.equal(kibibytes(), [1, 2]);
  write(3_000);
  assert.equal(kibibytes(), [1, 4, 8]);
});

Sizes('do not grow when one is closed early', () => {
  const { log, write, kibibytes } = aSmallLog();
  write(10);
  log.closeAfter(Number.POSITIVE_INFINITY, 1e9);
  assert.equal(kibibytes(), [1, 1]);
  write(10);
  assert.is(log.segments, 2);
});

Sizes('become small again on request, also if a large one was ready, but not on a disk with little free space', () => {
  const { platter, author, open, log, write, kibibytes } = aSmallLog();
  while (log.segments < 5) write(100);
  write(9_000);
  assert.equal(kibibytes().slice(4), [16, 16]);
  for (const [freeBytes, sizes] of [
    [100_000, [16, 16]],
    [1e9, [12, 1]],
  ] as const) {
    const items = author.group(1, 10);
    log.closeBefore(items, freeBytes, () => log.write(items, 0, () => {}));
    assert.equal(kibibytes().slice(4), sizes);
  }
  platter.crash('power');
  assert.equal(namesOf(open().reported), namesOf(author.batches));
});

Sizes('have the full size on a disk with little free space', () => {
  const { platter, write, kibibytes } = aSmallLog(1, { totalBytes: 1e6 });
  platter.faults.freeBytes = 100_000;
  write(500);
  assert.equal(kibibytes(), [1, 16]);
  assert.equal(aSmallLog(1, { totalBytes: 100_000 }).kibibytes(), [16]);
});

Sizes('lose nothing in a crash at any point of a large write, even if it is the first or replaces the log', () => {
  for (const kind of ['first', 'later', 'replacing'] as const) {
    const ends = new Set<number>();
    for (let step = 0; step < 30; step++) {
      const { clock, platter, author, open, log, write, kibibytes } = aSmallLog(step);
      if (kind === 'later') write(500);
      if (kind === 'replacing') author.group(5);
      kibibytes();
      const large = { ...author.next(1, 7_000), ...(kind === 'replacing' && { begins: true as const }) };
      let isWritten = false;
      log.write([large], 0, (outcome) => {
        isWritten = outcome.kind === 'written';
      });
      for (let i = 0; i < step / 2; i++) clock.runNext();
      platter.crash(step % 2 === 0 ? 'power' : 'kill');

      const { recovered, log: again } = open();
      const where = `${kind}, step ${step}`;
      assert.is.not(recovered.verdict.kind, 'damaged', where);
      ends.add(recovered.last.index);
      if (recovered.last.index < author.end.index) {
        assert.not(isWritten, where);
        assert.is(writeGroup(clock, again, [large]).kind, 'written', where);
      }
      kibibytes();
      platter.crash('power');
      assert.equal(namesOf(open().reported), namesOf(author.batches.slice(kind === 'replacing' ? 5 : 0)), where);
    }
    assert.is(ends.size, 2, kind);
  }
});

Sizes.run();
