/**
 * The jobs of a queue: a count for each state, a filter by tenant, and the list of one state.
 *
 * For the filter, a node has to go through the queue's jobs, which takes seconds for a million.
 */

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { JobCounts, JobState } from '../../client/index.ts';
import { shownStates } from '../../database/schema/jobNames.ts';
import { may } from '../access.ts';
import { Progress } from '../consumers/parts.tsx';
import { usePages } from '../pages.tsx';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { usePaced } from '../usePaced.ts';
import { JobButtons } from './actions.tsx';
import { listLink } from './address.ts';
import { countOf, type ListedJob, pageOf } from './calls.ts';
import { failuresText, JobLink, lengthOf, ShortValue, Text, toneOf, words } from './parts.tsx';
import { describeWait, waitsIn } from './steps/waits.ts';
import { triesOf } from './tries.ts';

const pageSize = 20;
const typingMs = 300;
/** If the address names no state, the page opens with the first of these that has jobs. */
const byUrgency: readonly JobState[] = [
  'dead',
  'retrying',
  'waiting',
  'running',
  'parked',
  'delayed',
  'done',
  'cancelled',
];

const mayList = (queue: string, state: JobState): boolean => state !== 'dead' || may(`read=dead/${queue}`);

interface ListProps {
  readonly queue: string;
  readonly state: JobState;
  readonly tenant: string;
}
interface JobsProps extends Omit<ListProps, 'state'> {
  readonly state: JobState | undefined;
  readonly counts: JobCounts;
  /** The tenants to suggest. */
  readonly tenants: readonly string[];
}

export function Jobs({ queue, state: chosen, tenant, counts, tenants }: JobsProps) {
  const w = words.value;
  const [opening] = useState(() => byUrgency.find((each) => counts[each] > 0) ?? 'waiting');
  const state = chosen ?? opening;
  const list = { queue, state, tenant };
  return (
    <section class="panel job-list" aria-label={w.jobs}>
      {tenant ? <TenantCounts key={tenant} {...list} /> : <Counts {...list} counts={counts} />}
      <Toolbar {...list} tenants={tenants}>
        {(typed) => counts[state] > 0 && <JobButtons queue={queue} filter={{ state, tenant: typed }} />}
      </Toolbar>
      {mayList(queue, state) ? (
        <List key={`${state} ${tenant}`} {...list} />
      ) : (
        <p>{w.needsRight(`read=dead/${queue}`)}</p>
      )}
    </section>
  );
}

/** A count that is missing is shown as `unknown`. */
function Counts({
  queue,
  state,
  tenant,
  counts,
  unknown,
}: ListProps & { readonly counts: Partial<JobCounts>; readonly unknown?: string }) {
  const w = words.value;
  return (
    <nav class="job-states" aria-label={w.states}>
      {shownStates.map((each) => (
        <a key={each} href={listLink(queue, each, tenant)} aria-current={each === state}>
          {w[each]}{' '}
          <b class={toneOf(each, counts[each])}>
            {counts[each] === undefined ? unknown : format.value.count(counts[each])}
          </b>
        </a>
      ))}
    </nav>
  );
}

function TenantCounts(props: ListProps) {
  const { queue, tenant } = props;
  const read = usePaced(async (signal) => {
    const counts: Partial<Record<JobState, number>> = {};
    for (const state of shownStates)
      if (mayList(queue, state)) counts[state] = await countOf(queue, { state, tenant }, signal);
    return counts;
  }, 2_000);
  return (
    <>
      <Counts {...props} counts={read.value ?? {}} unknown={read.value ? '?' : '…'} />
      <p class="note">{read.atMs ? words.value.countedAt(format.value.clock(read.atMs)) : words.value.counting}</p>
    </>
  );
}

/** The list follows the tenant once the user stops typing. The buttons follow it at once, so that they never reach more jobs than it says. */
function Toolbar({
  queue,
  state,
  tenant,
  tenants,
  children: buttonsFor,
}: ListProps & Pick<JobsProps, 'tenants'> & { readonly children: (tenant: string) => ComponentChildren }) {
  const w = words.value;
  const [draft, setDraft] = useState<string>();
  const typed = draft ?? tenant;
  useEffect(() => {
    if (draft === undefined) return undefined;
    if (draft === tenant) return setDraft((now) => (now === tenant ? undefined : now));
    const timer = setTimeout(() => {
      location.hash = listLink(queue, state, draft);
    }, typingMs);
    return () => clearTimeout(timer);
  }, [draft, tenant, state]);
  return (
    <div class="panel-head">
      <div class="tenant-filter">
        <label>
          {w.tenant}{' '}
          <input
            list="tenants"
            value={typed}
            placeholder={w.allTenants}
            autoCapitalize="off"
            onInput={({ currentTarget }) => setDraft(currentTarget.value)}
          />
        </label>
        <datalist id="tenants">
          {tenants.map((each) => (
            <option key={each} value={each} />
          ))}
        </datalist>
        {tenant && (
          <a href={listLink(queue, state)} onClick={() => setDraft(undefined)}>
            {w.allTenants}
          </a>
        )}
      </div>
      {buttonsFor(typed)}
    </div>
  );
}

function List({ queue, state, tenant }: ListProps) {
  const w = words.value;
  const { after: from = '', pager } = usePages<string>(`${state} jobs`);
  const read = usePaced((signal) => pageOf(queue, { state, tenant }, from, pageSize, signal), 1_500, [from]);
  const { jobs = [], cursor: next } = read.value ?? {};
  return (
    <>
      <Progress {...read} />
      {read.value && jobs.length === 0 && <p class="faint">{from ? w.noMoreJobs : w.noJobsHere}</p>}
      {jobs.length > 0 && (
        <Table key={from} label={w.tableOf(w[state])} texts={[w.job, w.details]} numbers={[w.actions]}>
          {jobs.map((job) => (
            <Row key={job.letter ?? job.id} queue={queue} job={job} />
          ))}
        </Table>
      )}
      {(from || next) && (
        <div class="panel-head paging">
          <span class="note">{state === 'dead' ? w.byDeath : w.byId}</span>
          {pager(next)}
        </div>
      )}
    </>
  );
}

function Row({ queue, job }: { readonly queue: string; readonly job: ListedJob }) {
  const w = words.value;
  const { id, tenant, value, error, failures = 0, progress } = job;
  const state = job.state as JobState;
  return (
    <tr>
      <th scope="row">
        <JobLink queue={queue} id={id} />
        {tenant && (
          <small class="faint">
            {w.tenant}: <Text of={tenant} />
          </small>
        )}
      </th>
      <td>
        {typeof error === 'string' && (
          <div class="bad">
            {failures > 0 && `${failuresText(job)}: `}
            <Text of={error} />
          </div>
        )}
        <ShortValue of={value} />
        <small class="faint">
          <Text of={summaryOf(job)} /> {job.has_steps && state !== 'parked' && w.hasSteps}{' '}
          {(state === 'running' || state === 'parked') && progress !== undefined && <ShortValue of={progress} />}
        </small>
      </td>
      <td class="number buttons">
        <JobButtons queue={queue} filter={{ state, id }} />
      </td>
    </tr>
  );
}

/** The time that matters most in the job's state. */
function summaryOf(job: ListedJob): string {
  const w = words.value;
  const { moment } = format.value;
  const last = triesOf(job).at(-1);
  if (job.state === 'parked') return waitsIn(job).map(describeWait).join(' ');
  if (job.until && job.waits_for !== 'pause')
    return (job.state === 'delayed' ? w.delayedUntil : w.nextTry)(moment(Date.parse(job.until)));
  if (last && last.endedAt === undefined) return w.runningSince(moment(last.startedAt), last.worker || w.unnamed);
  if (last?.endedAt && (job.state === 'done' || job.state === 'dead'))
    return w.endedAfter(moment(last.endedAt), lengthOf(last.endedAt - last.startedAt));
  const addedAt = Date.parse(job.added_at ?? '');
  return [addedAt ? `${w.added}: ${moment(addedAt)}.` : '', job.waits_for && w[`for_${job.waits_for}`]].join(' ');
}
