import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { usedPercentOf } from '../../tools/bench/scenarios/shop/rateLimit.ts';

const RateLimit = suite('bench: the use of a rate limit');
const rate = { max: 2, perMs: 100 };

RateLimit('is the same for bursts and for an even pace', () => {
  assert.is(usedPercentOf([0, 0, 100, 100, 200, 200], rate), 100);
  assert.is(usedPercentOf([0, 50, 100, 150, 200], rate), 100);
  assert.is(usedPercentOf([0, 0, 125, 125], rate), 80);
});

RateLimit('is an error if any window has too many starts, even if the mean is below the limit', () => {
  assert.throws(() => usedPercentOf([0, 90, 110, 189, 900], rate), /3 handlers started within 99 ms/);
});

RateLimit.run();
