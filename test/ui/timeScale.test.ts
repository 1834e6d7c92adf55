/** Where the timeline of a job draws its steps. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Extent, timeScaleOf } from '../../ui/queues/steps/timeScale.ts';

const Scale = suite('the time scale of steps');
const weekMs = 604_800_000;
const rounded = (extents: readonly Extent[]): number[][] =>
  extents.map(({ x, width }) => [Math.round(x), Math.round(width)]);

Scale('shortens a long wait, and keeps the proportions of the functions around it', () => {
  const { bars, shortened, from, to } = timeScaleOf(
    [
      { kind: 'step', beganAt: 0, endedAt: 300 },
      { kind: 'sleep', beganAt: 300, endedAt: weekMs },
      { kind: 'step', beganAt: weekMs, endedAt: weekMs + 100 },
    ],
    2 * weekMs,
  );
  assert.equal(rounded(bars), [
    [0, 30],
    [30, 60],
    [89, 10],
  ]);
  assert.equal([shortened, from, to], [[bars[1]], 0, weekMs + 100]);
});

Scale('draws an open wait up to now, and visibly even if this clock is behind', () => {
  const steps = [{ kind: 'waitFor', beganAt: 1_000 }] as const;
  assert.equal(rounded(timeScaleOf(steps, 1_050).bars), [[0, 99]]);
  assert.equal(rounded(timeScaleOf(steps, 900).bars), [[0, 1]]);
});

Scale.run();
