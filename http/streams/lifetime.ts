/** The calls that decide how long messages stay: `PATCH /v1/stream/NAME`, `POST /v1/truncate` and `POST /v1/delete` (R77). */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { StreamsView } from '../../actors/facade.ts';
import { parsed } from '../../actors/protocol/formats/json.ts';
import { finishOf } from '../../actors/protocol/streams/finish.ts';
import { isIdle } from '../../actors/protocol/streams/lifetime.ts';
import { formatOfTimers, streamSizes } from '../../actors/protocol/streams/limits.ts';
import type { Stream } from '../../actors/protocol/streams/packing.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import { type NameRange, rangeBelow } from '../../actors/protocol/streams/streamMap.ts';
import { refuse } from '../answer/answer.ts';
import { archiveWaitFor, withArchiveWait } from '../answer/archiveWait.ts';
import { HttpError, invalid, orThrow } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import * as api from '../api/streams.ts';
import { isTtl, ttlRule } from '../request/appends.ts';
import { checkedJson } from '../request/json.ts';
import { routingOf } from '../request/routing.ts';
import { callOf, type WriteOptions } from '../request/writes.ts';
import { answered, route } from '../routing/route.ts';
import { answer, type FailureReason, failureOf, setHeaders } from './answers.ts';
import { submit, type WriteNeeds, write } from './calls.ts';
import { messagesBefore } from './scrollback.ts';
import { rowIn, viewAt } from './views.ts';

/** One call to delete by prefix ends after a step that reaches either of these numbers of streams. */
const deleteLimits = { examined: 100_000, deleted: 1_000 } as const;

/** Reads a call whose body is an object with no other fields than these. If that fails, it answers the client. */
async function callWith(edge: WriteNeeds, ctx: Exchange, names: readonly string[]) {
  const call = await callOf(edge, ctx);
  if (!call) return undefined;
  const json = checkedJson(call.body);
  if (json instanceof HttpError) return void refuse(ctx, json);
  const fields = parsed(json) as Readonly<Record<string, unknown>>;
  if (json.trimStart().startsWith('{') && Object.keys(fields).every((name) => names.includes(name)))
    return { call, fields };
  return void refuse(ctx, invalid(`the body must be an object with no other fields than ${names.join(', ')}`));
}

/** Makes a write that has no result, and answers the client. */
export async function carryOut(
  edge: WriteNeeds,
  ctx: Exchange,
  head: StreamRequest,
  call: WriteOptions,
): Promise<void> {
  const result = await submit(edge, ctx, [{ head, messages: [] }], call);
  if (result?.head?.kind === 'refused') refuse(ctx, failureOf(result.head.reason as FailureReason, result.head.name));
  else if (result) answer(ctx, 204, {});
}

export async function patchStream(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const given = await callWith(edge, ctx, ['keep', 'ttl_seconds', 'tenant', 'priority']);
  if (!given) return;
  const { keep, ttl_seconds: seconds } = given.fields;
  const routing = routingOf(given.fields.tenant, given.fields.priority);
  if (typeof routing === 'string') return refuse(ctx, invalid(routing));
  if (keep === undefined && seconds === undefined && !routing)
    return refuse(ctx, invalid('give "keep", "ttl_seconds", "tenant" or "priority"'));
  if (keep !== undefined && typeof keep !== 'boolean') return refuse(ctx, invalid('"keep" must be true or false'));
  if (seconds !== undefined && !isTtl(seconds)) return refuse(ctx, invalid(ttlRule));
  const ttl = seconds === undefined ? null : { seconds };
  await carryOut(edge, ctx, { kind: 'change', name, keep: keep ?? null, ttl, ...(routing && { routing }) }, given.call);
}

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
  await carryOut(edge, ctx, { kind: 'truncate', name, id: row.id, cut: { offset, count } }, options);
  return answered;
});

/** Each stream is deleted by a write of its own. After an error some may be gone, and a repeat deletes the rest. */
export const deleteStreams = route(api.deleteStreams, async ({ edge, ctx, body, write: options }) => {
  const { prefix, idle_ms: idleMs, finished, from, dry_run: isDry } = body;
  const view = orThrow(await viewAt(edge.node, { timeoutMs: options.timeoutMs, linearizable: true }));
  if (idleMs !== undefined && view.format < formatOfTimers)
    throw new HttpError('FORMAT_TOO_OLD', `the cluster uses log format ${view.format}`);
  const idleSince = idleMs === undefined ? 0 : Math.max(1, Math.floor(view.wallClock.now()) - idleMs);
  const range = { ...rangeBelow(prefix), low: from > prefix ? from : prefix };
  const choose = (stream: Stream): Deletion | null => deletionOf(view, stream, idleSince, finished);
  const { deletions, next } = await chosenIn(view, range, choose, isDry ? deleteLimits.examined : deleteLimits.deleted);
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
function deletionOf(
  { table, format }: StreamsView,
  stream: Stream,
  since: number,
  onlyFinished: boolean,
): Deletion | null {
  const { row } = stream;
  if (row.isDeleted || (onlyFinished && !finishOf(row))) return null;
  const idleSince = since || (onlyFinished ? Math.max(1, row.time) : 0);
  return idleSince === 0 || isIdle(table, stream, idleSince, format)
    ? { kind: 'delete', name: row.name, idleSince }
    : null;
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
