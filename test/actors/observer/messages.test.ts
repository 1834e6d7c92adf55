/** Which messages a view shows, and how much of each. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { maxShownMessages } from '../../../actors/observation.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { batchesOf, ObserverWorld } from '../../support/observerWorld.ts';

const Messages = suite('observer: messages');

Messages('shows every committed message when there are few, and counts each once', () => {
  const world = new ObserverWorld();
  world.want();
  world.commit(...batchesOf(10, 4));
  world.run(150);
  assert.is(world.own.messages.count, 40);
  assert.equal(
    world.own.messages.shown.map(({ id, origin, violation }) => [id, origin, violation]),
    Array.from({ length: 40 }, (_, i) => [i + 1, 2, false]),
  );
  world.run(100);
  assert.equal(world.own.messages, { count: 0, shown: [] });
});

Messages('shows an evenly spread sample when there are many, with the total count', () => {
  const world = new ObserverWorld();
  world.want();
  world.commit(...batchesOf(500, 20));
  world.run(150);
  const { count, shown } = world.own.messages;
  assert.is(count, 10_000);
  assert.ok(shown.length > maxShownMessages / 4 && shown.length <= maxShownMessages, `${shown.length}`);
  const ids = shown.map(({ id }) => id);
  assert.equal(
    [...ids].sort((a, b) => a - b),
    ids,
  );
  assert.ok((ids[0] ?? 0) < 3000 && (ids.at(-1) ?? 0) > 7000, ids.join());
});

Messages('always shows a message that breaks the causal order', () => {
  const world = new ObserverWorld();
  world.want();
  const batches = batchesOf(1000);
  const before = batches.at(-1) as Batch;
  const late = aBatch(before, e(1, 1), [aWrite({ contents: ['late'] })], before.endLamport);
  world.commit(...batches, late, ...batchesOf(500));
  world.run(150);
  const wrong = world.own.messages.shown.filter(({ content }) => content === 'late');
  assert.equal(
    wrong.map(({ violation }) => violation),
    [true],
  );
  assert.ok(world.own.messages.shown.length <= maxShownMessages);
});

Messages('truncates a message to 200 bytes, never inside a character', () => {
  const world = new ObserverWorld();
  world.want();
  const contents = ['€'.repeat(100), 'x'.repeat(200), 'x'.repeat(201), `${'x'.repeat(199)}é`];
  world.commit(aBatch(nothingBefore, e(1, 1), [aWrite({ contents })]));
  world.run(150);
  assert.equal(
    world.own.messages.shown.map(({ content, bytes }) => [content, bytes]),
    [
      ['€'.repeat(66), 300],
      ['x'.repeat(200), 200],
      ['x'.repeat(200), 201],
      ['x'.repeat(199), 201],
    ],
  );
});

Messages.run();
