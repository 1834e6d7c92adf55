/** Each checker must find its anomaly in an otherwise valid history, and must accept histories that only look wrong. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { factsOf, invariants, judge } from './checkers.ts';
import {
  a,
  about,
  append,
  b,
  type Calls,
  type Change,
  c,
  calls,
  d,
  done,
  e,
  f,
  g6,
  h7,
  log,
  message,
  pair,
  read,
  replaced,
  violationsIn,
} from './example.ts';
import type { Event, Read, ShownMessage } from './history.ts';

const Checkers = suite('history checkers');

const { finds, accepts } = about(Checkers);

Checkers('find nothing wrong with a valid history', () => {
  assert.equal(violationsIn({}), []);
});

// -------------------------------------------------------------------------------------------- logs and responses

const g = append(6, [40, 41], 'g', { outcome: done(6, 60) });
finds('H1 a missing acknowledged message', { more: [g] }, 'H1');
finds('H1 a missing acknowledged batch', { more: [append(6, [40, 41], 'g h', { outcome: done(6) })] }, 'H1');
finds('H2 a message that is in the log twice', { log: [...log, message(6, 'd', { lamport: 60 })] }, 'H2 H5');
finds('H2 two different responses for one key', { calls: { bc: { repeats: [done(3)] } } }, 'H2 H5 H10');
accepts('H2 the same response to several attempts', { calls: { bc: { repeats: [done(2), done(2), done(2)] } } });

const late = read(6, [40, 41], [e], { afterId: 5 });
finds('H3 a message that was read but is not in the final log', { more: [late] }, 'H3');
accepts('H3 an unknown write that was read and is in the log', { more: [late], log: [...log, e] });
accepts('H3 an unknown write that appears only in the final log', { log: [...log, e] });
const refused = message(6, 'refused', { lamport: 60 });
finds('H3 a refused message that was read', { more: [read(6, [40, 41], [refused], { afterId: 5 })] }, 'H3');
finds(
  'H3 and H18 a refused message that was read and is in the log',
  { more: [read(6, [40, 41], [refused], { afterId: 5 })], log: [...log, refused] },
  'H3 H18',
);
finds('H18 a refused message that is in the log', { log: [...log, refused] }, 'H18');

finds('H4 a message that no client wrote', { log: [...log, message(6, 'x', { lamport: 60 })] }, 'H4');
finds(
  'H4 a message that no client wrote and that appears only in a read',
  { more: [read(6, [40, 41], [message(6, 'x', { lamport: 60 })], { afterId: 5 })] },
  'H4',
);
finds('H4 a message that was read before it was written', { calls: { tail: { endedAt: 28 } } }, 'H4 H11');

for (const [what, other] of Object.entries({ lamport: 11, origin: 2, seen: -1 }))
  finds(
    `H5 a read that returns a different ${what}`,
    { calls: { less: { shown: [{ ...a, [what]: other }] } } },
    what === 'lamport' ? 'H5 H19' : 'H5',
  );
finds('H5 a read that returns a different text', { calls: { heard: { shown: [{ ...d, text: 'e' }] } } }, 'H3 H5');
finds(
  'H5 two reads that return different texts for an id that is not in the log',
  { more: [late, read(7, [40, 41], [{ ...e, text: 'y' }], { afterId: 5 })] },
  'H3 H4 H5',
);
finds('H5 a tail that returns a text under another id', { calls: { tail: { shown: [c, { ...f, id: 4 }] } } }, 'H5');

finds('H6 a node with a shorter log', { otherLog: log.slice(0, 4) }, 'H6');
finds('H6 a node with a different message', { otherLog: replaced(4, { origin: 2 }) }, 'H5 H6');
finds('H6 a node with a different order', { otherLog: [a, b, c, f, d] }, 'H6');
Checkers('find H6 when no node returns its log', () => {
  assert.ok(judge({ events: [], faults: [] }, new Map()).some(({ invariant }) => invariant === 'H6'));
});

finds('H7 a gap', { log: [...log, { ...e, id: 7, seen: 5 }] }, 'H7');
finds(
  'H7 a log that does not begin with 1',
  { log: [{ ...e, id: 2, seen: 0 }], without: Object.keys(calls).filter((name) => name !== 'e') as (keyof Calls)[] },
  'H7',
);

finds('H8 half a batch', { more: [pair], log: [...log, message(6, 'g')] }, 'H8');
finds(
  'H8 a reordered batch',
  { more: [pair], log: [...log, message(6, 'h'), message(7, 'g', { seen: 5, lamport: 61 })] },
  'H8',
);
finds(
  'H8 a batch with another message in between',
  { more: [pair], log: [...log, message(6, 'g'), message(7, 'e', { seen: 0 }), message(8, 'h', { seen: 5 })] },
  'H8',
);
finds(
  'H8 a batch whose messages differ in `seen`',
  { more: [pair], log: [...log, message(6, 'g'), message(7, 'h', { lamport: 61, seen: 4 })] },
  'H8',
);
accepts('H8 a complete batch with an unknown outcome', {
  more: [pair],
  log: [...log, message(6, 'g'), message(7, 'h', { lamport: 61, seen: 5 })],
});

finds('H9 a Lamport time that does not increase in the log', { log: [...log, { ...e, lamport: 40 }] }, 'H9 H20');
finds('H9 a decreasing Lamport time in a tail', { calls: { tail: { shown: [c, { ...d, lamport: 5 }, f] } } }, 'H5 H9');

finds('H10 a response with the wrong id', { calls: { f: { outcome: done(6, 40) } } }, 'H5 H10');
finds('H10 a response with the wrong Lamport time', { calls: { f: { outcome: done(5, 39) } } }, 'H5 H10 H19');
finds('H10 a response from a node that is not the origin', { calls: { f: { node: 2 } } }, 'H10');
accepts('H10 a response from another node to a write with a key', { calls: { bc: { node: 2 } } });

// -------------------------------------------------------------------------------------------------------- order

const later = (beganAt: number): Change => ({
  more: [append(6, [40, 45], 'h', { outcome: done(7) }), append(7, [beganAt, 50], 'g', { outcome: done(6) })],
  log: [...log, g6, h7],
});
finds('H11 an append ordered before one that was acknowledged before it began', later(46), 'H11');
accepts('H11 an append ordered before one that was acknowledged just as it began', later(45));
finds(
  'H11 an unknown append ordered before one that was acknowledged before it began',
  { ...later(46), more: [later(46).more?.[0] as Event, append(7, [46, 50], 'g', {})] },
  'H11',
);
finds(
  'H11 an append ordered before an unknown one that was read before it began',
  {
    more: [append(6, [40, 44], 'h', {}), read(8, [41, 45], [h7], { afterId: 6 }), append(7, [46, 50], 'g', {})],
    log: [...log, g6, h7],
  },
  'H11',
);
finds(
  'H11 two appends of one client at the same instant, in reverse order',
  {
    more: [append(6, [40, 40], 'h', { outcome: done(7) }), append(6, [40, 40], 'g', { outcome: done(6) })],
    log: [...log, g6, h7],
  },
  'H11',
);

const linear = (more: Partial<Read>, shown: readonly ShownMessage[], beganAt = 31): Change => ({
  more: [read(6, [beganAt, 50], shown, { linearizable: true, ...more })],
});
finds('H12 a linearizable read that misses an acknowledged write', linear({}, [a, b, c, d]), 'H12');
finds('H12 an empty linearizable read after a recent id', linear({ afterId: 4 }, []), 'H12');
finds('H12 an empty linearizable read of the whole log', linear({}, []), 'H12');
accepts('H12 a linearizable read that misses a concurrent write', linear({}, [a, b, c, d], 30));
accepts('H12 a linearizable read truncated by a limit', linear({ complete: false }, [a]));
accepts('H12 a linearizable read past the end of the log', linear({ afterId: 5 }, []));
accepts('H12 a stale plain read', { more: [read(6, [39, 40], [a], {})] });
finds(
  'H12 a linearizable read that misses what a tail had returned',
  {
    ...linear({ afterId: 5 }, [], 45),
    log: [...log, e],
    calls: { tail: { endedAt: 44, shown: [c, d, f, e] }, afterTail: { client: 9, shown: [f] } },
  },
  'H12',
);
finds(
  'H12 a linearizable read that misses what a plain read had returned',
  { more: [late, ...(linear({ afterId: 5 }, [], 45).more ?? [])], log: [...log, e] },
  'H12',
);
accepts('H12 a linearizable read that misses an unknown write that no client has read', {
  ...linear({ afterId: 5 }, [], 45),
  log: [...log, e],
});

Checkers('report a few violations of each kind, and count the rest', () => {
  const many = Array.from({ length: 9 }, (_, i) => append(i, [0, 1], `x${i}`, { outcome: done(i + 1) }));
  const violations = judge({ events: many, faults: [] }, new Map([[1, []]]));
  assert.is(violations.length, 4);
  assert.match(violations[3]?.words ?? '', '6 more');
});

Checkers('are numbered in the order of the table', () => {
  assert.is(invariants.length, 21);
  for (const [i, { id, says }] of invariants.entries()) {
    assert.is(id, `H${i + 1}`);
    assert.match(says, /^[A-Z].*[.…]$/);
  }
});

Checkers('sort events by end time, and reject a text that two appends share', () => {
  const facts = factsOf({ events: [calls.f, calls.a], faults: [] }, new Map());
  assert.equal(facts.events, [calls.a, calls.f]);
  assert.throws(
    () => factsOf({ events: [calls.a, { ...calls.f, texts: ['a'] }], faults: [] }, new Map()),
    /two appends/,
  );
});

const inLane = (place: number) => ({ lane: { name: 'one', place } });
finds('H21 a stream whose second write precedes its first', { calls: { f: inLane(1), a: inLane(2) } }, 'H21');
finds(
  'H21 an unknown write that overtakes an earlier acknowledged one',
  { calls: { f: inLane(1), d: inLane(2) } },
  'H21',
);
accepts('H21 a stream in order', { calls: { a: inLane(1), bc: inLane(2), f: inLane(3) } });
accepts('H21 any order after the first failed write', { calls: { refused: inLane(1), f: inLane(2), a: inLane(3) } });
accepts('H21 two streams', { calls: { f: inLane(1), a: { lane: { name: 'two', place: 2 } } } });

Checkers.run();
