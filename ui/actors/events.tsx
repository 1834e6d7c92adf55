/** The events of one actor on one node, newest first. The list can be paused, and limited to state changes. */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { ActorView, ChartView } from '../../actors/observation.ts';
import { format, wordsOf } from '../preferences.ts';
import { type Change, takenBy } from './drawing.ts';
import { scrollable } from './lists.tsx';
import { noSequence, type Step, withSnapshot } from './sequence.ts';
import { actorWords } from './words.ts';

const leafOf = (id: string): string => id.slice(id.lastIndexOf('.') + 1);

/** The reason for a change: the delivered event, then any event that the machine raised itself, and the guards. */
function Reason({ change, chart }: { readonly change: Change; readonly chart: ChartView }) {
  const w = wordsOf(actorWords);
  const way = takenBy(change, chart);
  const own = way.map(({ event }) => event).find((event) => event !== change.event && event !== 'always');
  const guards = way.flatMap(({ guard }) => guard ?? []);
  return (
    <>
      <code>{change.event}</code>
      {own !== undefined && (
        <>
          {' ⇒ '}
          <code>{own}</code>
        </>
      )}
      {guards.length > 0 && (
        <>
          {` ${w.because} `}
          <code>{guards.join(', ')}</code>
        </>
      )}
    </>
  );
}

function Row({ step, chart }: { readonly step: Step; readonly chart: ChartView | null }) {
  const { number, wallMs, event, sender, change } = step;
  return (
    <li class={change && 'change'}>
      <span class="faint">{number}</span>
      <time class="faint">{format.value.clockMs(wallMs)}</time>
      <span>
        {change && <strong>{`${leafOf(change.from)} → ${leafOf(change.to)}`}</strong>}
        {change && chart ? <Reason change={change} chart={chart} /> : <code>{event}</code>}
        {sender && <span class="faint"> {`${wordsOf(actorWords).sender} ${sender}`}</span>}
      </span>
    </li>
  );
}

export function Events({ actor, chart }: { readonly actor: ActorView | undefined; readonly chart: ChartView | null }) {
  const w = wordsOf(actorWords);
  const sequence = useRef(noSequence);
  const paused = useSignal<readonly Step[] | null>(null);
  const onlyChanges = useSignal(false);
  if (actor) sequence.current = withSnapshot(sequence.current, actor);
  const steps = (paused.value ?? sequence.current.steps).filter(({ change }) => change || !onlyChanges.value);
  const pause = (): void => {
    paused.value = paused.value ? null : sequence.current.steps;
  };
  const filter = (): void => {
    onlyChanges.value = !onlyChanges.value;
  };
  return (
    <>
      <div class="panel-head">
        <h4 id="events-title">{paused.value ? w.eventsPaused : w.lastEvents}</h4>
        {chart && (
          <button type="button" class="small" aria-pressed={onlyChanges.value} onClick={filter}>
            {w.onlyChanges}
          </button>
        )}
        <button type="button" class="small" onClick={pause}>
          {paused.value ? w.resume : w.pause}
        </button>
      </div>
      <div class="steps" {...scrollable('events-title')}>
        {steps.length === 0 && <p class="faint">{w.nothing}</p>}
        <ol>
          {steps.toReversed().map((step) => (
            <Row key={step.key} step={step} chart={chart} />
          ))}
        </ol>
      </div>
      <small class="faint">{w.gaps}</small>
    </>
  );
}
