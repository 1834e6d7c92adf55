/** The unit test of the orders example is written for node:test, and so needs a process of its own. */
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { run } from '../support/clusterScript.ts';

const Orders = suite('the orders example');

Orders('passes its own unit test, which ends by itself', async () => {
  const { ends, text } = run(fileURLToPath(new URL('../../examples/orders/order.test.js', import.meta.url)), [], {});
  assert.is(await ends(), 0, text());
  assert.match(text(), /pass 1\b/);
});

Orders.run();
