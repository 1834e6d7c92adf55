/** Tests how the figures of the bad days are computed from the workers' runs. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type JobRun,
  longestInterruptionMs,
  rateIn,
  triesLost,
  unfinished,
} from '../../../tools/bench/scenarios/badDays/runs.ts';

function done(job: number, startedAt: number, endedAt: number, failures = 0): JobRun {
  return { job, startedAt, endedAt, failures, isDone: true };
}
function interrupted(job: number, startedAt: number, endedAt: number, failures = 0): JobRun {
  return { job, startedAt, endedAt, failures, isDone: false };
}
const running = (job: number, startedAt: number): JobRun => ({ job, startedAt, failures: 0, isDone: false });

const Runs = suite('bench: the runs of a bad day');

Runs('give the same rate wherever the window cuts their waves', () => {
  const waves = [0, 1000, 2000, 3000].flatMap((at, i) => [done(2 * i, at, at + 1000), done(2 * i + 1, at, at + 1000)]);
  for (const from of [0, 250, 750, 1000]) assert.is(rateIn(waves, from, 2500), 2);
});

Runs('add to the rate only if they are done and touch the window', () => {
  const runs = [done(0, 0, 900), interrupted(1, 1000, 1500), running(2, 1000), done(3, 2000, 3000)];
  assert.is(rateIn(runs, 1000, 1000), 0);
});

Runs('leave a job unfinished until its last run is done or it is dead', () => {
  const runs = [interrupted(0, 0, 5), done(1, 0, 5), interrupted(2, 0, 5), done(0, 10, 20), running(1, 10)];
  assert.equal(unfinished(runs, [0, 1, 2, 3], [2]), [1, 3]);
});

Runs('give the longest wait from an interruption to the next run of the same job', () => {
  const runs = [
    interrupted(0, 0, 100),
    interrupted(1, 0, 100),
    interrupted(0, 110, 500),
    done(1, 170, 200),
    done(0, 530, 600),
  ];
  assert.is(longestInterruptionMs(runs, [], 9000), 70);
});

Runs('count the wait of a job that never ran again until the end, unless it is dead', () => {
  const runs = [interrupted(0, 0, 100), running(1, 0)];
  assert.is(longestInterruptionMs(runs, [], 9000), 8900);
  assert.is(longestInterruptionMs(runs, [0], 9000), 0);
});

Runs('count each lost try once, and all the tries of a dead job', () => {
  const runs = [
    interrupted(0, 0, 1),
    interrupted(1, 0, 1, 9),
    interrupted(0, 2, 3, 1),
    done(0, 4, 5, 2),
    done(2, 4, 5),
  ];
  assert.is(triesLost(runs, [1], 10), 12);
});

Runs.run();
