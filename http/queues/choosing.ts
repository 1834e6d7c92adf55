/** Chooses the jobs for one step of a call on many jobs, from this node's table (R92). The leader checks each of them again. */
import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import type { Group } from '../../actors/protocol/groups/group.ts';
import { isChosen } from '../../actors/protocol/jobs/actions.ts';
import { type DeadJob, deadJobIn } from '../../actors/protocol/jobs/letters.ts';
import { keyOf, prefixOf, streamOf } from '../../actors/protocol/jobs/names.ts';
import { recordOfLetter, withRoutingOf } from '../../actors/protocol/jobs/replay.ts';
import { type ChosenLetter, jobsInStep } from '../../actors/protocol/jobs/requests.ts';
import { asJob, type JobRow, openLetterOf, recordsIn, type Table, tenantOf } from '../../actors/protocol/jobs/state.ts';
import type { StreamMessage } from '../../actors/protocol/streams/reading.ts';
import type { StreamId, StreamRow } from '../../actors/protocol/streams/rows.ts';
import { nextAfter, rangeBelow } from '../../actors/protocol/streams/streamMap.ts';
import { HttpError } from '../answer/errors.ts';
import { deadRowOf } from '../groups/letters.ts';
import { StreamReader } from '../streams/reader.ts';
import type { Cursor, Filter } from './filter.ts';

/** A step looks at this many rows for each job that it has room for, so that it does not hold up the node (R76). */
const rowsPerJob = 5;
const letterBytesInStep = 512 * 1024;
const noContents = Buffer.alloc(0);

export interface Chosen {
  readonly jobs: readonly StreamId[];
  readonly letters: readonly ChosenLetter[];
  readonly next: Cursor | null;
}

/** Only an explicit state discards letters. */
const includesDead = ({ action, state }: Filter): boolean => state === 'dead' || (state === null && action === 'retry');

export async function choose(
  streams: StreamsFacade,
  view: StreamsView,
  group: Group,
  filter: Filter,
  cursor: Cursor,
): Promise<Chosen | HttpError> {
  const { jobs, next } =
    typeof cursor.after === 'string'
      ? chooseRecords(view.table, group, filter, cursor.upTo, cursor.after)
      : { jobs: [], next: cursor };
  if (typeof next?.after !== 'number' || !includesDead(filter))
    return { jobs, letters: [], next: next === cursor ? null : next };
  const letters = await chooseLetters(streams, view, group, filter, next.upTo, next.after);
  return letters instanceof HttpError ? letters : { ...letters, jobs };
}

function chooseRecords(
  table: Table,
  group: Group,
  filter: Filter,
  upTo: Lamport,
  after: string,
): Omit<Chosen, 'letters'> {
  const wanted = { ...filter, upTo };
  const matches = (record: JobRow | undefined): record is JobRow =>
    !!record && isChosen(wanted, record) && (filter.tenant === null || tenantOf(table, record) === filter.tenant);
  const allLetters = includesDead(filter) ? { upTo, after: 0 } : null;
  if (filter.ids) {
    const records = filter.ids.map((id) => asJob(table.named(streamOf(filter.queue, id))));
    const others = records.filter((record) => !matches(record));
    const offsets = others.flatMap((record) => (record && openLetterOf(table, group, record)?.offset) ?? []);
    // The letter of a job whose record is gone can be anywhere.
    const ownLetters = { upTo: Math.min(upTo, Math.max(...offsets)), after: Math.min(...offsets) - 1 };
    const next = !allLetters || others.length === 0 ? null : offsets.length < others.length ? allLetters : ownLetters;
    return { jobs: records.filter(matches).map(({ id }) => id), next };
  }
  const jobs: StreamId[] = [];
  const maxJobs = jobsInStep(table.sizes);
  let rows = 0;
  for (const row of candidatesOf(table, filter, after)) {
    if (matches(asJob(row))) jobs.push(row.id);
    if (jobs.length === maxJobs || ++rows === rowsPerJob * maxJobs) return { jobs, next: { upTo, after: row.name } };
  }
  return { jobs, next: allLetters };
}

/** Without a state, all rows are candidates. Going through one state after another would miss a job that changes meanwhile. */
function* candidatesOf(table: Table, { queue, state }: Filter, after: string): Iterable<StreamRow> {
  if (state === 'dead') return;
  if (state) return yield* recordsIn(table, queue, state, after);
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
): Promise<Omit<Chosen, 'jobs'> | HttpError> {
  const row = deadRowOf(view, group);
  if (!row) return { letters: [], next: null };
  const from = Math.max(after, row.id, row.cut.offset, group.letters.passed.offset);
  const read = await new StreamReader(streams, view, row, from, letterBytesInStep).next();
  if (read instanceof HttpError) return read;
  const messages = read.slice(0, jobsInStep(view.table.sizes));
  const ids = filter.ids && new Set(filter.ids);
  const letters: ChosenLetter[] = [];
  for (const message of messages) {
    const { offset, count, value } = message;
    if (offset > upTo || !group.letters.isOpen(count)) continue;
    const dead = deadJobIn(filter.queue, value);
    const record = dead && recordOfLetter(view.table, dead, message);
    if (ids && !(dead && (ids.has(dead.id) || (record && ids.has(keyOf(record.name)))))) continue;
    if (filter.tenant !== null && filter.tenant !== (dead && withRoutingOf(dead, record).routing.tenant)) continue;
    if (filter.action === 'cancel') letters.push({ offset, count, record: 0, contents: noContents });
    else if (dead) letters.push(toReplay(message, dead, record));
  }
  const last = messages.at(-1)?.offset ?? Infinity;
  return { letters, next: last < Math.min(upTo, row.tail) ? { upTo, after: last } : null };
}

/** The leader needs the letter itself only if it may have to create the job's record or its line. */
export const toReplay = ({ offset, count, value }: StreamMessage, { line }: DeadJob, record?: JobRow): ChosenLetter =>
  record && line === null
    ? { offset, count, record: record.id, contents: noContents }
    : { offset, count, record: 0, contents: value };
