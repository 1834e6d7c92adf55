import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ReadRounds } from '../../actors/replication/leader/readRounds.ts';
import { Ballot } from '../../protocol/election/ballot.ts';
import { LogicalLog } from '../../protocol/logicalLog.ts';
import { endsOf } from '../support/seeds.ts';
import { check, describe } from './checker.ts';
import { brokenReplications } from './replication/cases.ts';
import { type ReplicationWorld, replicationRules } from './replication/rules.ts';
import { ReplicationModel } from './replication.ts';
import { assertHolds, assertViolates, without } from './smallWorlds.ts';

const statesMax = 500_000;

const Whole = suite('replication with all its rules');

const wholeWorlds: readonly (readonly [name: string, world: Partial<ReplicationWorld>])[] = [
  ['one round of elections and a write', { rounds: 1, elections: 2, writes: 1, followersCommit: true }],
  ['two elections and crashes', { elections: 2 }],
  ['three elections and a write that may be lost', { elections: 3, writes: 1, entries: 3, crashes: 0 }],
  ['reads', { elections: 2, reads: 1 }],
  ['slow disks', { rounds: 1, elections: 2, slowLog: true, slowPromise: true }],
  ['damage', { elections: 2, damages: 1 }],
  ['a wiped disk', { elections: 2, wipes: 1 }],
  ['a rotten promise slot', { rounds: 1, elections: 2, slowPromise: true, rots: 1 }],
];
for (const [name, world] of endsOf(wholeWorlds))
  Whole(`violates nothing in all states of a small world: ${name}`, () =>
    assertHolds(new ReplicationModel(world), statesMax),
  );

const Broken = suite('replication without a rule');

for (const { broken, world, violates, steps } of brokenReplications)
  Broken(`${broken.join(', ')}: is violated within ${steps} steps`, () =>
    assertViolates(new ReplicationModel({ crashes: 0, ...world }, without(broken)), statesMax, violates, steps),
  );

Broken('covers every rule', () => {
  const tried = new Set(brokenReplications.flatMap(({ broken }) => broken));
  assert.equal([...tried].sort(), Object.keys(replicationRules).sort());
});

const Shared = suite('replication with a bug in the production code');

/** Replaces a method of the production code with `wrong` for one search, and returns the violation found. */
function violatedWith<Owner, Name extends keyof Owner>(
  owner: Owner,
  name: Name,
  wrong: Owner[Name],
  world: Partial<ReplicationWorld>,
): string {
  const right = owner[name];
  owner[name] = wrong;
  try {
    const outcome = check(new ReplicationModel({ crashes: 0, ...world }), { states: statesMax });
    return outcome.kind === 'violated' ? outcome.violation : `missed: ${describe(outcome)}`;
  } finally {
    owner[name] = right;
  }
}

Shared('finds a log that claims to have every predecessor (R7)', () => {
  const world = { rounds: 1, elections: 2, writes: 1 };
  assert.match(
    violatedWith(LogicalLog.prototype, 'holds', () => true, world),
    /^L2/,
  );
});

Shared('finds a ballot that promises a lower epoch (R3)', () => {
  const judge: Ballot['judgePrepare'] = function (this: Ballot, { epoch }) {
    return epoch === this.promised ? 'again' : 'promise';
  };
  assert.match(
    violatedWith(Ballot.prototype, 'judgePrepare', judge, { elections: 2 }),
    /L2: epoch 65537 cannot follow epoch 65538/,
  );
});

Shared('finds a ballot that always considers its own log the best (R4)', () => {
  const best: Ballot['best'] = function (this: Ballot) {
    return { id: this.self, position: this.position };
  };
  assert.match(violatedWith(Ballot.prototype, 'best', best, { elections: 2 }), /^L3/);
});

Shared('finds a read index round that a single node confirms', () => {
  const settle: ReadRounds['settle'] = () => [{ peer: 1, nonce: 0, index: 0 }];
  assert.match(
    violatedWith(ReadRounds.prototype, 'settle', settle, { elections: 2, reads: 1 }),
    /^a linearizable read/,
  );
});

Whole.run();
Broken.run();
Shared.run();
