/** The unit tests of the examples are written for node:test, and so each needs a process of its own. */
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { run } from '../support/clusterScript.ts';

const UnitTests = suite('the unit tests of the examples');

for (const file of ['jobs/app.test.js', 'orders/order.test.js', 'trips/trip.test.js'])
  UnitTests(`${file} passes, and ends by itself`, async () => {
    const { ends, text } = run(fileURLToPath(new URL(`../../examples/${file}`, import.meta.url)), [], {});
    assert.is(await ends(), 0, text());
    assert.match(text(), /pass 1\b/);
  });

UnitTests.run();
