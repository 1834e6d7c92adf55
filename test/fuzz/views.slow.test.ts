/** Fuzzes the views that peers send for the dashboard. Any bytes are either parsed or rejected, and never crash a node. */
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { readView } from '../../actors/observer/viewText.ts';
import { anyDamage, damaged, holds } from './property.ts';

const noise = fc.oneof(fc.uint8Array({ maxLength: 64 }), fc.uint8Array({ maxLength: 5000 })).map(Buffer.from);
const damages = fc.array(anyDamage, { minLength: 1, maxLength: 3 });

/** Every list has an element, so that every field of a view can be corrupted. */
const aView = {
  node: 2,
  boot: 3,
  seq: 4,
  wallMs: 1.5,
  status: {
    role: 'leading',
    leader: 2,
    epoch: 65_538,
    lamport: 9,
    lastIndex: 8,
    durableIndex: 8,
    commitIndex: 7,
    lastId: 6,
    uptimeSeconds: 0.5,
    diskFull: false,
    diskUsed: 0.25,
    trouble: 'DAMAGED',
    log: '9f3b61d02c5e4a17-65538',
  },
  links: [{ peer: 1, link: 'up', up: true, rttMs: 1.5, lag: 3, lagMs: 1.5, error: 'reset' }],
  metrics: {
    sent: 1,
    received: 2,
    violations: 0,
    elections: 1,
    averageMs: 1.5,
    p95Ms: 2.5,
    perSecond: 3.5,
    streams: { sent: 1, received: 2, perSecond: 3.5 },
  },
  story: [{ wallMs: 1.5, lamport: 3, event: 'leads', words: 'node 2 leads', epoch: 65_538, leader: 2 }],
  messages: {
    count: 1,
    shown: [
      { id: 1, lamport: 2, origin: 3, seen: 0, physicalSeconds: 1.5, content: 'text', bytes: 4, violation: false },
    ],
  },
  trace: {
    oneOf: 1,
    dropped: 0,
    events: [
      {
        seq: 1,
        lamport: 2,
        wallMs: 1.5,
        kind: 'send',
        what: 'append',
        group: 'replication',
        frame: '2>1:2',
        peer: 1,
        ids: [1, 2],
        epoch: 65_538,
        violation: false,
      },
    ],
  },
  actors: [
    {
      id: 'election',
      parent: 'node',
      states: ['election.inOffice'],
      figures: { promised: 65_538 },
      events: 5,
      perSecond: 1.5,
      last: [{ event: 'ping.received', from: 'clock', wallMs: 1.5, times: 2, number: 5 }],
    },
  ],
};
type Place = readonly (string | number)[];
const placesIn = (value: unknown, at: Place = []): Place[] =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).flatMap(([key, inside]) => [[...at, key], ...placesIn(inside, [...at, key])])
    : [];
const kindOf = (value: unknown): string => (Array.isArray(value) ? 'list' : value === null ? 'null' : typeof value);

const Views = suite('any bytes: views of peers');

Views('are parsed as a node wrote them', () => {
  assert.equal(readView(Buffer.from(JSON.stringify(aView))), aView);
});
Views('never throw, whatever the bytes are', async () => {
  const bytes = Buffer.from(JSON.stringify(aView));
  await holds(
    fc.property(
      fc.oneof(
        noise,
        fc.json().map(Buffer.from),
        damages.map((all) => damaged(bytes, all)),
      ),
      (input) => {
        const view = readView(input);
        assert.ok(view === null || view.node >= 0);
      },
    ),
  );
});
Views('with a value of the wrong type anywhere are rejected', async () => {
  // Optional and unknown values may be `null`, and an actor's metric may be of any type that can be displayed.
  await holds(
    fc.property(fc.constantFrom(...placesIn(aView)), fc.jsonValue(), (place, value) => {
      const spoilt = structuredClone(aView) as unknown as Record<string | number, unknown>;
      const last = place.at(-1) as string;
      const inside = place.slice(0, -1).reduce((at, key) => at[key] as typeof spoilt, spoilt);
      const before = inside[last];
      inside[last] = value;
      const view = readView(Buffer.from(JSON.stringify(spoilt)));
      const isFigure = place.includes('figures') && last !== 'figures';
      if (view !== null && value !== null && !isFigure) assert.is(kindOf(value), kindOf(before), place.join('.'));
    }),
    5,
  );
});
Views.run();
