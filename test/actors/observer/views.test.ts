/** Which views are sent to whom and how often, and how a node validates the views of its peers. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { maxTraceEvents, maxViewBytes } from '../../../actors/observation.ts';
import { unionOf } from '../../../actors/observer/observer.ts';
import { fitted, readView } from '../../../actors/observer/viewText.ts';
import type { FrameOf } from '../../../protocol/formats/frames.ts';
import { maxOneOf } from '../../../protocol/formats/watching.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { basic, everything, ObserverWorld, viewOf } from '../../support/observerWorld.ts';

const Views = suite('observer: views');

Views('does nothing while there are no viewers', () => {
  const world = new ObserverWorld();
  world.run(10_000);
  assert.equal(world.ear.told, []);
  assert.is(world.clock.pending, 0);
  assert.is(world.record.trace.isOn, false);
  assert.is(world.record.counts.delivered, null);
});

Views('emits a numbered view every 100 ms while there is a viewer, and stops when it leaves', () => {
  const world = new ObserverWorld();
  world.want();
  world.run(1050);
  assert.equal(
    world.shown.map(([own]) => [own?.ageMs, own?.view.node, own?.view.boot, own?.view.seq]),
    Array.from({ length: 10 }, (_, i) => [0, 1, 4, i + 1]),
  );
  world.end();
  world.ear.forget();
  world.shown.length = 0;
  world.run(5000);
  assert.equal(world.shown, []);
  assert.is(world.clock.pending, 0);
  assert.equal(world.frames('watch'), []);
});

Views('asks the connected peers once a second for the union of what its viewers want', () => {
  const world = new ObserverWorld();
  world.up.delete(3);
  world.want({ trace: true, actors: false, oneOf: 10 });
  world.want({ trace: true, actors: true, oneOf: 3 }, { show: () => undefined });
  world.want({ trace: false, actors: false, oneOf: 1 }, { show: () => undefined });
  world.run(3050);
  const watch = { kind: 'watch', wanted: { trace: true, actors: true, oneOf: 3 } };
  const renewal = { kind: 'watch', wanted: { ...watch.wanted, trace: false } };
  assert.equal(world.frames('watch', 2), [renewal, watch, watch, watch]);
  assert.equal(world.frames('watch', 3), []);
});

Views('tells the peers immediately when the viewers want something else', () => {
  const world = new ObserverWorld();
  world.want();
  world.run(250);
  world.want(everything);
  world.run(100);
  assert.equal(
    world.frames('watch', 2).map((frame) => frame.kind === 'watch' && frame.wanted.trace),
    [false, false, true],
  );
});

Views('never sends a WATCH that a peer would reject as malformed', () => {
  for (const oneOf of [0, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY]) {
    const world = new ObserverWorld();
    world.want({ trace: true, actors: false, oneOf });
    world.run(150);
    const [frame] = world.frames('watch', 2) as FrameOf<'watch'>[];
    const sent = frame?.wanted.oneOf ?? 0;
    assert.ok(Number.isInteger(sent) && sent >= 1 && sent <= maxOneOf, `${oneOf}: ${sent}`);
  }
});

Views('answers a WATCH ten times a second for three seconds, and then stops', () => {
  const world = new ObserverWorld();
  world.receive(2, { kind: 'watch', wanted: everything });
  world.run(2950);
  assert.is(world.frames('view', 2).length, 29);
  assert.equal(world.frames('view', 3), []);
  assert.equal(world.frames('watch'), [], 'nobody looks here');
  world.run(200);
  world.ear.forget();
  world.run(5000);
  assert.equal(world.ear.told, []);
  assert.is(world.clock.pending, 0);
  assert.is(world.record.trace.isOn, false);
  assert.is(world.record.counts.delivered, null);
});

Views('sends each peer only what it asked for', () => {
  const world = new ObserverWorld();
  world.receive(2, { kind: 'watch', wanted: basic });
  world.receive(3, { kind: 'watch', wanted: everything });
  world.run(150);
  const [plain] = world.frames('view', 2) as FrameOf<'view'>[];
  const [whole] = world.frames('view', 3) as FrameOf<'view'>[];
  const names = (bytes: Buffer | undefined) => Object.keys(readView(bytes ?? Buffer.alloc(0)) ?? {});
  assert.not(names(plain?.bytes).some((name) => name === 'trace' || name === 'actors'));
  assert.ok(names(whole?.bytes).includes('trace') && names(whole?.bytes).includes('actors'));
});

Views('skips a view while the connection has a backlog', () => {
  const world = new ObserverWorld();
  world.buffered.set(2, 64 * 1024);
  world.receive(2, { kind: 'watch', wanted: basic });
  world.run(1050);
  assert.equal(world.frames('view'), []);
  world.buffered.set(2, 0);
  world.run(100);
  assert.is(world.frames('view').length, 1);
});

Views('sends a distant peer one view per round trip', () => {
  const world = new ObserverWorld();
  world.rtts.set(2, 450);
  world.receive(2, { kind: 'watch', wanted: basic });
  world.run(1950);
  assert.is(world.frames('view').length, 4);
});

Views('sends at least one view a second, because a long round trip may only reflect a pause', () => {
  const world = new ObserverWorld();
  world.rtts.set(2, 8000);
  world.receive(2, { kind: 'watch', wanted: basic });
  world.run(2950);
  assert.is(world.frames('view').length, 3);
});

Views('includes the views of peers with their age, and repeats the last one if nothing new arrived', () => {
  const world = new ObserverWorld();
  world.want();
  world.run(150);
  world.receive(2, viewOf(2, 5));
  world.run(100);
  assert.equal(
    world.shown.at(-1)?.map(({ ageMs, view }) => [view.node, view.node === 2 ? view.seq : 0, ageMs]),
    [
      [1, 0, 0],
      [2, 5, 50],
    ],
  );
  world.run(100);
  assert.is(world.shown.at(-1)?.[1]?.ageMs, 150);
  world.receive(2, viewOf(2, 6));
  world.receive(2, viewOf(2, 7));
  world.run(100);
  assert.equal(
    world.shown.at(-1)?.map(({ view }) => view.seq),
    [world.own.seq, 6, 7],
    'none of two is lost: their lists differ',
  );
});

Views('drops and counts views that are malformed, misattributed, repeated, too frequent or unsolicited', () => {
  const world = new ObserverWorld();
  world.receive(2, viewOf(2, 1));
  assert.is(world.observer.refused, 1, 'nobody looks');
  world.want();
  const bytes = (text: string): FrameOf<'view'> => ({ kind: 'view', bytes: Buffer.from(text) });
  const wrong = [
    bytes('no JSON'),
    bytes('null'),
    bytes('[]'),
    bytes('{"node":2}'),
    bytes(`${'['.repeat(60_000)}`),
    { kind: 'view', bytes: Buffer.from([0xff, 0xfe]) } as const,
    viewOf(3, 1),
    viewOf(2, 1, { status: { role: 'king' } as never }),
    viewOf(2, 1, { links: Array(17).fill(null) }),
    viewOf(2, -1),
    viewOf(2, 1, { story: 'long' as never }),
  ];
  for (const frame of wrong) {
    world.receive(2, frame);
    world.run(100);
  }
  assert.is(world.observer.refused, 1 + wrong.length);
  assert.ok(world.shown.every((views) => views.length === 1));
  const good = viewOf(2, 9);
  for (let i = 0; i < 1000; i++) world.receive(2, good);
  world.run(100);
  assert.is(world.observer.refused, 1 + wrong.length + 999);
  assert.is(world.shown.at(-1)?.length, 2);
});

Views('accepts the views of a peer that restarted and counts from 1 again', () => {
  const world = new ObserverWorld();
  world.want();
  world.receive(2, viewOf(2, 900, { boot: 3 }));
  world.run(100);
  world.receive(2, viewOf(2, 1, { boot: 4 }));
  world.run(100);
  assert.is(world.shown.at(-1)?.[1]?.view.boot, 4);
});

Views('stops when its node stops', () => {
  const world = new ObserverWorld();
  world.want();
  world.receive(2, { kind: 'watch', wanted: basic });
  world.stopped = true;
  world.run(150);
  assert.is(world.clock.pending, 0);
  assert.equal(world.shown, []);
});

Views('shortens the lists in a view until it fits, and reports what it dropped', () => {
  const world = new ObserverWorld();
  world.want(everything);
  const hostile = Array.from({ length: 50 }, () => '\u0000'.repeat(200));
  world.commit(aBatch(nothingBefore, e(1, 1), [aWrite({ contents: hostile })]));
  for (let i = 0; i < 120; i++) world.record.log.write('warn', 'leader_lost', '\u0001'.repeat(300));
  for (let lamport = 1; lamport <= 150; lamport++) world.record.trace.sent(2, { kind: 'probe', nonce: 1 }, lamport);
  world.run(150);
  const { view, bytes } = fitted(world.own);
  assert.ok(bytes.length <= maxViewBytes, `${bytes.length}`);
  assert.is(view, world.own, 'what is shown here is bounded too');
  assert.is(view.messages.count, 50);
  assert.ok(view.messages.shown.length < 50);
  const { dropped = 0, events = [] } = view.trace ?? {};
  assert.is(dropped + events.length, maxTraceEvents, 'of 270; the next view has the rest');
  assert.equal(readView(bytes), JSON.parse(bytes.toString()));
});

Views('unionOf merges the requests of several viewers, and is null for none', () => {
  assert.is(unionOf([]), null);
  assert.equal(
    unionOf([
      { trace: true, actors: false, oneOf: 8 },
      { trace: false, actors: true, oneOf: 2 },
    ]),
    {
      trace: true,
      actors: true,
      oneOf: 8,
    },
  );
});

Views.run();
