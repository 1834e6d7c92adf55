/** The WebSocket route `GET /append`. It validates the upgrade request, runs an append stream, and records how that ended. */
import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import type { NodeFacade } from '../../actors/facade.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError, invalid, refusalOf } from '../answer/errors.ts';
import { watch } from '../connections/liveness.ts';
import { acceptWebSocket, opensWrites } from '../connections/upgrades.ts';
import type { Edge } from '../edge.ts';
import { lamportTimeOf } from '../request/lamportTime.ts';
import { integerOf, parametersOf, type Query, timeoutOf } from '../request/query.ts';
import { AppendStream, type AppendStreamNeeds, type StreamSettings } from './appendStream.ts';

type Needs = Pick<Edge, 'webSockets' | 'streams' | 'access'> & AppendStreamNeeds;

/** Short enough that the idempotency key `<session>:<frame number>` fits into `maxKeyBytes`. */
const sessionPattern = /^[\x21-\x7e]{1,100}$/;

function formatOf(query: Query): StreamSettings['format'] | HttpError {
  const format = query.get('format') ?? 'text';
  if (format === 'text' || format === 'ndjson') return format;
  return invalid('format must be text or ndjson');
}

function sessionOf(query: Query): string | undefined | HttpError {
  const session = query.get('session');
  if (session === undefined || sessionPattern.test(session)) return session;
  return invalid('session must be 1 to 100 printable ASCII characters, without spaces');
}

/** Reads `since`, the client's Lamport time at its first attempt, and `sent`, the last frame that it sent (default: all). */
function sinceOf(query: Query, session: string | undefined): StreamSettings['resent'] | HttpError {
  if (!query.has('since') && !query.has('sent')) return undefined;
  if (session === undefined || !query.has('since')) return invalid('since requires session, and sent requires since');
  const since = integerOf(query, 'since', { otherwise: 0 });
  if (since instanceof HttpError) return since;
  const upTo = integerOf(query, 'sent', { otherwise: Number.MAX_SAFE_INTEGER });
  return upTo instanceof HttpError ? upTo : { since, upTo };
}

function settingsOf(node: NodeFacade, req: IncomingMessage): StreamSettings | HttpError {
  const query = parametersOf(req.url ?? '', ['format', 'timeout', 'session', 'from', 'since', 'sent']);
  if (query instanceof HttpError) return query;
  const format = formatOf(query);
  if (format instanceof HttpError) return format;
  const timeoutMs = timeoutOf(query);
  if (timeoutMs instanceof HttpError) return timeoutMs;
  const session = sessionOf(query);
  if (session instanceof HttpError) return session;
  const from = integerOf(query, 'from', { min: 1, max: 2 ** 52, otherwise: 1 });
  if (from instanceof HttpError) return from;
  const resent = sinceOf(query, session);
  if (resent instanceof HttpError) return resent;
  const lamportTime = lamportTimeOf(node, req);
  if (lamportTime instanceof HttpError) return lamportTime;
  return { format, timeoutMs, session, from, resent, lamportTime };
}

/** An overloaded node still accepts a stream, because a stream can wait. */
function settingsNow({ node, streams, limits }: Needs, req: IncomingMessage): StreamSettings | HttpError {
  if (!opensWrites(req)) return new HttpError('UPGRADE_REQUIRED');
  const failure = node.writeRefusal();
  if (failure && failure.code !== 'OVERLOADED') return refusalOf(failure);
  if (streams.size >= limits.maxStreams) return new HttpError('TOO_MANY_STREAMS', `this node has ${streams.size} open`);
  return settingsOf(node, req);
}

/** Resolves when the stream has ended. */
export async function openAppend(edge: Needs, ctx: Context): Promise<void> {
  const settings = settingsNow(edge, ctx.req);
  if (settings instanceof HttpError) return refuse(ctx, settings);
  const denial = edge.access.keyRefusalOf(ctx.req, settings.session);
  if (denial) return refuse(ctx, denial);
  const webSocket = acceptWebSocket(edge.webSockets, ctx);
  if (!webSocket) return;
  const stream = new AppendStream(edge, webSocket, settings);
  let goneFor: HttpError | undefined;
  const unwatch = watch(webSocket, ctx.req.socket, edge.limits, {
    onGone: (detail) => {
      goneFor = new HttpError('REQUEST_TIMEOUT', detail);
      webSocket.terminate();
    },
    onStalled: (detail) => stream.refuse(new HttpError('REQUEST_TIMEOUT', detail)),
  });
  edge.streams.add(stream);
  await stream.closed;
  edge.streams.delete(stream);
  unwatch();
  ctx.state.tail = true; // The lifetime of a stream must not count as request latency.
  ctx.state.refusal = stream.refusal ?? goneFor;
  ctx.state.status = ctx.state.refusal?.status ?? 101;
}
