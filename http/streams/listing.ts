/** `GET /v1/streams`: lists the streams by name, a page at a time. A page shows the table at one commit, however long it is. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Context } from 'koa';
import { streamLimits } from '../../actors/protocol/streams/limits.ts';
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import { begin, refuse, send } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import { ResponseStream } from '../answer/responseStream.ts';
import { requireRights } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import { offsetText } from '../request/offsets.ts';
import { booleanOf, integerOf, parametersOf } from '../request/query.ts';
import { type Folder, pageOf } from './listingPage.ts';
import { timerLineOf } from './timers.ts';
import { viewFor } from './views.ts';

/** The default size of a page. A longer one is sent in pieces of this size. */
const pageRows = 1_000;
const ndjson = 'application/x-ndjson';

export async function listStreams(edge: Pick<Edge, 'node' | 'limits' | 'access'>, ctx: Context): Promise<void> {
  const query = parametersOf(ctx.url, ['prefix', 'delimiter', 'after', 'limit', 'timers', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const limit = integerOf(query, 'limit', { min: 1, max: streamLimits.streams, otherwise: pageRows });
  if (limit instanceof HttpError) return refuse(ctx, limit);
  const delimiter = query.get('delimiter');
  if (delimiter !== undefined && delimiter !== '/')
    return refuse(ctx, new HttpError('PARAMETER_INVALID', 'the only delimiter is "/"'));
  const withTimers = booleanOf(query, 'timers', false);
  if (withTimers instanceof HttpError) return refuse(ctx, withTimers);
  const [prefix, after] = [query.get('prefix') ?? '', query.get('after') ?? ''];
  const view = requireRights(edge, ctx, [`read:${prefix}`]) ?? (await viewFor(edge.node, ctx, query));
  if (view instanceof HttpError) return refuse(ctx, view);
  const page = pageOf(view.table.rows, { prefix, after, limit, hasFolders: delimiter === '/' });
  // Rows never change, so the lines can be made later, as long as the table is read now.
  const lines = page.flatMap((entry): (() => string)[] => {
    if (!('id' in entry)) return [() => folderLineOf(entry)];
    const { timers } = view.table;
    const [source, count] = [view.table.sourceOf(entry), timers.countOf(entry.id)];
    const shown = source && !edge.access.refusalOf(ctx.req, [`read=${source.name}`]) ? source : undefined;
    const own = withTimers ? Array.from(timers.of(entry.id), (timer) => () => timerLineOf(entry.name, timer)) : [];
    return [() => lineOf(entry, shown, count), ...own];
  });
  const pieceAt = (at: number): string =>
    lines
      .slice(at, at + pageRows)
      .map((line) => line())
      .join('');
  if (lines.length <= pageRows) return send(ctx, 200, ndjson, pieceAt(0));
  begin(ctx, 200, ndjson, []);
  const response = new ResponseStream(edge, ctx);
  for (let at = 0; at < lines.length && !response.closed; at += pageRows) {
    await response.write(pieceAt(at));
    await nextTurn();
  }
  response.end('');
}

const folderLineOf = ({ name, streams, count, bytes }: Folder): string =>
  `${JSON.stringify({ folder: name, streams, messages: count, bytes })}\n`;

const lineOf = (
  { name, id, settings, tail, count, bytes, isClosed }: StreamRow,
  source: StreamRow | undefined,
  timers: number,
): string =>
  `${JSON.stringify({
    stream: name,
    id,
    content_type: settings.contentType,
    tail: offsetText(tail),
    messages: count,
    bytes,
    closed: isClosed,
    keep: settings.keep,
    ttl_seconds: settings.ttlSeconds ?? undefined,
    expires_at: settings.expiresAt ?? undefined,
    forked_from: source?.name,
    timers: timers || undefined,
  })}\n`;
