/** One job: why it has not run, its progress, how it has ended, and its tries. */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { outcomeStates, streamOf } from '../../actors/database/schema/jobNames.ts';
import { may } from '../access.ts';
import { Confirm } from '../confirm.tsx';
import { Action, actionCount, Outcome } from '../consumers/actions.tsx';
import { queueLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { log } from '../log.ts';
import { linkTo } from '../messages/address.ts';
import { bytesIn, oneLine } from '../messages/rowWindow.ts';
import { format } from '../preferences.ts';
import { usePaced } from '../usePaced.ts';
import { JobButtons, JobOperation } from './actions.tsx';
import { cut } from './jobs.ts';
import { viewOf } from './jobView.ts';
import { Block, failuresText, ReasonText, spanOf, Text, Value, words } from './parts.tsx';
import type { JobView } from './reads.ts';
import { timeoutMs } from './streams.ts';
import { TimeLine } from './timeLine.tsx';

const maxStreamBytes = 255;
const tones = { done: 'good', dead: 'bad', retrying: 'warn', running: '', waiting: '', delayed: '', cancelled: '' };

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
  const read = usePaced<JobView>((signal, before) => viewOf(props.queue, props.id, signal, before), 1_000);
  const view = read.value;
  return (
    <>
      <Progress {...read} />
      <Outcome />
      <JobOperation />
      {view?.job.state === 'unknown' && <p class="banner warn">{w.noSuchJob}</p>}
      {view && view.job.state !== 'unknown' && (
        <>
          <State {...props} view={view} />
          <TimeLine job={view.job} />
          <Facts {...props} view={view} />
        </>
      )}
    </>
  );
}

function State({ queue, id, view }: ViewProps) {
  const [w, f] = [words.value, format.value];
  const { job, reason, group, stream = '', isJoined } = view;
  const { letter, progress, failures = 0, error } = job;
  const state = job.state as keyof typeof tones;
  const ofStream = { group: queue, isQueue: !isJoined, targets: [{ stream }] };
  // Pausing a sequence or a schedule would also hold back its other jobs.
  const mayPause = reason && group?.position && !group.position.paused && !job.sequence && !job.schedule;
  const isDiscarded = !isJoined && state === 'dead' && !letter;
  const ofLetter = isJoined && letter && { group: queue, about: oneLine(cut(id, 255)), targets: [{ letter }] };
  return (
    <section class="panel job-state" aria-label={w.state}>
      <div class="panel-head">
        <h3 class={tones[state]}>{w[`is_${state}`]}</h3>
        {!isJoined && !isDiscarded && (
          <JobButtons queue={queue} filter={{ state, id }} only={['run', 'retry', 'discard']} />
        )}
        {isJoined && reason?.kind === 'backingOff' && <Action action="retry" {...ofStream} />}
        {reason && group?.position?.paused && <Action action="resume" {...ofStream} />}
        {mayPause && <Action action="pause" {...ofStream} />}
        {ofLetter && <Action action="replay" {...ofLetter} />}
        {ofLetter && <Action action="discard" {...ofLetter} />}
        <Cancel queue={queue} id={id} view={view} />
      </div>
      {state === 'delayed' && <p>{w.delayedUntil(f.moment(Date.parse(job.until ?? '')))}</p>}
      {state === 'cancelled' && <p>{w.wasCancelled}</p>}
      {isDiscarded && <p>{w.wasDiscarded}</p>}
      {reason && (
        <p>
          <ReasonText queue={queue} group={group} reason={reason} />
        </p>
      )}
      {reason?.kind === 'running' && <p class="note">{w.aboutLease(spanOf(reason.leaseMs))}</p>}
      {reason?.kind === 'turn' && group?.stalled && (
        <p class="bad">{w.noProgress(f.span(group.stalled.seconds * 1000))}</p>
      )}
      {state === 'running' && progress !== undefined && (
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
          <Block of={String(error ?? '')} />
        </>
      )}
      {state === 'done' && <h4>{job.result === undefined ? w.noResult : w.result}</h4>}
      {state === 'done' && job.result !== undefined && <Value of={job.result} />}
    </section>
  );
}

function Cancel({ queue, id, view }: ViewProps) {
  const w = words.value;
  const [isAsking, setAsking] = useState(false);
  const [problem, setProblem] = useState('');
  const isAllowed = may(`write=${streamOf(queue, id)}`);
  const cancel = async (): Promise<void> => {
    setProblem('');
    try {
      if (!(await log.queue(queue).job(id).cancel({ timeoutMs }))) setProblem(w.tooLate);
    } catch (error) {
      setProblem(`${w.notConfirmed} (${(error as Error).message})`);
    }
    actionCount.value++;
  };
  return (
    <>
      {!isFinished(view) && (
        <button
          type="button"
          class="small danger"
          disabled={!isAllowed}
          title={isAllowed ? undefined : w.needsRight(`write:jobs/${queue}/`)}
          onClick={() => setAsking(true)}
        >
          {w.cancelJob}
        </button>
      )}
      <span role="status" class={problem ? 'bad' : 'unseen'}>
        {problem}
      </span>
      {isAsking && (
        <Confirm
          ask={`${w.cancelJob}: ${oneLine(cut(id, 255))}`}
          will={[w.cancelWill]}
          onConfirm={cancel}
          onClose={() => setAsking(false)}
        />
      )}
    </>
  );
}

function Facts({ queue, id, view: { job, hasOnlyLetter } }: ViewProps) {
  const [w, f] = [words.value, format.value];
  const { value, headers, sequence, schedule, tenant, priority, added_at } = job;
  const record = streamOf(queue, id);
  const addedAt = Date.parse(added_at ?? '');
  const fact = (label: string, content: ComponentChildren) =>
    content && (
      <div>
        <dt>{label}</dt>
        <dd>{content}</dd>
      </div>
    );
  return (
    <section class="panel" aria-label={w.details}>
      <dl class="job-facts">
        {fact(w.added, addedAt > 0 && f.moment(addedAt))}
        {fact(w.tenant, tenant && <Text of={tenant} />)}
        {fact(w.priority, priority)}
        {fact(w.sequence, typeof sequence === 'string' && <Text of={sequence} />)}
        {fact(w.schedule, typeof schedule === 'string' && <Text of={schedule} />)}
        {fact(w.value, value !== undefined && <Value of={value} />)}
        {fact(w.headers, headers && <Value of={headers} />)}
      </dl>
      {!hasOnlyLetter && <a href={linkTo(record)}>{w.openRecord}</a>}
    </section>
  );
}
