/** What a queue has done lately: a chart of its outcomes, its waiting and running times, and its failures. */

import { useState } from 'preact/hooks';
import type { JobCounts } from '../../client/index.ts';
import { Progress } from '../consumers/parts.tsx';
import { Fact, Select } from '../controls.tsx';
import { format } from '../preferences.ts';
import { usePaced } from '../usePaced.ts';
import { activityOf, type Durations, type QueueActivity } from './calls.ts';
import { firstFailingStep } from './failures.ts';
import { Failures } from './failureTable.tsx';
import { lengthOf, words } from './parts.tsx';

const ranges = ['hour', 'day'] as const;
type Range = (typeof ranges)[number];

/** Failures with less time than this between them belong to the same run. */
const maxGapMs = 300_000;
/** A single failure must be visible beside thousands of successes. The unit is a percent of the chart's height. */
const minBarHeight = 4;

export function Activity({ queue, counts }: { readonly queue: string; readonly counts: JobCounts }) {
  const w = words.value;
  const [range, setRange] = useState<Range>('hour');
  const nameOf = (each: Range): string => w[`last_${each}`];
  const read = usePaced((signal) => activityOf(queue, range, signal), 3_000, [range]);
  return (
    <div class="job-activity">
      <section class="panel" aria-label={w.activity}>
        <div class="panel-head">
          <h3>{w.activity}</h3>
          <Select label={w.range} hidesLabel value={range} choices={ranges} textOf={nameOf} onChoose={setRange} />
        </div>
        <Progress {...read} />
        {read.value && <Figures activity={read.value} />}
      </section>
      {read.value && <Failures queue={queue} counts={counts} recent={read.value.failures} />}
    </div>
  );
}

type Props = { readonly activity: QueueActivity };

const totalOf = (counts: readonly number[]): string => format.value.count(counts.reduce((sum, each) => sum + each, 0));
const startOf = ({ from, step_ms }: QueueActivity, step: number): number => Date.parse(from) + step * step_ms;

function Figures({ activity }: Props) {
  const w = words.value;
  const { done, failed, dead, waiting, running, from, known_since } = activity;
  return (
    <>
      <p class="outcome-legend">
        <span class="done">{w.doneJobs(totalOf(done))}</span>{' '}
        <span class="failed">{w.failedTries(totalOf(failed))}</span> <span>{w.deadJobs(totalOf(dead))}</span>
      </p>
      <Chart activity={activity} />
      <FailingSince activity={activity} />
      <dl class="job-times">
        <Times label={w.waitingTime} times={waiting} />
        <Times label={w.runningTime} times={running} />
      </dl>
      <p class="note">
        {w.aboutTimes} {known_since > from && w.knownSince(format.value.moment(Date.parse(known_since)))}
      </p>
    </>
  );
}

function FailingSince({ activity }: Props) {
  const w = words.value;
  const first = firstFailingStep(activity.failed, Math.floor(maxGapMs / activity.step_ms));
  if (first === undefined) return null;
  const knownSince = Date.parse(activity.known_since);
  const beganAt = Math.max(startOf(activity, first), knownSince);
  const say = beganAt - knownSince < maxGapMs ? w.failingSinceOrEarlier : w.failingSince;
  return <p>{say(format.value.moment(beganAt))}</p>;
}

function Chart({ activity }: Props) {
  const w = words.value;
  const { count, moment, span } = format.value;
  const steps = activity.done.map((done, i) => ({ done, failed: activity.failed[i] ?? 0, at: startOf(activity, i) }));
  const highest = Math.max(...steps.map(({ done, failed }) => done + failed));
  const heightOf = (jobs: number): number => jobs && Math.max(minBarHeight, ((100 - minBarHeight) * jobs) / highest);
  const unknownSteps = Math.floor((Date.parse(activity.known_since) - startOf(activity, 0)) / activity.step_ms);
  return (
    <>
      <svg
        class="outcome-chart"
        viewBox={`0 0 ${steps.length} 100`}
        preserveAspectRatio="none"
        role="img"
        aria-label={w.chart}
      >
        <rect class="unknown" width={unknownSteps} height={100} />
        {steps.map(({ done, failed, at }, i) => (
          <g key={at}>
            <title>{[moment(at), w.doneJobs(count(done)), w.failedTries(count(failed))].join('\n')}</title>
            <rect class="done" x={i} y={100 - heightOf(failed) - heightOf(done)} width={0.85} height={heightOf(done)} />
            <rect class="failed" x={i} y={100 - heightOf(failed)} width={0.85} height={heightOf(failed)} />
          </g>
        ))}
      </svg>
      <p class="note time-axis">
        <span>{moment(startOf(activity, 0))}</span>
        <span>{w.highestBar(count(highest), span(activity.step_ms))}</span>
        <span>{w.now}</span>
      </p>
    </>
  );
}

function Times({ label, times }: { readonly label: string; readonly times: Durations | undefined }) {
  const w = words.value;
  return (
    <Fact label={label}>
      {times ? <b>{lengthOf(times.mean_ms)}</b> : '–'}
      {times && <small class="faint">{w.longestOf(lengthOf(times.max_ms), format.value.count(times.jobs))}</small>}
    </Fact>
  );
}
