/** `GET /v1/streams`: lists the streams by name, a page at a time. A page shows the table at one commit, however long it is. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Context } from 'koa';
import type { GroupsSnapshot } from '../../actors/protocol/groups/table.ts';
import { offsetText, parseOffset, timeText } from '../../actors/protocol/streams/envelopes.ts';
import type { Stream } from '../../actors/protocol/streams/packing.ts';
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import type { TableSnapshot } from '../../actors/protocol/streams/table.ts';
import { timerCountOf, timersOf } from '../../actors/protocol/streams/timers.ts';
import { begin, refuse, send } from '../answer/answer.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import { ResponseStream } from '../answer/responseStream.ts';
import { requireRights } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import { groupsLineOf, type ListedPosition, positionsIn } from '../groups/progress.ts';
import { finishJsonOf } from '../request/finish.ts';
import { booleanOf, integerOf, parametersOf } from '../request/query.ts';
import { messageLinesOf } from './listedMessages.ts';
import { type Folder, matchesOf, pageOf } from './listingPage.ts';
import { timerLineOf } from './timers.ts';
import { viewFor } from './views.ts';

/** The default size of a page. A longer one is sent in pieces of this size. */
const pageRows = 1_000;
export const maxListedStreams = 1_000_000_000;
const turnMs = 5;
const parameters = [
  'prefix',
  'contains',
  'has_timers',
  'delimiter',
  'after',
  'limit',
  'timers',
  'groups',
  'messages_after',
  'consistency',
  'timeout',
];
const ndjson = 'application/x-ndjson';

type Needs = Pick<Edge, 'node' | 'limits' | 'access'>;

export async function listStreams(edge: Needs, ctx: Context): Promise<void> {
  const query = parametersOf(ctx.url, parameters);
  if (query instanceof HttpError) return refuse(ctx, query);
  const limit = integerOf(query, 'limit', { min: 1, max: maxListedStreams, otherwise: pageRows });
  if (limit instanceof HttpError) return refuse(ctx, limit);
  const delimiter = query.get('delimiter');
  if (delimiter !== undefined && delimiter !== '/') return refuse(ctx, invalid('the only delimiter is "/"'));
  const contains = query.get('contains')?.toLowerCase();
  if (contains !== undefined && delimiter !== undefined) return refuse(ctx, invalid('contains excludes delimiter'));
  const needsTimers = booleanOf(query, 'has_timers', false);
  if (needsTimers instanceof HttpError) return refuse(ctx, needsTimers);
  if (needsTimers && delimiter !== undefined) return refuse(ctx, invalid('has_timers excludes delimiter'));
  const withTimers = booleanOf(query, 'timers', false);
  if (withTimers instanceof HttpError) return refuse(ctx, withTimers);
  const withGroups = booleanOf(query, 'groups', false);
  if (withGroups instanceof HttpError) return refuse(ctx, withGroups);
  const [prefix, after] = [query.get('prefix') ?? '', query.get('after') ?? ''];
  const messagesAfter = parseOffset(query.get('messages_after') ?? '');
  if (query.has('messages_after') && messagesAfter === undefined)
    return refuse(ctx, invalid('messages_after must be an offset from an earlier response'));
  // All groups are listed, whichever streams they read.
  const denial = requireRights(edge, ctx, [withGroups ? 'read' : `read:${prefix}`]);
  const view = denial ?? (await viewFor(edge.node, ctx, query));
  if (view instanceof HttpError) return refuse(ctx, view);
  const snapshot = view.table.snapshot();
  const groups = withGroups ? view.table.groups.snapshot() : undefined;
  const sourceOf = (fork: StreamRow): StreamRow | undefined => {
    const source = view.table.sourceOf(fork);
    return source && !edge.access.refusalOf(ctx.req, [`read=${source.name}`]) ? source : undefined;
  };
  const request = { prefix, after, limit, hasFolders: delimiter === '/' };
  const isWanted = ({ id, name }: StreamRow): boolean =>
    name.toLowerCase().includes(contains ?? '') && (!needsTimers || timerCountOf(snapshot.timers, id) > 0);
  const entries =
    contains || needsTimers ? matchesOf(snapshot.streams, request, isWanted) : pageOf(snapshot.streams, request);
  const messages =
    messagesAfter === undefined ? undefined : messageLinesOf(edge.node.streams, view, snapshot, prefix, messagesAfter);
  await sendLines(edge, ctx, linesOf(snapshot, groups, entries, withTimers, sourceOf), messages).finally(
    snapshot.release,
  );
}

/** An empty text stands for work that has found nothing. */
function* linesOf(
  { streams, timers }: TableSnapshot,
  groups: GroupsSnapshot | undefined,
  entries: Iterable<StreamRow | Folder | null>,
  withTimers: boolean,
  sourceOf: (fork: StreamRow) => StreamRow | undefined,
): Iterable<string> {
  if (groups) yield groupsLineOf(groups);
  for (const entry of entries) {
    if (!entry || !('id' in entry)) {
      yield entry ? folderLineOf(entry) : '';
      continue;
    }
    const positions = groups && positionsIn(groups, streams.named(entry.name) as Stream);
    yield lineOf(entry, sourceOf(entry), timerCountOf(timers, entry.id), positions);
    for (const timer of withTimers ? timersOf(timers, entry.id) : []) yield timerLineOf(entry.name, timer);
  }
}

async function sendLines(
  edge: Needs,
  ctx: Context,
  lines: Iterable<string>,
  more?: AsyncIterable<string>,
): Promise<void> {
  let response: ResponseStream | undefined;
  let piece: string[] = [];
  let turnEndsAt = performance.now() + turnMs;
  const flush = async (): Promise<void> => {
    if (!response) begin(ctx, 200, ndjson, []);
    response ??= new ResponseStream(edge, ctx);
    await response.write(piece.join(''));
    piece = [];
  };
  for (const line of lines) {
    if (piece.length === pageRows) await flush();
    if (response?.closed) return;
    if (line !== '') piece.push(line);
    if (performance.now() < turnEndsAt) continue;
    await nextTurn();
    if (ctx.res.closed) return;
    turnEndsAt = performance.now() + turnMs;
  }
  for await (const text of more ?? []) {
    piece.push(text);
    await flush();
    if (response?.closed) return;
  }
  if (response) response.end(piece.join(''));
  else send(ctx, 200, ndjson, piece.join(''));
}

const folderLineOf = ({ name, streams, count, truncated, bytes }: Folder): string =>
  `${JSON.stringify({ folder: name, streams, messages: count - truncated, bytes })}\n`;

const lineOf = (
  { name, id, settings, tail, count, cut, bytes, isClosed, time, finish }: StreamRow,
  source: StreamRow | undefined,
  timers: number,
  positions: readonly ListedPosition[] | undefined,
): string =>
  `${JSON.stringify({
    stream: name,
    id,
    content_type: settings.contentType,
    tail: offsetText(tail),
    messages: count - cut.count,
    bytes,
    closed: isClosed,
    keep: settings.keep,
    ttl_seconds: settings.ttlSeconds ?? undefined,
    expires_at: settings.expiresAt ?? undefined,
    tenant: settings.tenant,
    priority: settings.priority,
    forked_from: source?.name,
    timers: timers || undefined,
    truncated_to: cut.count > 0 ? offsetText(cut.offset) : undefined,
    finished_to: finish ? offsetText(finish.offset) : undefined,
    finish: finish?.count === count ? finishJsonOf(finish) : undefined,
    written_at: time > 0 ? timeText(time) : undefined,
    positions,
  })}\n`;
