/** Chooses the jobs for one step of a call on many jobs, from this node's table (R92). The leader checks each of them again. */

import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import { orThrow } from '../../api/errors.ts';
import { recordToFind } from '../../api/jobs.ts';
import { isChosen } from '../../database/decide/jobs/actions.ts';
import { areTied, jobDelayedBy } from '../../database/decide/jobs/dueOrder.ts';
import { plainRecordOf } from '../../database/decide/jobs/replay.ts';
import { findDeadLetterRow } from '../../database/reading/groupState.ts';
import {
  asJob,
  errorOf,
  type JobRow,
  openLetterOf,
  recordsIn,
  shownStateOf,
  type Table,
  tenantOf,
} from '../../database/reading/jobState.ts';
import { prefixOf, storedStateOf } from '../../database/schema/jobNames.ts';
import { type ChosenLetter, jobsInStep } from '../../database/schema/jobRequests.ts';
import type { StreamId, StreamRow } from '../../database/schema/rows.ts';
import type { Timer } from '../../database/schema/timers.ts';
import type { Group } from '../../database/table/groups/group.ts';
import { nextAfter, rangeBelow } from '../../database/table/streams/streamMap.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { SkippingReader } from '../streams/reader.ts';
import { errorOfDead, findDeadJob, idsOf, noContents, toReplay } from './deadJobs.ts';
import { type Cursor, type Filter, matchesError } from './filter.ts';

/** A step looks at this many rows for each job that it can take, so that it does not hold up the node (R76). */
const rowsPerJob = 5;
const bytesInStep = 512 * 1024;

export interface Chosen {
  readonly jobs: readonly StreamId[];
  readonly letters: readonly ChosenLetter[];
  readonly next: Cursor | null;
}

/** Only an explicit state discards letters. */
export const includesDead = ({ action, state }: Filter): boolean =>
  state === 'dead' || (state === null && action === 'retry');

/** Without `trustsRecords`, every letter is sent whole, so that a cleanup cannot make the step fail. */
export async function choose(
  streams: StreamsFacade,
  view: StreamsView,
  group: Group,
  filter: Filter,
  cursor: Cursor,
  trustsRecords: boolean,
): Promise<Chosen> {
  const { jobs, next } = chooseOpenJobs(view.table, group, filter, cursor);
  if (typeof next?.after !== 'number') return { jobs, letters: [], next };
  if (!includesDead(filter)) return { jobs, letters: [], next: null };
  const letters = await chooseLetters(streams, view, group, filter, next.upTo, next.after, trustsRecords);
  return { ...letters, jobs };
}

type OpenJobs = Omit<Chosen, 'letters'>;
type Matches = (record: JobRow | undefined) => record is JobRow;

function chooseOpenJobs(table: Table, group: Group, filter: Filter, { upTo, after }: Cursor): OpenJobs {
  if (typeof after === 'number') return { jobs: [], next: { upTo, after } };
  const { queue, action, state, tenant, error, ids } = filter;
  const wanted = { action, state: state && storedStateOf(state), upTo };
  const matches: Matches = (record): record is JobRow =>
    !!record &&
    isChosen(wanted, record) &&
    (state === null || shownStateOf(table, group, record) === state) &&
    (tenant === null || tenantOf(table, record) === tenant) &&
    matchesError(errorOf(group, record), error);
  if (ids) return chooseByIds(table, group, ids, matches, upTo);
  if (typeof after === 'string') return chooseByName(table, filter, matches, upTo, after);
  const firesTimers =
    action === 'retry' &&
    error === null &&
    (state ?? 'delayed') === 'delayed' &&
    table.jobs.countOf(queue, 'delayed') > 0;
  return firesTimers
    ? chooseByDueTime(table, filter, matches, upTo, after)
    : chooseByName(table, filter, matches, upTo, '');
}

function chooseByIds(table: Table, group: Group, ids: readonly string[], matches: Matches, upTo: Lamport): OpenJobs {
  const records = ids.map((id) => asJob(table.named(recordToFind(group.row.name, id))));
  const jobs = records.filter(matches).map(({ id }) => id);
  // The letter of a job whose record is gone can be anywhere.
  if (records.includes(undefined)) return { jobs, next: { upTo, after: 0 } };
  const offsets = records.flatMap((record) => (record && openLetterOf(table, group, record)?.offset) ?? []);
  if (offsets.length === 0) return { jobs, next: null };
  return { jobs, next: { upTo: Math.min(upTo, Math.max(...offsets)), after: Math.min(...offsets) - 1 } };
}

/** Delayed jobs join their sequences in the order in which they would have become due. */
function chooseByDueTime(
  table: Table,
  { queue, state }: Filter,
  matches: Matches,
  upTo: Lamport,
  [dueAt, setAt]: readonly [number, Lamport],
): OpenJobs {
  const jobs: StreamId[] = [];
  let rows = 0;
  let bytes = 0;
  let last: Timer | undefined;
  for (const timer of table.timers.inTurn({ dueAt, setAt: setAt + 1 })) {
    if (last && !areTied(timer, last) && (bytes >= bytesInStep || isFull(table, jobs, rows)))
      return { jobs, next: { upTo, after: [last.dueAt, last.setAt] } };
    rows++;
    last = timer;
    const record = jobDelayedBy(table, timer);
    if (!matches(record) || !record.name.startsWith(prefixOf(queue))) continue;
    jobs.push(record.id);
    bytes += timer.value.length;
  }
  return { jobs, next: state ? null : { upTo, after: '' } };
}

function chooseByName(table: Table, filter: Filter, matches: Matches, upTo: Lamport, after: string): OpenJobs {
  const jobs: StreamId[] = [];
  let rows = 0;
  for (const row of candidatesOf(table, filter, after)) {
    if (matches(asJob(row))) jobs.push(row.id);
    if (isFull(table, jobs, ++rows)) return { jobs, next: { upTo, after: row.name } };
  }
  return { jobs, next: { upTo, after: 0 } };
}

const isFull = ({ sizes }: Table, jobs: readonly StreamId[], rows: number): boolean =>
  jobs.length >= jobsInStep(sizes) || rows >= rowsPerJob * jobsInStep(sizes);

/** To cancel in any state, all rows are candidates. Going through one state after another would miss a job that changes meanwhile. */
function* candidatesOf(table: Table, { queue, action, state }: Filter, after: string): Iterable<StreamRow> {
  if (state === 'dead') return;
  if (state || action === 'retry') return yield* recordsIn(table, queue, storedStateOf(state ?? 'retrying'), after);
  const { low, high } = rangeBelow(prefixOf(queue));
  for (const { row } of table.streams.within({ low: after < low ? low : nextAfter(after), high })) yield row;
}

async function chooseLetters(
  streams: StreamsFacade,
  view: StreamsView,
  group: Group,
  filter: Filter,
  upTo: Lamport,
  after: Lamport,
  trustsRecords: boolean,
): Promise<Omit<Chosen, 'jobs'>> {
  const row = findDeadLetterRow(view.table, group);
  if (!row) return { letters: [], next: null };
  const from = Math.max(after, row.id, row.cut.offset, group.letters.passed.offset);
  const read = orThrow(await new SkippingReader(streams, view, row, from, bytesInStep).next());
  const messages = read.slice(0, jobsInStep(view.table.sizes));
  const ids = filter.ids && new Set(filter.ids);
  const takesAll = !ids && filter.tenant === null && filter.error === null;
  const replaysAll = filter.action === 'retry' && takesAll && trustsRecords;
  const letters: ChosenLetter[] = [];
  for (const message of messages) {
    const { offset, count } = message;
    if (offset > upTo || !group.letters.isOpen(count)) continue;
    const plain = replaysAll && plainRecordOf(view.table, message);
    if (plain) {
      letters.push({ offset, count, record: plain.id, contents: noContents });
      continue;
    }
    const discardsAll = filter.action === 'cancel' && takesAll;
    const found = discardsAll ? undefined : await findDeadJob(streams, { view, group }, message);
    if (ids && !(found && idsOf(found).some((id) => ids.has(id)))) continue;
    if (filter.tenant !== null && filter.tenant !== found?.listed.routing.tenant) continue;
    if (!matchesError(found && errorOfDead(found.listed), filter.error)) continue;
    if (filter.action === 'cancel') letters.push({ offset, count, record: 0, contents: noContents });
    else if (found) letters.push(toReplay(message, found, trustsRecords));
  }
  const last = messages.at(-1)?.offset ?? Infinity;
  return { letters, next: last < Math.min(upTo, row.tail) ? { upTo, after: last } : null };
}
