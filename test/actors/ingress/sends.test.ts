/** When a write may be sent again (R10a). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { streamRequestOf } from '../../../actors/nodeFacade.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { type Asked, anIngressWorld, e1, e2, IngressWorld } from '../../support/ingressWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { create } from '../../support/streamWorld.ts';

const Resolving = suite('ingress: when a send is resolved (R10a)');

Resolving('a send is done when the leader answers', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  assert.equal(desk.sends, [1]);
  desk.ok(1, 33);
  assert.equal(asked.answers, [
    { kind: 'done', firstId: 33, firstLamport: 20, count: 1, nodeId: 1, seen: 0, physicalSeconds: 5, repeated: false },
  ]);
  desk.ok(1, 44);
  assert.is(asked.answers.length, 1);
});

Resolving('a send is done when its tag appears in the committed log, whichever node leads by then', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.lead(2, e2);
  desk.commit(e1, [{ n: 1 }]);
  assert.is(asked.outcome, 'done');
});

Resolving('the same n from another origin or an earlier boot does not resolve a send', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.commit(e1, [{ n: 1, boot: 0 }]);
  desk.commit(e1, [{ n: 1, origin: 2 }]);
  assert.is(asked.outcome, 'waits');
});

Resolving('a send that the leader refuses with certainty is repeated with a fresh n', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.no(1, true);
  assert.equal(desk.sends, [1]);
  desk.advance(20);
  assert.equal(desk.sends, [1, 2]);
  desk.ok(1);
  assert.is(asked.outcome, 'waits', 'an answer to the first send means nothing any more');
  desk.ok(2);
  assert.is(asked.outcome, 'done');
});

Resolving('the outcome is unknown if the leader refuses without certainty', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.no(1, false);
  desk.advance(999);
  assert.equal(desk.sends, [1]);
  desk.advance(1);
  assert.is(asked.outcome, 'OUTCOME_UNKNOWN unknown');
});

Resolving('a send is repeated once the barrier of a later leader is committed without it', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.greet(2, 6);
  desk.lead(2, e2);
  assert.equal(desk.sends, [1], 'a new leader proves nothing yet');
  desk.commit(e2, 'barrier');
  assert.equal(desk.sends, [1, 2]);
  desk.ok(2, 1, 2);
  assert.is(asked.outcome, 'done');
});

Resolving('the barrier of its own epoch does not resolve a send', () => {
  const desk = anIngressWorld();
  desk.ask();
  desk.commit(e1, 'barrier');
  assert.equal(desk.sends, [1]);
});

Resolving('a send is done if its tag precedes the barrier of the later leader', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  const first = aBatch(nothingBefore, e1, [aWrite({ n: 1 })]);
  const barrier = aBatch(first, e2, 'barrier');
  desk.receive({ type: 'commit.advanced', commit: 2, lamport: 2, lastId: 1, batches: [first, barrier] });
  desk.advance(0);
  assert.is(asked.outcome, 'done');
  assert.equal(desk.sends, [1]);
});

Resolving('a send is repeated if the handshake on a newer connection says that its n never arrived', () => {
  const desk = anIngressWorld();
  desk.ask();
  desk.gone(3);
  desk.greet(3, 6, e1, 0, 50);
  assert.equal(desk.sends, [1, 2]);
});

Resolving('if the handshake says that its n was appended, a send waits until the commit reaches `last`', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.gone(3);
  desk.greet(3, 6, e1, 1, 2);
  assert.equal(desk.sends, [1]);
  desk.commit(e1, 'barrier');
  assert.equal(desk.sends, [1], 'the own commit has not reached it');
  desk.commit(e1, [{ n: 9, origin: 2 }]);
  assert.equal(desk.sends, [1, 2], 'it has, and the tag is absent');
  assert.is(asked.outcome, 'waits');
});

Resolving('a send is done if it is committed before the `last` of the handshake', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.gone(3);
  desk.greet(3, 6, e1, 1, 2);
  desk.commit(e1, [{ n: 1 }]);
  assert.is(asked.outcome, 'done');
  desk.commit(e1, 'barrier');
  assert.equal(desk.sends, [1]);
});

Resolving('a handshake from another node, of another or no epoch, or on the same connection resolves nothing', () => {
  const desk = anIngressWorld();
  desk.ask();
  desk.greet(2, 7, e1, 0, 0);
  desk.greet(3, 8, e2, 0, 0);
  desk.greet(3, 9, 0, 0, 0);
  desk.greet(3, 5, e1, 0, 0);
  assert.equal(desk.sends, [1]);
});

Resolving('a local send is repeated if this node stops leading before appending it', () => {
  const desk = new IngressWorld();
  desk.lead(1, e(1, 1));
  desk.ask();
  assert.equal(desk.sends, [1]);
  const answer = { kind: 'forwardNo', ns: [1], certain: true, reason: 'notLeader' } as const;
  desk.receive({ type: 'write.refused', answer });
  desk.advance(20);
  assert.equal(desk.sends, [1, 2]);
});

Resolving('a write never has two unresolved sends, and no n is used twice', () => {
  for (let seed = 0; seed < 60; seed++) {
    const random = new SeededRandom(`ingress ${seed}`);
    const desk = new IngressWorld();
    const asked: Asked[] = [];
    /** The test's own record of which sends are unresolved. */
    const unresolved = new Set<number>();
    let round = 1;
    let key = 10;
    let leader = 0;
    let counted = 0;
    const epochOf = new Map<number, number>();
    for (let step = 0; step < 120; step++) {
      const what = random.next();
      if (what < 0.25) asked.push(desk.ask({ timeoutMs: 100_000 }));
      else if (what < 0.4) {
        round++;
        leader = random.pick([1, 2, 3]);
        desk.lead(leader, e(round, leader));
      } else if (what < 0.6) desk.greet(random.pick([2, 3]), ++key);
      else if (what < 0.75 && unresolved.size > 0) {
        const n = random.pick([...unresolved]);
        unresolved.delete(n);
        if (random.chance(0.5)) desk.ok(n);
        else desk.no(n, true);
      } else if (what < 0.85) {
        desk.commit(e(round, leader || 1), 'barrier');
        for (const n of unresolved) if ((epochOf.get(n) ?? 0) < e(round, leader || 1)) unresolved.delete(n);
      } else desk.advance(random.int(40));
      const { sends } = desk;
      assert.is(new Set(sends).size, sends.length, `seed ${seed}: an n came twice`);
      for (; counted < sends.length; counted++) {
        unresolved.add(sends[counted] as number);
        epochOf.set(sends[counted] as number, e(round, leader || 1));
      }
      const open = asked.filter(({ outcome }) => outcome === 'waits').length;
      assert.ok(unresolved.size <= open, `seed ${seed}, step ${step}: ${unresolved.size} sends of ${open} writes`);
      assert.ok(asked.every(({ answers }) => answers.length <= 1));
    }
  }
});

Resolving('after the log is replaced, keyed writes are resent, and stay unknown if the resend is refused (R36)', () => {
  const desk = anIngressWorld();
  const key = { key: 'order 7', bodyHash: Buffer.alloc(16) };
  const [refused, late, repeated] = [desk.ask({ key }), desk.ask({ key }), desk.ask({ key })];
  desk.receive({ type: 'log.begun' });
  desk.advance(0);
  assert.equal(desk.sends, [1, 2, 3, 4, 5, 6]);
  desk.no(4, true, 'overloaded');
  assert.is(refused.outcome, 'OVERLOADED unknown');
  desk.ok(6);
  assert.is(repeated.outcome, 'done');
  desk.no(5, true);
  desk.lead(null, 0);
  desk.advance(2000);
  assert.is(late.outcome, 'NO_LEADER unknown');
});

Resolving('after a compacted batch, a later barrier no longer proves that a stream write has failed (R137)', () => {
  const desk = anIngressWorld();
  const stream = desk.ask(streamRequestOf({ steps: [create('a')] }, { timeoutMs: 1000 }));
  desk.ask();
  desk.receive({ type: 'streamWrites.missed' });
  const barrier = aBatch(nothingBefore, e(9, 3), 'barrier');
  desk.lead(3, barrier.epoch);
  desk.receive({ type: 'commit.advanced', commit: 1, lamport: 1, lastId: 0, batches: [barrier] });
  desk.advance(0);
  assert.equal(desk.sends, [1, 2, 3], 'only the plain message is sent again');
  desk.advance(2000);
  assert.match(stream.outcome, /unknown$/);
});

Resolving('withdraws a waiting claim when its time is up, and then never resends it (R80)', () => {
  const world = anIngressWorld();
  const claim = world.ask({ waits: true });
  assert.is(world.ingress.waiting, 0);
  world.advance(1000);
  assert.equal(world.ear.framesOf('withdraw'), [{ kind: 'withdraw', n: 1 }]);
  assert.is(claim.outcome, 'waits', 'the leader may have granted it');
  world.no(1, true);
  world.advance(100);
  assert.equal([claim.outcome, world.sends], ['LEADER_UNREACHABLE not_done', [1]]);
});

Resolving.run();
