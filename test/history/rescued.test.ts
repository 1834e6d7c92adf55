/** A rescue may lose the messages after the end of the surviving log, and nothing else. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { judge } from './checkers.ts';
import { a, append, b, c, calls, done, message, read } from './example.ts';
import type { Event, ShownMessage } from './history.ts';
import { withoutGap } from './rescued.ts';

const Rescued = suite('the history of a rescued log');

/** The surviving log ends with c. Messages d and f were acknowledged and read, but are lost. */
const gap = { firstId: 4, nextId: 1000 };
const g = message(1000, 'g', { lamport: 5000, seen: 999 });
const h = message(1001, 'h', { lamport: 5001, seen: 1000 });
const events = [
  ...Object.values(calls),
  append(6, [40, 41], 'g', { outcome: done(1000, 5000), tokenAfter: 5000 }),
  append(6, [42, 43], 'h', { outcome: done(1001, 5001), token: 5000, tokenAfter: 5001 }),
  read(4, [44, 45], [g, h], { afterId: 999, token: 40, tokenAfter: 5001 }),
];
const wrongIn = (log: readonly ShownMessage[], history: readonly Event[] = events): readonly string[] => {
  const told = withoutGap({ events: history, logs: new Map([[1, log]]) }, gap);
  const found = judge({ events: told.events, faults: [] }, told.logs);
  return [...new Set(found.map(({ invariant }) => invariant))];
};

Rescued('is valid without the lost messages, and with ids that continue after the gap', () => {
  assert.equal(wrongIn([a, b, c, g, h]), []);
});
Rescued('is invalid if any other message is lost, before or after the gap', () => {
  for (const lost of [a, b, c, g, h]) {
    const wrong = wrongIn([a, b, c, g, h].filter((each) => each !== lost));
    assert.ok(wrong.includes('H1'), `${lost.text}: ${wrong}`);
  }
});
Rescued('is invalid if an id is assigned twice', () => {
  assert.ok(wrongIn([a, b, c, message(4, 'd2', { lamport: 30 }), g, h]).length > 0);
});

/** A keyed write was acknowledged as message 6, which the rescue lost. Its retry was acknowledged as message 1002. */
const i = message(1002, 'i', { lamport: 5002, seen: 1001 });
const retried = append(7, [39, 47], 'i', {
  key: 'i',
  outcome: done(6, 50),
  repeats: [done(1002, 5002)],
  tokenAfter: 50,
});

Rescued("does not hold the token of a lost answer against the retry's answer", () => {
  assert.equal(wrongIn([a, b, c, g, h, i], [...events, retried]), []);
});
Rescued('still requires the retry to be in the log', () => {
  assert.ok(wrongIn([a, b, c, g, h], [...events, retried]).includes('H1'));
});
Rescued('still rejects too low a token in an answer that was not lost', () => {
  const kept = { ...retried, outcome: done(1002, 5002), repeats: [done(6, 50)] };
  assert.equal(wrongIn([a, b, c, g, h, i], [...events, kept]), ['H19']);
});

Rescued.run();
