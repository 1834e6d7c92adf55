/** The parts of the live feed: history, merging of views, and subscriptions. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeView, TraceEvent } from '../../../actors/observation.ts';
import { unpackedMessages } from '../../../api/live/packedMessages.ts';
import { packed, unpacked } from '../../../api/live/packedTrace.ts';
import { historyMessages, historyPoints, historyTraceEvents } from '../../../api/live/protocol.ts';
import { History } from '../../../http/live/history.ts';
import { mergeViews } from '../../../http/live/mergeViews.ts';
import { paceOf, parseWant } from '../../../http/live/want.ts';
import { aMessage, anEvent, aTrace, aView, idsOf } from '../../support/liveClient.ts';

const Parts = suite('parts of the feed');

Parts('every member of a subscription is validated', () => {
  const good = { type: 'want', everyMs: 100, trace: true, actors: false, oneOf: 7 };
  assert.equal(parseWant(JSON.stringify(good)), { ...good, messages: true });
  assert.equal(parseWant(JSON.stringify({ ...good, messages: false })), { ...good, messages: false });
  for (const [change, why] of [
    [{ type: 'send' }, 'unknown type "send"'],
    [{ type: undefined }, 'unknown type none'],
    [{ everyMs: 99 }, 'everyMs must be 0 or an integer from 100 to 10000'],
    [{ everyMs: 10_001 }, 'everyMs must be 0 or an integer from 100 to 10000'],
    [{ everyMs: 100.5 }, 'everyMs must be 0 or an integer from 100 to 10000'],
    [{ everyMs: '100' }, 'everyMs must be 0 or an integer from 100 to 10000'],
    [{ trace: 1 }, 'trace, actors and messages must be true or false'],
    [{ messages: 0 }, 'trace, actors and messages must be true or false'],
    [{ oneOf: 0 }, 'oneOf must be an integer from 1 to 1000000000'],
    [{ oneOf: 1e10 }, 'oneOf must be an integer from 1 to 1000000000'],
    [{ more: 1 }, 'unknown field "more"'],
  ] as const)
    assert.is(parseWant(JSON.stringify({ ...good, ...change })), why);
  assert.is(parseWant('{'), 'not JSON');
  for (const text of ['[]', '1', 'null']) assert.is(parseWant(text), 'not a JSON object');
  const long = parseWant(JSON.stringify({ type: 'x'.repeat(900) }));
  assert.ok(typeof long === 'string' && long.length < 100, 'it fits into a close frame');
});
Parts('the tick interval is one of a few values, and never shorter than requested', () => {
  assert.equal([0, 100, 101, 999, 10_000].map(paceOf), [0, 100, 200, 1000, 10_000]);
});
Parts('merged views keep their counts, and report what they dropped', () => {
  const first = aView({ messages: { count: 60, shown: [aMessage(1), aMessage(2)] }, trace: aTrace(1, 2) });
  const second = aView({ seq: 2, messages: { count: 1, shown: [aMessage(61)] }, trace: aTrace(3) });
  const both = mergeViews(first, second);
  assert.is(both.seq, 2);
  assert.is(both.messages.count, 61);
  assert.equal(both.messages.shown.map(({ id }) => id), [1, 2, 61]); // biome-ignore format: one line
  assert.equal(both.trace?.events.map(({ seq }) => seq), [1, 2, 3]); // biome-ignore format: one line
  const many = Array.from({ length: 150 }, (_, i) => i);
  const cut = mergeViews(aView({ trace: aTrace(...many) }), aView({ trace: aTrace(...many.map((seq) => seq + 150)) }));
  assert.equal([cut.trace?.events.length, cut.trace?.dropped], [200, 100]);
  const repeated = mergeViews(first, aView({ trace: aTrace(0, 1, 2) })).trace;
  assert.equal([repeated?.events.map(({ seq }) => seq), repeated?.dropped], [[0, 1, 2], 0]);
  assert.equal(mergeViews(first, aView({ boot: 2 })).messages.count, 0);
});
Parts('merged views and the history drop other messages before they drop violations', () => {
  const wrong = new Set([3, 7, 60]);
  const shown = (from: number, isWrong = (id: number) => wrong.has(id)) =>
    Array.from({ length: 50 }, (_, i) => ({ ...aMessage(from + i), violation: isWrong(from + i) }));
  const full = (from: number) => aView({ messages: { count: 50, shown: shown(from) } });
  const both = mergeViews(full(1), full(51)).messages;
  assert.equal(both.shown.map(({ id }) => id), [3, 7, ...Array.from({ length: 48 }, (_, i) => 53 + i)]); // biome-ignore format: one line
  assert.is(both.count, 100);
  const history = new History(1);
  for (let from = 1; from < 3 * historyMessages; from += 50) history.add(full(from));
  const kept = unpackedMessages(history.read().messages);
  assert.equal(
    unpackedMessages(history.read(kept.at(-1)?.id).messages),
    kept.slice(-1),
    'trimmed messages are left out',
  );
  assert.equal([kept.length, ...kept.filter(({ violation }) => violation).map(({ id }) => id)], [historyMessages, ...wrong]); // biome-ignore format: one line
  for (let from = 2001; from < 2001 + 2 * historyMessages; from += 50)
    history.add(aView({ messages: { count: 50, shown: shown(from, (id) => id % 2 === 0) } }));
  const half = unpackedMessages(history.read().messages).filter(({ violation }) => !violation);
  assert.is(half.length, historyMessages / 2, 'however many are wrong, others have half of the room');
});
Parts('the history is bounded, and keeps only the messages of its own node', () => {
  const history = new History(1);
  for (let i = 1; i <= historyPoints + 5; i++) history.addPoint([i, 0, 0, 0]);
  for (let i = 1; i <= historyMessages + 5; i++) {
    history.add(aView({ messages: { count: 1, shown: [aMessage(i)] }, trace: aTrace(i) }));
    history.add(aView({ node: 2, messages: { count: 1, shown: [aMessage(i)] } }));
  }
  const { points, messages, trace } = history.read();
  assert.equal([points.length, points[0]?.[0]], [historyPoints, 6]);
  assert.equal([messages.length, idsOf(messages)[0]], [historyMessages, 6]);
  assert.equal(trace.map(([node, { events }]) => [node, events.length]), [[1, historyTraceEvents]]); // biome-ignore format: one line
});
const tracedIn = (history: History) => history.read().trace.flatMap(([node, trace]) => unpacked(node, trace));
Parts('a trace is packed losslessly into a fifth of its size', () => {
  const epoch = 65_536 * 3 + 3;
  const startMs = 1_795_418_878_123;
  const frames = Array.from({ length: 100 }, (_, i): TraceEvent => {
    const at = { seq: 1000 + 2 * i, lamport: 90_000 + 3 * i, wallMs: startMs + i, group: 'replication' } as const;
    const peer = 1 + (i % 2);
    return i % 3 === 0
      ? { ...at, kind: 'receive', what: 'ack', frame: `${peer}>3:${at.lamport - 2}`, peer, epoch }
      : {
          ...at,
          kind: 'send',
          what: 'append',
          frame: `3>${peer}:${at.lamport}`,
          peer,
          epoch,
          ids: [500 + i, 503 + i],
        };
  });
  const rare: readonly TraceEvent[] = [
    { ...anEvent(2000), lamport: 5, wallMs: startMs - 10, epoch },
    { ...anEvent(2001), what: 'violation', group: 'fault', violation: true },
    {
      seq: 2002,
      lamport: 7,
      wallMs: 7,
      kind: 'receive',
      what: 'forward',
      group: 'client',
      frame: '1>3:1',
      peer: 1,
      ids: [3, 3],
      violation: true,
    },
  ];
  const events = [...frames, ...rare];
  const wire = JSON.stringify(packed(3, events));
  assert.equal(unpacked(3, JSON.parse(wire)), events);
  assert.ok(wire.length * 5 < JSON.stringify(events).length, `${wire.length} of ${JSON.stringify(events).length}`);
  const strange = { ...frames[0], frame: 'of my own making' } as TraceEvent;
  const { frame: _frame, ...nameless } = strange;
  assert.equal(unpacked(3, packed(3, [strange])), [nameless], 'what a peer makes up is no frame');
});
Parts('elections and faults survive thousands of replication frames, in a tick and in the history', () => {
  const frame = { kind: 'send' as const, what: 'append', group: 'replication' as const };
  const flood = (from: number, count: number) => {
    const events = Array.from({ length: count }, (_, i) => ({ ...anEvent(from + i), ...frame }));
    return { oneOf: 1, dropped: 0, events };
  };
  const election = { ...anEvent(0), kind: 'local' as const, what: 'leads', group: 'election' as const };
  const first = aView({ trace: { oneOf: 1, dropped: 0, events: [election] } });
  const history = new History(1);
  history.add(first);
  history.add(aView({ trace: flood(1, 2 * historyTraceEvents) }));
  const events = tracedIn(history);
  assert.equal([events.length, events[0]?.what, events.at(-1)?.seq], [historyTraceEvents, 'leads', 2 * historyTraceEvents]); // biome-ignore format: one line
  assert.is(mergeViews(first, aView({ trace: flood(1, 300) })).trace?.events[0]?.what, 'leads');
  assert.is(history.read().trace[0]?.[1].boot, 1);
  history.add(aView({ boot: 2, trace: flood(1, 3) }));
  assert.is(history.read().trace[0]?.[1].boot, 2, 'a page would take another life for a restart');
  assert.is(tracedIn(history).length, 3, 'numbers begin anew with each life');
});
Parts("a node's events are kept across its restarts", () => {
  const history = new History(1);
  const story = (event: string, wallMs = 1): NodeView['story'] => [
    { wallMs, lamport: 1, event, words: event, epoch: 1, leader: null } as NodeView['story'][number],
  ];
  history.add(aView({ story: story('leads') }));
  history.add(aView({ boot: 2, story: story('follows') }));
  history.add(aView({ boot: 2, story: [...story('follows'), ...story('leads', 2)] }));
  const [[node, stories] = []] = history.read().stories;
  assert.is(node, 1);
  assert.equal(stories?.map(({ event }) => event), ['leads', 'follows', 'leads']); // biome-ignore format: one line
});
Parts.run();
