/** One job: why it has not run, its progress and output, how it has ended, its steps, and its tries. */

import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import type { JobState } from '../../client/index.ts';
import { outcomeStates, streamOf } from '../../database/schema/jobNames.ts';
import type { Step } from '../../database/schema/stepEntries.ts';
import { may } from '../access.ts';
import { ActionButton, Outcome, runAction } from '../actions.tsx';
import { confirm } from '../confirm.tsx';
import { Action } from '../consumers/actions.tsx';
import { queueLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { Fact } from '../controls.tsx';
import { log } from '../log.ts';
import { LongText } from '../longText.tsx';
import { linkTo } from '../messages/address.ts';
import { bytesIn, oneLine } from '../messages/rowWindow.ts';
import { format } from '../preferences.ts';
import { usePaced } from '../usePaced.ts';
import { JobButtons } from './actions.tsx';
import { lacksStates } from './calls.ts';
import { cut } from './jobs.ts';
import { viewOf } from './jobView.ts';
import { JobOutput } from './output.tsx';
import { failuresText, JobLink, ReasonText, spanOf, stateTones, Text, Value, WithoutStates, words } from './parts.tsx';
import type { JobView } from './reads.ts';
import { StepReader } from './steps/reader.ts';
import { SendEvent } from './steps/sendEvent.tsx';
import { StepTimeLine } from './steps/timeLine.tsx';
import { describeWait, waitOf, waitsIn } from './steps/waits.ts';
import { timeoutMs } from './streams.ts';
import { TimeLine } from './timeLine.tsx';

const maxStreamBytes = 255;
const maxShownWaits = 5;

type Props = { readonly queue: string; readonly id: string };
type ViewProps = Props & { readonly view: JobView };

const isFinished = ({ job }: JobView): boolean => outcomeStates.some((state) => state === job.state);

export function Job({ queue, id }: Props) {
  const w = words.value;
  const record = streamOf(queue, id);
  return (
    <>
      <h3>
        <a href="#queues">{w.queues}</a> / <a href={queueLink(queue)}>{queue}</a> / <Text of={id} />
      </h3>
      {bytesIn(record) > maxStreamBytes ? (
        <p class="banner warn">{w.noSuchJob}</p>
      ) : may(`read=${record}`) ? (
        <LiveJob queue={queue} id={id} />
      ) : (
        <p class="banner warn">{w.needsRight(`read:jobs/${queue}/`)}</p>
      )}
    </>
  );
}

function LiveJob(props: Props) {
  const w = words.value;
  const read = usePaced((signal) => viewOf(props.queue, props.id, signal), 1_000);
  if (lacksStates(read.error))
    return (
      <>
        <WithoutStates queue={props.queue} error={read.error} />
        <a href={linkTo(streamOf(props.queue, props.id))}>{w.openRecord}</a>
      </>
    );
  const view = read.value;
  return (
    <>
      <Progress {...read} />
      <Outcome />
      {view?.job.state === 'unknown' && <p class="banner warn">{w.noSuchJob}</p>}
      {view && view.job.state !== 'unknown' && <KnownJob key={view.job.added_at} {...props} view={view} />}
    </>
  );
}

/** An id can be used again, so this starts anew when the time at which the job was added changes. */
function KnownJob(props: ViewProps) {
  const { queue, id, view } = props;
  const { job } = view;
  const stream = streamOf(queue, id, 'steps');
  const reader = useMemo(() => new StepReader(stream), [stream]);
  const isReadable = may(`read=${stream}`);
  const showsSteps = !!job.has_steps && isReadable;
  const read = usePaced(async (signal) => (showsSteps ? reader.read(signal) : undefined), 1_000, [
    showsSteps,
    job.state,
  ]);
  const { steps = [], keptEvents = [] } = read.value ?? {};
  const hasEnded = job.state === 'done' || job.state === 'cancelled';
  return (
    <>
      <State {...props} steps={read.value?.steps} />
      {!job.cleaned_up && may(`read=${streamOf(queue, id, 'output')}`) && <JobOutput queue={queue} id={id} />}
      {job.has_steps && !isReadable && (
        <p class="banner warn">{words.value.stepsNeedRight(oneLine(`read=${stream}`))}</p>
      )}
      {showsSteps && <Progress {...read} />}
      {read.value && <StepTimeLine job={job} steps={steps} />}
      {job.has_steps && <SendEvent queue={queue} id={id} steps={steps} keptEvents={keptEvents} hasEnded={hasEnded} />}
      <TimeLine job={job} />
      <Facts {...props} />
    </>
  );
}

type StateProps = ViewProps & { readonly steps: readonly Step[] | undefined };

function Waits({ view, steps }: Pick<StateProps, 'view' | 'steps'>) {
  const w = words.value;
  const waits = steps?.filter(({ state }) => state === 'waiting').map(waitOf) ?? waitsIn(view.job);
  return (
    <>
      <p>{w.aboutParking}</p>
      <ul>
        {waits.slice(0, maxShownWaits).map((wait) => (
          <li key={wait.name}>
            <b>
              <Text of={wait.name} />
            </b>
            : <Text of={describeWait(wait)} />
          </li>
        ))}
      </ul>
      {steps && waits.length > maxShownWaits && <p>{w.moreWaits(format.value.count(waits.length - maxShownWaits))}</p>}
    </>
  );
}

function State({ queue, id, view, steps }: StateProps) {
  const [w, f] = [words.value, format.value];
  const { job, reason, group, stream = '' } = view;
  const { letter, progress, failures = 0, error, parent } = job;
  const state = job.state as JobState;
  const ofStream = { group: queue, isQueue: true, targets: [{ stream }] };
  // Pausing a sequence or a schedule would also hold back its other jobs.
  const mayPause = reason && group?.position && !group.position.paused && !job.sequence && !job.schedule;
  const isDiscarded = state === 'dead' && !letter;
  const hasFailedChild = steps?.some((step) => step.call && step.state === 'failed' && !step.isFinal);
  return (
    <section class="panel job-state" aria-label={w.state}>
      <div class="panel-head">
        <h3 class={stateTones[state]}>{w[`is_${state}`]}</h3>
        {!isDiscarded && <JobButtons queue={queue} filter={{ state, id }} only={['run', 'retry', 'discard']} />}
        {reason && group?.position?.paused && <Action action="resume" {...ofStream} />}
        {mayPause && <Action action="pause" {...ofStream} />}
        {!isFinished(view) && <Cancel queue={queue} id={id} view={view} />}
      </div>
      {parent && (
        <p>
          {w.childOf} <a href={queueLink(parent.queue)}>{parent.queue}</a> / <JobLink {...parent} />
        </p>
      )}
      {state === 'parked' && <Waits view={view} steps={steps} />}
      {state === 'delayed' && <p>{w.delayedUntil(f.moment(Date.parse(job.until ?? '')))}</p>}
      {state === 'cancelled' && <p>{w.wasCancelled}</p>}
      {isDiscarded && <p>{w.wasDiscarded}</p>}
      {state === 'dead' && !isDiscarded && hasFailedChild && <p>{w.retryChildrenFirst}</p>}
      {reason && (
        <p>
          <ReasonText queue={queue} group={group} reason={reason} />
        </p>
      )}
      {reason?.kind === 'running' && <p class="note">{w.aboutLease(spanOf(reason.leaseMs))}</p>}
      {reason?.kind === 'turn' && group?.stalled && (
        <p class="bad">{w.noProgress(f.span(group.stalled.seconds * 1000))}</p>
      )}
      {(state === 'running' || state === 'parked') && progress !== undefined && (
        <>
          <h4>{w.progress}</h4>
          <Value of={progress} />
        </>
      )}
      {(failures > 0 || error) && (
        <>
          <h4>
            {failures > 0 && `${failuresText(job)}. `}
            {w.lastError}
          </h4>
          <LongText of={String(error ?? '')} />
        </>
      )}
      {state === 'done' && <h4>{job.result === undefined ? w.noResult : w.result}</h4>}
      {state === 'done' && job.result !== undefined && <Value of={job.result} />}
      {job.unread_events && <h4 class="warn">{w.unreadEvents}</h4>}
      {job.unread_events && <Value of={job.unread_events} />}
    </section>
  );
}

function Cancel({ queue, id, view }: ViewProps) {
  const w = words.value;
  const cancel = async (): Promise<void> => {
    const effects = [w.cancelWill, ...(view.job.has_steps ? [w.cancelsChildren] : [])];
    if (!(await confirm(`${w.cancelJob}: ${oneLine(cut(id, 255))}`, effects))) return;
    const job = log.queue(queue).job(id);
    await runAction(async () => ((await job.cancel({ timeoutMs })) ? null : { tone: 'bad', text: w.tooLate }));
  };
  const missing = may(`write=${streamOf(queue, id)}`) ? undefined : (`write:jobs/${queue}/` as const);
  return (
    <ActionButton missing={missing} isDangerous onAct={cancel}>
      {w.cancelJob}
    </ActionButton>
  );
}

function Facts({ queue, id, view: { job } }: ViewProps) {
  const [w, f] = [words.value, format.value];
  const { value, headers, sequence, schedule, tenant, priority, cost, added_at } = job;
  const record = streamOf(queue, id);
  const addedAt = Date.parse(added_at ?? '');
  const fact = (label: string, content: ComponentChildren) => content && <Fact label={label}>{content}</Fact>;
  return (
    <section class="panel" aria-label={w.details}>
      <dl class="job-facts">
        {fact(w.added, addedAt > 0 && f.moment(addedAt))}
        {fact(w.tenant, tenant && <Text of={tenant} />)}
        {fact(w.priority, priority)}
        {fact(w.cost, cost)}
        {fact(w.sequence, typeof sequence === 'string' && <Text of={sequence} />)}
        {fact(w.schedule, typeof schedule === 'string' && <Text of={schedule} />)}
        {fact(w.value, value !== undefined && <Value of={value} />)}
        {fact(w.headers, headers && <Value of={headers} />)}
      </dl>
      {!job.cleaned_up && <a href={linkTo(record)}>{w.openRecord}</a>}
    </section>
  );
}
