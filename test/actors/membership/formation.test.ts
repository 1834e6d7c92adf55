/** Cluster formation: deciding which nodes are the voters (R25). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type FormationInput, formation, identityProblem, judge } from '../../../actors/membership/formation.ts';
import type { LinkEvent } from '../../../actors/runtime/events.ts';
import type { Hello } from '../../../protocol/formats/frames.ts';
import { protocolVersion } from '../../../protocol/formats/frames.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';
import { floorFormat, newestFormat } from '../../../protocol/formats/logFormats.ts';
import { emptyConfiguration, formedWith, type Roster } from '../../../protocol/membership/configuration.ts';
import { aLog, aMachine, type MachineWorld } from '../../support/actorWorld.ts';
import { SimulatedCluster } from '../../support/simulatedCluster.ts';

const members = [1, 2, 3];
const roster: Roster = new Map(members.map((id) => [id, `disk ${id}`]));
const aHello = (from: number, more: Partial<Hello> = {}): Hello => ({
  kind: 'hello',
  version: protocolVersion,
  clusterId: null,
  from,
  incarnation: `disk ${from}`,
  boot: 1,
  connection: 1,
  membership: members,
  priority: 0,
  maxFrameBytes: 1,
  memoryLost: false,
  about: { release: '1', address: '', format: newestFormat },
  ...more,
});
const virgin = (nodeId: number): Identity => ({
  clusterId: null,
  nodeId,
  incarnation: `disk ${nodeId}`,
  roster: null,
  membership: members,
  promised: 0,
  promisedTo: null,
  boot: 1,
  damaged: false,
});
const bound = (nodeId: number): Identity => ({ ...virgin(nodeId), clusterId: 'ours', roster });

const Judging = suite('validating a HELLO (R25)');

for (const [name, mine, hello, verdict] of [
  ['a member', bound(1), aHello(2, { clusterId: 'ours' }), 'accept'],
  ['a member that has not heard of the cluster', bound(1), aHello(2), 'wait'],
  ['any node, while this one has no cluster', virgin(1), aHello(2), 'wait'],
  ['a member of a cluster, while this node has none', virgin(1), aHello(2, { clusterId: 'ours' }), 'wait'],
  ['another cluster', bound(1), aHello(2, { clusterId: 'theirs' }), 'mismatch'],
  ['a member whose PEERS differ', bound(1), aHello(2, { clusterId: 'ours', membership: [1, 2] }), 'accept'],
  ['different voters, while both nodes are fresh', virgin(1), aHello(2, { membership: [1, 2, 4] }), 'mismatch'],
  ['another disk', bound(1), aHello(2, { clusterId: 'ours', incarnation: 'new' }), 'accept'],
  ['a wiped disk', bound(1), aHello(2, { incarnation: 'new' }), 'wait'],
  ['an unknown node', bound(1), aHello(9, { clusterId: 'ours' }), 'accept'],
  ['another version', bound(1), aHello(2, { clusterId: 'ours', version: 2 }), 'version'],
] as const)
  Judging(`${name}: ${verdict}`, () => {
    const judgement = judge(mine, hello);
    assert.is(judgement.kind === 'refuse' ? judgement.because : judgement.kind, verdict);
  });

Judging('a release that does not know the floor format is refused, and told the way forward (R39)', () => {
  const about = { release: '0.12.0', address: '', format: floorFormat - 1 };
  for (const mine of [virgin(1), bound(1)]) {
    const judgement = judge(mine, aHello(2, { clusterId: mine.clusterId, about }), 1);
    assert.ok(judgement.kind === 'refuse' && judgement.because === 'version');
    assert.match(judgement.reason, /it runs 0\.12\.0: restart each node with 0\.13\.0 first, or stop all nodes/);
  }
});

Judging('a release that does not know the agreed format of the cluster is refused (R40)', () => {
  const hello = aHello(2, { clusterId: 'ours' });
  assert.is(judge(bound(1), hello, newestFormat).kind, 'accept');
  const judgement = judge(bound(1), hello, newestFormat + 1);
  assert.ok(judgement.kind === 'refuse' && judgement.because === 'version');
  assert.match(judgement.reason, 'does not support: upgrade it');
});
Judging.run();

const Forming = suite('formation (R25)');

interface FormationWorld extends MachineWorld<typeof formation> {
  readonly hello: (from: number, more?: Partial<Hello>) => void;
  readonly propose: (roster: Roster, clusterId?: string) => void;
  readonly persisted: () => void;
  readonly state: () => string;
}
function aFormation(identity: Identity, more: Partial<FormationInput> = {}): FormationWorld {
  const random = { next: () => 0.5 };
  const world = aMachine(formation, 'formation', {
    identity,
    configuration: identity.roster ? formedWith(identity.roster) : emptyConfiguration,
    about: { release: '1', address: '' },
    foundingFormat: newestFormat,
    priority: 0,
    memoryLost: false,
    clock: { now: () => 0 },
    random,
    log: aLog(),
    ...more,
  });
  const receive = (peer: number, frame: { readonly kind: string }): void =>
    world.send({ type: `${frame.kind}.received`, peer, connection: 10 + peer, frame } as never);
  return {
    ...world,
    hello: (from, extra) => receive(from, aHello(from, extra)),
    propose: (theirs, clusterId = 'ours') => receive(2, { kind: 'proposal', clusterId, roster: theirs } as never),
    persisted: () => world.send({ type: 'roster.persisted' } as never),
    state: () => String(world.snapshot().value),
  };
}
const persists = (world: FormationWorld) => world.ear.named('writer', 'roster.persist');

Forming(
  'the lowest id forms the cluster once it has heard all voters, and persists the roster before proposing it',
  () => {
    const world = aFormation(virgin(1));
    world.hello(2);
    assert.equal(persists(world), []);
    world.hello(3);
    assert.is(persists(world).length, 1);
    assert.equal([...(persists(world)[0]?.roster ?? [])], [...roster]);
    assert.match(persists(world)[0]?.clusterId as string, /^[0-9a-f]{16}$/);
    assert.equal(world.ear.framesOf('proposal'), []);
    world.persisted();
    assert.is(world.state(), 'bound');
    assert.equal(
      world.ear.framesOf('proposal').map((frame) => frame.clusterId),
      Array(2).fill(persists(world)[0]?.clusterId),
    );
    assert.is(world.ear.named('election', 'node.bound').length, 1);
  },
);

Forming('no other node forms the cluster', () => {
  const world = aFormation(virgin(2));
  for (const from of [1, 3]) world.hello(from);
  assert.equal(persists(world), []);
});

Forming('only connected peers count toward forming the cluster', () => {
  const world = aFormation(virgin(1));
  world.hello(2);
  world.send({ type: 'peer.disconnected', peer: 2, byThisSide: false } as never);
  world.hello(3);
  assert.equal(persists(world), []);
});

Forming('a cluster is formed only from fresh voters with the same membership and version', () => {
  for (const wrong of [{ clusterId: 'ours' }, { membership: [1, 2, 3, 4] }, { version: 9 }]) {
    const world = aFormation(virgin(1));
    world.hello(2);
    world.hello(3, wrong);
    assert.equal(persists(world), [], JSON.stringify(wrong));
    assert.is(world.state(), 'virgin');
  }
});

Forming('a single voter forms a cluster on its own', () => {
  const world = aFormation({ ...virgin(1), membership: [1] });
  assert.equal([...(persists(world)[0]?.roster ?? [])], [[1, 'disk 1']]);
});

Forming('a fresh node accepts the first proposal', () => {
  const world = aFormation(virgin(3));
  world.propose(roster);
  assert.equal(
    persists(world).map(({ clusterId }) => clusterId),
    ['ours'],
  );
  world.propose(roster, 'theirs');
  world.persisted();
  world.propose(roster, 'theirs');
  assert.is(persists(world).length, 1);
  assert.is(world.snapshot().context.clusterId, 'ours');
});

Forming(
  'a node that is not in the roster, or has a different disk, joins and reports that it does not vote (R31)',
  () => {
    for (const [nodeId, incarnation, trouble] of [
      [3, 'wiped', 'IDENTITY_LOST'],
      [4, 'disk 4', 'NOT_A_VOTER'],
      [3, 'disk 3', null],
    ] as const) {
      const world = aFormation({ ...virgin(nodeId), incarnation });
      world.propose(roster);
      world.persisted();
      world.send({ type: 'configuration.changed', configuration: formedWith(roster) } as never);
      assert.is(identityProblem(world.snapshot().context), trouble);
    }
  },
);

Forming('a node with an even number of members forms no cluster, and waits to join one', () => {
  const world = aFormation({ ...virgin(1), membership: [1, 2] });
  world.hello(2, { membership: [1, 2] });
  assert.equal(persists(world), []);
});

Forming('a node that has the roster sends it to every fresh node', () => {
  const world = aFormation(bound(1));
  world.hello(2);
  world.hello(3, { incarnation: 'wiped' });
  assert.equal(
    world.ear.framesOf('proposal', 2).map((frame) => frame.clusterId),
    ['ours'],
  );
  assert.equal(
    world.ear.framesOf('proposal', 3).map((frame) => frame.clusterId),
    ['ours'],
  );
  assert.not.ok(
    world.ear.told.some(({ to }) => to.startsWith('link')),
    'both greet again when they know it',
  );
  world.hello(2, { clusterId: 'ours' });
  assert.is(world.ear.framesOf('proposal').length, 2);
});

Forming('a member is accepted on the connection that carried its HELLO', () => {
  const world = aFormation(bound(1));
  world.hello(2, { clusterId: 'ours' });
  const told = world.ear.told.filter(({ to }) => to === 'link:2').map(({ event }) => event as unknown as LinkEvent);
  assert.equal(told, [{ type: 'hello.accepted', key: 12, hello: aHello(2, { clusterId: 'ours' }) }]);
});

Forming('a configuration mismatch is reported until the peer sends a matching HELLO', () => {
  const world = aFormation(bound(1));
  world.hello(2, { clusterId: 'theirs' });
  assert.is(identityProblem(world.snapshot().context), 'CONFIG_MISMATCH');
  world.hello(2, { clusterId: 'ours' });
  assert.is(identityProblem(world.snapshot().context), null);
});

Forming('a mismatched node that died before the cluster was formed is no longer reported afterwards', () => {
  const world = aFormation(virgin(3));
  world.hello(4, { membership: [1, 2, 3, 4] });
  assert.is(identityProblem(world.snapshot().context), 'CONFIG_MISMATCH');
  world.propose(roster);
  world.persisted();
  assert.is(identityProblem(world.snapshot().context), null);
});

Forming('an in-memory log restarts from scratch only if all nodes have lost it (--memory)', () => {
  const clears = (world: FormationWorld): number => world.ear.named('writer', 'damage.clear').length;
  const forgetful = { ...bound(1), damaged: true };
  const lost = { clusterId: 'ours', memoryLost: true };
  const all = aFormation(forgetful, { memoryLost: true });
  all.hello(2, lost);
  assert.is(clears(all), 0);
  all.hello(3, lost);
  assert.is(clears(all), 1);
  const one = aFormation(forgetful, { memoryLost: true });
  one.hello(2, lost);
  one.hello(3, { clusterId: 'ours' });
  assert.is(clears(one), 0);
  const whole = aFormation(bound(1));
  whole.hello(2, lost);
  whole.hello(3, lost);
  assert.is(clears(whole), 0);
  const refused = aFormation(forgetful, { memoryLost: true });
  refused.hello(2, lost);
  refused.hello(3, { ...lost, incarnation: 'another' });
  assert.is(clears(refused), 0);
});

Forming('a sole founder that lost its in-memory log starts from scratch, unless it knows of other nodes', () => {
  const sole = { ...bound(1), roster: new Map([[1, 'disk 1']]), membership: [1], promisedTo: 'disk 1', damaged: true };
  const clears = (identity: Identity, more: Partial<FormationInput> = {}): number =>
    aFormation(identity, { memoryLost: true, ...more }).ear.named('writer', 'damage.clear').length;
  assert.is(clears(sole), 1);
  assert.is(clears({ ...sole, membership: members }), 0);
  assert.is(clears({ ...sole, voters: roster }), 0);
  assert.is(clears({ ...sole, membership: members, voters: sole.roster }), 1);
  assert.is(clears({ ...sole, promisedTo: 'disk 2' }), 0);
  assert.is(clears({ ...sole, roster }), 0);
  assert.is(clears(sole, { memoryLost: false }), 0);
});

Forming('a founder whose voters an older release has not stored waits for all nodes that it knows of (R113)', () => {
  const upgraded = { ...bound(1), roster: new Map([[1, 'disk 1']]), damaged: true };
  const world = aFormation(upgraded, { memoryLost: true });
  const clearsAfter = (peer: number, memoryLost: boolean): number => {
    world.hello(peer, { clusterId: 'ours', memoryLost });
    return world.ear.named('writer', 'damage.clear').length;
  };
  assert.equal([clearsAfter(4, false), clearsAfter(2, true), clearsAfter(3, true), clearsAfter(4, true)], [0, 0, 0, 1]);
});

Forming('a node that lost its in-memory log says so until it may vote and knows a leader', () => {
  const world = aFormation({ ...bound(1), damaged: true }, { memoryLost: true });
  const says = (): boolean | undefined => {
    world.send({ type: 'hello.wanted', peer: 2, connection: 5 } as never);
    return world.ear.framesOf('hello').at(-1)?.memoryLost;
  };
  const hears = (leader: number | null): void =>
    world.send({ type: 'leader.changed', leader, epoch: 0, established: false } as never);
  assert.ok(says());
  hears(3);
  assert.ok(says(), 'it has not learned anything yet');
  hears(null);
  world.send({ type: 'damage.cleared' } as never);
  assert.ok(says(), 'all have lost theirs: there is nothing in its log');
  hears(3);
  assert.not.ok(says(), 'from now on it may know what others do not');
  hears(null);
  assert.not.ok(says());
  const healed = aFormation({ ...bound(1), damaged: true }, { memoryLost: true });
  healed.send({ type: 'leader.changed', leader: 3, epoch: 0, established: false } as never);
  healed.send({ type: 'damage.cleared' } as never);
  healed.send({ type: 'hello.wanted', peer: 2, connection: 5 } as never);
  assert.is(healed.ear.framesOf('hello').at(-1)?.memoryLost, false, 'it learned from a leader');
});

Forming('a node with a wiped disk learns from its peers that its identity is lost, and they continue', () => {
  const cluster = new SimulatedCluster({ seed: 5 });
  cluster.start();
  assert.is(cluster.settleLeader(3), 3);
  cluster.run(500);
  cluster.kill(2);
  cluster.disk(2).wipe();
  cluster.run(100);
  cluster.start(2);
  cluster.run(3000);
  assert.is(cluster.node(2).facade.status().identityTrouble, 'IDENTITY_LOST');
  assert.is(cluster.leader, 3);
});

Forming.run();
