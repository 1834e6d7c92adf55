/**
 * `GET /v1/queues/NAME/jobs` and `…/count`: a page of jobs, or only their number.
 *
 * A dead job may have outlived its record, so dead jobs come from the open letters, after the records of all others. Only one that
 * has died since the listing began comes from its record, so that none is listed twice. Each page examines a bounded number of records or letters, however many the queue has.
 */

import type { StreamsFacade } from '../../actors/facade.ts';
import { invalid, orThrow } from '../../api/errors.ts';
import * as api from '../../api/jobs.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';
import { countOpenLetters, findDeadLetterRow } from '../../database/reading/groupState.ts';
import {
  asJob,
  errorOf,
  type JobRow,
  openLetterOf,
  recordsIn,
  shownStateOf,
  tenantOf,
} from '../../database/reading/jobState.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import { kindOfError } from '../../database/schema/errorKinds.ts';
import { keyOf, noJobs, prefixOf, type ShownState, storedStateOf } from '../../database/schema/jobNames.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import { nextAfter, rangeBelow } from '../../database/table/streams/streamMap.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { waitForAllLetters } from '../groups/deaths.ts';
import type { AnswerTurn } from '../load/answerTurn.ts';
import { pieceBytes } from '../load/limits.ts';
import { type Input, JsonText, route } from '../routing/route.ts';
import { SkippingReader } from '../streams/reader.ts';
import { type Queue, readyQueue } from './calls.ts';
import { errorOfDead, type FoundDeadJob, findDeadJob, findLettersByPrefix, idsOf } from './deadJobs.ts';
import { errorFilterOf, matchesError } from './filter.ts';
import { deadJobJson, jobJson } from './jobJson.ts';
import {
  type Cursor,
  cursorText,
  isAmongRecords,
  type LetterRange,
  type Listing,
  parseCursor,
  type RecordRange,
} from './listingCursor.ts';
import { readPiece } from './pieces.ts';
import { finishRead, queueToRead, streamsFor } from './reads.ts';
import { lastOf, readContents, snapshotOf } from './snapshots.ts';

const maxExaminedRows = 2_000;
/** This holds about a page of small letters. */
const letterReadBytes = 64 * 1024;

interface Page {
  readonly jobs: readonly string[];
  readonly next: Cursor | null;
}

interface LetterPage {
  readonly dead: readonly FoundDeadJob[];
  readonly next: Cursor | null;
}

interface PageStart {
  readonly streams: StreamsFacade;
  readonly queue: Queue;
  readonly cursor: Cursor;
}

export const listJobs = route(api.listJobs, async (input) => {
  const { edge, ctx, turn, params, query } = input;
  const { state, tenant, id, id_prefix: idPrefix, limit } = query;
  if ((id ?? idPrefix) !== undefined && state !== 'dead')
    throw invalid('a search by id needs state=dead; for any other job, use /job');
  const listing: Listing = { queue: params.name, state, tenant, error: errorFilterOf(query), id, idPrefix, limit };
  const { streams, queue, cursor } = await pageStartOf(input, listing);
  const page = await (isAmongRecords(cursor)
    ? recordPage(turn, streams, queue, listing, cursor)
    : letterPage(streams, queue, listing, cursor));
  const jobs = 'dead' in page ? page.dead.map((found) => deadJobJson(found)) : page.jobs;
  const cursorJson = JSON.stringify(page.next && cursorText(listing, page.next));
  return finishRead(edge, ctx, new JsonText(`{"jobs":[${jobs}],"cursor":${cursorJson}}`));
});

/** The table has no counts by tenant or error, so this goes through the same pages as a listing. It reads only the dead jobs from disk. */
export const countJobs = route(api.countJobs, async (input) => {
  const { edge, ctx, params, query } = input;
  const { state, tenant } = query;
  const listing: Listing = { queue: params.name, state, tenant, error: errorFilterOf(query), limit: Infinity };
  const { streams, queue, cursor } = await pageStartOf(input, listing);
  const page = isAmongRecords(cursor)
    ? chooseRecords(queue, listing, cursor)
    : await letterPage(streams, queue, listing, cursor);
  const { length } = 'records' in page ? page.records : page.dead;
  const counts = query.by_state ? countByState(queue, page) : undefined;
  const errors = query.by_error ? countByError(queue, page) : undefined;
  return finishRead(edge, ctx, { count: length, counts, errors, cursor: page.next && cursorText(listing, page.next) });
});

function countByState({ view, group }: Queue, page: LetterPage | { records: JobRow[] }): Record<ShownState, number> {
  const counts = noJobs();
  if ('dead' in page) counts.dead = page.dead.length;
  else for (const record of page.records) counts[shownStateOf(view.table, group, record)]++;
  return counts;
}

function countByError({ group }: Queue, page: LetterPage | { records: JobRow[] }): TypeOf<typeof api.errorCount>[] {
  const jobs =
    'dead' in page
      ? page.dead.map(({ listed }) => ({ id: listed.id, error: errorOfDead(listed) }))
      : page.records.map((record) => ({ id: keyOf(record.name), error: errorOf(group, record) }));
  const counts = new Map<string, TypeOf<typeof api.errorCount>>();
  for (const { id, error } of jobs) {
    if (error === undefined) continue;
    const kind = kindOfError(error);
    const before = counts.get(kind) ?? { kind, error, count: 0, id };
    counts.set(kind, { ...before, count: before.count + 1 });
  }
  return [...counts.values()];
}

async function pageStartOf(
  { edge, ctx, turn, query }: Input<typeof api.listJobs | typeof api.countJobs>,
  listing: Listing,
): Promise<PageStart> {
  const { queue: name, state } = listing;
  const given = query.cursor === undefined ? undefined : parseCursor(listing, query.cursor);
  const found = await queueToRead(edge, ctx, name, query);
  // The first page decides at which letter the listing ends, so the jobs that have died by now must get theirs first.
  if (!given && api.includesDead(listing)) {
    const error = await waitForAllLetters(edge.node, found.group, query.timeout);
    // A listing of all states finds a job without a letter among the records.
    if (error && state === 'dead') throw error;
  }
  const queue = orThrow(readyQueue(edge, name));
  const began = [queue.view.commit, lastLetterOf(queue)] as const;
  const cursor =
    given ?? (state === 'dead' ? { after: 0, upTo: lastLetterOf(queue) } : { after: prefixOf(name), began });
  return { streams: turn.counting(streamsFor(edge, query.timeout)), queue, cursor };
}

const lastLetterOf = ({ view, group }: Queue): Lamport => findDeadLetterRow(view.table, group)?.tail ?? 0;

function* rowsAfter({ view: { table } }: Queue, { queue, state }: Listing, after: string): Iterable<StreamRow> {
  if (state) return yield* recordsIn(table, queue, storedStateOf(state), after);
  for (const { row } of table.streams.within({ ...rangeBelow(prefixOf(queue)), low: nextAfter(after) })) yield row;
}

/** The records for a page, and where the next page begins. */
function chooseRecords(
  queue: Queue,
  listing: Listing,
  { after, began }: RecordRange,
): { records: JobRow[]; next: Cursor | null } {
  const { view, group } = queue;
  const [newest, lastLetter] = began;
  const records: JobRow[] = [];
  let last = after;
  let examined = 0;
  for (const row of rowsAfter(queue, listing, after)) {
    if (records.length === listing.limit || examined++ === maxExaminedRows)
      return { records, next: { after: last, began } };
    last = row.name;
    const record = asJob(row);
    if (!record || record.isDeleted || record.id > newest) continue;
    if (listing.state && shownStateOf(view.table, group, record) !== listing.state) continue;
    if (record.job.state === 'dead' && (openLetterOf(view.table, group, record)?.offset ?? 0) <= lastLetter) continue;
    if (!matchesError(errorOf(group, record), listing.error)) continue;
    if (listing.tenant === undefined || tenantOf(view.table, record) === listing.tenant) records.push(record);
  }
  const hasLetters = api.includesDead(listing) && lastLetter > 0 && countOpenLetters(view.table, group) > 0;
  return { records, next: hasLetters ? { after: 0, upTo: lastLetter } : null };
}

async function recordPage(
  turn: AnswerTurn,
  streams: StreamsFacade,
  queue: Queue,
  listing: Listing,
  range: RecordRange,
): Promise<Page> {
  const { records, next } = chooseRecords(queue, listing, range);
  const texts = await readPiece(
    turn,
    records.map((record) => snapshotOf(queue, record)),
    ({ record, progress, steps }) => record.bytes + (progress?.bytes ?? 0) + (steps?.bytes ?? 0),
    async (snapshot) => {
      const contents = await readContents(streams, snapshot);
      return contents === 'outdated' ? '' : jobJson(snapshot, contents, true);
    },
  );
  // The page ends before an outdated snapshot, so that the next page takes a new one.
  const jobs = texts.includes('') ? texts.slice(0, texts.indexOf('')) : texts;
  const after = records[jobs.length - 1]?.name ?? range.after;
  return { jobs, next: jobs.length === records.length ? next : { ...range, after } };
}

async function letterPage(
  streams: StreamsFacade,
  queue: Queue,
  listing: Listing,
  range: LetterRange,
): Promise<LetterPage> {
  const dead: FoundDeadJob[] = [];
  const { upTo } = range;
  let bytes = 0;
  for await (const letter of lettersIn(streams, queue, listing, range)) {
    const found = await findDeadJob(streams, queue, letter);
    if (found && isListed(found, listing)) dead.push(found);
    bytes += letter.value.length;
    if ((dead.length === listing.limit || bytes >= pieceBytes) && letter.offset < upTo)
      return { dead, next: { after: letter.offset, upTo } };
  }
  return { dead, next: null };
}

function isListed(found: FoundDeadJob, { tenant, error, id, idPrefix = '' }: Listing): boolean {
  const { routing, id: ownId } = found.listed;
  if (id !== undefined && !idsOf(found).includes(id)) return false;
  if (!matchesError(errorOfDead(found.listed), error)) return false;
  return ownId.startsWith(idPrefix) && (tenant === undefined || tenant === routing.tenant);
}

async function* lettersIn(
  streams: StreamsFacade,
  queue: Queue,
  { idPrefix }: Listing,
  { after, upTo }: LetterRange,
): AsyncIterable<StreamMessage> {
  const { view, group } = queue;
  const dead = findDeadLetterRow(view.table, group);
  if (!dead) return;
  if (idPrefix) {
    for (const offset of await findLettersByPrefix(streams, queue, idPrefix))
      if (offset > after && offset <= upTo) yield* await lastOf(streams, view, dead, 1, offset);
    return;
  }
  const from = Math.max(after, dead.id, dead.cut.offset, group.letters.passed.offset);
  const reader = new SkippingReader(streams, view, { ...dead, tail: Math.min(dead.tail, upTo) }, from, letterReadBytes);
  while (!reader.isUpToDate) yield* orThrow(await reader.next());
}
