/** A job's steps on a timeline. Each row opens to show the step's times, its whole result or error, and its children. */

import { useState } from 'preact/hooks';
import { SearchBox } from '../../controls.tsx';
import { LongText } from '../../longText.tsx';
import { format } from '../../preferences.ts';
import { Count } from '../../table.tsx';
import { useRemembered } from '../../useRemembered.ts';
import type { ShownJob } from '../jobs.ts';
import { lengthOf, ShortValue, Text, Value, words } from '../parts.tsx';
import { titleOf } from '../tries.ts';
import { ChildCounts, Children } from './children.tsx';
import { usePaged } from './paging.tsx';
import type { ShownStep as Step } from './reader.ts';
import { type Extent, timeScaleOf } from './timeScale.ts';
import { describeWait, waitOf } from './waits.ts';

const pageSize = 25;
const signs = { done: '✓', failed: '✕', waiting: '◌', retrying: '↻', abandoned: '–' };
const tones = { done: 'good', failed: 'bad', waiting: 'open', retrying: 'bad', abandoned: 'faint' };
/** A wait is *abandoned* if its job has ended first. A dead job can go on, so its waits are not. */
type ShownState = keyof typeof signs;

function stateOf({ state, tries, until }: Step, hasEnded: boolean): ShownState {
  if (hasEnded) return state === 'waiting' ? 'abandoned' : state;
  return tries && until !== undefined ? 'retrying' : state;
}

export function StepTimeLine({ job, steps }: { readonly job: ShownJob; readonly steps: readonly Step[] }) {
  const w = words.value;
  const [text, setText] = useState('');
  const [state, setState] = useState('');
  const hasEnded = job.state === 'done' || job.state === 'cancelled';
  const matching = steps.filter((step) => step.name.includes(text) && (state === '' || step.state === state));
  const { shown, pager } = usePaged('steps', matching, pageSize, 'end', `${state} ${text}`);
  return (
    <section class="panel job-steps" aria-label={w.steps}>
      <div class="panel-head">
        <h3>
          {w.steps} <Count shown={matching.length} of={steps.length} />
        </h3>
        {steps.length > pageSize && (
          <>
            <SearchBox label={w.stepName} onSearch={setText} />
            <select aria-label={w.stepState} onChange={({ currentTarget }) => setState(currentTarget.value)}>
              <option value="">{w.allSteps}</option>
              <option value="waiting">{hasEnded ? w.step_abandoned : w.step_waiting}</option>
              <option value="failed">{w.step_failed}</option>
            </select>
          </>
        )}
      </div>
      {shown.length === 0 && <p class="faint">{steps.length === 0 ? w.noSteps : w.noStepMatches}</p>}
      {shown.length > 0 && <Rows steps={shown} hasEnded={hasEnded} />}
      {pager}
      {!hasEnded && job.state !== 'delayed' && job.state !== 'parked' && <p class="note">{w.aboutUnstored}</p>}
    </section>
  );
}

function Rows({ steps, hasEnded }: { readonly steps: readonly Step[]; readonly hasEnded: boolean }) {
  const w = words.value;
  const { moment } = format.value;
  const { from, to, bars, shortened } = timeScaleOf(steps, hasEnded ? 0 : Date.now());
  return (
    <>
      <p class="note time-axis">
        <span>{moment(from)}</span> <span>{lengthOf(to - from)}</span> <span>{moment(to)}</span>
      </p>
      <ol>
        {steps.map((step, i) => (
          <Row
            key={step.name}
            step={step}
            state={stateOf(step, hasEnded)}
            endsAt={step.endedAt ?? to}
            bar={bars[i] as Extent}
            shortened={shortened}
          />
        ))}
      </ol>
      {shortened.length > 0 && <p class="note">{w.aboutShortened}</p>}
    </>
  );
}

interface StepProps {
  readonly step: Step;
  readonly state: ShownState;
}
interface RowProps extends StepProps {
  readonly endsAt: number;
  readonly bar: Extent;
  readonly shortened: readonly Extent[];
}

const inPercent = ({ x, width }: Extent) => ({ x: `${x}%`, width: `${width}%` });

function Row({ step, state, endsAt, bar, shortened }: RowProps) {
  // A closed row does not format its result, which can have a megabyte.
  const [isOpen, setOpen] = useRemembered(`step ${step.name}`, false);
  return (
    <li>
      <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <span class="step-name">
            <span class={tones[state]} role="img" aria-label={words.value[`step_${state}`]}>
              {signs[state]}
            </span>{' '}
            <b>
              <Text of={step.name} />
            </b>{' '}
            <code class="faint">{step.kind}</code>
          </span>
          <svg aria-hidden="true">
            {shortened.map((extent) => (
              <rect key={extent.x} class="shortened" {...inPercent(extent)} height="100%" />
            ))}
            <rect
              class={`${tones[state]} ${step.kind === 'step' ? '' : 'wait'}`}
              {...inPercent(bar)}
              y={9}
              height={14}
              rx={2}
            />
          </svg>
          <span class="step-length">{state !== 'abandoned' && lengthOf(Math.max(0, endsAt - step.beganAt))}</span>
          <small class="step-outcome">
            <Outcome step={step} state={state} />
          </small>
        </summary>
        {isOpen && <Details step={step} />}
      </details>
    </li>
  );
}

function Outcome({ step, state }: StepProps) {
  const w = words.value;
  const { kind, call, error, result, tries, until = 0 } = step;
  if (state === 'abandoned') return <>{w.wasAbandoned}</>;
  if (kind === 'callAll' && call?.children.length) return <ChildCounts call={call} />;
  if (state === 'waiting') return <Text of={describeWait(waitOf(step))} />;
  if (error)
    return (
      <span class="bad">
        {tries && `${w.failedTriesOfStep(tries)} `}
        {state === 'retrying' && `${w.nextStepTry(format.value.moment(until))} `}
        <Text of={titleOf(error.name, error.message)} />
      </span>
    );
  if (result !== undefined) return <ShortValue of={result} />;
  return <>{kind === 'waitFor' && w.timedOut}</>;
}

function Details({ step: { beganAt, endedAt, call, error, result, isFinal } }: Pick<StepProps, 'step'>) {
  const w = words.value;
  const { moment } = format.value;
  return (
    <div class="step-details">
      <p class="note">
        {w.started}: {moment(beganAt)}. {endedAt !== undefined && `${w.ended}: ${moment(endedAt)}.`}
      </p>
      {error && <LongText of={titleOf(error.name, error.message)} />}
      {result !== undefined && !call && <Value of={result} />}
      {call && call.children.length > 0 && <Children call={call} isFinal={isFinal} />}
    </div>
  );
}
