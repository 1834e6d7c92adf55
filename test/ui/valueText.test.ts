/** How the Workflows pages show a stored context. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { store } from '../../client/workflows/values.ts';
import { valueText } from '../../ui/workflows/valueText.ts';

const Values = suite("the text of a workflow's value");
const lineOf = (stored: unknown): string => valueText(stored, 'not stored').replace(/\s+/g, ' ');

Values('is JSON for plain data', () => {
  const value = { a: [1, { b: null }, []], c: '<b>"', $: 'a dollar' };
  assert.is(valueText(store(value), ''), JSON.stringify(value, null, 2));
});

Values('names the other types instead of their stored forms', () => {
  const values = [undefined, new Date(0), 5n, Number.NaN, new Set([1]), new Map([['a', /b/]]), new Uint8Array(3)];
  assert.is(
    lineOf(store(values)),
    '[ undefined, Date(1970-01-01T00:00:00.000Z), 5n, NaN, Set [ 1 ], Map { "a" => RegExp(/b/) }, Uint8Array(3 B) ]',
  );
  assert.is(
    lineOf([
      { $: 'hole', id: '1' },
      { $: 'class', name: 'Money', data: '1.5' },
    ]),
    '[ ‹not stored›, Money("1.5") ]',
  );
});

Values('survives forms that no library has written', () => {
  assert.is(
    lineOf([
      { $: 'devalue', data: 'x' },
      { $: 'Map', entries: 1 },
    ]),
    '[ { "$": "devalue", "data": "x" }, Map {} ]',
  );
  assert.match(lineOf(JSON.parse(`${'['.repeat(2_000)}${']'.repeat(2_000)}`)), '…');
});

Values.run();
