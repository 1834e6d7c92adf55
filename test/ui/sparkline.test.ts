/** The sparklines next to metrics. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sparkline } from '../../ui/overview/sparkline.ts';

const Sparks = suite('sparklines');
Sparks('end at the right edge, scale to the maximum, and are omitted without data', () => {
  assert.equal(sparkline([0, null, 0], 60, 16), []);
  assert.equal(sparkline([], 60, 16), []);
  assert.is(sparkline([1, 2, null, null, 3], 60, 16).length, 2, 'no line leads across what nobody knows');
  const [line = ''] = sparkline([0, 5, 10], 59, 16);
  const points = line.split(' ').map((point) => point.split(',').map(Number));
  assert.equal(points, [[57, 15], [58, 8], [59, 1]]); // biome-ignore format: one line
});
Sparks.run();
