/** Freezing and comparing the states of replicas. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { differenceOf, frozen, modifies } from '../../../client/state/states.ts';

const States = suite('client: states');
class Account {
  balance = 0;
}

States('are frozen at any depth, in maps, sets and dates too', () => {
  const item = { count: 1 };
  const state = frozen({ items: [1, 2], byName: new Map([['a', item]]), seats: new Set([1]), at: new Date(0) });
  const changes = [
    () => state.items.reverse(),
    () => item.count++,
    () => state.byName.delete('a'),
    () => state.seats.add(2),
    () => state.at.setFullYear(2000),
  ];
  for (const change of changes) assert.throws(change, (error: Error) => error instanceof TypeError);
  assert.equal([new Set(state.seats).add(2).size, structuredClone(state).byName.size], [2, 1]);
  assert.is(Object.isFrozen(frozen(new Account())), false);
});

States('differ from their JSON wherever it loses something', () => {
  const afterJson = (value: unknown) => differenceOf({ a: [value] }, JSON.parse(JSON.stringify({ a: [value] })));
  const losses = [
    new Set([1]),
    new Map(),
    new Date(0),
    Infinity,
    Number.NaN,
    undefined,
    new Account(),
    Uint8Array.of(1),
  ];
  assert.equal(
    losses.map((value) => afterJson(value)?.replace('state.a.0 changes from ', '')),
    [
      'Set to Object',
      'Map to Object',
      'Date to 1970-01-01T00:00:00.000Z',
      'Infinity to null',
      'NaN to null',
      'undefined to null',
      'Account to Object',
      'Uint8Array to Object',
    ],
  );
  for (const value of [{ absent: undefined }, -0, Object.create(null), [null, 'text']])
    assert.is(afterJson(value), undefined);
  assert.is(differenceOf(new Map([[1, new Date(5)]]), new Map([[1, new Date(5)]])), undefined);
  assert.ok(differenceOf(new Map([[1, new Date(5)]]), new Map([[1, new Date(6)]])));
  assert.ok(differenceOf(new Set([1, 2]), new Set([1])));
});

States('show on a copy the changes that freezing misses', () => {
  const sloppy = new Function('state', 'state.balance += 1') as (state: object) => void;
  assert.ok(modifies(frozen({ balance: 0 }), sloppy));
  assert.ok(modifies(new Account(), sloppy));
  assert.ok(modifies(Uint8Array.of(0), (bits) => bits.fill(1)));
  assert.not.ok(modifies(new Account(), () => {}));
});

States.run();
