import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Outbox } from '../../../actors/peers/outbox.ts';
import { VirtualClock } from '../../../testing/virtualClock.ts';

const Held = suite('delayed frames in the outbox');

const holdMs = 5;

/** `sent` holds the first letter of each frame, with a plus if more frames follow in the same flush. */
function anOutbox() {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const send = (frame: Buffer, isFollowed = false): void => void sent.push(`${frame}`[0] + (isFollowed ? '+' : ''));
  const outbox: Outbox = new Outbox({ send }, clock, () => outbox.flush());
  return { clock, sent, outbox };
}

Held('are sent in order, together with the next urgent frame', () => {
  const { outbox, sent } = anOutbox();
  for (const text of 'abcd') outbox.send(Buffer.from(text), text < 'c' ? holdMs : 0);
  assert.equal(sent, ['a+', 'b+', 'c', 'd']);
});

Held('are sent when the first one has waited long enough', () => {
  const { clock, outbox, sent } = anOutbox();
  outbox.send(Buffer.from('a'), holdMs);
  clock.runUntil(holdMs - 1);
  outbox.send(Buffer.from('b'), holdMs);
  assert.equal(sent, []);
  clock.runUntil(holdMs);
  assert.equal(sent, ['a+', 'b']);
});

Held('are sent when they exceed the size limit', () => {
  const { outbox, sent } = anOutbox();
  for (const text of 'abc') outbox.send(Buffer.alloc(30_000, text), holdMs);
  assert.equal(sent, ['a+', 'b']);
});

Held.run();
