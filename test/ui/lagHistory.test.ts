/** The lag history of the Consumers page. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { GroupSummary } from '../../client/types.ts';
import { lastMinuteOf, type Sample, withSample } from '../../ui/consumers/history.ts';

const History = suite('lag history');

/** Samples at these seconds, in which the lag of the group `g` is that number too. */
const samplesAt = (...seconds: number[]): Sample[] =>
  seconds.reduce<Sample[]>((all, lag) => withSample(all, [{ group: 'g', lag } as GroupSummary], lag * 1000), []);
const lagsIn = (samples: readonly (Sample | undefined)[]) => samples.map((sample) => sample?.lags.get('g') ?? null);

History('has a gap for the time away, but not for a slow answer', () => {
  assert.equal(lagsIn(lastMinuteOf(samplesAt(1, 3, 9, 10))).slice(-11), [null, 1, 1, 3, 3, 3, 3, null, null, 9, 10]);
});

History('keeps ten minutes, and stays in order if the clock is set back', () => {
  assert.equal(lagsIn(samplesAt(1, 2, 601)), [2, 601]);
  assert.equal(lagsIn(samplesAt(1, 5, 9, 4)), [1, 4]);
});

History.run();
