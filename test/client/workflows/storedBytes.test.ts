/**
 * The bytes of each stored form. Logs hold these for years, and other releases read them. If a test here fails, for example after an
 * update of devalue, do not change the bytes: the old ones must still be read, and new ones need a new tag.
 */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Holes } from '../../../client/workflows/holes.ts';
import { restore, store, storeExactly, unstoredOf } from '../../../client/workflows/values.ts';

const Bytes = suite('workflows: stored bytes');

class Money {
  cents = 5;
  valueOf(): number {
    return this.cents;
  }
}
class Price {}
const actor = {};
const shared = {};
const scope = {
  classes: { Price: { type: Price, save: () => '0.1', load: () => new Price() } },
  idOf: (value: object) => (value === actor ? 'child' : undefined),
  refOf: () => actor,
};
const devalue = (data: string): string => `{"$":"devalue","data":${data}}`;

const forms: Readonly<Record<string, readonly [unknown, string]>> = {
  JSON: [{ a: [1, 'b', null, true] }, '{"a":[1,"b",null,true]}'],
  undefined: [undefined, devalue('-1')],
  NaN: [Number.NaN, devalue('-3')],
  Infinity: [Number.POSITIVE_INFINITY, devalue('-4')],
  '-Infinity': [Number.NEGATIVE_INFINITY, devalue('-5')],
  '-0': [-0, devalue('-6')],
  'a BigInt': [5n, devalue('[["BigInt","5"]]')],
  'a Date': [new Date(7), devalue('[["Date","1970-01-01T00:00:00.007Z"]]')],
  'an invalid Date': [new Date(Number.NaN), devalue('[["Date",""]]')],
  'a RegExp': [[/a/, /a/g], `[${devalue('[["RegExp","a"]]')},${devalue('[["RegExp","a","g"]]')}]`],
  'a URL': [new URL('https://example.com/?a=1'), devalue('[["URL","https://example.com/?a=1"]]')],
  URLSearchParams: [new URLSearchParams('a=1'), devalue('[["URLSearchParams","a=1"]]')],
  'an ArrayBuffer': [Uint8Array.of(1, 2).buffer, devalue('[["ArrayBuffer","AQI="]]')],
  'a typed array': [Int16Array.of(1, 2).subarray(1), devalue('[["Int16Array",1],["ArrayBuffer","AgA="]]')],
  'a DataView': [new DataView(Uint8Array.of(1, 2).buffer, 1), devalue('[["DataView",1],["ArrayBuffer","Ag=="]]')],
  'a Buffer': [Buffer.from([1, 2]), '{"$":"Buffer","data":[["Uint8Array",1],["ArrayBuffer","AQI="]]}'],
  'a Set': [new Set([1]), '{"$":"Set","items":[1]}'],
  'a Map': [new Map([[1, 2]]), '{"$":"Map","entries":[[1,2]]}'],
  'a dictionary': [Object.assign(Object.create(null), { a: 1 }), '{"$":"dictionary","entries":[["a",1]]}'],
  'an object with a $': [{ $: 1 }, '{"$":"object","entries":[["$",1]]}'],
  'an object that occurs twice': [{ a: [shared], b: shared }, '{"a":[{}],"b":{"$":"same","path":["a",0]}}'],
  'an actor': [actor, '{"$":"actor","id":"child"}'],
  'one of the `classes`': [new Price(), '{"$":"class","name":"Price","data":"0.1"}'],
  'another class': [new Money(), '{"$":"object","class":"Money","lost":["valueOf"],"entries":[["cents",5]]}'],
  'an error': [
    Object.assign(new RangeError('no', { cause: 1 }), { code: 2 }),
    '{"$":"Error","class":"RangeError","entries":[["name","RangeError"],["message","no"],["cause",1],["code",2]]}',
  ],
  'an error with a method': [
    Object.assign(new Error('no'), { retry() {} }),
    '{"$":"Error","class":"Error","entries":[["name","Error"],["message","no"]],"lost":["retry"]}',
  ],
  'an error with a hidden object': [
    Object.defineProperty(new Error('no'), 'client', { value: {} }),
    '{"$":"extended","class":"Error","lost":["client"],"base":{"$":"Error","class":"Error","entries":[["name","Error"],["message","no"]]},"entries":[]}',
  ],
  'an array with a field': [Object.assign([1], { count: 2 }), '{"$":"extended","base":[1],"entries":[["count",2]]}'],
  'a sparse array': [
    Object.assign(new Array(3), { 1: 'a' }),
    '{"$":"extended","base":[],"length":3,"entries":[["1","a"]]}',
  ],
  'a stream': [
    { on() {}, pipe() {} },
    '{"$":"object","class":"request or connection","lost":["on","pipe"],"withheld":true,"entries":[]}',
  ],
  headers: [
    new Headers({ cookie: 'a', etag: 'b' }),
    '{"$":"object","class":"Headers","lost":["get","has","entries","keys","values","forEach","getSetCookie","cookie"],"withheld":true,"lookup":true,"entries":[["etag","b"]]}',
  ],
};

for (const [name, [value, bytes]] of Object.entries(forms))
  Bytes(`of ${name} never change`, () => {
    assert.is(JSON.stringify(store(value, scope)), bytes);
    assert.is(JSON.stringify(store(restore(JSON.parse(bytes), scope), scope)), bytes);
  });

Bytes('of a hole and of a value that is too large never change', () => {
  assert.is(JSON.stringify(storeExactly([Symbol()], { holes: new Holes() }, 'context')), '[{"$":"hole","id":"0.0"}]');
  assert.is(JSON.stringify(unstoredOf({ a: 1 })), '{"$":"unstored","check":2342405393}');
});

Bytes('of a lineage and of an object that has kept only its JSON never change', () => {
  for (const bytes of [
    '{"$":"Error","class":"Error","entries":[["name","Error"],["message","no"]],"lineage":[["Declined",7]]}',
    '{"$":"object","class":"Day","lost":["valueOf","toString"],"json":"1970-01-02","entries":[]}',
  ])
    assert.is(JSON.stringify(store(restore(JSON.parse(bytes)))), bytes);
});

Bytes('of a DataView that 0.10.0 stored with its whole buffer are still read', () => {
  const view = restore(JSON.parse(devalue('[["DataView",1,1,1],["ArrayBuffer","AQI="]]'))) as DataView;
  assert.equal([view.byteLength, view.getUint8(0)], [1, 2]);
});

Bytes('come from one exact version of devalue, which promises no stable format', () => {
  const { dependencies } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));
  assert.match(dependencies.devalue, /^\d+\.\d+\.\d+$/);
});

Bytes.run();
