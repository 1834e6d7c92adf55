import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { jsonText } from '../../client/values/jsonText.ts';

const Text = suite('JSON text');

Text('is that of JSON.stringify, at any depth', () => {
  const odd = JSON.parse('{"__proto__":[],"toJSON":{},"a\\"b":"\\ud800\\n"}');
  const inner = { gone: undefined, odd, items: [1.5, null, undefined, true, ''], at: new Date(0) };
  const depth = 50_000;
  let value: unknown = inner;
  for (let i = 0; i < depth; i++) value = { a: [value, 1] };
  assert.ok(jsonText(value) === `${'{"a":['.repeat(depth)}${JSON.stringify(inner)}${',1]}'.repeat(depth)}`);
  assert.is(jsonText(inner, 2), JSON.stringify(inner, null, 2));
});

Text.run();
