/** Packing messages for the dashboard loses nothing and repeats little. */
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MessageView } from '../../../actors/observation.ts';
import { packedMessages, unpackedMessages } from '../../../api/live/packedMessages.ts';
import { holds, record } from '../../fuzz/property.ts';

const Packed = suite('packed messages');

const wire = (messages: readonly MessageView[]): string => JSON.stringify(packedMessages(messages));
const arrived = (messages: readonly MessageView[]) => unpackedMessages(JSON.parse(wire(messages)));

const whole = fc.maxSafeNat();
/** Timestamps as nodes produce them, timestamps from a finer clock, and arbitrary numbers. */
const seconds = fc.oneof(
  fc.nat(4_000_000_000_000).map((ms) => ms / 1000),
  fc.nat(4_000_000_000_000_000).map((us) => us / 1_000_000),
  fc.double({ noNaN: true, noDefaultInfinity: true }),
);
/** Any code point but a surrogate. The unit 'binary' means the same, but takes a second to set up. */
const unit = fc
  .oneof(fc.nat(0xd7ff), fc.integer({ min: 0xe000, max: 0x10ffff }))
  .map((code) => String.fromCodePoint(code));
const content = fc.oneof(fc.string({ unit }), fc.constant('x'.repeat(200)));
const aMessage = fc
  .tuple(
    record({
      id: whole,
      lamport: whole,
      origin: whole,
      seen: whole,
      physicalSeconds: seconds,
      violation: fc.boolean(),
    }),
    content,
    fc.option(whole),
  )
  .map(([rest, text, cutFrom]): MessageView => ({ ...rest, content: text, bytes: cutFrom ?? Buffer.byteLength(text) }));

Packed('survive a round trip in any order and with any content', async () => {
  await holds(fc.property(fc.array(aMessage), (messages) => assert.equal(arrived(messages), messages)));
});

Packed('survive a round trip next to one whose timestamp is finer than a millisecond', () => {
  const rest = { origin: 1, content: 'größer', bytes: 8, violation: false };
  const times = [
    1_795_478_263.081, -0.003, 9_007_199_254_740.99, 1_795_478_263.081_25, 1_795_478_263.082, 5e-324, 1e300, 0.001,
  ];
  const messages = times.map((physicalSeconds, i) => ({
    ...rest,
    id: 9 - i,
    lamport: 2 * i,
    seen: i,
    physicalSeconds,
  }));
  assert.equal(arrived(messages), messages);
});

Packed('from a log under load take little more space than their contents', () => {
  const text = '.'.repeat(100);
  const messages = Array.from({ length: 50 }, (_, i) => ({
    id: 5319 + 2 * i,
    lamport: 16_267 + 9 * i,
    origin: 8001 + (i % 3),
    seen: 5310 + 2 * i,
    physicalSeconds: (1_795_478_263_081 + 7 * i) / 1000,
    content: text,
    bytes: 100,
    violation: false,
  }));
  assert.equal(arrived(messages), messages);
  const beside = wire(messages).length / 50 - text.length;
  assert.ok(beside < 22, `${beside} bytes a message`);
});

Packed.run();
