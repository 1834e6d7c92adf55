/** The ingress actor, which queues client writes (R10, R24). For resends, see ingress/sends.test.ts. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Appended, RequestError } from '../../../actors/facade.ts';
import { lamportGuard } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { ByteReader } from '../../../protocol/formats/bytes.ts';
import { floorFormat } from '../../../protocol/formats/logFormats.ts';
import { readWrite } from '../../../protocol/formats/write.ts';
import { e } from '../../support/actorWorld.ts';
import { anIngressWorld, e1, IngressWorld } from '../../support/ingressWorld.ts';

const Sending = suite('ingress: where and when a write is sent (R24)');

Sending('nothing is sent until the leader has completed the handshake on this connection', () => {
  const desk = new IngressWorld();
  desk.lead(3, e1);
  desk.ask();
  assert.equal(desk.sends, []);
  desk.greet(3, 5);
  assert.equal(desk.sends, [1]);
  desk.gone(3);
  desk.ask();
  assert.equal(desk.sends, [1]);
});

Sending('a write that must wait for its Lamport token asks for commits without delay', () => {
  const desk = anIngressWorld();
  desk.ask();
  assert.is(desk.ear.named('pipeline', 'commit.awaited').length, 0);
  desk.ask({ lamportTime: 1000 });
  assert.is(desk.ear.named('pipeline', 'commit.awaited').length, 1);
});

Sending('a write carries the epoch of the leader and its own tag', () => {
  const desk = anIngressWorld();
  desk.ask({ text: 'hello' });
  const [frame] = desk.ear.framesOf('forward', 3);
  assert.is(frame?.epoch, e1);
  const write = readWrite(new ByteReader(frame?.writes[0]?.write.bytes as Buffer));
  assert.equal(write.tag, { origin: 1, boot: 1, n: 1 });
  assert.equal(write.contents.map(String), ['hello']);
  assert.equal(write.tag, frame?.writes[0]?.write.tag);
});

Sending('writes go to the local pipeline when this node leads', () => {
  const desk = new IngressWorld();
  desk.lead(1, e(1, 1));
  desk.ask();
  assert.is(desk.ear.named('pipeline', 'write.submitted')[0]?.epoch, e(1, 1));
});

Sending('writes that arrive together are sent together', () => {
  const desk = anIngressWorld();
  for (let i = 0; i < 5; i++)
    desk.receive({
      type: 'write.requested',
      request: { contents: [Buffer.from('x')], timeoutMs: 100 },
      settle: () => undefined,
    });
  desk.advance(0);
  assert.equal(
    desk.ear.framesOf('forward').map(({ writes }) => writes.length),
    [5],
  );
});

Sending('at most one window is in flight, and more is sent as answers arrive', () => {
  const desk = anIngressWorld();
  for (let i = 0; i < 10; i++) desk.ask({ text: 'x'.repeat(200_000), timeoutMs: 60_000 });
  assert.is(desk.sends.length, 2, '512 KiB');
  desk.ok(1);
  desk.ok(2);
  desk.advance(0);
  assert.is(desk.sends.length, 4);
});

Sending('the window grows when it is full and pings to the leader stay fast', () => {
  const desk = anIngressWorld();
  for (let i = 0; i < 20; i++) desk.ask({ text: 'x'.repeat(200_000), timeoutMs: 60_000 });
  desk.receive({ type: 'leader.measured', rttMs: 154 });
  desk.ok(1);
  desk.advance(0);
  assert.is(desk.sends.length - 1, 5, '1 MiB is under way');
  for (let i = 0; i < 3; i++) desk.receive({ type: 'leader.measured', rttMs: 500 });
  desk.ok(2);
  desk.advance(0);
  assert.is(desk.sends.length - 2, 4, 'held up: no more until less is under way');
});

Sending('a write that is larger than the window is sent on its own', () => {
  const desk = anIngressWorld();
  desk.ask({ text: 'x'.repeat(3 * 1024 * 1024), timeoutMs: 60_000 });
  desk.ask();
  assert.equal(desk.sends, [1]);
  desk.ok(1);
  desk.advance(0);
  assert.equal(desk.sends, [1, 2]);
});

Sending('a resend keeps `seen` and the commit index of the first try', () => {
  const desk = anIngressWorld();
  desk.commit(e1, [{ n: 100, origin: 2 }]);
  desk.ask();
  desk.commit(e1, [{ n: 101, origin: 2 }]);
  desk.no(1, true);
  desk.advance(20);
  const writes = desk.ear.framesOf('forward').flatMap((frame) => frame.writes);
  assert.equal(
    writes.map(({ firstTry }) => firstTry),
    [1, 1],
  );
  assert.equal(
    writes.map(({ write }) => readWrite(new ByteReader(write.bytes)).seen),
    [1, 1],
  );
});

Sending.run();

const Waiting = suite('ingress: deadlines and admission control');

Waiting('a write that was never sent is not done at its deadline', () => {
  const desk = new IngressWorld();
  const asked = desk.ask({ timeoutMs: 300 });
  desk.advance(299);
  assert.is(asked.outcome, 'waits');
  desk.advance(1);
  assert.is(asked.outcome, 'NO_LEADER not_done');
  desk.lead(3, e1);
  desk.greet(3, 5);
  desk.advance(100);
  assert.equal(desk.sends, []);
});

Waiting('a write with an unresolved send is unknown at its deadline', () => {
  const desk = anIngressWorld();
  const asked = desk.ask({ timeoutMs: 300 });
  desk.advance(300);
  assert.is(asked.outcome, 'OUTCOME_UNKNOWN unknown');
  desk.ok(1);
  desk.commit(e1, [{ n: 1 }]);
  assert.is(asked.answers.length, 1);
});

Waiting('a write whose only send was refused with certainty is not done', () => {
  const desk = anIngressWorld();
  const asked = desk.ask({ timeoutMs: 10 });
  desk.no(1, true);
  desk.advance(10);
  assert.is(asked.outcome, 'LEADER_UNREACHABLE not_done');
});

Waiting('writes are held while the log is below the floor format, and say so at their deadline (R40)', () => {
  const desk = anIngressWorld(floorFormat - 1);
  const [soon, late] = [desk.ask({ timeoutMs: 100 }), desk.ask({ timeoutMs: 500 })];
  desk.advance(120);
  assert.equal([desk.sends, soon.outcome, late.outcome], [[], 'STARTING not_done', 'waits']);
  assert.match((soon.answers[0] as RequestError).detail, 'distributed-log upgrade');
  const raise = { type: 'config', format: floorFormat } as Batch;
  desk.receive({ type: 'commit.advanced', commit: 1, lamport: 1, lastId: 0, batches: [raise] });
  desk.advance(0);
  assert.equal(desk.sends, [1]);
});

Waiting('each write has its own deadline', () => {
  const desk = new IngressWorld();
  const [late, soon] = [desk.ask({ timeoutMs: 500 }), desk.ask({ timeoutMs: 100 })];
  desk.advance(120);
  assert.equal([late.outcome, soon.outcome], ['waits', 'NO_LEADER not_done']);
  desk.advance(400);
  assert.is(late.outcome, 'NO_LEADER not_done');
});

Waiting('a Lamport token holds a write back until the commit has reached it, counting barriers', () => {
  const desk = anIngressWorld();
  desk.ask({ lamportTime: 3 });
  assert.equal(desk.sends, []);
  desk.commit(e1, [
    { n: 100, origin: 2 },
    { n: 101, origin: 2 },
  ]);
  assert.equal(desk.sends, []);
  desk.commit(e1, 'barrier');
  assert.equal(desk.sends, [1]);
  const [write] = desk.ear.framesOf('forward').flatMap((frame) => frame.writes);
  assert.is(
    readWrite(new ByteReader(write?.write.bytes as Buffer)).seen,
    2,
    'what its client has seen is here as well',
  );
});

Waiting('a write whose Lamport token is never reached is not done', () => {
  const desk = anIngressWorld();
  const asked = desk.ask({ lamportTime: 3, timeoutMs: 100 });
  desk.advance(100);
  assert.is(asked.outcome, 'LOG_NOT_CAUGHT_UP not_done');
});

Waiting('a Lamport token that is too far ahead is refused (§8)', () => {
  const desk = anIngressWorld();
  assert.is(desk.ask({ lamportTime: lamportGuard + 1 }).outcome, 'LAMPORT_TIME_ABSURD not_done');
  assert.is(desk.ask({ lamportTime: lamportGuard }).outcome, 'waits');
  assert.is(desk.ask({ lamportTime: Number.MAX_SAFE_INTEGER }).outcome, 'LAMPORT_TIME_ABSURD not_done');
});

Waiting('shedding and a full disk refuse all writes, and throttling refuses large ones', () => {
  const desk = new IngressWorld();
  const big = { text: 'x'.repeat(70_000) };
  for (const [gate, small, bulky] of [
    ['open', 'waits', 'waits'],
    ['waiting', 'waits', 'waits'],
    ['throttled', 'waits', 'OVERLOADED not_done'],
    ['shedding', 'OVERLOADED not_done', 'OVERLOADED not_done'],
    ['diskFull', 'DISK_FULL not_done', 'DISK_FULL not_done'],
  ] as const) {
    desk.receive({ type: 'gate.changed', gate });
    assert.is(desk.ask().outcome, small, gate);
    assert.is(desk.ask(big).outcome, bulky, gate);
    const whoever = desk.ingress.refusal();
    assert.is(whoever ? `${whoever.code} ${whoever.outcome}` : 'waits', small, `${gate}, before the size is known`);
  }
});

Waiting('backpressure: tells the gateway when the queue crosses its high and low watermarks', () => {
  const desk = new IngressWorld();
  const flows = (): string[] => desk.ear.to('gateway').map(({ type }) => type);
  const text = 'x'.repeat(2 * 1024 * 1024);
  for (let i = 0; i < 4; i++) desk.ask({ text, timeoutMs: 100 });
  assert.equal(flows(), ['flow.high']);
  for (let i = 0; i < 2; i++) desk.receive({ type: 'gate.changed', gate: 'open' });
  desk.advance(120);
  assert.equal(flows(), ['flow.high', 'flow.low']);
});

Waiting(
  'the queue is bounded in bytes regardless of the gate, and refuses until it drains to the low watermark',
  () => {
    const desk = new IngressWorld();
    const text = 'x'.repeat(60_000);
    let taken = 0;
    while (desk.ask({ text, timeoutMs: 1000 + (taken % 2) * 1000 }).outcome === 'waits' && taken < 5000) taken++;
    assert.ok(taken * 60_000 < 34 * 1024 * 1024, `${taken} were taken`);
    assert.equal(
      desk.ear.to('gateway').map(({ type }) => type),
      ['flow.high', 'flow.full'],
    );
    desk.advance(1050);
    assert.is(desk.ask({ text }).outcome, 'OVERLOADED not_done', 'half of it still waits');
    desk.advance(1050);
    assert.is(desk.ask({ text }).outcome, 'waits');
  },
);

Waiting('the queue is bounded in the number of writes', () => {
  const desk = new IngressWorld();
  const request = { contents: [Buffer.alloc(0)], timeoutMs: 60_000 };
  let refused: Appended | RequestError | null = null;
  for (let i = 0; i < 66_000 && !refused; i++)
    desk.receive({ type: 'write.requested', request, settle: (outcome) => (refused = outcome) });
  assert.is((refused as unknown as RequestError)?.code, 'OVERLOADED');
});

Waiting('a refusal by the leader is passed on with its certainty', () => {
  const desk = anIngressWorld();
  const asked = desk.ask();
  desk.no(1, true, 'overloaded');
  assert.is(asked.outcome, 'OVERLOADED not_done');
});

Waiting('a stopping node answers its queued writes and accepts no more', () => {
  const desk = new IngressWorld();
  const held = desk.ask();
  desk.receive({ type: 'node.stopping' });
  assert.is(held.outcome, 'STOPPING not_done');
  assert.is(desk.ask().outcome, 'STOPPING not_done');
  const other = anIngressWorld();
  const sent = other.ask();
  other.receive({ type: 'node.stopping' });
  assert.is(sent.outcome, 'waits', 'its answer may still come');
  other.ingress.stop();
  assert.is(sent.outcome, 'STOPPING unknown');
  other.advance(10_000);
  assert.is(sent.answers.length, 1);
});

Waiting.run();
