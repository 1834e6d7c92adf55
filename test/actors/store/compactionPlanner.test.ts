/** Which files a node rewrites, and when it samples them (R143, R149, R150). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Estimates } from '../../../actors/store/compaction/estimates.ts';
import { type Candidate, type PlanLimits, planRewrite } from '../../../actors/store/compaction/planner.ts';

const limits: PlanLimits = { fileOverheadBytes: 16, maxBytes: 16_000, maxMergedBytes: 8_000 };
const file = (bytes: number, liveBytes = bytes, rest: Partial<Candidate> = {}): Candidate => ({
  ...{ bytes, liveBytes, isReady: true, mayBegin: true, mayEnd: true },
  ...rest,
});
/** The position of the run's first file, and its number of files. */
function plan(files: readonly Candidate[], changed: Partial<PlanLimits> = {}): number[] | null {
  const run = planRewrite(files, { ...limits, ...changed });
  return run && [run.from, run.files];
}

const Planner = suite('the planner of compaction');

Planner('rewrites a file only if that frees as much as it writes, and more than a trifle', () => {
  assert.equal(plan([file(32_000, 16_000)]), [0, 1]);
  assert.is(plan([file(32_000, 16_001)], { maxBytes: 32_000 }), null);
  assert.is(plan([file(15, 0)]), null);
});

Planner('takes the emptiest file that is ready and fits on the disk', () => {
  const files = [file(32_000, 9_000), file(32_000, 0, { isReady: false }), file(32_000, 5_000), file(32_000)];
  assert.equal(plan(files), [2, 1]);
  assert.is(plan(files, { maxBytes: 4_999 }), null);
});

Planner('never separates the files that a truncation crosses', () => {
  const crossed = [file(32_000, 0, { mayEnd: false }), file(32_000, 12_000, { mayBegin: false })];
  assert.equal(plan([file(32_000), ...crossed], { maxMergedBytes: 0 }), [1, 2]);
  assert.is(plan(crossed.slice(0, 1)), null);
  assert.is(plan(crossed.slice(1)), null);
});

Planner('merges small neighbours on both sides, unless merging is off', () => {
  const files = [file(3_000), file(400), file(150), file(32_000, 100), file(10), file(32_000)];
  assert.equal(plan(files), [1, 4]);
  assert.equal(plan(files, { maxMergedBytes: 0 }), [3, 1]);
});

Planner('merges tiny files that hold no garbage', () => {
  assert.equal(plan([file(2), file(3), file(2), file(32_000)]), [0, 3]);
});

Planner('keeps few files and writes little, however many segments pass', () => {
  for (const liveBytes of [1, 30, 500]) {
    let files: Candidate[] = [];
    let writtenBytes = 0;
    for (let segment = 0; segment < 500; segment++) {
      files.push(file(32_000, liveBytes));
      for (let run = planRewrite(files, limits); run; run = planRewrite(files, limits)) {
        files = files.toSpliced(run.from, run.files, file(run.liveBytes));
        writtenBytes += run.liveBytes;
      }
    }
    const keptBytes = 500 * liveBytes;
    assert.ok(files.length <= 10 + keptBytes / 2_000, `${files.length} files`);
    assert.ok(writtenBytes <= 12 * keptBytes, `each byte was written ${writtenBytes / keptBytes} times`);
  }
});

Planner.run();

const Samples = suite('the estimates of compaction');
const one = { segment: 1, bytes: 32_000 };

Samples('call for no further sample until something has died', () => {
  const estimates = new Estimates();
  assert.is(estimates.nextUnsampled([one]), one);
  estimates.noteSample(one, 30_000, estimates.version, 0);
  assert.ok(estimates.isUpToDate([one]));
  assert.is(estimates.nextOutdated([one], 1e9), undefined);
  estimates.version = 'later';
  assert.is(estimates.nextOutdated([one], 1), undefined);
  assert.is(estimates.nextOutdated([one], 2_000), one);
});

Samples('let a file wait while it is being emptied, unless space is short', () => {
  const estimates = new Estimates();
  estimates.noteSample(one, 15_000, 'before', 0);
  assert.not(estimates.isReady(one, false));
  assert.ok(estimates.isReady(one, true));
  estimates.noteSample(one, 14_900, 'before', 2_000);
  assert.ok(estimates.isReady(one, false));
});

Samples('give up on a file that is misjudged again and again, until something dies', () => {
  const estimates = new Estimates();
  let attempts = 0;
  for (; !estimates.isUpToDate([one]) && attempts < 100; attempts++) {
    estimates.noteSample(one, 0, estimates.version, 0);
    estimates.noteMisjudged(one);
  }
  assert.is(attempts, 5);
  assert.not(estimates.isReady(one, true));
  estimates.version = 'later';
  assert.is(estimates.nextOutdated([one], 1e9), one);
});

Samples.run();
