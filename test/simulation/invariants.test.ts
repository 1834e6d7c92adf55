/** Violates each invariant on purpose with a forged sequence of events, to check that the violation is reported. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Epoch, epochOf } from '../../protocol/epoch.ts';
import { Configuration, formedWith } from '../../protocol/membership/configuration.ts';
import { type InvariantNumber, Invariants, invariants, type Written } from '../support/invariants.ts';
import { seededBugs } from './bugs/table.ts';
import { slotBugs } from './slots/seededBugs.ts';

const Forged = suite('invariants');

const first = epochOf(1, 3);
const second = epochOf(2, 2);
const later = epochOf(3, 3);
const durable = (epoch: Epoch) => (): Epoch => epoch;

/** A batch of one message that follows the entry at `index - 1`. */
const batch = (index: number, epoch: Epoch = first, more: Partial<Written> = {}): Written => ({
  previousIndex: index - 1,
  previousEpoch: index === 1 ? 0 : epoch,
  baseIndex: index,
  endIndex: index,
  epoch,
  crc: epoch * 100 + index,
  baseLamport: 10 * index,
  endLamport: 10 * index,
  firstId: index,
  nextId: index + 1,
  ...more,
});
const three = [1, 2, 3];
const formed = formedWith(new Map(three.map((id) => [id, `disk ${id}`])));
function world(...batches: readonly Written[]): Invariants {
  const judge = new Invariants(three);
  for (const id of three) {
    judge.began(id);
    for (const one of batches) judge.wrote(id, one);
  }
  return judge;
}
/** Node 3 leads, nodes 1 and 2 acknowledge and commit. */
function healthy(): Invariants {
  const judge = world(batch(1), batch(2));
  judge.spoke(3, 'prepare', first, durable(first));
  for (const id of [1, 2]) judge.spoke(id, 'promise', first, durable(first));
  judge.spoke(3, 'append', first, durable(first));
  for (const id of [1, 2]) {
    judge.spoke(id, 'ack', first, durable(first));
    judge.acknowledged(id, 2);
  }
  judge.committed(3, [batch(1), batch(2)]);
  judge.established(3, first);
  for (const id of [1, 2]) judge.committed(id, [batch(1), batch(2)]);
  judge.answered('a write', 1);
  judge.toldDone('a write', 2);
  return judge;
}

/** Lets the leader commit two batches of stream writes, which node 1 lacks. */
function withStreams(judge: Invariants): readonly [Written, Written] {
  const fields = { type: 'streams', firstId: 3, nextId: 3 } as const;
  const originals = [batch(3, first, fields), batch(4, first, fields)] as const;
  for (const id of [2, 3]) for (const one of originals) judge.wrote(id, one);
  judge.committed(3, originals);
  return originals;
}
const compacted = (
  [from, { endIndex, endLamport }]: readonly [Written, Written],
  more: Partial<Written> = {},
): Written => ({
  ...from,
  type: 'compacted',
  crc: 1,
  endIndex,
  endLamport,
  ...more,
});

type Forgery = readonly [what: string, forge: (judge: Invariants) => void];

const forgeries: Partial<Readonly<Record<InvariantNumber, readonly Forgery[]>>> = {
  I1: [
    ["a node campaigns in another node's epoch", (judge) => judge.spoke(1, 'prepare', later, durable(later))],
    ["a node leads in another node's epoch", (judge) => judge.established(1, later)],
    [
      'an epoch is reused after a crash',
      (judge) => {
        judge.began(3);
        judge.spoke(3, 'prepare', first, durable(first));
      },
    ],
  ],
  I2: [
    ['two batches with the same index and epoch differ', (judge) => judge.wrote(1, batch(2, first, { crc: 1 }))],
    ['one batch has two predecessors', (judge) => judge.wrote(1, batch(2, first, { previousEpoch: 5 }))],
    [
      'a batch does not start where the previous one ends',
      (judge) => judge.wrote(1, batch(4, second, { previousEpoch: first })),
    ],
    ['an older epoch follows a newer one', (judge) => judge.wrote(1, batch(3, 7, { previousEpoch: first }))],
  ],
  I3: [
    [
      'a leader lacks a committed entry',
      (judge) => {
        judge.wrote(2, batch(2, second, { previousEpoch: first }));
        judge.established(2, second);
      },
    ],
  ],
  I4: [
    [
      'a node commits something else at the same index',
      (judge) => {
        judge.began(1);
        judge.committed(1, [batch(2, second, { previousEpoch: first })]);
      },
    ],
    [
      'the first commit after a start leaves a gap',
      (judge) => {
        judge.began(1);
        judge.committed(1, [batch(9)]);
      },
    ],
  ],
  I5: [
    [
      'a leader commits an entry that is only on its own disk',
      (judge) => {
        judge.wrote(3, batch(3));
        judge.committed(3, [batch(3)]);
      },
    ],
    [
      'a different batch at the same index is counted as a replica',
      (judge) => {
        judge.wrote(3, batch(3));
        for (const id of [1, 2]) judge.wrote(id, batch(3, second, { previousEpoch: first }));
        judge.committed(3, [batch(3)]);
      },
    ],
  ],
  I6: [['a node acknowledges an entry before it is durable', (judge) => judge.acknowledged(1, 3)]],
  I7: [
    [
      'a restarted node acknowledges an epoch below its promise',
      (judge) => {
        judge.spoke(1, 'promise', second, durable(second));
        judge.began(1);
        judge.spoke(1, 'ack', first, durable(second));
      },
    ],
    [
      'an old leader keeps appending after a higher promise',
      (judge) => {
        judge.spoke(3, 'promise', second, durable(second));
        judge.spoke(3, 'append', first, durable(second));
      },
    ],
  ],
  I8: [['a promise is sent before both slots hold it', (judge) => judge.spoke(1, 'promise', second, durable(first))]],
  I9: [
    ['the commit index moves backwards', (judge) => judge.committed(1, [batch(2)])],
    [
      'the commit skips an entry',
      (judge) => {
        for (const id of three) judge.wrote(id, batch(3));
        for (const id of three) judge.wrote(id, batch(4));
        judge.committed(3, [batch(3), batch(4)]);
        judge.committed(1, [batch(4)]);
      },
    ],
    [
      'a follower commits an entry that is not on its disk',
      (judge) => {
        for (const id of [2, 3]) judge.wrote(id, batch(3));
        judge.committed(3, [batch(3)]);
        judge.committed(1, [batch(3)]);
      },
    ],
  ],
  I10: [
    ['the Lamport time does not increase along a log', (judge) => judge.wrote(1, batch(3, first, { baseLamport: 20 }))],
    [
      'the Lamport time does not increase along the committed entries',
      (judge) => {
        for (const id of three) judge.wrote(id, batch(3));
        judge.committed(3, [batch(3, first, { baseLamport: 20 })]);
      },
    ],
  ],
  I11: [
    ['an id is skipped', (judge) => judge.wrote(1, batch(3, first, { firstId: 4, nextId: 5 }))],
    [
      'an id is assigned twice',
      (judge) => {
        for (const id of three) judge.wrote(id, batch(3));
        judge.committed(3, [batch(3, first, { firstId: 2 })]);
      },
    ],
  ],
  I12: [['a call is answered twice', (judge) => judge.answered('a write', 2)]],
  I13: [['a write is acknowledged before it is committed', (judge) => judge.toldDone('a write', 3)]],
  I14: [
    [
      'a wiped node campaigns',
      (judge) => {
        judge.identityLost(1);
        judge.began(1);
        judge.spoke(1, 'prepare', second, durable(second));
      },
    ],
  ],
  I15: [['a node exits unexpectedly', (judge) => judge.failed(1, 'an invariant', false)]],
  I23: [['a log starts after the agreed trim point', (judge) => judge.logStartsAfter(1, 1)]],
  I24: [['a file that is still needed is deleted', (judge) => judge.removed(1, 'segment-0000000001', true)]],
  I25: [
    [
      'retention removes messages that are too recent',
      (judge) => {
        const keep = { bytes: 0, seconds: 100 };
        for (const [index, begin] of [
          [3, 1],
          [4, 2],
        ] as const) {
          const start = { index: begin, firstId: begin };
          const entry = batch(index, first, { configuration: new Configuration({ ...formed, keep, start }) });
          for (const id of three) judge.wrote(id, entry);
          judge.committed(3, [entry]);
        }
      },
    ],
  ],
  I45: [['a node starts without a committed entry that was durable', (judge) => judge.recovered(1, 1)]],
  I40: [
    ['an uncommitted entry is compacted', (judge) => judge.wrote(1, compacted(withStreams(judge), { endIndex: 5 }))],
    ['a plain message is compacted', (judge) => judge.wrote(1, batch(2, first, { type: 'compacted' }))],
    ['compaction changes an epoch', (judge) => judge.wrote(1, compacted(withStreams(judge), { epoch: second }))],
    ['compaction changes an id', (judge) => judge.wrote(1, compacted(withStreams(judge), { nextId: 4 }))],
    ['compaction changes a time', (judge) => judge.wrote(1, compacted(withStreams(judge), { endLamport: 31 }))],
  ],
};

/** The invariants that only a whole run checks: those of liveness, streams, groups, the archive and compaction. Seeded bugs cover them (bugs/table.ts). */
const ofTheRun: readonly InvariantNumber[] = [
  'I16',
  'I17',
  'I18',
  'I19',
  'I20',
  'I21',
  'I22',
  'I26',
  'I27',
  'I28',
  'I29',
  'I30',
  'I31',
  'I32',
  'I33',
  'I34',
  'I35',
  'I36',
  'I37',
  'I38',
  'I39',
  'I41',
  'I42',
  'I43',
  'I44',
  'I46',
  'I47',
];

Forged('report nothing for a healthy run', () => {
  assert.equal(healthy().broken, []);
});

for (const [invariant, cases] of Object.entries(forgeries))
  for (const [what, forge] of cases)
    Forged(`${invariant}: ${what}`, () => {
      const judge = healthy();
      forge(judge);
      assert.ok(
        judge.broken.some((one) => one.invariant === invariant),
        `not reported, but ${JSON.stringify(judge.broken)}`,
      );
    });

Forged('tolerate data loss and exits that an injected fault caused', () => {
  const judge = healthy();
  judge.logLost(1);
  judge.began(1);
  judge.wrote(2, batch(3));
  judge.failed(1, 'EIO', true);
  assert.equal(judge.broken, []);
});

Forged('take a compacted batch for its originals', () => {
  const judge = healthy();
  const replacement = compacted(withStreams(judge));
  judge.wrote(1, replacement);
  judge.acknowledged(1, 4);
  judge.committed(1, [replacement]);
  assert.equal(judge.broken, []);
});

Forged('allow uncommitted entries to be overwritten', () => {
  const judge = healthy();
  judge.wrote(3, batch(3));
  judge.spoke(2, 'prepare', second, durable(second));
  for (const id of [1, 2, 3]) judge.wrote(id, batch(3, second, { previousEpoch: first }));
  judge.committed(2, [batch(3, second, { previousEpoch: first })]);
  judge.established(2, second);
  assert.equal(judge.broken, []);
});

Forged('are each violated here or by a seeded bug', () => {
  assert.equal(Object.keys(forgeries).concat(ofTheRun).sort(), Object.keys(invariants).sort());
  for (const invariant of ofTheRun)
    assert.ok(
      [...seededBugs, ...slotBugs].some(({ shows }) => shows.source.split(':')[0] === `^${invariant}`),
      invariant,
    );
});

Forged.run();
