/** The stored form of a workflow's values, and the patches between its records. */
import { deepStrictEqual } from 'node:assert';
import { runInNewContext } from 'node:vm';
import { Decimal } from 'decimal.js';
import * as fc from 'fast-check';
import { Map as ImmutableMap, List } from 'immutable';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { Holes } from '../../../client/workflows/holes.ts';
import { eventOf, messageOf } from '../../../client/workflows/messages.ts';
import { diff, patched } from '../../../client/workflows/patches.ts';
import { hasHole, isHole, restore, store, storeExactly } from '../../../client/workflows/values.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { seed } from '../../fuzz/property.ts';
import { arrived, exactly, viaJson } from './storedValues.ts';

const Values = suite('workflows: values');

const runs = { seed, numRuns: 300 };

Values('come back with their types', async () => {
  const key = fc.oneof(fc.string(), fc.constantFrom('$', '__proto__', 'constructor', 'toJSON', '0'));
  const kinds = {
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    withNullPrototype: true,
  };
  const check = (output: unknown): void => {
    deepStrictEqual(restore(exactly(output)), output);
    deepStrictEqual(eventOf(viaJson(messageOf({ type: 'x', output: [output] }))).output, [output]);
  };
  await fc.assert(fc.property(fc.anything({ key, ...kinds }), check), runs);
  for (const value of [Buffer.from('a small part of the pool'), /a/g, new URL('https://example.com/')]) check(value);
  assert.ok(JSON.stringify(store(Buffer.from('part'))).length < 100);
});

Values('keep an object that occurs twice as one, even in a cycle', () => {
  const item = { all: new Set<unknown>() };
  item.all.add(item);
  const { items, current } = arrived({ items: new Map([[1, item]]), current: item });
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
  const error = arrived(thrown);
  assert.equal(
    [error.message, error.name, error.at, (error.cause as Error).cause],
    ['no', 'Declined', new Date(7), 5n],
  );
  assert.throws(() => error.request.token, /does not store "token"/);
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
  for (const money of [arrived(new Money()), restore(exactly(arrived(new Money()))) as Money]) {
    assert.is(money.cents, 5);
    assert.throws(() => money.euros, /only the own data of a Money, so "euros" is gone/);
  }
});

Values('have a hole in a context for each part that would change, and the rest is stored', () => {
  class Rows extends Array {}
  const unreadable = {
    get total(): never {
      throw new Error('not loaded');
    },
  };
  const hidden = Object.defineProperty({}, 'total', { value: 1 });
  const classes = [new Decimal(1), ImmutableMap(), new Rows(), new (class extends Error {})(), new WeakMap()];
  for (const value of [...classes, { run() {} }, Symbol(), Promise.resolve(), unreadable, hidden]) {
    const scope = { holes: new Holes() };
    const stored = asRecord(storeExactly({ value, count: 1 }, scope, 'context'));
    assert.equal([isHole(stored.value), stored.count], [true, 1]);
    assert.is(asRecord(restore(stored, scope)).value, value);
    assert.throws(() => restore(stored), /is not stored/);
  }
});

Values('keep their class if it is in `classes`', () => {
  const classes = { Decimal: { type: Decimal, save: String, load: (text: string) => new Decimal(text) } };
  const price = new Decimal('0.1');
  const stored = viaJson(storeExactly({ price, again: price }, { classes, holes: new Holes() }, 'context'));
  const context = restore(stored, { classes }) as Record<'price' | 'again', Decimal>;
  assert.equal([hasHole(stored), `${context.price.plus('0.2')}`], [false, '0.3']);
  assert.is(context.again, context.price);
  assert.throws(() => restore(stored), /the class Decimal, which this process lacks/);

  const message = viaJson(messageOf({ type: 'x', price }, { classes }));
  assert.is(message.price, '0.1');
  assert.instance(eventOf(message, { classes }).price, Decimal);
});

Values('are the string of a Decimal that is not in `classes`, which compares and adds as the Decimal does', () => {
  // JavaScript lets an application compare and add a Decimal as if it were a number.
  const price = new Decimal('1200.5') as Decimal & number;
  const text = restore(store(price)) as typeof price;
  assert.equal([text, text > 1_000, text + 1], ['1200.5', price > 1_000, price + 1]);
  assert.throws(() => text.plus(1), /not a function/);
});

Values('throw when they are converted without their own conversion', () => {
  class Money {
    cents = 2_000;
    valueOf(): number {
      return this.cents;
    }
  }
  class WithJson extends Money {
    toJSON(): object {
      return { cents: this.cents };
    }
  }
  const own: object[] = [
    { cents: 2_000, valueOf: () => 2_000 },
    { cents: 2_000, [Symbol.toPrimitive]: () => 2_000 },
  ];
  for (const money of [new Money(), new WithJson(), ...own].map(arrived) as (Money & number)[]) {
    assert.is(money.cents, 2_000);
    assert.throws(() => money > 1_000, /"valueOf" is gone/);
  }
  assert.throws(() => `${arrived({ toString: () => 'id-7' })}`, /"toString" is gone/);
});

Values('throw when they are converted, if their JSON is not what they convert to', () => {
  class Day {
    secret = 'hidden';
    valueOf = (): number => 86_400_000;
    toJSON = (): string => '1970-01-02';
  }
  for (const day of [arrived(new Day()), restore(exactly(arrived(new Day())))] as (Day & number)[]) {
    assert.throws(() => day > 0, /"valueOf" is gone/);
    assert.throws(() => day.secret, /"secret" is gone/);
    assert.is(JSON.stringify(day), '"1970-01-02"');
  }
  const message = messageOf({ type: 'x', day: new Day() });
  assert.equal([message.day, eventOf(message, {}, true).day], ['1970-01-02', '1970-01-02']);
  assert.not.match(JSON.stringify(message), 'hidden');
});

Values('keep the types of Temporal, and wait in a process that lacks it', () => {
  const descriptor = Object.getOwnPropertyDescriptor(globalThis, 'Temporal');
  const { Now, Duration } = Reflect.get(globalThis, 'Temporal') ?? {};
  for (const value of Now ? [Now.instant(), Now.zonedDateTimeISO(), Now.plainDateISO(), Duration.from('PT1H')] : [])
    for (const copy of [arrived(value), restore(exactly(value))])
      assert.ok(copy instanceof value.constructor && `${copy}` === `${value}`);
  Reflect.deleteProperty(globalThis, 'Temporal');
  try {
    assert.throws(() => restore({ $: 'devalue', data: [['Temporal.Duration', 'PT1H']] }), /which this process lacks/);
  } finally {
    if (descriptor) Object.defineProperty(globalThis, 'Temporal', descriptor);
  }
});

Values('throw for a field or a getter that their toJSON leaves out', () => {
  class User {
    name = 'Ada';
    password = 'secret';
    get isAdmin(): boolean {
      return true;
    }
    toJSON(): object {
      return { name: this.name };
    }
  }
  const user = arrived(new User());
  assert.equal({ ...user }, { name: 'Ada' });
  for (const key of ['password', 'isAdmin']) assert.throws(() => asRecord(user)[key], /is gone/);
});

Values('keep the issues of a ZodError', () => {
  for (const { error } of [z.object({ n: z.number() }).safeParse({}), z3.object({ n: z3.number() }).safeParse({})]) {
    const { name, message, issues } = arrived(error!);
    assert.equal([name, message, issues], ['ZodError', error?.message, error?.issues]);
    assert.throws(() => arrived(error!).flatten, /"flatten" is gone/);
  }
});

Values('keep the primitive getters of an error, and throw for the others', () => {
  class Declined extends TypeError {
    get isFinal(): boolean {
      return true;
    }
    get client(): object {
      return { apiKey: 'secret' };
    }
    get broken(): never {
      throw new Error('not loaded');
    }
  }
  const error = arrived(new Declined('no'));
  assert.equal([error instanceof TypeError, error.isFinal], [true, true]);
  for (const key of ['client', 'broken']) assert.throws(() => asRecord(error)[key], /is gone/);
  const { name, message, code } = arrived(new DOMException('too late', 'TimeoutError'));
  assert.equal([name, message, code], ['TimeoutError', 'too late', 23]);
});

Values('are stored although a getter throws', () => {
  const row = arrived({
    get id(): number {
      return 7;
    },
    get owner(): never {
      throw new Error('not loaded');
    },
  });
  assert.is(row.id, 7);
  assert.throws(() => row.owner, /"owner" is gone/);
});

Values('keep the named fields and the gaps of an array', () => {
  const match = /(?<id>\d+)/.exec('order 7 of a secret');
  const copy = arrived(match!);
  assert.equal([[...copy], copy.index, copy.groups!.id], [['7', '7'], 6, '7']);
  assert.throws(() => copy.input, /"input" is gone/);
  deepStrictEqual(restore(exactly(match)), match);

  const cyclic: unknown[] = Object.assign([], { count: 1 });
  cyclic.push(cyclic);
  const sparse = Object.assign(new Array(1_000_000), { 5: 'a' });
  for (const array of [cyclic, sparse, new Array(2), Object.assign(new Array(1), { count: 0 })])
    deepStrictEqual(arrived(array), array);
  assert.ok(JSON.stringify(store(sparse)).length < 100);
});

Values('keep the hidden count of a list of rows, but not its connection', () => {
  class Result extends Array {}
  const hidden = { count: { value: 1 }, state: { value: { secret: 5 } } };
  const rows = arrived(
    Object.defineProperties(Result.of({ id: 7 }), hidden) as { id: number }[] & Record<keyof typeof hidden, unknown>,
  );
  assert.equal([rows.map(({ id }: { id: number }) => id), rows.count], [[7], 1]);
  assert.throws(() => rows.state, /"state" is gone/);
});

Values('keep the content of a subclass of Map or Set, and throw for a method that it overrides', () => {
  class Counts extends Map<string, number> {
    unit = 'kg';
    override get(key: string): number {
      return super.get(key) ?? 0;
    }
  }
  const counts = arrived(new Counts([['tea', 2]]));
  assert.equal([[...counts], counts.unit, counts.has('tea')], [[['tea', 2]], 'kg', true]);
  assert.throws(() => counts.get('cake'), /"get" is gone/);
  deepStrictEqual(arrived(new (class Tags extends Set {})([1])), new Set([1]));
});

Values('keep only the window of a view', () => {
  const pool = new TextEncoder().encode('secret, part, secret');
  const view = arrived(new DataView(pool.buffer, 8, 4));
  assert.equal([view instanceof DataView, Buffer.from(view.buffer).toString()], [true, 'part']);
  assert.is(arrived(new Uint16Array(pool.buffer, 8, 2)).buffer.byteLength, 4);
});

Values('are not built-in just because of the name of their class', () => {
  const map = arrived(ImmutableMap({ tea: 2 }));
  assert.equal({ ...map }, { tea: 2 });
  assert.throws(() => map.size, /"size" is gone/);
  assert.throws(() => arrived(List([1])).size, /"size" is gone/);
  for (const name of ['Map', 'Set', 'Array', 'Date', 'URL', 'Buffer', 'TypeError', 'Uint8Array']) {
    const copy = arrived(runInNewContext(`new (class ${name} { id = 7; get size() { return 1 } })()`));
    assert.equal({ ...copy }, { id: 7 });
    assert.throws(() => copy.size, /"size" is gone/);
  }
});

Values('may come from another realm', () => {
  const text = `({ list: [1], map: new Map([[1, new Set([2])]]), at: new Date(7), bytes: new Uint8Array(2), error: new RangeError('no') })`;
  const expected = JSON.stringify(store(new Function(`return ${text}`)()));
  for (const write of [store, exactly]) assert.is(JSON.stringify(write(runInNewContext(text))), expected);
});

Values('throw when a promise is awaited, or a WeakMap is asked', async () => {
  const { promise, weak } = arrived({ promise: Promise.resolve(1), weak: new WeakMap() });
  assert.match(await Promise.resolve(promise).then(String, String), '"then" is gone');
  assert.throws(() => weak.has(weak), /"has" is gone/);
});

Values('stay plain JSON for programs that know nothing of their types', () => {
  const { $types, ...plain } = messageOf({ type: 'x', at: new Date(0), big: 1n });
  assert.equal(plain, { type: 'x', at: '1970-01-01T00:00:00.000Z', big: '1' });
  assert.equal(messageOf({ type: 'x', n: 1, missing: undefined }), { type: 'x', n: 1 });
});

Values('are rebuilt exactly by a patch, with the order of their fields', async () => {
  const { json } = fc.letrec((tie) => ({
    json: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom<unknown>(0, 1, null, 'a', `a${'x'.repeat(200)}`, `${'x'.repeat(300)}b`),
      fc.array(tie('json'), { maxLength: 6 }),
      fc.dictionary(fc.constantFrom('a', 'b', 'c', '1', '2', '__proto__'), tie('json')),
    ),
  }));
  await fc.assert(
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

Values('a long array that was read keeps the fields, gaps and losses that it has or gets', () => {
  const long = (): number[] => [...Array(100).keys()];
  const named = Object.assign(restore(long()) as number[], { total: 7 });
  deepStrictEqual(restore(exactly(named)), named);
  delete named[3];
  deepStrictEqual(restore(exactly(named)), named);
  assert.throws(() => asRecord(arrived(Object.defineProperty(long(), 'columns', { value: {} }))).columns, /is gone/);
});

Values.run();
