/** The children of one step, with their values and outcomes. Those that need attention come first, and dead ones can be retried. */
import { jsonText } from '../../../client/stored.ts';
import { streamOf } from '../../../database/schema/jobNames.ts';
import { type Call, type Child, outcomeOfChild, type StepOutcome } from '../../../database/schema/stepEntries.ts';
import { may } from '../../access.ts';
import { call as ask } from '../../api.ts';
import { LongText } from '../../longText.tsx';
import { format } from '../../preferences.ts';
import { usePaced } from '../../usePaced.ts';
import { JobButtons } from '../actions.tsx';
import type { ListedJob } from '../calls.ts';
import { JobLink, ShortValue, stateTones, Text, words } from '../parts.tsx';
import { usePaged } from './paging.tsx';

const pageSize = 10;
/** One call takes no more ids. */
const maxRetried = 1_000;
const pollMs = 2_000;
const maxResultLength = 200;
const childStates = ['failed', 'unfinished', 'done'] as const;
type ChildState = (typeof childStates)[number];
const tones = { failed: 'bad', unfinished: 'faint', done: 'good' };

function stateOf(child: Child): ChildState {
  const outcome = outcomeOfChild(child);
  return !outcome ? 'unfinished' : outcome.error ? 'failed' : 'done';
}

const childrenIn = ({ children }: Call, state: ChildState): Child[] =>
  children.filter((child) => stateOf(child) === state);

export function ChildCounts({ call }: { readonly call: Call }) {
  const w = words.value;
  return (
    <>
      {childStates.map((state) => {
        const count = state === 'unfinished' ? call.missing : childrenIn(call, state).length;
        return (
          count > 0 && (
            <span key={state} class={state === 'failed' ? 'bad' : ''}>
              {w[`children_${state}`]}: {format.value.count(count)}.{' '}
            </span>
          )
        );
      })}
    </>
  );
}

export function Children({ call, isFinal }: { readonly call: Call; readonly isFinal: boolean | undefined }) {
  const w = words.value;
  const { queue } = call;
  const sorted = childStates.flatMap((state) => childrenIn(call, state));
  const { shown, pager } = usePaged(`children ${call.children[0]?.id}`, sorted, pageSize, 'start', '');
  const dead = sorted.filter((child) => outcomeOfChild(child)?.error?.name === 'JobDead');
  const ids = dead.slice(0, maxRetried).map(({ id }) => id);
  return (
    <section class="step-children" aria-label={w.childrenIn(queue)}>
      <h4>
        <Text of={w.childrenIn(queue)} />{' '}
        {ids.length > 1 && <JobButtons queue={queue} filter={{ state: 'dead', ids }} only={['retry']} />}
      </h4>
      {isFinal && ids.length > 0 && <p class="note">{w.stepStaysAsItIs}</p>}
      <ul>
        {shown.map((child) => (
          <Row key={child.id} queue={queue} id={child.id} state={stateOf(child)} {...outcomeOfChild(child)} />
        ))}
      </ul>
      {pager}
    </section>
  );
}

type RowProps = StepOutcome & { readonly queue: string; readonly id: string; readonly state: ChildState };

/** A child that has been cleaned up, or that the user may not read, has only what its parent has stored. */
function Row({ queue, id, state, error, result }: RowProps) {
  const w = words.value;
  const { value: job } = usePaced<ListedJob | undefined>(
    async (signal, before) => {
      if (before?.state === 'done' || !may(`read=${streamOf(queue, id)}`)) return before;
      const input = { params: { name: queue }, query: { id, value: !before }, signal };
      const now = await ask('GET /v1/queues/:name/job', input).catch((failure) => {
        if (failure.code !== 'JOB_NOT_FOUND') throw failure;
      });
      return now ? { value: before?.value, ...now } : undefined;
    },
    pollMs,
    [state],
  );
  return (
    <li>
      <JobLink queue={queue} id={id} /> {job && <ShortValue of={job.value} />}{' '}
      <span class={job ? stateTones[job.state] : tones[state]}>{job ? w[`is_${job.state}`] : w[`child_${state}`]}</span>{' '}
      {error && job?.state !== 'done' && <Text of={error.message} />}{' '}
      {job?.state === 'dead' && <JobButtons queue={queue} filter={{ state: 'dead', id }} only={['retry']} />}
      {result !== undefined && <LongText of={jsonText(result)} cutAt={maxResultLength} />}
    </li>
  );
}
