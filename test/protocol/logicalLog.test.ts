import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Epoch, type Position, start } from '../../protocol/epoch.ts';
import { type Batch, encodeBatch } from '../../protocol/formats/batch.ts';
import { InvariantViolation, LogicalLog, logStart } from '../../protocol/logicalLog.ts';
import { Configuration, formedWith } from '../../protocol/membership/configuration.ts';
import { aBatch, aLogOf, at, aWrite, type Before, e, emptyLog, nothingBefore } from '../support/actorWorld.ts';
import { runsOf } from '../support/pipelineWorld.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Logs = suite('logical log (PROTOCOL §2)');

const big = 1024 * 1024;
const logOf = (batches: readonly Batch[], commit = 0, tailBytes = big): LogicalLog => {
  const log = new LogicalLog(
    { runs: runsOf(batches), floor: logStart, messageLamport: 0, tail: batches, commit, configurations: [] },
    tailBytes,
  );
  return log;
};
const breaks = (rule: string, act: () => unknown): void => {
  assert.throws(act, (error: unknown) => error instanceof InvariantViolation && error.message.startsWith(`${rule}:`));
};
const messages = (random: SeededRandom) => [
  aWrite({ n: 1, contents: Array.from({ length: 1 + random.int(4) }, () => 'm') }),
];

/** A reference model: all batches in one array, with every query answered by a linear scan. */
class Model {
  batches: Batch[] = [];
  commit = 0;
  /** The batch that the next one follows. */
  get before(): Before {
    return this.batches.at(-1) ?? nothingBefore;
  }
  get last(): Position {
    return this.before.end;
  }
  epochAt(index: number): Epoch {
    return this.batches.find((batch) => batch.baseIndex <= index && index <= batch.endIndex)?.epoch ?? 0;
  }
  hintBelow({ epoch, index }: Position): Position {
    for (let i = Math.min(index, this.last.index); i > 0; i--)
      if (this.epochAt(i) <= epoch) return at(this.epochAt(i), i);
    return start;
  }
  after(index: number): Batch[] {
    return this.batches.filter((batch) => batch.endIndex > index);
  }
  committedAfter(id: number): Batch[] {
    return this.batches.filter((batch) => batch.endIndex <= this.commit && batch.nextId > id + 1);
  }
  get ends(): number[] {
    return this.batches.map(({ endIndex }) => endIndex);
  }
}
const isPrefix = (found: readonly Batch[], of: readonly Batch[]): boolean =>
  found.every((batch, i) => batch === of[i]) && (found.length > 0 || of.length === 0);

Logs('matches a plain array of batches under random appends, truncations and commits', () => {
  let cold = 0;
  for (let seed = 0; seed < 40; seed++) {
    const random = new SeededRandom(`log ${seed}`);
    const tailBytes = random.pick([0, 300, 2000, big]);
    const log = new LogicalLog(emptyLog, tailBytes);
    const model = new Model();
    let round = 1;
    for (let step = 0; step < 150; step++) {
      const what = random.next();
      if (what < 0.55) {
        const batch = aBatch(model.before, e(round, 1), random.chance(0.2) ? 'barrier' : messages(random));
        log.append(batch);
        model.batches.push(batch);
        if (random.chance(0.8)) log.durable = batch.endIndex;
      } else if (what < 0.7) {
        const ends = [...model.ends.filter((end) => end >= model.commit), model.commit];
        const end = random.pick(ends);
        log.cutAfter(end);
        model.batches = model.batches.filter((batch) => batch.endIndex <= end);
        log.durable = Math.min(log.durable, end);
        round++;
      } else if (what < 0.85) {
        const ends = model.ends.filter((end) => end > model.commit);
        if (ends.length > 0) {
          const end = random.pick(ends);
          const newly = model.batches.filter((batch) => batch.endIndex > model.commit && batch.endIndex <= end);
          assert.equal(log.commitTo(end), newly);
          model.commit = end;
        }
      } else round++;

      assert.equal(log.last, model.last);
      assert.is(log.lastLamport, model.before.endLamport);
      assert.is(log.nextId, model.before.nextId);
      assert.is(log.commit, model.commit);
      const committed = model.batches.filter((batch) => batch.endIndex <= model.commit);
      assert.is(log.lastCommittedId, (committed.at(-1)?.nextId ?? 1) - 1);
      assert.is(log.commitLamport, committed.at(-1)?.endLamport ?? 0);
      const index = random.int(model.last.index + 3);
      const epoch = e(random.int(round + 2), 1 + random.int(2));
      assert.is(log.epochAt(index), model.epochAt(index));
      assert.equal(log.hintBelow(at(epoch, index)), model.hintBelow(at(epoch, index)), `${seed}/${step}`);
      assert.is(log.holds(at(epoch, index)), epoch > 0 && model.epochAt(index) === epoch);
      assert.ok(log.holds(start));
      assert.ok(log.holds(log.positionAt(Math.min(index, model.last.index))));
      const maxBytes = random.pick([0, 200, big]);
      const found = log.batchesAfter(index, maxBytes);
      if (found === 'cold') cold++;
      else assert.ok(isPrefix(found, model.after(index)), `after ${index}`);
      if (found !== 'cold' && maxBytes === big) assert.is(found.length, model.after(index).length);
      const id = random.int(log.lastCommittedId + 2);
      const read = log.committedAfterId(id, maxBytes);
      if (read === 'cold') cold++;
      else {
        const wanted = model.committedAfter(id);
        assert.equal(
          read.filter(({ type }) => type === 'data'),
          wanted.filter(({ type }) => type === 'data').slice(0, read.filter(({ type }) => type === 'data').length),
        );
        assert.ok(read.length > 0 || id >= log.lastCommittedId);
        assert.ok(read.every(({ endIndex }) => endIndex <= model.commit));
        const [first] = read;
        if (first) assert.ok(first.type === 'data' && first.firstId <= id + 1 && id + 1 < first.nextId);
      }
      // Uncommitted batches always stay in memory.
      assert.not.equal(log.batchesAfter(model.commit, 1), 'cold');
    }
  }
  assert.ok(cold > 100, 'the budget was never reached: the test tried nothing');
});

Logs('never replaces a committed entry (R7)', () => {
  const log = logOf(aLogOf([e(1, 1), 0], [e(1, 1), 3], [e(1, 1), 2]), 4);
  breaks('R7', () => log.cutAfter(1));
  breaks('R7', () => log.cutAfter(0));
  log.cutAfter(4);
  assert.is(log.last.index, 4);
});

Logs('skips ids only where a configuration declares a gap (R42)', () => {
  const log = logOf(aLogOf([e(1, 1), 3]));
  const roster = formedWith(new Map([[1, 'x']]));
  const config = (firstId: number, gap = roster.gap): Batch =>
    encodeBatch(
      { epoch: e(1, 1), type: 'config', baseIndex: 4, baseLamport: 9, firstId, count: 1 },
      [],
      new Configuration({ ...roster, gap }),
    );
  const gap = { firstId: 4, nextId: 1000, wallTime: 1 };
  for (const wrong of [config(1000), config(4, gap), config(1000, { ...gap, firstId: 3 })])
    breaks('log continuity', () => log.append(wrong));
  log.append(config(1000, gap));
  assert.is(log.nextId, 1000);
  log.commitTo(4);
  assert.equal([log.lastCommittedId, log.idsAfter(3).first], [999, 1000]);
  log.append(aBatch({ end: log.last, endLamport: 9, nextId: 1000 }, e(1, 1), [aWrite({ n: 1 })]));
  log.commitTo(5);
  for (const id of [3, 500, 999]) assert.is((log.committedAfterId(id, big) as readonly Batch[]).at(-1)?.firstId, 1000);
});

Logs('never splits a batch', () => {
  const log = logOf(aLogOf([e(1, 1), 3], [e(1, 1), 3]));
  breaks('batch boundary', () => log.cutAfter(4));
  breaks('R8', () => logOf(aLogOf([e(1, 1), 3])).commitTo(2));
});

Logs('accepts a batch only if its index, id and epoch continue the log', () => {
  const [first, second] = aLogOf([e(2, 1), 3], [e(2, 1), 1]) as [Batch, Batch];
  breaks('log continuity', () => new LogicalLog(emptyLog, big).append(second));
  const shifted = aBatch({ end: first.end, endLamport: 3, nextId: 9 }, e(2, 1), [aWrite()]);
  breaks('log continuity', () => logOf([first]).append(shifted));
  breaks('L2', () => logOf([first]).append(aBatch(first, e(1, 1), [aWrite()])));
});

Logs('commits only forward, and only to the end of a batch', () => {
  const log = logOf(aLogOf([e(1, 1), 3], [e(1, 1), 3]), 3);
  breaks('R8', () => log.commitTo(3));
  breaks('R8', () => log.commitTo(7));
  assert.is(log.commitTo(6).length, 1);
});

Logs('rejects a recovered tail that does not reach the commit index', () => {
  breaks('log tail', () => logOf(aLogOf([e(1, 1), 3]), 2));
});

Logs('keeps a committed batch in memory until it is on the local disk', () => {
  const log = logOf([], 0, 0);
  const batches = aLogOf([e(1, 1), 2], [e(1, 1), 2]);
  for (const batch of batches) log.append(batch);
  log.durable = 0;
  log.commitTo(4);
  assert.equal(log.batchesAfter(0, big), batches);
  log.durable = 4;
  const more = aBatch(batches[1] as Batch, e(1, 1), [aWrite()]);
  log.append(more);
  log.commitTo(5);
  assert.is(log.batchesAfter(0, big), 'cold');
});

Logs('finds the newest committed message, even if barriers follow it', () => {
  const log = logOf(aLogOf([e(1, 1), 0], [e(1, 1), 3], [e(2, 2), 0]), 5);
  assert.is(log.lastCommittedMessageLamport, 4);
  assert.is(log.commitLamport, 5);
  assert.is(logOf(aLogOf([e(1, 1), 0]), 1).lastCommittedMessageLamport, 0);
  // The newest message may be older than the recovered tail.
  const [barrier, data, last] = aLogOf([e(1, 1), 0], [e(1, 1), 3], [e(2, 2), 0]) as [Batch, Batch, Batch];
  const floor = { position: data.end, lamport: data.endLamport, nextId: data.nextId };
  const reopened = {
    runs: runsOf([barrier, data, last]),
    floor,
    messageLamport: 4,
    tail: [last],
    commit: 5,
    configurations: [],
  };
  assert.is(new LogicalLog(reopened, big).lastCommittedMessageLamport, 4);
});

Logs('answers like a full log when trimmed, and matches any leader before its start (R34, R35)', () => {
  const random = new SeededRandom('beginnings');
  for (let round = 0; round < 200; round++) {
    const shape = Array.from(
      { length: 8 },
      (_, i) => [e(1 + Math.floor(i / (1 + random.int(3))), 1), random.int(3)] as const,
    );
    shape.sort(([a], [b]) => a - b);
    const batches = aLogOf(...shape);
    const whole = logOf(batches, batches.at(-1)?.endIndex);
    const dropped = logOf(batches, batches.at(-1)?.endIndex);
    const cut = 1 + random.int(batches.length - 1);
    const [first, ...rest] = batches.slice(cut) as [Batch, ...Batch[]];
    const previous = whole.positionAt(first.baseIndex - 1);
    dropped.beginAt(previous, first.firstId);
    const anew = logOf([]);
    anew.replaceLog(previous, first);
    for (const batch of rest) anew.append(batch);
    for (const log of [dropped, anew]) {
      assert.equal([log.beginning, log.last, log.nextId], [previous, whole.last, whole.nextId]);
      assert.is(log.firstEpoch, 0);
      assert.ok(batches.every((batch) => log.has(batch)));
      assert.is(log.batchesAfter(previous.index - 1, big), 'cold');
      assert.equal(log.batchesAfter(previous.index, big), batches.slice(cut));
      for (let index = 1; index <= whole.last.index + 1; index++) {
        const position = at(whole.epochAt(index), index);
        assert.is(log.holds(position), whole.holds(position));
        if (index < previous.index) continue;
        assert.is(log.epochAt(index), whole.epochAt(index));
        for (const epoch of [previous.epoch, previous.epoch + 1, e(9, 1)])
          assert.equal(log.hintBelow(at(epoch, index)), whole.hintBelow(at(epoch, index)));
      }
    }
  }
});

Logs('is never replaced from a point that it has already committed (R7)', () => {
  const [first, second] = aLogOf([e(1, 1), 2], [e(1, 1), 2]) as [Batch, Batch];
  breaks('R7', () => logOf([first, second], 2).replaceLog(first.end, second));
});

Logs('awaits the trim that its files begin at, unless release 0.7.1 has rescued it in that state (R34, R42)', () => {
  const awaitsTrim = (fields: Partial<Configuration>): boolean => {
    const configuration = new Configuration({ ...formedWith(new Map([[1, '0'.repeat(16)]])), ...fields });
    const header = { epoch: e(1, 1), type: 'config', baseIndex: 11, baseLamport: 11, count: 1, firstId: 9 } as const;
    const tail = [encodeBatch(header, [], configuration)];
    const beginning = at(e(1, 1), 10);
    const recovered = {
      beginning,
      lowestId: 9,
      floor: { position: beginning, lamport: 10, nextId: 9 },
      tail,
      commit: 11,
    };
    return new LogicalLog({ ...recovered, runs: runsOf(tail), messageLamport: 0, configurations: tail }, big)
      .awaitsTrim;
  };
  const gap = { firstId: 9, nextId: 2_000_000, wallTime: 1 };
  assert.is(awaitsTrim({ format: 4 }), true);
  assert.is(awaitsTrim({ format: 4, start: { index: 11, firstId: 9 } }), false);
  assert.is(awaitsTrim({ format: 4, gap }), false);
  assert.is(awaitsTrim({ format: 5, gap }), true);
});

Logs.run();

const Search = suite('search for the common prefix (R5, R7)');

/** Two logs with the Log Matching property, both taken from one tree of leader logs. */
function twoLogs(random: SeededRandom): readonly [Batch[], Batch[]] {
  const logs: Batch[][] = [[], []];
  for (let round = 1; round <= 8; round++) {
    // This round's leader starts from a prefix of one log, and replicates part of its entries to one or both logs.
    const owner = random.pick(logs);
    const base = owner.slice(0, random.int(owner.length + 1));
    const fits = base.every((batch) => batch.epoch < e(round, 1));
    if (!fits) continue;
    const log = [...base];
    for (let i = 1 + random.int(3); i > 0; i--) {
      const before = log.at(-1) ?? nothingBefore;
      log.push(aBatch(before, e(round, 1), random.chance(0.3) ? 'barrier' : messages(random)));
    }
    for (const i of [0, 1]) {
      if (random.chance(0.6)) logs[i] = log.slice(0, base.length + random.int(log.length - base.length + 1));
    }
  }
  return logs as [Batch[], Batch[]];
}
const commonEnd = (a: readonly Batch[], b: readonly Batch[]): number => {
  let end = 0;
  for (const [i, batch] of a.entries()) {
    if (batch !== b[i]) break;
    end = batch.endIndex;
  }
  return end;
};

Search('a leader finds the exact end of the prefix that it shares with a follower in a few steps', () => {
  let steps = 0;
  let longest = 0;
  for (let seed = 0; seed < 3000; seed++) {
    const [a, b] = twoLogs(new SeededRandom(`pair ${seed}`));
    const [leader, follower] = [logOf(a), logOf(b)];
    let previous = leader.last;
    let tries = 0;
    // Mimic Leader and Follower: APPEND after `previous`, REJECT with a hint, then guess again.
    while (!follower.holds(previous)) {
      const hint = follower.hintBelow(previous);
      const guess = leader.holds(hint) ? hint : leader.hintBelow(hint);
      assert.ok(guess.index < previous.index, `seed ${seed}: ${previous.index} -> ${guess.index}`);
      // A guess may fall inside a batch. The leader then sends from the start of the batch that holds the next entry.
      const [next] = leader.batchesAfter(guess.index, 1) as readonly Batch[];
      previous = leader.positionAt(next ? next.baseIndex - 1 : guess.index);
      tries++;
    }
    longest = Math.max(longest, tries);
    steps += tries;
    const common = commonEnd(a, b);
    if (tries > 0) assert.is(previous.index, common, `seed ${seed}`);
    else assert.ok(previous.index <= common);
  }
  assert.ok(steps > 1000, 'the logs never differed: the test tried nothing');
  assert.ok(longest <= 8, `${longest} steps`);
});

Search('a candidate finds a position within the prefix that it shares with its donor', () => {
  let steps = 0;
  for (let seed = 0; seed < 3000; seed++) {
    const [a, b] = twoLogs(new SeededRandom(`donor ${seed}`));
    const [own, donor] = [logOf(a), logOf(b)];
    const target = donor.last;
    let after = own.hintBelow(target);
    let tries = 0;
    while (!donor.holds(after)) {
      const hint = donor.hintBelow(after);
      const next = own.holds(hint) ? hint : own.hintBelow(hint);
      assert.ok(next.index < after.index || next.epoch < after.epoch, `seed ${seed}`);
      after = next;
      assert.ok(++tries < 50, `seed ${seed}: no end`);
    }
    steps += tries;
    assert.ok(own.holds(after), `seed ${seed}: behind what it does not hold`);
    assert.ok(after.index <= commonEnd(a, b), `seed ${seed}: behind the common end`);
  }
  assert.ok(steps > 300, 'the logs never differed: the test tried nothing');
});

Search.run();
