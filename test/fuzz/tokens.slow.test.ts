/** Fuzzes the texts that clients hand back: offsets and receipts. A text is refused, or the one spelling of what it yields. */
import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpError } from '../../api/errors.ts';
import { failure } from '../../api/leases.ts';
import { parseReceipt, receiptText } from '../../api/receipts.ts';
import { parseBody } from '../../api/schema/parse.ts';
import { offsetText, parseOffset } from '../../database/schema/envelopes.ts';
import { failureOf } from '../../http/groups/settlements.ts';
import { anyBytes, anyText, damaged, holds, part, someDamages } from './property.ts';
import { number, receipt } from './streamDraws.ts';

const Tokens = suite('fuzz: offsets and receipts');

const digit = fc.nat(35).map((value) => value.toString(36));
const piece = fc.oneof(digit, fc.constantFrom('', '9', '00', '-', '+', '.', '_', ' ', '\n', 'E', '٣'), anyText);
/** Replaces up to two characters of a valid text with something else. */
const edited = (texts: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.tuple(texts, fc.oneof(part, fc.constantFrom(0, 1)), fc.nat(2), piece).map(([text, share, length, other]) => {
    const at = Math.floor(share * text.length);
    return text.slice(0, at) + other + text.slice(at + length);
  });
const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

Tokens('offsets give back their numbers, and their texts sort like them', async () => {
  const offset = number.filter((each) => each < Number.MAX_SAFE_INTEGER);
  await holds(
    fc.property(offset, offset, (a, b) => {
      assert.is(parseOffset(offsetText(a)), a);
      assert.is(offsetText(a) < offsetText(b), a < b);
    }),
    5,
  );
});

Tokens('any other text is refused as an offset', async () => {
  const huge = fc.bigInt(2n ** 53n - 9n, 10n ** 16n - 1n).map((value) => `${value}_${'0'.repeat(16)}`);
  await holds(
    fc.property(fc.oneof(edited(number.map(offsetText)), huge, anyText), (text) => {
      const offset = parseOffset(text);
      if (offset !== undefined) assert.equal([offsetText(offset), isCount(offset)], [text, true]);
    }),
    5,
  );
});

Tokens('a receipt gives back its numbers, and is refused if any one character is wrong', () =>
  holds(
    fc.property(receipt, part, fc.oneof(digit, fc.constant('.')), (original, share, typo) => {
      const text = receiptText(original);
      deepStrictEqual(parseReceipt(text), original);
      const at = Math.floor(share * text.length);
      if (text[at] !== typo) assert.is(parseReceipt(text.slice(0, at) + typo + text.slice(at + 1)), undefined);
    }),
    5,
  ),
);

Tokens('any other text is refused as a receipt, even with a matching check number', async () => {
  const wild = fc.oneof(number, fc.constantFrom(-1, 0.5, 2 ** 53, 2 ** 56, 2 ** 70, Number.NaN));
  const forged = fc.record({ stream: wild, lease: number, offset: wild, count: number }).map(receiptText);
  await holds(
    fc.property(fc.oneof(edited(receipt.map(receiptText)), forged, anyText), (text) => {
      const read = parseReceipt(text);
      if (read) assert.equal([receiptText(read), Object.values(read).every(isCount)], [text, true]);
    }),
    5,
  );
});

Tokens('a damaged or random body is refused, or yields the receipt that JSON.parse finds in it', async () => {
  const rest = fc.constantFrom({}, { error: 'no "way"' }, { appends: [{ stream: 'a', values: [{ n: 1 }] }] });
  const changed = fc
    .tuple(receipt, rest, someDamages)
    .map(([each, fields, damages]) =>
      damaged(Buffer.from(JSON.stringify({ receipt: receiptText(each), ...fields })), damages),
    );
  await holds(
    fc.property(fc.oneof({ weight: 5, arbitrary: changed }, { weight: 1, arbitrary: anyBytes }), (body) => {
      try {
        const { receipt: read } = failureOf(parseBody(failure, body)).requestTo(1);
        assert.is(receiptText(read), JSON.parse(String(body)).receipt);
      } catch (error) {
        if (!(error instanceof HttpError)) throw error;
      }
    }),
    5,
  );
});

Tokens.run();
