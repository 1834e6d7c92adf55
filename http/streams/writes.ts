/** `PUT`, `POST` and `DELETE /v1/stream/NAME`. Each becomes one write, and is answered from what the leader logged (R44). */
import type { Context } from 'koa';
import type { NodeFacade } from '../../actors/facade.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { isJson } from '../../actors/protocol/streams/envelopes.ts';
import {
  type AppendRequest,
  type CreateRequest,
  type ForkRequest,
  noMessage,
} from '../../actors/protocol/streams/requests.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import { refuse } from '../answer/answer.ts';
import { archiveWaitFor, withArchiveWait } from '../answer/archiveWait.ts';
import { errors, HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { type Call, callOf } from '../request/writes.ts';
import { answer, type FailureReason, failureOf, positionHeaders, producerHeaders, setHeaders } from './answers.ts';
import { type Result, submit, type WriteNeeds } from './calls.ts';
import { hasSettings, isForgotten, settingsConflict, tableAfter } from './conditions.ts';
import { appendRequestOf, createRequestOf } from './headers.ts';
import { carryOut } from './lifetime.ts';
import { StreamReader } from './reader.ts';
import { messagesOf } from './values.ts';
import { viewAt } from './views.ts';

/** The request fails either way, so the choice between two errors is not worth a long wait. */
const typeCheckMs = 1_000;

/** The stream's tail after a write that was not refused. */
const tailAfter = ({ head, at }: Result, count: number): Lamport =>
  count === 0 && head?.kind === 'append' ? head.previous : at + count;

export async function putStream(edge: WriteNeeds, ctx: Context, name: string): Promise<void> {
  const request = createRequestOf(name, ctx.req.headers);
  if (request instanceof HttpError) return refuse(ctx, request);
  const denial = request.fork && denialToFork(edge, ctx, request.fork.source);
  if (denial) return refuse(ctx, denial);
  const call = await callOf(edge, ctx, { parameters: 'any' });
  if (!call) return;
  const keep = ctx.req.headers['stream-keep'] === undefined ? undefined : request.keep;
  const step = request.fork
    ? await forkStep(edge.node, request, request.fork, call, keep)
    : createStep(request, call.body);
  if (step instanceof HttpError) return refuse(ctx, step);
  const result = await submit(edge, ctx, [step], call);
  if (!result) return;
  const { head } = result;
  const type = { 'Content-Type': step.head.contentType ?? 'application/octet-stream' };
  if (head?.kind !== 'refused') {
    const position = positionHeaders(tailAfter(result, step.messages.length), request.close);
    return answer(ctx, 201, { ...type, ...position, Location: `${ctx.protocol}://${ctx.host}${ctx.path}` });
  }
  const { reason, stream } = head;
  if (reason === 'alreadyCreated' && stream)
    return answer(ctx, 200, { ...type, ...positionHeaders(stream.tail, stream.isClosed) });
  if (reason !== 'deleted') return refuse(ctx, failureOf(reason as FailureReason, name));
  const detail = 'this name is in use until the forks of the deleted stream are deleted too';
  refuse(ctx, new HttpError('STREAM_CONFLICT', detail, { hint: errors.STREAM_GONE.hint }));
}

/** A fork keeps its source's name in use, which a token with `no-fork` may only do to streams that it could delete. */
function denialToFork({ access }: WriteNeeds, { req }: Context, source: string): HttpError | undefined {
  const toRead = access.tokenFor === 'all' ? access.refusalOf(req, [`read=${source}`]) : undefined;
  const isLimited = access.callerOf(req)?.may.includes('no-fork');
  return toRead ?? (isLimited ? access.refusalOf(req, [`write=${source}`]) : undefined);
}

function createStep(
  head: CreateRequest,
  body: Buffer,
  inherited: readonly Buffer[] = [],
): Step<CreateRequest> | HttpError {
  const messages = messagesOf(head.contentType ?? '', body);
  return messages instanceof HttpError ? messages : { head, messages: [...inherited, ...messages] };
}

/** Looks at the source, whose type decides how the body is split, and resolves the sub-offset (R48). */
async function forkStep(
  node: NodeFacade,
  request: CreateRequest,
  fork: ForkRequest,
  { body, timeoutMs }: Call,
  keep: boolean | undefined,
): Promise<Step<CreateRequest> | HttpError> {
  const view = await viewAt(node, { linearizable: true, timeoutMs });
  if (view instanceof HttpError) return view;
  const source = view.table.named(fork.source);
  if (!source) return failureOf('sourceNotFound', request.name);
  if (keep !== undefined && keep !== source.settings.keep)
    return new HttpError(
      'STREAM_CONFLICT',
      'a fork is kept only if its source is, so Stream-Keep must match the source',
    );
  const { contentType } = source.settings;
  const head = { ...request, contentType: request.contentType ?? contentType };
  if (fork.subOffset === 0) return createStep(head, body);
  const offset = fork.offset ?? source.tail;
  const streams = withArchiveWait(node.streams, archiveWaitFor(timeoutMs));
  const next = await new StreamReader(streams, view, source, offset).next();
  if (next instanceof HttpError) return next;
  // A sub-offset counts messages in a JSON stream. In any other, it counts the bytes of the next message.
  const last = next[isJson(contentType) ? fork.subOffset - 1 : 0];
  if (!last || (!isJson(contentType) && fork.subOffset > last.value.length))
    return new HttpError('HEADER_INVALID', 'Stream-Fork-Sub-Offset is beyond the data that follows Stream-Fork-Offset');
  const resolved = { source: source.id, upTo: isJson(contentType) ? last.offset : offset };
  const cut = isJson(contentType) ? [] : [last.value.subarray(0, fork.subOffset)];
  return createStep({ ...head, fork: { ...fork, offset, resolved } }, body, cut);
}

export async function postStream(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const request = appendRequestOf(name, ctx.req.headers);
  if (request instanceof HttpError) return refuse(ctx, request);
  const call = await callToExisting(edge, ctx, name);
  if (!call) return;
  const isPlainClose = request.close && call.body.length === 0;
  const messages = isPlainClose ? [] : appendedMessages(request.contentType, call.body);
  if (messages instanceof HttpError) return refuse(ctx, (await typeConflict(edge.node, request, call)) ?? messages);
  const step = { head: isPlainClose ? { ...request, contentType: null } : request, messages };
  const result = await submit(edge, ctx, [step], call);
  if (!result) return;
  const { head } = result;
  const { producer, expected } = request;
  if (head?.kind !== 'refused') {
    if (producer) setHeaders(ctx, producerHeaders(producer));
    // The repeat of a key has no operation, but the tail of a closed stream stays where it was.
    const closed = isPlainClose && !head ? (await tableAfter(edge.node, result))?.named(name) : undefined;
    const tail = closed && closed.id < result.at ? closed.tail : tailAfter(result, messages.length);
    const position = positionHeaders(tail, request.close);
    return answer(ctx, producer && !isPlainClose ? 200 : 204, position);
  }
  const { reason, stream, producer: known } = head;
  if (stream) setHeaders(ctx, positionHeaders(stream.tail, stream.isClosed));
  if (reason === 'alreadyClosed' && stream && expected !== null) {
    const isEmpty = (await tableAfter(edge.node, result))?.get(stream.id)?.first === 0;
    if (expected === noMessage ? !isEmpty : expected !== stream.tail)
      return refuse(ctx, failureOf('offsetConflict', name, stream));
  }
  const isUnknown = reason === 'sequenceGap' && stream && producer && !known;
  if (isUnknown && (await isForgotten(edge.node, stream.id, producer.id, call.timeoutMs)))
    return refuse(ctx, new HttpError('PRODUCER_UNKNOWN', undefined, { stream: name }));
  if (reason === 'alreadyAppended' || reason === 'alreadyClosed') return answer(ctx, 204, producerHeaders(known));
  if (reason === 'staleEpoch') setHeaders(ctx, { 'Producer-Epoch': known?.epoch });
  if (reason === 'sequenceGap')
    setHeaders(ctx, {
      'Producer-Expected-Seq': (known?.sequence ?? -1) + 1,
      'Producer-Received-Seq': producer?.sequence,
    });
  refuse(ctx, failureOf(reason as FailureReason, name, stream));
}

/** Reads an append or a deletion. If that fails, it answers the client and resolves to undefined. */
async function callToExisting(edge: WriteNeeds, ctx: Exchange, name: string): Promise<Call | undefined> {
  const call = await callOf(edge, ctx, { parameters: 'any', isKeyed: true });
  const { headers } = ctx.req;
  const conflict = call && hasSettings(headers) && (await settingsConflict(edge.node, name, headers, call.timeoutMs));
  return conflict ? void refuse(ctx, conflict) : call;
}

/** A body that is not valid JSON never reaches the leader, but a wrong content type must be reported first. */
async function typeConflict(
  node: NodeFacade,
  { name, contentType }: AppendRequest,
  { body, timeoutMs }: Call,
): Promise<HttpError | undefined> {
  if (body.length === 0 || !isJson(contentType ?? '')) return undefined;
  const view = await viewAt(node, { linearizable: true, timeoutMs: Math.min(timeoutMs, typeCheckMs) });
  const row = view instanceof HttpError ? undefined : view.table.named(name);
  return row && !row.isDeleted && !isJson(row.settings.contentType) ? failureOf('typeDiffers', name) : undefined;
}

function appendedMessages(contentType: string | null, body: Buffer): readonly Buffer[] | HttpError {
  const messages = messagesOf(contentType ?? '', body);
  if (messages instanceof HttpError) return messages;
  if (messages.length === 0) return new HttpError('BATCH_EMPTY');
  return contentType === null
    ? new HttpError('HEADER_INVALID', 'an append needs the Content-Type of its stream')
    : messages;
}

export async function deleteStream(edge: WriteNeeds, ctx: Exchange, name: string): Promise<void> {
  const call = await callToExisting(edge, ctx, name);
  if (call) await carryOut(edge, ctx, { kind: 'delete', name }, call);
}
