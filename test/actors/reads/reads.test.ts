/** The actor that holds client reads until they may proceed (PROTOCOL §6, §8). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ReadPoint, ReadRequest, RequestError } from '../../../actors/facade.ts';
import { Sessions } from '../../../actors/reads/reads.ts';
import type { SessionsEvent } from '../../../actors/runtime/events.ts';
import { lamportGuard } from '../../../protocol/epoch.ts';
import { VirtualClock } from '../../../testing/virtualClock.ts';
import { aBatch, aScope, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';

function aDesk({ self = 1, boot = 0 } = {}) {
  const clock = new VirtualClock(1000);
  const { scope, ear } = aScope();
  const sessions = new Sessions({ self, boot, clock, commit: 0, commitLamport: 0, lastId: 0, lastLamport: 0 }, scope);
  let seen = 0;
  let before = nothingBefore;
  const play = (): void => {
    for (; seen < ear.told.length; seen++) {
      const told = ear.told[seen];
      if (told?.to === 'sessions') sessions.receive(told.event as SessionsEvent);
    }
  };
  const desk = {
    clock,
    ear,
    sessions,
    receive: (event: SessionsEvent): void => {
      sessions.receive(event);
      play();
    },
    advance: (ms: number): void => {
      const end = clock.now() + ms;
      while (clock.nextAt <= end) {
        clock.runNext();
        play();
      }
      clock.runUntil(end);
    },
    ask: (request: Partial<ReadRequest> = {}): (ReadPoint | RequestError)[] => {
      const answers: (ReadPoint | RequestError)[] = [];
      desk.receive({
        type: 'read.requested',
        request: { timeoutMs: 1000, ...request },
        settle: (it) => answers.push(it),
      });
      return answers;
    },
    commit: (what: 'barrier' | number): void => {
      const contents = Array.from({ length: what === 'barrier' ? 0 : what }, () => 'm');
      const batch = aBatch(before, e(1, 1), what === 'barrier' ? what : [aWrite({ contents })]);
      before = batch;
      const lastId = batch.nextId - 1;
      desk.receive({
        type: 'commit.advanced',
        commit: batch.endIndex,
        lamport: batch.endLamport,
        lastId,
        batches: [batch],
      });
    },
    lead: (leader: number | null): void =>
      desk.receive({ type: 'leader.changed', leader, epoch: leader ? e(1, leader) : 0, established: true }),
    /** The nonces of the read index requests so far. */
    get nonces(): number[] {
      return ear.named('pipeline', 'readIndex.wanted').map(({ nonce }) => nonce);
    },
    ok: (nonce: number, index: number): void =>
      desk.receive({
        type: 'readIndexOk.received',
        peer: 3,
        connection: 1,
        frame: { kind: 'readIndexOk', nonce, epoch: e(1, 3), index },
      }),
    no: (nonce: number): void =>
      desk.receive({ type: 'readIndexNo.received', peer: 3, connection: 1, frame: { kind: 'readIndexNo', nonce } }),
  };
  return desk;
}
const codes = (answers: readonly (ReadPoint | RequestError)[]): string[] =>
  answers.map((it) => (it.kind === 'ready' ? `ready ${it.lastId}` : it.code));

const Tokens = suite('sessions: reads with a Lamport token (§6, §8)');

Tokens('a read without conditions proceeds immediately', () => {
  const desk = aDesk();
  desk.commit(3);
  assert.equal(desk.ask(), [{ kind: 'ready', lastId: 3, lastLamport: 3 }]);
});

Tokens('the answer has the Lamport time of the newest message, not that of a barrier after it', () => {
  const desk = aDesk();
  desk.commit(2);
  desk.commit('barrier');
  assert.equal(desk.ask(), [{ kind: 'ready', lastId: 2, lastLamport: 2 }]);
});

Tokens('a read waits for its token, which a barrier can also satisfy', () => {
  const desk = aDesk();
  const answers = desk.ask({ lamportTime: 3 });
  desk.commit(2);
  assert.equal(answers, []);
  desk.commit('barrier');
  assert.equal(codes(answers), ['ready 2']);
  desk.commit(1);
  desk.advance(5000);
  assert.is(answers.length, 1);
});

Tokens('a read whose token is not reached fails at its deadline', () => {
  const desk = aDesk();
  const [late, soon] = [desk.ask({ lamportTime: 9, timeoutMs: 500 }), desk.ask({ lamportTime: 9, timeoutMs: 100 })];
  desk.advance(100);
  assert.equal([codes(late), codes(soon)], [[], ['LOG_NOT_CAUGHT_UP']]);
  desk.advance(400);
  assert.equal(codes(late), ['LOG_NOT_CAUGHT_UP']);
});

Tokens('a token that is too far ahead is refused (§8)', () => {
  const desk = aDesk();
  assert.equal(codes(desk.ask({ lamportTime: lamportGuard + 1 })), ['LAMPORT_TIME_ABSURD']);
  assert.equal(desk.ask({ lamportTime: lamportGuard }), []);
});

Tokens('listeners are notified of each commit until they unsubscribe', () => {
  const desk = aDesk();
  const heard: number[] = [];
  const listener = ({ lastId }: ReadPoint): void => {
    heard.push(lastId);
  };
  desk.receive({ type: 'commit.watched', listener });
  desk.commit(1);
  desk.commit(2);
  desk.receive({ type: 'commit.unwatched', listener });
  desk.commit(1);
  assert.equal(heard, [1, 3]);
});

Tokens('stopping answers all pending reads', () => {
  const desk = aDesk();
  const answers = desk.ask({ lamportTime: 9 });
  desk.sessions.stop();
  assert.equal(codes(answers), ['STOPPING']);
  desk.advance(5000);
  assert.is(answers.length, 1);
});

Tokens.run();

const Linear = suite('sessions: linearizable reads (§6)');

Linear('a read asks the leader for the read index, and waits until that is committed locally', () => {
  const desk = aDesk();
  desk.lead(3);
  const answers = desk.ask({ linearizable: true });
  assert.equal(desk.nonces, [1]);
  desk.ok(1, 2);
  assert.equal(answers, []);
  desk.commit(2);
  assert.equal(codes(answers), ['ready 2']);
});

Linear('a read asks the local pipeline when this node leads', () => {
  const desk = aDesk();
  desk.lead(1);
  const answers = desk.ask({ linearizable: true });
  assert.equal(
    desk.ear.named('pipeline', 'readIndex.wanted').map(({ nonce }) => nonce),
    [1],
  );
  desk.receive({ type: 'readIndex.confirmed', nonce: 1, epoch: 1, index: 0 });
  assert.equal(codes(answers), ['ready 0']);
});

Linear('each read has a nonce that is unique across boots, and only the answer with that nonce confirms it', () => {
  const [desk, later] = [aDesk({ boot: 1 }), aDesk({ boot: 2 })];
  const answers = [desk, desk, later].map((it) => {
    it.lead(3);
    return it.ask({ linearizable: true });
  });
  const [first = 0, second = 0] = new Set(desk.nonces);
  const [third = 0] = later.nonces;
  assert.is(new Set([first, second, third]).size, 3);
  desk.ok(second, 0);
  later.ok(first, 0);
  assert.equal(answers.map(codes), [[], ['ready 0'], []]);
});

Linear('a new leader is asked immediately, but a confirmation from the old one still counts', () => {
  const desk = aDesk();
  const answers = desk.ask({ linearizable: true });
  assert.equal(desk.nonces, [], 'nobody leads');
  desk.lead(3);
  desk.lead(2);
  assert.equal(
    desk.ear.named('pipeline', 'readIndex.wanted').map(({ leader }) => leader),
    [3, 2],
  );
  desk.ok(1, 2);
  desk.ok(1, 3);
  desk.commit(2);
  assert.equal(codes(answers), ['ready 2'], 'the first answer is enough');
});

Linear('a refused request is retried soon', () => {
  const desk = aDesk();
  desk.lead(3);
  desk.ask({ linearizable: true });
  desk.no(1);
  desk.advance(24);
  assert.is(desk.nonces.length, 1);
  desk.advance(1);
  assert.is(desk.nonces.length, 2);
});

Linear('a distant leader is asked again with backoff, and its first answer is enough', () => {
  const desk = aDesk();
  desk.lead(3);
  const answers = desk.ask({ linearizable: true, timeoutMs: 5000 });
  desk.advance(690);
  assert.is(desk.nonces.length, 3, 'at once, after 100 ms and after 200 more');
  desk.ok(desk.nonces[0] as number, 0);
  assert.equal(codes(answers), ['ready 0']);
});

Linear('a lost request is retried regardless of the other waiting reads', () => {
  const desk = aDesk();
  desk.lead(3);
  const first = desk.ask({ linearizable: true, timeoutMs: 60_000 });
  desk.advance(90);
  desk.ask({ linearizable: true, timeoutMs: 60_000 });
  assert.equal(desk.nonces, [1, 2]);
  desk.ok(1, 0);
  assert.equal(codes(first), ['ready 0']);
  desk.advance(150);
  assert.equal(desk.nonces, [1, 2, 2]);
});

Linear('without an answer, the error says whether there was no leader or it did not respond', () => {
  const desk = aDesk();
  const nobody = desk.ask({ linearizable: true, timeoutMs: 50 });
  desk.advance(50);
  desk.lead(3);
  const silent = desk.ask({ linearizable: true, timeoutMs: 50 });
  desk.advance(50);
  assert.equal([codes(nobody), codes(silent)], [['NO_LEADER'], ['NOT_LINEARIZABLE']]);
});

Linear('a linearizable read with a token must satisfy both conditions', () => {
  const desk = aDesk();
  desk.lead(3);
  const answers = desk.ask({ linearizable: true, lamportTime: 2 });
  desk.ok(1, 1);
  desk.commit(1);
  assert.equal(answers, []);
  desk.commit(1);
  assert.equal(codes(answers), ['ready 2']);
});

Linear.run();

const Watching = suite('live readers of streams');

Watching('are all woken when the table has been rebuilt (R135)', () => {
  const desk = aDesk();
  const woken: unknown[] = [];
  for (const id of [7, 'prefix/']) desk.receive({ type: 'stream.watched', id, listener: () => woken.push(id) });
  desk.commit('barrier');
  assert.equal(woken, []);
  desk.receive({ type: 'commit.advanced', commit: 2, lamport: 2, lastId: 0, batches: [], hasNewTable: true });
  assert.equal(woken, [7, 'prefix/']);
});

Watching.run();
