/** What a node records about itself for the dashboard: its event history, the events of its actors, and frames. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, getInitialSnapshot, transition } from 'xstate-pinned';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Frame } from '../../../protocol/formats/frames.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { basic, batchesOf, everything, ObserverWorld } from '../../support/observerWorld.ts';

const Recording = suite('observer: record');

Recording('passes every log line on and keeps the newest 100 events, even without viewers', () => {
  const world = new ObserverWorld();
  const { history, log } = world.record;
  log.write('info', 'leader_elected', 'node 1 leads in epoch 9', { leader: 1, epoch: 9 });
  log.write('info', 'leader_elected', 'node 2 leads in epoch 10', { leader: 2, epoch: 10 });
  log.write('info', 'message_created', 'message 1');
  assert.equal(
    history.events.map(({ event, words, lamport, epoch }) => [event, words, lamport, epoch]),
    [
      ['leads', 'node 1 leads in epoch 9', 7, 9],
      ['follows', 'node 2 leads in epoch 10', 7, 9],
    ],
  );
  assert.equal(
    history.events.map(({ election }) => election),
    [{ promisedBy: [], lost: null, why: null, leaderlessMs: null }, undefined],
    'of its election the leader tells',
  );
  const election = { promisedBy: [1, 3], lost: 2, why: 'closed', leaderlessMs: 212 } as const;
  log.write('info', 'leader_elected', 'node 1 leads in epoch 11', { leader: 1, epoch: 11, ...election });
  assert.equal(history.events.at(-1)?.election, election);
  for (let i = 0; i < 150; i++) log.write('warn', 'leader_lost', `${i}`);
  assert.is(history.events.length, 100);
  assert.is(history.events.at(-1)?.words, '149');
  assert.is(world.log.lines.length, 154);
  world.want();
  world.run(150);
  assert.is(world.own.story.length, 100);
});

Recording('sends the full history to a new viewer and every five seconds, and otherwise only recent events', () => {
  const world = new ObserverWorld();
  const { log } = world.record;
  const lost = (words: string): void => log.write('warn', 'leader_lost', words);
  const told = (): readonly string[] => world.own.story.map(({ words }) => words);
  lost('a');
  world.want();
  world.run(150);
  assert.equal(told(), ['a']);
  world.run(100);
  assert.equal(told(), []);
  lost('b');
  world.run(100);
  lost('c');
  world.run(100);
  assert.equal(told(), ['b', 'c'], 'also who missed the view before hears of both');
  world.run(4000);
  assert.equal(told(), ['b', 'c']);
  world.run(800);
  assert.ok(world.shown.slice(-8).some(([own]) => own?.view.story.length === 3));
  assert.equal(told(), []);
  world.receive(2, { kind: 'watch', wanted: basic });
  world.run(100);
  assert.equal(told(), ['a', 'b', 'c'], 'a peer that begins to look gets it too');
});

Recording('records a disconnection once, however often the peer is redialled, and keeps the reason', () => {
  const { record } = new ObserverWorld();
  const { history, log } = record;
  const away = (reason: string) => log.write('info', 'peer_disconnected', `peer 2: ${reason}`, { peer: 2, reason });
  away('ECONNREFUSED');
  log.write('info', 'peer_connected', 'peer 2 is connected', { peer: 2 });
  away('reset');
  for (let i = 0; i < 5; i++) {
    log.write('warn', 'peer_refused', 'peer 2 was refused: disk', { peer: 2, reason: 'another disk' });
    away('ECONNREFUSED');
  }
  assert.equal(
    history.events.map(({ event }) => event),
    ['connected', 'cut', 'refused'],
  );
  assert.is(history.errors.get(2), 'ECONNREFUSED');
  log.write('info', 'peer_connected', 'peer 2 is connected', { peer: 2 });
  assert.is(history.errors.get(2), 'reset', 'what was in the way is forgotten, why it broke is not');
  log.write('warn', 'peer_refused', 'peer 3 was refused', { peer: 3, reason: 'not now' });
  assert.is(history.errors.get(3), 'not now');
  log.write('info', 'peer_connected', 'peer 3 is connected', { peer: 3 });
  log.write('info', 'peer_renewed', 'peer 3: the cluster was formed', {
    peer: 3,
    reason: 'the cluster was formed',
  });
  assert.is(history.errors.has(3), false);
});

Recording('counts actor events only while a viewer wants them', () => {
  const world = new ObserverWorld();
  world.want(everything);
  const { counts } = world.record;
  const tell = (type: string, from: string | null = 'pipeline') =>
    counts.delivered?.({ from, to: 'clock', event: { type }, before: {}, after: {}, waiting: 3 });
  for (let i = 0; i < 10; i++) tell(`e${i}`);
  for (let i = 0; i < 9; i++) tell('often');
  tell('xstate.after.patience.clock.idle', null);
  world.run(1050);
  const clock = world.own.actors?.find(({ id }) => id === 'clock');
  assert.is(clock?.events, 20);
  assert.ok(Math.abs((clock?.perSecond ?? 0) - 20) < 1, `${clock?.perSecond}`);
  assert.equal(
    clock?.last.map(({ event, from, times }) => `${from} ${event} ${times}`),
    [...[4, 5, 6, 7, 8, 9].map((i) => `pipeline e${i} 1`), 'pipeline often 9', 'null after patience 1'],
    'of each kind one, the newest last',
  );
  assert.is(world.own.actors?.find(({ id }) => id === 'node')?.figures.queue, 3);
  world.want(basic);
  assert.is(counts.delivered, null);
});

Recording(
  'records the state changes of a statechart and their events, however many other events come in between',
  () => {
    const machine = createMachine({
      id: 'door',
      initial: 'shut',
      on: { knock: {}, lock: '.shut' },
      states: { shut: { on: { push: 'open' } }, open: { initial: 'ajar', states: { ajar: {} }, on: { push: 'shut' } } },
    });
    const world = new ObserverWorld();
    world.want(everything);
    const { counts } = world.record;
    let snapshot = getInitialSnapshot(machine);
    for (const type of ['knock', 'push', ...Array(50).fill('knock'), 'push', 'push', 'lock', 'lock']) {
      const before = snapshot;
      [snapshot] = transition(machine, snapshot, { type });
      counts.delivered?.({ from: null, to: 'door', event: { type }, before, after: snapshot, waiting: 0 });
    }
    assert.equal(
      counts.of('door').changes?.map(({ from, to, event, number }) => [from, to, event, number]),
      [
        ['door.shut', 'door.open.ajar', 'push', 2],
        ['door.open.ajar', 'door.shut', 'push', 53],
        ['door.shut', 'door.open.ajar', 'push', 54],
        ['door.open.ajar', 'door.shut', 'lock', 55],
      ],
    );
    assert.is(counts.of('clock').changes, undefined, 'a service has no states');
  },
);

// ------------------------------------------------------------------------------------------------------------- trace

const append = (batch: Batch | null): Frame => ({
  kind: 'append',
  epoch: 5,
  previous: { epoch: 0, index: 0 },
  commit: 0,
  readRound: 0,
  quiet: batch === null,
  batch,
});

Recording('gives a frame the same name at both ends of the trace', () => {
  const here = new ObserverWorld();
  const there = new ObserverWorld();
  here.want(everything);
  there.want(everything);
  const [batch] = batchesOf(1, 3) as [Batch];
  here.record.trace.sent(3, append(batch), 40);
  there.record.trace.received(1, append(batch), 40, 44);
  const [sent] = here.record.trace.take().events;
  const [received] = there.record.trace.take().events;
  assert.is(sent?.frame, '1>3:40');
  assert.equal([sent?.kind, sent?.what, sent?.group, sent?.peer, sent?.epoch], ['send', 'append', 'replication', 3, 5]);
  assert.equal(sent?.ids, [1, 3]);
  assert.is(sent?.violation, undefined);
  assert.equal([received?.kind, received?.lamport, received?.peer], ['receive', 44, 1]);
});

Recording('samples message frames by their send time, but keeps every election frame and fault', () => {
  const { record } = new ObserverWorld();
  const { trace, log } = record;
  trace.want(10);
  for (let lamport = 1; lamport <= 100; lamport++) trace.received(2, append(null), lamport, 1000 + lamport);
  for (let lamport = 101; lamport <= 150; lamport++) trace.sent(2, { kind: 'probe', nonce: 1 }, lamport);
  log.write('warn', 'leader_lost', 'no leader');
  trace.sent(2, { kind: 'view', bytes: Buffer.alloc(0) }, 150);
  const { events, dropped, oneOf } = trace.take();
  assert.is(oneOf, 10);
  assert.is(dropped, 0);
  assert.equal(
    events.filter(({ what }) => what === 'append').map(({ frame }) => frame),
    Array.from({ length: 10 }, (_, i) => `2>1:${(i + 1) * 10}`),
  );
  assert.is(events.filter(({ what }) => what === 'probe').length, 50);
  assert.equal(events.at(-1)?.what, 'lost the leader');
  assert.is(events.at(-1)?.seq, 151, 'what is left out has its number too; what people look at has none');
});

Recording('keeps the same frames at both ends when there are too many, and reports how many it dropped', () => {
  const ends = [new ObserverWorld(), new ObserverWorld()].map(({ record }) => record.trace);
  for (const trace of ends) trace.want(1);
  for (let lamport = 1; lamport <= 5000; lamport++) {
    ends[0]?.sent(2, append(null), lamport);
    ends[1]?.sent(2, append(null), lamport);
  }
  ends[0]?.sent(2, { kind: 'handover', epoch: 1 }, 5001);
  const [one, other] = ends.map((trace) => trace.take());
  assert.ok(one && other);
  assert.ok(one.events.length <= 200 && one.events.length > 50, `${one.events.length}`);
  assert.is(one.dropped + one.events.length, 5001);
  assert.is(one.events.at(-1)?.what, 'handover');
  assert.equal(
    one.events.slice(0, -1).map(({ frame }) => frame),
    other.events.map(({ frame }) => frame),
  );
});

Recording('remembers the last election and the last message without viewers, however many reads follow', () => {
  const world = new ObserverWorld();
  const { trace } = world.record;
  let lamport = 0;
  const flood = (): void => {
    for (let i = 0; i < 5000; i++) trace.sent(2, append(null), ++lamport);
  };
  trace.sent(2, { kind: 'probe', nonce: 1 }, ++lamport);
  flood();
  trace.committed(batchesOf(1));
  flood();
  world.want(everything);
  world.run(150);
  const { events = [], dropped } = world.own.trace ?? {};
  assert.equal(
    events.map(({ what }) => what).filter((what) => what !== 'append'),
    ['probe', 'commits'],
  );
  assert.equal([events.length, events.at(-1)?.seq, dropped], [1 + 41 + 80, 10_002, 0]);
  world.run(100);
  assert.equal(world.own.trace?.events, []);
});

Recording('flags a message whose Lamport time is not before that of the frame that carries it', () => {
  const { record } = new ObserverWorld();
  record.trace.want(1);
  const batch = aBatch(nothingBefore, e(1, 1), [aWrite()], 50);
  record.trace.received(2, append(batch), 50, 60);
  record.trace.received(2, append(batch), 51, 61);
  assert.equal(
    record.trace.take().events.map(({ violation }) => violation ?? false),
    [true, false],
  );
});

Recording.run();
