/**
 * Checks larger worlds with all rules enabled, which takes a minute or two, and prints the statistics. The bounds count states
 * instead of time, so that every run covers the same ones. Worlds that are too large to exhaust get a smaller limit,
 * because doubling the states would only add about one step of depth.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { check, describe, type Model } from './checker.ts';
import type { ForwardingWorld } from './forwarding/rules.ts';
import { ForwardingModel } from './forwarding.ts';
import type { LifecycleWorld } from './lifecycle/rules.ts';
import { LifecycleModel } from './lifecycle.ts';
import type { ReplicationWorld } from './replication/rules.ts';
import { ReplicationModel } from './replication.ts';

type Kind = 'exhausted' | 'bounded';
const statesMax: Readonly<Record<Kind, number>> = { exhausted: 640_000, bounded: 200_000 };

function holds<State>(model: Model<State>, name: string, kind: Kind): void {
  const outcome = check(model, { states: statesMax[kind] });
  process.stdout.write(`${name}: ${describe(outcome)}\n`);
  assert.is(outcome.kind, kind, describe(outcome));
  if (kind === 'bounded') assert.is(outcome.statistics.states, statesMax[kind]);
}

const Replication = suite('replication in larger worlds');

const replications: readonly (readonly [name: string, world: Partial<ReplicationWorld>, kind: Kind])[] = [
  ['clocks and commits', { rounds: 1, writes: 2, followersCommit: true, clocks: true }, 'exhausted'],
  ['four elections', { elections: 4 }, 'exhausted'],
  ['three elections and a write', { writes: 1 }, 'exhausted'],
  ['reads', { reads: 1 }, 'exhausted'],
  ['slow disks', { rounds: 1, writes: 1, slowLog: true, slowPromise: true }, 'exhausted'],
  ['damage on a slow disk', { elections: 2, slowLog: true, damages: 1 }, 'exhausted'],
  ['followers commit early', { rounds: 1, writes: 1, crashes: 0, followersCommit: true, toldAhead: true }, 'exhausted'],
  // Figure 8 of the Raft paper, with a follower that is told to commit too early.
  [
    'followers commit early, in four elections',
    { elections: 4, entries: 2, crashes: 0, followersCommit: true, toldAhead: true },
    'exhausted',
  ],
  [
    'reads at any node',
    { rounds: 1, elections: 2, reads: 1, crashes: 0, followersCommit: true, toldAhead: true, followersAsk: true },
    'exhausted',
  ],
  [
    'early commits and reads at any node, on slow disks',
    { writes: 1, reads: 1, slowLog: true, followersCommit: true, toldAhead: true, followersAsk: true },
    'bounded',
  ],
  ['wiped disks', { writes: 1, wipes: 1 }, 'bounded'],
  ['two damages and a rotten slot', { rounds: 2, slowPromise: true, damages: 2, rots: 1 }, 'bounded'],
  ['everything at once', { writes: 1, reads: 1, damages: 1, slowLog: true, followersCommit: true }, 'bounded'],
  ['five nodes', { nodes: 5, rounds: 1, entries: 3 }, 'bounded'],
];
for (const [name, world, kind] of replications)
  Replication(`violates nothing: ${name}`, () => holds(new ReplicationModel(world), name, kind));

const Forwarding = suite('forwarding in larger worlds');

const forwardings: readonly (readonly [name: string, world: Partial<ForwardingWorld>, kind: Kind])[] = [
  ['two writes, two closes', { epochs: 1, closes: 2, writes: 2, sends: 3, settles: true }, 'exhausted'],
  ['a close and a resignation', { closes: 1, resignations: 1, settles: true }, 'exhausted'],
  ['two writes at a leader', { writes: 2, resignations: 1, leader: 0, settles: true }, 'bounded'],
  ['a close and a crash', { closes: 1, crashes: 1 }, 'bounded'],
  ['three epochs', { epochs: 3, resignations: 1 }, 'bounded'],
  ['a key is retried at another leader', { writes: 2, repeats: true, otherKeys: 1, waits: 1 }, 'bounded'],
];
for (const [name, world, kind] of forwardings)
  Forwarding(`reports correct outcomes: ${name}`, () => holds(new ForwardingModel(world), name, kind));

const Lifecycle = suite('lifecycle in larger worlds');

const lifecycles: readonly (readonly [name: string, world: Partial<LifecycleWorld>, kind: Kind])[] = [
  ['three elections', { elections: 3, entries: 5 }, 'exhausted'],
  ['a lost disk is replaced under its id', { sameId: true, losses: 1, elections: 3 }, 'exhausted'],
  ['two of five disks are lost', { change: 145, candidates: 14, losses: 2 }, 'exhausted'],
  ['three voters become five', { change: 12345, candidates: 14, losses: 1 }, 'exhausted'],
  ['voters change after an upgrade', { candidates: 23, entries: 5, upgrades: true, returns: 1 }, 'exhausted'],
  ['voters change twice', { secondChange: 234, candidates: 234, entries: 6, writes: 1 }, 'exhausted'],
  ['followers commit early', { candidates: 23, entries: 5, toldAhead: true }, 'exhausted'],
  ['epochs of a second round', { rounds: 2, elections: 3 }, 'bounded'],
];
for (const [name, world, kind] of lifecycles)
  Lifecycle(`violates nothing: ${name}`, () => holds(new LifecycleModel(world), name, kind));

Replication.run();
Forwarding.run();
Lifecycle.run();
