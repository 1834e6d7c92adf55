/**
 * `GET /v1/queues/NAME/jobs` and `…/count`: a page of jobs, or only their number.
 *
 * A dead job may have outlived its record, so dead jobs come from the open letters, after the records of all others. Each page examines a
 * bounded number of records or letters, however many the queue has.
 */

import type { StreamsFacade } from '../../actors/facade.ts';
import { deadLettersOf } from '../../actors/protocol/groups/rows.ts';
import { deadJobIn } from '../../actors/protocol/jobs/letters.ts';
import { prefixOf } from '../../actors/protocol/jobs/names.ts';
import { asListed, recordOfLetter } from '../../actors/protocol/jobs/replay.ts';
import { asJob, type JobRow, recordsIn, tenantOf } from '../../actors/protocol/jobs/state.ts';
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import { nextAfter, rangeBelow } from '../../actors/protocol/streams/streamMap.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import { requireRights } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import { deadRowOf, openCountOf } from '../groups/letters.ts';
import { parametersOf } from '../request/query.ts';
import { pieceBytes, StreamReader } from '../streams/reader.ts';
import { activeQueue } from './access.ts';
import { denialToRead, type Queue, queueToRead, sendRead, streamsFor, timeoutIn } from './calls.ts';
import { deadJobJson, jobJson } from './jobJson.ts';
import { type Cursor, cursorText, includesDead, type LetterRange, type Listing, listingIn } from './listingQuery.ts';
import { readPiece } from './pieces.ts';
import { readContents, snapshotOf } from './snapshots.ts';

const maxExaminedRows = 2_000;
/** This holds about a page of small letters. */
const letterReadBytes = 64 * 1024;

interface Page {
  readonly jobs: readonly string[];
  readonly next: Cursor | null;
}

/** What a request has asked for, and where its page begins. */
interface PageStart {
  readonly streams: StreamsFacade;
  readonly queue: Queue;
  readonly listing: Listing;
  readonly cursor: Cursor;
}

const parameters = ['state', 'tenant', 'cursor', 'consistency', 'timeout'];

export async function listJobs(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const start = await pageStartOf(edge, ctx, name, [...parameters, 'id', 'limit']);
  if (start instanceof HttpError) return refuse(ctx, start);
  const { streams, queue, listing, cursor } = start;
  const page = await (typeof cursor === 'string'
    ? recordPage(streams, queue, listing, cursor)
    : letterPage(streams, queue, listing, cursor));
  if (page instanceof HttpError) return refuse(ctx, page);
  sendRead(edge, ctx, `{"jobs":[${page.jobs}],"cursor":${cursorJson(listing, page.next)}}`);
}

/** The table has no counts by tenant, so this goes through the same pages as a listing. It reads only the dead jobs from disk. */
export async function countJobs(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const start = await pageStartOf(edge, ctx, name, parameters);
  if (start instanceof HttpError) return refuse(ctx, start);
  const { streams, queue, cursor } = start;
  const listing = { ...start.listing, limit: Infinity };
  const page =
    typeof cursor === 'string'
      ? chooseRecords(queue, listing, cursor)
      : await letterPage(streams, queue, listing, cursor);
  if (page instanceof HttpError) return refuse(ctx, page);
  const { length } = 'records' in page ? page.records : page.jobs;
  sendRead(edge, ctx, `{"count":${length},"cursor":${cursorJson(listing, page.next)}}`);
}

async function pageStartOf(
  edge: Edge,
  ctx: LiveExchange,
  name: string,
  accepted: readonly string[],
): Promise<PageStart | HttpError> {
  const query = parametersOf(ctx.req.url ?? '', accepted);
  if (query instanceof HttpError) return query;
  const listing = listingIn(name, query);
  if (listing instanceof HttpError) return listing;
  const letterDenial = includesDead(listing) ? requireRights(edge, ctx, [`read=${deadLettersOf(name)}`]) : undefined;
  const found = denialToRead(edge, ctx, name) ?? letterDenial ?? (await queueToRead(edge, ctx, name, query));
  if (found instanceof HttpError) return found;
  // The jobs that have died by now must get their letters first.
  const queue = includesDead(listing) ? await activeQueue(edge, name, found.view, timeoutIn(query)) : found;
  if (queue instanceof HttpError) return queue;
  const cursor = listing.cursor ?? (listing.state === 'dead' ? allLettersOf(queue) : prefixOf(name));
  return { streams: streamsFor(edge, query), queue, listing, cursor };
}

const cursorJson = (listing: Listing, next: Cursor | null): string => JSON.stringify(next && cursorText(listing, next));

const allLettersOf = ({ view, group }: Queue): LetterRange => ({ after: 0, upTo: deadRowOf(view, group)?.tail ?? 0 });

function* rowsAfter({ view: { table } }: Queue, { queue, state }: Listing, after: string): Iterable<StreamRow> {
  if (state) return yield* recordsIn(table, queue, state, after);
  for (const { row } of table.streams.within({ ...rangeBelow(prefixOf(queue)), low: nextAfter(after) })) yield row;
}

/** The records for a page, and where the next page begins. */
function chooseRecords(queue: Queue, listing: Listing, after: string): { records: JobRow[]; next: Cursor | null } {
  const { view, group } = queue;
  const records: JobRow[] = [];
  let last = after;
  let examined = 0;
  for (const row of rowsAfter(queue, listing, after)) {
    if (records.length === listing.limit || examined++ === maxExaminedRows) return { records, next: last };
    last = row.name;
    const record = asJob(row);
    if (!record || record.isDeleted || record.job.state === 'dead') continue;
    if (listing.tenant === undefined || tenantOf(view.table, record) === listing.tenant) records.push(record);
  }
  return { records, next: includesDead(listing) && openCountOf(view, group) > 0 ? allLettersOf(queue) : null };
}

async function recordPage(
  streams: StreamsFacade,
  queue: Queue,
  listing: Listing,
  after: string,
): Promise<Page | HttpError> {
  const { records, next } = chooseRecords(queue, listing, after);
  const texts = await readPiece(
    records.map((record) => snapshotOf(queue, record)),
    ({ record, progress }) => record.bytes + (progress?.bytes ?? 0),
    async (snapshot) => {
      const contents = await readContents(streams, snapshot);
      if (contents === 'outdated') return '';
      return contents instanceof HttpError ? contents : jobJson(snapshot, contents, true);
    },
  );
  if (texts instanceof HttpError) return texts;
  // The page ends before an outdated snapshot, so that the next page takes a new one.
  const jobs = texts.includes('') ? texts.slice(0, texts.indexOf('')) : texts;
  return { jobs, next: jobs.length === records.length ? next : (records[jobs.length - 1]?.name ?? after) };
}

async function letterPage(
  streams: StreamsFacade,
  { view, group }: Queue,
  { queue, tenant, id, limit }: Listing,
  { after, upTo }: LetterRange,
): Promise<Page | HttpError> {
  const jobs: string[] = [];
  const dead = deadRowOf(view, group);
  if (!dead) return { jobs, next: null };
  const from = Math.max(after, dead.id, dead.cut.offset, group.letters.passed.offset);
  const reader = new StreamReader(streams, view, { ...dead, tail: Math.min(dead.tail, upTo) }, from, letterReadBytes);
  for (let bytes = 0; !reader.isUpToDate; ) {
    const letters = await reader.next();
    if (letters instanceof HttpError) return letters;
    for (const { offset, count, value } of letters) {
      const stored = group.letters.isOpen(count) ? deadJobIn(queue, value) : undefined;
      const job = stored && asListed(view.table, stored, recordOfLetter(view.table, stored, { offset, count }));
      if (job && (id ?? job.id) === job.id && (tenant ?? job.routing.tenant) === job.routing.tenant)
        jobs.push(deadJobJson(job, offset));
      bytes += value.length;
      if ((jobs.length === limit || bytes >= pieceBytes) && offset < upTo)
        return { jobs, next: { after: offset, upTo } };
    }
  }
  return { jobs, next: null };
}
