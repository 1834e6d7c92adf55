/** The stored form of a workflow's values, and the patches between its records. */
import { deepStrictEqual } from 'node:assert';
import fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { eventOf, messageOf } from '../../../client/workflows/messages.ts';
import { diff, patched } from '../../../client/workflows/patches.ts';
import { isUnstored, restore, store, storeExactly } from '../../../client/workflows/values.ts';
import { seed } from '../../fuzz/property.ts';

const Values = suite('workflows: values');

const viaJson = <T>(value: T): T => (value === undefined ? value : JSON.parse(JSON.stringify(value)));
const throughLog = (output: unknown) => Object(eventOf(viaJson(messageOf({ type: 'x', output }))).output);
const runs = { seed, numRuns: 300 };

Values('come back with their types', () => {
  const key = fc.oneof(fc.string(), fc.constantFrom('$', '__proto__', 'constructor', 'toJSON', '0'));
  const kinds = {
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    withNullPrototype: true,
  };
  // Invalid dates differ from themselves in the comparison of older Node versions.
  const isComparable = (value: unknown): boolean => !fc.stringify(value).includes('Date(NaN)');
  const check = (output: unknown): void => {
    deepStrictEqual(restore(viaJson(storeExactly(output))), output);
    deepStrictEqual(eventOf(viaJson(messageOf({ type: 'x', output: [output] }))).output, [output]);
  };
  fc.assert(fc.property(fc.anything({ key, ...kinds }).filter(isComparable), check), runs);
  for (const value of [Buffer.from('a small part of the pool'), /a/g, new URL('https://example.com/')]) check(value);
  assert.ok(JSON.stringify(store(Buffer.from('part'))).length < 100);
});

Values('keep an object that occurs twice as one, even in a cycle', () => {
  const item = { all: new Set<unknown>() };
  item.all.add(item);
  const { items, current } = throughLog({ items: new Map([[1, item]]), current: item });
  assert.ok(items.get(1) === current && current.all.has(current));
});

Values('keep the name, fields and cause of an error, but not the socket that it refers to', () => {
  class Declined extends Error {
    override name = 'Declined';
  }
  const request: Record<string, unknown> = { token: 'secret' };
  request.self = request;
  const thrown = Object.assign(new Declined('no', { cause: new RangeError('inner', { cause: 5n }) }), {
    at: new Date(7),
    request,
  });
  const error = throughLog(thrown);
  assert.equal([error.message, { ...error }, error.cause.cause], ['no', { name: 'Declined', at: new Date(7) }, 5n]);
  assert.instance(error.cause, RangeError);
  assert.not.match(JSON.stringify(messageOf({ type: 'x', thrown })), 'secret');
});

Values('say so when the application uses what an instance of a class has lost', () => {
  class Money {
    cents = 5;
    get euros(): number {
      return this.cents / 100;
    }
  }
  for (const money of [throughLog(new Money()), Object(restore(storeExactly(throughLog(new Money()))))]) {
    assert.is(money.cents, 5);
    assert.throws(() => money.euros, /only the own data of a Money, so "euros" is gone/);
  }
  for (const value of [new Money(), { run() {} }, [Symbol()]]) assert.ok(isUnstored(storeExactly({ value })));
});

Values('stay plain JSON for programs that know nothing of their types', () => {
  const { $types, ...plain } = messageOf({ type: 'x', at: new Date(0), big: 1n });
  assert.equal(plain, { type: 'x', at: '1970-01-01T00:00:00.000Z', big: '1' });
  assert.equal(messageOf({ type: 'x', n: 1, missing: undefined }), { type: 'x', n: 1 });
});

Values('are rebuilt exactly by a patch, with the order of their fields', () => {
  const { json } = fc.letrec((tie) => ({
    json: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom<unknown>(0, 1, null, 'a', `a${'x'.repeat(200)}`, `${'x'.repeat(300)}b`),
      fc.array(tie('json'), { maxLength: 6 }),
      fc.dictionary(fc.constantFrom('a', 'b', 'c', '1', '2', '__proto__'), tie('json')),
    ),
  }));
  fc.assert(
    fc.property(json.map(viaJson), json.map(viaJson), (before, after) => {
      assert.is(JSON.stringify(patched(before, viaJson(diff(before, after)))), JSON.stringify(after));
      assert.is(diff(after, viaJson(after)), undefined);
    }),
    runs,
  );
});

Values('have a small patch for a small change to a long list', () => {
  const list = Array.from({ length: 1_000 }, (_, id) => ({ id }));
  for (const after of [
    [...list.slice(1), { id: -1 }],
    [list[500], ...list.toSpliced(500, 1)],
    [...list.with(3, { id: -3 }), { id: -1 }],
  ])
    assert.ok(JSON.stringify(diff(list, after)).length < 150);
});

Values.run();
