import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Outbox } from '../../actors/link/outbox.ts';
import { VirtualClock } from '../support/virtualClock.ts';

const Held = suite('frames that may wait');

const holdMs = 5;

/** `sent`: the first letter of each, with a plus where it is followed. */
function anOutbox() {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const send = (frame: Buffer, isFollowed = false): void => void sent.push(`${frame}`[0] + (isFollowed ? '+' : ''));
  const outbox: Outbox = new Outbox({ send }, clock, () => outbox.flush());
  return { clock, sent, outbox };
}

Held('leave in order with the next one that may not (A1)', () => {
  const { outbox, sent } = anOutbox();
  for (const text of 'abcd') outbox.send(Buffer.from(text), text < 'c' ? holdMs : 0);
  assert.equal(sent, ['a+', 'b+', 'c', 'd']);
});

Held('leave when the first has waited long enough (A2)', () => {
  const { clock, outbox, sent } = anOutbox();
  outbox.send(Buffer.from('a'), holdMs);
  clock.runUntil(holdMs - 1);
  outbox.send(Buffer.from('b'), holdMs);
  assert.equal(sent, []);
  clock.runUntil(holdMs);
  assert.equal(sent, ['a+', 'b']);
});

Held('leave when they are much (A2)', () => {
  const { outbox, sent } = anOutbox();
  for (const text of 'abc') outbox.send(Buffer.alloc(30_000, text), holdMs);
  assert.equal(sent, ['a+', 'b']);
});

Held.run();
