/**
 * One instance: its statechart, what it waits for, its history and its context.
 *
 * The path is inferred from the instance's last 300 messages, and child machines are not drawn. The chart is that of the worker that
 * started last with this version. A machine with more than 300 states or 1,000 transitions gets none.
 */

import { useMemo, useState } from 'preact/hooks';
import { cancelType, isUnstored, retryType, startType, structureStreamOf } from '../../client/workflows/inspection.ts';
import { may } from '../access.ts';
import { actionCount } from '../actions.tsx';
import { workflowLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { LongText } from '../longText.tsx';
import { linkTo } from '../messages/address.ts';
import { format } from '../preferences.ts';
import { usePolled } from '../usePolled.ts';
import { Buttons, Helpers, Status, slowMs, words } from './parts.tsx';
import { Pending, pendingMsOf } from './pending.tsx';
import { type Detail, readDetail } from './reading.ts';
import { Statechart } from './statechart.tsx';
import { type Step, standingOf, stateText, textOf } from './steps.ts';
import { valueText } from './valueText.ts';

const maxValueLength = 20_000;

interface Place {
  readonly name: string;
  readonly id: string;
}

export function InstancePage({ name, id }: Place) {
  const w = words.value;
  const grant = `read:${name}/${id}` as const;
  const read = usePolled<Detail | null>(
    async (signal, before) => (may(grant) ? readDetail(name, id, signal, before) : null),
    {
      pauseMs: () => 1000,
      inputs: [actionCount.value],
    },
  );
  const detail = read.value;
  const instance = detail?.instance;
  const standing = instance && standingOf(instance);
  const slowTasks = detail?.tasks.filter((task) => pendingMsOf(task, detail) > slowMs).map(({ key }) => key) ?? [];
  return (
    <>
      <div class="panel-head heading">
        <h3 class="title">
          <a href="#workflows">{w.workflows}</a> / <a href={workflowLink(name)}>{name}</a> / <bdi>{textOf(id)}</bdi>
        </h3>
        {detail && <Status {...detail} isSlow={slowTasks.length > 0} />}
        {instance && (
          <span class="faint">
            {w.version} <bdi>{textOf(instance.version)}</bdi>
          </span>
        )}
        {detail && standing !== 'done' && standing !== 'cancelled' && (
          <Buttons name={name} id={id} hasFailed={standing === 'failed'} />
        )}
      </div>
      <Progress {...read} />
      {detail === null && <p class="banner warn">{may(grant) ? w.noSuchInstance : w.needsRead(`read:${name}/`)}</p>}
      {detail && <Problems {...detail} />}
      {detail && <Stage name={name} id={id} detail={detail} slowTasks={slowTasks} />}
    </>
  );
}

function Problems({ instance, hasUnrecorded, position, problem }: Detail) {
  const w = words.value;
  const complaint = (position?.failures ? position.error : undefined) ?? problem;
  return (
    <>
      {instance?.failure && (
        <p class="banner bad">
          {w.reason}: <bdi>{textOf(instance.failure.reason)}</bdi>
        </p>
      )}
      {instance && hasUnrecorded && <p class="banner warn">{w.hasUnrecorded}</p>}
      {complaint && (
        <p class="banner warn">
          {w.workerSays} <bdi>{textOf(complaint)}</bdi>
        </p>
      )}
    </>
  );
}

function Stage({
  name,
  id,
  detail,
  slowTasks,
}: Place & { readonly detail: Detail; readonly slowTasks: readonly string[] }) {
  const w = words.value;
  const [chosenOffset, choose] = useState<string | null>(null);
  const index = detail.steps.findIndex(({ offset }) => offset === chosenOffset);
  const chosen = detail.steps[index];
  const steps = useMemo(() => (index < 0 ? detail.steps : detail.steps.slice(0, index + 1)), [detail.steps, index]);
  const instance = chosen?.instance ?? detail.instance;
  const root = instance?.actors[0];
  const version = typeof instance?.version === 'string' ? instance.version : '';
  const stream = `${name}/${id}`;
  const helpers = [
    stream,
    `tasks/${stream}/*`,
    `snapshots/${stream}`,
    ...(instance ? [structureStreamOf(name, version)] : []),
  ];
  return (
    <>
      <div class="stage">
        <div class="panel statechart">
          <div class="panel-head">
            <h3>
              {w.state}: <code>{stateText(chosen ? chosen.state : detail.state) || '–'}</code>
            </h3>
            {chosen && (
              <span>
                {chosen.atMs && w.showingStep(format.value.moment(chosen.atMs))}{' '}
                <button type="button" class="small" onClick={() => choose(null)}>
                  {w.backToNow}
                </button>
              </span>
            )}
          </div>
          {instance && (
            <Statechart
              name={name}
              version={version}
              instance={instance}
              steps={steps}
              isPast={!!chosen}
              slowTasks={chosen ? [] : slowTasks}
            />
          )}
        </div>
        {detail.instance && <Pending instance={detail.instance} detail={detail} />}
        {detail.steps.length > 0 && <Steps stream={stream} steps={detail.steps} chosen={chosen} choose={choose} />}
        {root && (
          <div class="panel values">
            <Value title={w.context} value={root.context} />
            {root.output !== undefined && <Value title={w.output} value={root.output} />}
          </div>
        )}
      </div>
      <Helpers name={name} streams={helpers} />
    </>
  );
}

interface StepsProps {
  readonly stream: string;
  readonly steps: readonly Step[];
  readonly chosen: Step | undefined;
  readonly choose: (offset: string | null) => void;
}

/** The newest step comes first. */
function Steps({ stream, steps, chosen, choose }: StepsProps) {
  const w = words.value;
  const ownLabels = new Map([
    [startType, w.started],
    [retryType, w.wasRetried],
    [cancelType, w.wasCancelled],
  ]);
  return (
    <section class="panel step-list" aria-label={w.history}>
      <h3>{w.history}</h3>
      <ol>
        {steps.toReversed().map((step) => (
          <li key={step.offset}>
            <button
              type="button"
              aria-pressed={step === chosen}
              onClick={() => choose(step === chosen ? null : step.offset)}
            >
              <span class="faint">{step.atMs && format.value.moment(step.atMs)}</span>
              <span>
                <bdi>{ownLabels.get(step.label) ?? step.label}</bdi> → <code>{stateText(step.state)}</code>
                {step.error !== undefined && (
                  <small class="bad">
                    {step.times > 1 && `${step.times}× `}
                    <bdi>{step.error}</bdi>
                  </small>
                )}
              </span>
            </button>
          </li>
        ))}
      </ol>
      {!steps[0]?.isStart && <a href={linkTo(stream)}>{w.earlierSteps}</a>}
    </section>
  );
}

function Value({ title, value }: { readonly title: string; readonly value: unknown }) {
  const { partNotStored } = words.value;
  const text = useMemo(() => valueText(value, partNotStored), [value, partNotStored]);
  return (
    <>
      <h3>{title}</h3>
      {isUnstored(value) ? <p class="faint">{words.value.notStored}</p> : <LongText of={text} cutAt={maxValueLength} />}
    </>
  );
}
