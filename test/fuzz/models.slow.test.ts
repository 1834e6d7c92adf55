/** Model-based tests. Each pure component runs a random sequence of steps, and must agree with a naive model after every step. */
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KeyTable } from '../../protocol/dedup/keyTable.ts';
import { PeerTable } from '../../protocol/election/peerTable.ts';
import { type NodeId, start } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { type Ping, unelectableReasons } from '../../protocol/formats/frames.ts';
import { InvariantViolation, LogicalLog } from '../../protocol/logicalLog.ts';
import { Progress } from '../../protocol/progress.ts';
import { windowBytesMax } from '../../protocol/window.ts';
import { aBatch, aWrite, e, emptyLog, nothingBefore } from '../support/actorWorld.ts';
import { aDisk, votersAre } from '../support/electorate.ts';
import { aPing } from '../support/pipelineWorld.ts';
import { holds, record } from './property.ts';

const steps = <T>(step: fc.Arbitrary<T>, maxLength = 60): fc.Arbitrary<T[]> => fc.array(step, { maxLength });
const constant = <const T extends string>(kind: T): fc.Arbitrary<T> => fc.constant(kind);

// -------------------------------------------------------------------------------------------------- idempotency keys

const Keys = suite('model: idempotency keys');

/** Keys that differ only in a numeric suffix, and keys that merely look as if they did. */
const aKey = fc.oneof(
  fc.tuple(fc.constantFrom('', 's', 's1', 's0', 'é:'), fc.nat(120)).map(([stem, n]) => `${stem}${n}`),
  fc.constantFrom('s', 's00', 's007', '00', 'other'),
);

Keys('are remembered until newer ones fill the table, and unknown keys are never found', async () => {
  const batchOf = fc.array(fc.option(aKey), { minLength: 1, maxLength: 12 });
  const inARow = fc
    .tuple(fc.constantFrom('s', 's1'), fc.nat(100), fc.integer({ min: 2, max: 30 }))
    .map(([stem, from, count]) => Array.from({ length: count }, (_, i) => `${stem}${from + i}`));
  await holds(
    fc.property(
      fc.integer({ min: 1, max: 4 }),
      fc.integer({ min: 1, max: 12 }),
      steps(fc.oneof(batchOf, inARow)),
      (volumes, marks, taken) => {
        const table = new KeyTable({ volumes, marks, lastMs: 1 }, [marks, volumes]);
        /** For each key, the index range of the newest batch that has it, and the count of key digests after that batch. */
        const model = new Map<string, { readonly begin: number; readonly end: number; readonly marks: number }>();
        let before: Batch | undefined;
        let marksBefore = 0;
        for (const drawn of taken) {
          const keys = drawn.filter((key, i) => key === null || drawn.indexOf(key) === i);
          const writes = keys.map((key, n) => aWrite({ n, ...(key !== null && { key }) }));
          const batch = aBatch(before ?? nothingBefore, e(1, 1), writes);
          before = batch;
          marksBefore += table.commit(batch).count;
          const { baseIndex: begin, endIndex: end } = batch;
          for (const key of keys) if (key !== null) model.set(key, { begin, end, marks: marksBefore });
          assert.ok(table.count >= Math.min(marksBefore, (volumes - 1) * marks));
          for (const [key, wanted] of model) {
            const found = table.find(key);
            if (found === wanted.begin) continue;
            assert.is(found, 0, key);
            assert.ok(marksBefore - wanted.marks >= (volumes - 1) * marks, `${key} is forgotten too soon`);
            assert.ok(wanted.end <= table.floor.index, `${key} is forgotten above the floor`);
          }
          for (const key of ['s', 's0', 's00', 's1', 's10', 's100', 's110', 's119', '0', '00', '7', 'é:7', 'other'])
            if (!model.has(key)) assert.is(table.find(key), 0, key);
        }
      },
    ),
  );
});
Keys.run();

// ------------------------------------------------------------------------------------------------------- the log

const Log = suite('model: the logical log');

Log('behaves like a list of batches with a committed prefix, whatever it has evicted from memory', async () => {
  const step = fc.oneof(
    { weight: 5, arbitrary: record({ kind: constant('append'), messages: fc.nat(3), bytes: fc.nat(60) }) },
    { weight: 1, arbitrary: record({ kind: constant('newEpoch') }) },
    { weight: 2, arbitrary: record({ kind: constant('commit'), share: fc.nat(100) }) },
    { weight: 2, arbitrary: record({ kind: constant('cut'), share: fc.nat(100) }) },
    { weight: 1, arbitrary: record({ kind: constant('durable'), share: fc.nat(100) }) },
    { weight: 1, arbitrary: record({ kind: constant('split'), back: fc.integer({ min: 1, max: 9 }) }) },
  );
  await holds(
    fc.property(fc.integer({ min: 0, max: 2000 }), steps(step), (tailBytes, taken) => {
      const log = new LogicalLog(emptyLog, tailBytes);
      let model: Batch[] = [];
      let commit = 0;
      let round = 1;
      const end = (): number => model.at(-1)?.endIndex ?? 0;
      for (const each of taken) {
        switch (each.kind) {
          case 'append': {
            const contents = Array<string>(each.messages).fill('x'.repeat(each.bytes));
            const batch = aBatch(
              model.at(-1) ?? nothingBefore,
              e(round, 1),
              contents.length ? [aWrite({ contents })] : 'barrier',
            );
            model.push(batch);
            log.append(batch);
            break;
          }
          case 'newEpoch':
            round++;
            break;
          case 'commit': {
            const open = model.filter(({ endIndex }) => endIndex > commit);
            const upTo = open[Math.floor((each.share / 101) * open.length)];
            if (!upTo) break;
            const moved = log.commitTo(upTo.endIndex);
            assert.equal(
              moved.map((batch) => batch.baseIndex),
              open.slice(0, open.indexOf(upTo) + 1).map((batch) => batch.baseIndex),
            );
            commit = upTo.endIndex;
            break;
          }
          case 'cut': {
            const ends = [commit, ...model.map(({ endIndex }) => endIndex).filter((index) => index > commit)];
            const after = ends[Math.floor((each.share / 101) * ends.length)] as number;
            log.cutAfter(after);
            log.durable = Math.min(log.durable, after);
            model = model.filter(({ endIndex }) => endIndex <= after);
            round++; // Another leader replaces them.
            break;
          }
          case 'durable':
            log.durable = Math.floor((each.share / 100) * end());
            break;
          case 'split': {
            // A cut inside a batch or into the committed prefix must never be carried out.
            const index = end() - each.back;
            const isEnd = index === 0 || model.some(({ endIndex }) => endIndex === index);
            if (index >= 0 && (!isEnd || index < commit)) assert.throws(() => log.cutAfter(index), isViolation);
            return; // A node stops after an invariant violation.
          }
        }
        agrees(log, model, commit);
      }
    }),
  );
});
const isViolation = (error: Error): boolean => error instanceof InvariantViolation;

function agrees(log: LogicalLog, model: readonly Batch[], commit: number): void {
  const newest = model.at(-1);
  const committed = model.filter(({ endIndex }) => endIndex <= commit);
  assert.equal(log.last, newest?.end ?? start);
  assert.is(log.lastLamport, newest?.endLamport ?? 0);
  assert.is(log.nextId, newest?.nextId ?? 1);
  assert.is(log.commit, commit);
  assert.is(log.commitLamport, committed.at(-1)?.endLamport ?? 0);
  assert.is(log.lastCommittedId, (committed.at(-1)?.nextId ?? 1) - 1);
  for (let index = 0; index <= (newest?.endIndex ?? 0) + 1; index++) {
    const holder = model.find((batch) => batch.baseIndex <= index && index <= batch.endIndex);
    assert.is(log.epochAt(index), holder?.epoch ?? 0);
    const following = log.batchesAfter(index, 200);
    const wanted = model.filter((batch) => batch.endIndex > index);
    if (following === 'cold') assert.ok(index < commit, 'only what is committed leaves the memory');
    else agreeOn(following, wanted, 200);
    if (!holder) continue;
    assert.ok(log.holds({ epoch: holder.epoch, index }));
    assert.not.ok(log.holds({ epoch: holder.epoch + 1, index }));
    for (const epoch of [holder.epoch - 1, holder.epoch, holder.epoch + 65_536]) {
      const below = model.findLast((batch) => batch.epoch <= epoch && batch.baseIndex <= index);
      const wanted = below ? { epoch: below.epoch, index: Math.min(below.endIndex, index) } : start;
      assert.equal(log.hintBelow({ epoch, index }), wanted, `a hint for ${index} of epoch ${epoch}`);
    }
  }
  for (let id = 0; id <= log.lastCommittedId + 1; id++) {
    const shown = log.committedAfterId(id, 200);
    if (shown !== 'cold')
      agreeOn(
        shown,
        committed.filter((batch) => batch.nextId > id + 1),
        200,
      );
  }
}
/** Checks that `found` is the longest prefix of `wanted` that fits into `maxBytes`, but at least one batch. */
function agreeOn(found: readonly Batch[], wanted: readonly Batch[], maxBytes: number): void {
  let bytes = 0;
  const fitting = wanted.filter((batch, i) => {
    bytes += batch.bytes.length;
    return i === 0 || bytes <= maxBytes;
  });
  assert.equal(
    found.map(({ baseIndex, crc }) => [baseIndex, crc]),
    fitting.map(({ baseIndex, crc }) => [baseIndex, crc]),
  );
}
Log.run();

// ------------------------------------------------------------------------------------------ a follower's progress

const Sending = suite('model: the progress of a follower');

Sending('never counts unacknowledged entries, and respects its window', async () => {
  const step = fc.oneof(
    {
      weight: 4,
      arbitrary: record({ kind: constant('send'), entries: fc.integer({ min: 1, max: 5 }), bytes: fc.nat(300_000) }),
    },
    { weight: 4, arbitrary: record({ kind: constant('ack'), share: fc.nat(100), learner: fc.boolean() }) },
    { weight: 1, arbitrary: record({ kind: constant('reject'), share: fc.nat(100) }) },
    { weight: 1, arbitrary: record({ kind: constant('restart'), share: fc.nat(100) }) },
    { weight: 1, arbitrary: record({ kind: constant('rtt'), ms: fc.nat(500) }) },
  );
  await holds(
    fc.property(steps(step, 100), (taken) => {
      const progress = new Progress(1, 0);
      let now = 0;
      let match = 0;
      let isProbing = true;
      /** The unacknowledged frames, oldest first. */
      let inFlight: { readonly end: number; readonly bytes: number }[] = [];
      for (const each of taken) {
        now++;
        const within = (share: number): number => Math.floor((share / 100) * (progress.next - 1));
        switch (each.kind) {
          case 'send': {
            if (progress.room === 0) break; // The leader sends only while the window is not full.
            assert.ok(!isProbing || inFlight.length === 0, 'one frame while it probes');
            const end = progress.next + each.entries - 1;
            progress.sent(end, each.bytes, now);
            inFlight.push({ end, bytes: each.bytes });
            assert.is(progress.next, end + 1);
            break;
          }
          case 'ack': {
            const index = within(each.share);
            progress.acknowledged(index, each.learner, now);
            if (!each.learner) match = Math.max(match, index);
            while (inFlight[0] && inFlight[0].end <= index) inFlight = inFlight.slice(1);
            isProbing = false;
            break;
          }
          case 'reject': {
            const next = within(each.share) + 1;
            if (!progress.rejected(next - 1, now)) break;
            inFlight = [];
            isProbing = true;
            assert.is(progress.next, next);
            break;
          }
          case 'restart':
            progress.restart(within(each.share), now);
            inFlight = [];
            isProbing = true;
            break;
          case 'rtt':
            progress.noteRoundTrip(each.ms);
        }
        const bytes = inFlight.reduce((sum, frame) => sum + frame.bytes, 0);
        assert.is(progress.match, match);
        assert.is(progress.probing, isProbing);
        assert.is(progress.idle, inFlight.length === 0);
        assert.ok(progress.next >= 1);
        assert.ok(progress.room >= 0 && progress.room <= windowBytesMax);
        // A frame may overshoot the window, as long as the window was not full before it.
        assert.ok(inFlight.length <= 1 || bytes <= windowBytesMax + 300_000);
        if (inFlight.length > 0 && isProbing) assert.is(progress.room, 0);
      }
    }),
    2,
  );
});
Sending.run();

// --------------------------------------------------------------------------------------------------------- peers

const Peers = suite('model: peers');
const voters: readonly NodeId[] = [1, 2, 3, 4, 5];
const [self, suspectMs] = [3, 100];

interface View {
  readonly roundTripSentAt: number;
  readonly quorumConnected: boolean;
  readonly unelectable: Ping['unelectable'];
  readonly priority: number;
}
const unseen: View = {
  roundTripSentAt: Number.NEGATIVE_INFINITY,
  quorumConnected: false,
  unelectable: 'none',
  priority: 0,
};
Peers('count as up only by round trips, and electable ones are ranked by priority, then by id', async () => {
  const peer = fc.constantFrom(1, 2, 4, 5, 9);
  const step = fc.oneof(
    {
      weight: 5,
      arbitrary: record({
        kind: constant('ping'),
        peer,
        ageMs: fc.option(fc.nat(150)),
        quorumConnected: fc.boolean(),
        unelectable: fc.constantFrom('none' as const, ...unelectableReasons),
      }),
    },
    { weight: 2, arbitrary: record({ kind: constant('pass'), ms: fc.nat(80) }) },
    { weight: 1, arbitrary: record({ kind: constant('closed'), peer }) },
    { weight: 1, arbitrary: record({ kind: constant('greeted'), peer, priority: fc.integer({ min: -1, max: 1 }) }) },
  );
  await holds(
    fc.property(fc.integer({ min: -1, max: 1 }), steps(step, 80), (priority, taken) => {
      const table = new PeerTable({ self, disk: aDisk, priority, configuration: votersAre(voters) });
      const views = new Map<NodeId, View>(voters.filter((id) => id !== self).map((id) => [id, unseen]));
      let now = 1000;
      for (const each of taken) {
        const view = 'peer' in each ? views.get(each.peer) : undefined;
        switch (each.kind) {
          case 'ping': {
            const sentAt = typeof each.ageMs === 'number' ? now - each.ageMs : -1;
            const { quorumConnected, unelectable } = each;
            table.pinged(each.peer, aPing({ quorumConnected, unelectable }), sentAt, now, suspectMs);
            const roundTripSentAt = Math.max(view?.roundTripSentAt ?? 0, sentAt);
            if (view) views.set(each.peer, { ...view, roundTripSentAt, quorumConnected, unelectable });
            break;
          }
          case 'pass':
            now += each.ms;
            break;
          case 'closed':
            table.closed(each.peer);
            if (view) views.set(each.peer, { ...unseen, priority: view.priority });
            break;
          case 'greeted':
            table.noteHello(each.peer, each.priority, aDisk);
            views.set(each.peer, { ...(view ?? unseen), priority: each.priority });
        }
        const isUp = (id: NodeId): boolean => now - (views.get(id) ?? unseen).roundTripSentAt <= suspectMs;
        const seen = [...views.keys()].filter(isUp);
        const up = seen.filter((id) => voters.includes(id));
        assert.equal(
          table.peers.filter((id) => table.up(id, now, suspectMs)),
          seen,
        );
        assert.is(table.quorumConnected(now, suspectMs), up.length + 1 >= 3);
        for (const id of up) assert.ok(table.upSince(id) <= now, `${id} is up since some time`);
        const rank = (id: NodeId): number => (id === self ? priority : (views.get(id)?.priority ?? 0)) * 1000 + id;
        const able = up
          .filter((id) => views.get(id)?.quorumConnected && views.get(id)?.unelectable === 'none')
          .sort((a, b) => rank(b) - rank(a));
        const better = able.filter((id) => rank(id) > rank(self));
        assert.equal(table.successors(start, now, suspectMs), able);
        assert.is(table.rank(start, now, suspectMs), better.length);
      }
    }),
  );
});
Peers.run();
