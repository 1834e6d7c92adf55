/** The buttons that retry or cancel jobs. Their rows come and go, so the question and the progress are shown apart from them. */
import { signal } from '@preact/signals';
import type { JobState } from '../../client/index.ts';
import type { JobCount, Relatives } from '../../client/wire.ts';
import { may } from '../access.ts';
import { onFirstClick } from '../clicks.ts';
import { Confirm } from '../confirm.tsx';
import { actionCount } from '../consumers/actions.tsx';
import { oneLine } from '../messages/rowWindow.ts';
import { isReadOnly } from '../mounted.ts';
import { format } from '../preferences.ts';
import { useDismissal } from '../useDismissal.ts';
import { countOf, type Filter } from './calls.ts';
import { countRelatives, stepOf } from './changes.ts';
import { cut } from './jobs.ts';
import { words } from './parts.tsx';

/** What each button asks the nodes to do. */
const routes = { run: 'retry', retry: 'retry', cancel: 'cancel', discard: 'cancel' } as const;
type Verb = keyof typeof routes;

const verbsFor: Readonly<Record<JobState, readonly Verb[]>> = {
  delayed: ['run', 'cancel'],
  waiting: ['cancel'],
  running: ['cancel'],
  retrying: ['retry', 'cancel'],
  parked: ['cancel'],
  done: [],
  dead: ['retry', 'discard'],
  cancelled: [],
};
const capacityPauseMs = 1_000;

interface Order {
  readonly queue: string;
  readonly verb: Verb;
  readonly filter: Filter;
}

interface Operation extends Order {
  readonly phase: 'counting' | 'asking' | 'acting' | 'waitingForRoom' | 'finished' | 'stopped' | 'uncounted' | 'failed';
  /** How many jobs matched at first, and how many have been changed. */
  readonly total: number;
  readonly count: number;
  readonly relatives?: Relatives | undefined;
  readonly error?: string;
  readonly stop: AbortController;
}

/** There is one at a time. It goes on while the user looks at other pages. */
const current = signal<Operation | null>(null);
const update = (fields: Partial<Operation>): void => {
  current.value = current.value && { ...current.value, ...fields };
};
const isBusy = (): boolean => ['counting', 'acting', 'waitingForRoom'].includes(`${current.value?.phase}`);

async function begin(order: Order): Promise<void> {
  const stop = new AbortController();
  const { queue, verb, filter } = order;
  current.value = { ...order, phase: 'counting', total: 1, count: 0, stop };
  if (filter.id !== undefined && routes[verb] === 'retry') return act();
  try {
    const total = filter.id === undefined ? (filter.ids?.length ?? (await countOf(queue, filter, stop.signal))) : 1;
    const relatives =
      routes[verb] === 'cancel' ? await countRelatives(queue, filter, { signal: stop.signal }) : undefined;
    update({ phase: total > 0 ? 'asking' : 'finished', total, relatives });
  } catch (error) {
    update({ phase: stop.signal.aborted ? 'stopped' : 'uncounted', error: (error as Error).message });
  }
}

export const warnOfLeaving = (event: Event): void => event.preventDefault();

/** A stop lets the step in flight end, so that the count is true. */
async function act(): Promise<void> {
  const { queue, verb, filter, stop } = current.value as Operation;
  update({ phase: 'acting' });
  addEventListener('beforeunload', warnOfLeaving);
  try {
    let cursor: string | null = '';
    for (let count = 0; cursor !== null && !stop.signal.aborted;) {
      const step: JobCount | undefined = await stepOf(queue, routes[verb], filter, cursor).catch(waitForCapacity);
      if (!step) continue;
      count += step.count;
      cursor = step.cursor;
      update({ phase: 'acting', count });
    }
    update({ phase: cursor === null ? 'finished' : 'stopped' });
  } catch (error) {
    update({ phase: 'failed', error: (error as Error).message });
  }
  removeEventListener('beforeunload', warnOfLeaving);
  actionCount.value++;
}

/** Only so many retried jobs can wait. Workers free up capacity for more by running them. */
async function waitForCapacity(error: { readonly code?: string }): Promise<undefined> {
  if (error.code !== 'LETTER_LIMIT') throw error;
  update({ phase: 'waitingForRoom' });
  await new Promise((resolve) => setTimeout(resolve, capacityPauseMs));
}

/** The buttons for one job if the filter has an id, and otherwise for all that match. */
export function JobButtons({ only, ...order }: Omit<Order, 'verb'> & { readonly only?: readonly Verb[] | undefined }) {
  const w = words.value;
  const { queue, filter } = order;
  if (isReadOnly.value) return null;
  const missing = ([`write:jobs/${queue}/`, `write=dead/${queue}`] as const).find((grant) => !may(grant));
  return (
    <span class="job-buttons">
      {verbsFor[filter.state]
        .filter((verb) => only?.includes(verb) ?? true)
        .map((verb) => (
          <button
            key={verb}
            type="button"
            class={routes[verb] === 'cancel' ? 'small danger' : 'small'}
            disabled={!!missing || isBusy()}
            title={missing && w.needsRight(missing)}
            onClick={onFirstClick(() => begin({ ...order, verb }))}
          >
            {w[`${verb}${filter.errorKind ? 'These' : filter.id === undefined ? 'All' : 'One'}`]}
          </button>
        ))}
    </span>
  );
}

function dismiss(): void {
  if (!isBusy()) current.value = null;
}

/** A page with such buttons needs one of these. */
export function JobOperation() {
  useDismissal(dismiss, () => current.value?.phase === 'asking');
  const operation = current.value;
  const isShown = operation && operation.phase !== 'asking';
  return (
    <>
      <div role="status" class={isShown ? 'banner outcome job-operation' : 'unseen'}>
        {isShown && <Status {...operation} />}
      </div>
      {operation?.phase === 'asking' && <Question {...operation} />}
    </>
  );
}

/** A sentence for each kind of other job that would be affected. */
export function describeRelatives({ descendants, parents }: Relatives): string[] {
  const w = words.value;
  const { count } = format.value;
  return [
    descendants > 0 && w.endsDescendants(count(descendants)),
    parents > 0 && w.failsParents(count(parents)),
  ].filter((line) => line !== false);
}

function Question({ queue, verb, filter: { state, tenant, errorKind, id, ids }, total, relatives }: Operation) {
  const w = words.value;
  const isOpenEnded = id === undefined && !ids;
  const scope = [
    `${w.queue}: ${queue}.`,
    `${w.state}: ${w[`is_${state}`]}.`,
    errorKind ? w.errorIsLike(oneLine(errorKind)) : '',
    tenant ? `${w.tenant}: ${oneLine(tenant)}.` : isOpenEnded ? `${w.allTenants}.` : '',
  ];
  const jobs = id === undefined ? w.someJobs(total, format.value.count(total)) : w.theJob(oneLine(cut(id, 255)));
  const will = [
    scope.join(' '),
    w[`${verb}Effect`],
    ...(relatives ? describeRelatives(relatives) : []),
    ...(isOpenEnded ? [w.laterJobsToo] : []),
  ];
  return (
    <Confirm
      ask={w[`${verb}Question`](jobs)}
      will={will}
      onConfirm={act}
      onClose={() => current.value?.phase === 'asking' && dismiss()}
    />
  );
}

function Status({ queue, verb, phase, total, count, error, stop }: Operation) {
  const w = words.value;
  const f = format.value;
  const changed = `${w[`${verb}Count`](queue)}: ${f.count(count)}`;
  if (phase === 'failed') return <span class="bad">{`${w.notConfirmed} (${error}) ${changed} ${w.atLeast}.`}</span>;
  if (phase === 'uncounted') return <span class="bad">{`${w.notCounted} (${error})`}</span>;
  if (phase === 'stopped') return <span class="warn">{`${w.wasStopped} ${changed}.`}</span>;
  if (phase === 'finished') {
    if (count === 0) return <span class="warn">{w.nothingMatched}</span>;
    return <span class="good">✓ {changed}.</span>;
  }
  const most = Math.max(total, count);
  return (
    <>
      <span>
        {phase === 'counting' ? w.counting : `${w.usedOf(changed, f.count(most))}.`}{' '}
        {phase === 'waitingForRoom' && w.waitingForRoom}
      </span>
      <progress aria-label={w.sending} max={most} value={count} />
      <button type="button" class="small" onClick={() => stop.abort()}>
        {w.stop}
      </button>
    </>
  );
}
