/** Random histories of one log's files: long uncommitted tails, truncations, trims and replacements, with power cuts in between. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogItem, WriteOutcome } from '../../../actors/store/segments/segments.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import {
  aDiskWorld,
  BatchGenerator,
  call,
  growingSegments,
  namesOf,
  openLog,
  readAll,
  smallSegments,
  writeGroup,
} from '../../support/logWorld.ts';
import { isFull } from '../../support/seeds.ts';

const Histories = suite('random histories of a log');

const pace = { rest: (goOn: () => void) => goOn(), isStopped: false };

function play(seed: number): void {
  const options = { ...(seed % 2 === 0 ? growingSegments : smallSegments), stamp: 7 };
  const { clock, random, platter } = aDiskWorld(seed);
  const author = new BatchGenerator(); // Each batch is one entry, so indexes count batches.
  let { log } = openLog(clock, platter.disk, options);
  let commit = 0;
  const write = (items: readonly LogItem[]): void => assert.is(writeGroup(clock, log, items, commit).kind, 'written');
  const someUncommitted = (): number => random.int(author.end.index - commit + 1);

  const steps = {
    append: () => {
      for (let groups = random.pick([1, 3, 20]); groups > 0; groups--) write(author.group(3, 600));
    },
    commit: () => {
      commit += someUncommitted();
      write(author.group(1));
    },
    truncate: () => {
      author.cut(someUncommitted());
      write(author.group(1));
    },
    replace: () => {
      author.cut(someUncommitted());
      author.group(random.pick([1, 5, 80]));
      const first = author.next();
      write([{ ...first, begins: true }]);
      commit = first.previous.index;
    },
    trim: () => {
      const first = 1 + commit - random.int(Math.min(commit, 40) + 1);
      assert.is(call<WriteOutcome>(clock, (done) => log.mark(commit, done)).kind, 'written');
      assert.is(call<WriteOutcome>(clock, (done) => log.drop(first, commit, done)).kind, 'written');
      assert.ok(log.beginning.index <= commit);
    },
    scrub: () => {
      const keys = new KeyTable({ volumes: 3, marks: 40, lastMs: 1 });
      for (let full = log.surveys.next(); full; full = log.surveys.next()) {
        const segment = full;
        const damage = call<string | null>(clock, (done) => log.surveys.run(segment, keys, pace, done));
        assert.is(damage, null);
      }
    },
  };

  for (let round = 0; round < 40; round++) {
    const step = random.pick(Object.keys(steps) as (keyof typeof steps)[]);
    const where = `seed ${seed}, round ${round}, after ${step}`;
    steps[step]();
    // Old files are deleted in the background, so a power cut can leave any number of them.
    for (let events = random.int(12); events > 0; events--) clock.runNext();
    if (random.chance(0.4)) {
      const { beginning } = log;
      platter.crash('power');
      const again = openLog(clock, platter.restart(), options);
      log = again.log;
      assert.equal(again.recovered.verdict, { kind: 'clean' }, where);
      assert.ok(again.recovered.commit <= commit && log.beginning.index <= beginning.index, where);
    }
    const { index } = log.beginning;
    assert.equal(log.last, author.end, where);
    assert.equal(namesOf(readAll(clock, log, index, 20_000)), namesOf(author.batches.slice(index)), where);
  }
}

Histories('never make an intact log look damaged, and keep every retained entry', () => {
  for (let seed = 1; seed <= (isFull ? 100 : 10); seed++) play(seed);
});

Histories.run();
