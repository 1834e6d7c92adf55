/** The calls that decide how long messages stay: `PATCH /v1/stream/NAME`, `POST /v1/truncate` and `POST /v1/delete` (R77). */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { StreamsView } from '../../actors/facade.ts';
import { HttpError, invalid, orThrow } from '../../api/errors.ts';
import * as api from '../../api/streams.ts';
import { isIdle } from '../../database/decide/streams/lifetime.ts';
import { finishOf } from '../../database/schema/finish.ts';
import { streamSizes } from '../../database/schema/limits.ts';
import type { Stream } from '../../database/schema/packing.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import { type NameRange, rangeBelow } from '../../database/table/streams/streamMap.ts';
import type { Exchange } from '../exchange.ts';
import { archiveWaitFor, withArchiveWait } from '../load/archiveWait.ts';
import type { WriteOptions } from '../request/writes.ts';
import { answered, route } from '../routing/route.ts';
import { answer, type FailureReason, failureOf, setHeaders } from './answers.ts';
import { commit, type WriteNeeds, write } from './calls.ts';
import { objectionToStream } from './queueRights.ts';
import { messagesBefore } from './scrollback.ts';
import { rowIn, viewAt } from './views.ts';

/** One call to delete by prefix ends after a step that reaches either of these numbers of streams. */
const deleteLimits = { examined: 100_000, deleted: 1_000 } as const;

/** Makes a write that has no result, and answers the client. */
export async function carryOut(
  edge: WriteNeeds,
  ctx: Exchange,
  request: StreamRequest,
  options: WriteOptions,
): Promise<typeof answered> {
  const { head } = await commit(edge, ctx, [{ head: request, messages: [] }], options);
  if (head?.kind === 'refused') throw failureOf(head.reason as FailureReason, head.name);
  answer(ctx, 204, {});
  return answered;
}

export const changeStream = route(api.changeStream, ({ edge, ctx, params: { name }, body, write: options }) => {
  const { keep = null, ttl_seconds: seconds, tenant, priority } = body;
  const ttl = seconds === undefined ? null : { seconds };
  const routing = { ...(tenant && { tenant }), ...(priority && { priority }) };
  return carryOut(edge, ctx, { kind: 'change', name, keep, ttl, ...((tenant || priority) && { routing }) }, options);
});

export const truncateStream = route(api.truncateStream, async ({ edge, ctx, body, write: options }) => {
  const { stream: name, before } = body;
  const view = orThrow(await viewAt(edge.node, { timeoutMs: options.timeoutMs, linearizable: true }));
  if (before !== 'now' && before > view.commit) throw invalid('the log has not reached the offset "before"');
  const row = orThrow(rowIn(view, name));
  const streams = withArchiveWait(edge.node.streams, archiveWaitFor(options.timeoutMs));
  const found =
    before === 'now' || before > row.tail
      ? [{ offset: row.tail, count: row.count }]
      : await messagesBefore(streams, view, row, before, 1);
  // If the earlier messages are gone already, the write changes nothing.
  if (found instanceof HttpError && found.code !== 'OFFSET_GONE') throw found;
  const [{ offset, count } = row.cut] = found instanceof HttpError ? [] : found;
  return carryOut(edge, ctx, { kind: 'truncate', name, id: row.id, cut: { offset, count } }, options);
});

/** Each stream is deleted by a write of its own. After an error some may be gone, and a repeat deletes the rest. */
export const deleteStreams = route(api.deleteStreams, async ({ edge, ctx, body, write: options }) => {
  const { prefix, idle_ms: idleMs, finished, from, dry_run: isDry } = body;
  const view = orThrow(await viewAt(edge.node, { timeoutMs: options.timeoutMs, linearizable: true }));
  const idleSince = idleMs === undefined ? 0 : Math.max(1, Math.floor(view.wallClock.now()) - idleMs);
  const range = { ...rangeBelow(prefix), low: from > prefix ? from : prefix };
  const choose = (stream: Stream): Deletion | null => deletionOf(view, stream, idleSince, finished);
  const { deletions, next } = await chosenIn(view, range, choose, isDry ? deleteLimits.examined : deleteLimits.deleted);
  for (const { name } of deletions) orThrow(objectionToStream(edge, ctx, name)?.(view));
  if (isDry) {
    setHeaders(ctx, { 'Lamport-Time': view.commit });
    return { streams: deletions.length, next };
  }
  const results = await Promise.all(deletions.map((head) => write(edge, [{ head, messages: [] }], options)));
  const done = results.flatMap((result) =>
    result instanceof HttpError || result.head?.kind === 'refused' ? [] : result,
  );
  const error = results.find((result) => result instanceof HttpError);
  if (error) {
    const detail = `${error.detail}; ${done.length} of ${deletions.length} streams are known to be deleted`;
    throw new HttpError(error.code, detail, undefined, { outcome: 'unknown' });
  }
  setHeaders(ctx, { 'Lamport-Time': Math.max(view.commit, ...done.map((result) => result.token)) });
  return { streams: done.length, next };
});

type Deletion = Extract<StreamRequest, { kind: 'delete' }>;

/** Null if the stream is spared. The leader checks `idleSince` again, so it also spares a job that is retried meanwhile. */
function deletionOf({ table }: StreamsView, stream: Stream, since: number, onlyFinished: boolean): Deletion | null {
  const { row } = stream;
  if (row.isDeleted || (onlyFinished && !finishOf(row))) return null;
  const idleSince = since || (onlyFinished ? Math.max(1, row.time) : 0);
  return idleSince === 0 || isIdle(table, stream, idleSince) ? { kind: 'delete', name: row.name, idleSince } : null;
}

/** The first deletions, and the name at which the next call goes on. */
async function chosenIn(
  { table }: StreamsView,
  range: NameRange,
  choose: (stream: Stream) => Deletion | null,
  wanted: number,
) {
  const deletions: Deletion[] = [];
  let left: NameRange | null = range;
  for (let seen = 0; left && seen < deleteLimits.examined && deletions.length < wanted; seen += streamSizes.sweepRows) {
    const { streams, rest } = table.streams.step(left, streamSizes.sweepRows);
    deletions.push(...streams.flatMap((stream) => choose(stream) ?? []));
    left = rest;
    await nextTurn();
  }
  return { deletions, next: left?.low ?? null };
}
