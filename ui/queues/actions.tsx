/** The buttons that retry or cancel jobs. */

import type { JobState } from '../../client/index.ts';
import type { JobCount, Relatives } from '../../client/wire.ts';
import { errorCode } from '../../protocol/unknown.ts';
import { may } from '../access.ts';
import { ActionButton, failure, progress, type Result, runOperation, success } from '../actions.tsx';
import { confirm } from '../confirm.tsx';
import { oneLine } from '../messages/rowWindow.ts';
import { isReadOnly } from '../mounted.ts';
import { format } from '../preferences.ts';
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

async function askAndAct(order: Order): Promise<Result | null> {
  const w = words.value;
  const { queue, verb, filter } = order;
  if (filter.id !== undefined && routes[verb] === 'retry') return act(order, 1);
  const stop = new AbortController();
  const { signal } = stop;
  progress.value = { text: w.counting, stop };
  try {
    const total = filter.id === undefined ? (filter.ids?.length ?? (await countOf(queue, filter, signal))) : 1;
    if (total === 0) return { tone: 'warn', text: w.nothingMatched };
    const relatives = routes[verb] === 'cancel' ? await countRelatives(queue, filter, { signal }) : undefined;
    progress.value = null;
    return (await ask(order, total, relatives)) ? act(order, total) : null;
  } catch (error) {
    return signal.aborted ? { tone: 'warn', text: w.wasStopped } : failure(w.notCounted, error);
  }
}

/** `total` is how many jobs matched at first. A stop lets the step in flight end, so that the count is true. */
async function act({ queue, verb, filter }: Order, total: number): Promise<Result> {
  const [w, f] = [words.value, format.value];
  const stop = new AbortController();
  let count = 0;
  let note = '';
  const changed = (): string => `${w[`${verb}Count`](queue)}: ${f.count(count)}`;
  for (let cursor: string | null = ''; cursor !== null;) {
    if (stop.signal.aborted) return { tone: 'warn', text: `${w.wasStopped} ${changed()}.` };
    const max = Math.max(total, count);
    progress.value = { text: `${w.usedOf(changed(), f.count(max))}. ${note}`, bar: { value: count, max }, stop };
    try {
      const step: JobCount = await stepOf(queue, routes[verb], filter, cursor);
      count += step.count;
      cursor = step.cursor;
      note = '';
    } catch (error) {
      if (errorCode(error) !== 'LETTER_LIMIT')
        return { tone: 'bad', text: `${failure(w.notConfirmed, error).text} ${changed()} ${w.atLeast}.` };
      // Only so many retried jobs can wait. Workers free up capacity for more by running them.
      note = w.waitingForRoom;
      await new Promise((resolve) => setTimeout(resolve, capacityPauseMs));
    }
  }
  return count === 0 ? { tone: 'warn', text: w.nothingMatched } : success(`${changed()}.`);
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
          <ActionButton
            key={verb}
            missing={missing}
            isDangerous={routes[verb] === 'cancel'}
            disabled={!!progress.value}
            onAct={() => runOperation(() => askAndAct({ ...order, verb }))}
          >
            {w[`${verb}${filter.errorKind ? 'These' : filter.id === undefined ? 'All' : 'One'}`]}
          </ActionButton>
        ))}
    </span>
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

function ask({ queue, verb, filter }: Order, total: number, relatives: Relatives | undefined): Promise<boolean> {
  const w = words.value;
  const { state, tenant, errorKind, id, ids } = filter;
  const isOpenEnded = id === undefined && !ids;
  const scope = [
    `${w.queue}: ${queue}.`,
    `${w.state}: ${w[`is_${state}`]}.`,
    errorKind ? w.errorIsLike(oneLine(errorKind)) : '',
    tenant ? `${w.tenant}: ${oneLine(tenant)}.` : isOpenEnded ? `${w.allTenants}.` : '',
  ];
  const jobs = id === undefined ? w.someJobs(total, format.value.count(total)) : w.theJob(oneLine(cut(id, 255)));
  return confirm(w[`${verb}Question`](jobs), [
    scope.join(' '),
    w[`${verb}Effect`],
    ...(relatives ? describeRelatives(relatives) : []),
    ...(isOpenEnded ? [w.laterJobsToo] : []),
  ]);
}
