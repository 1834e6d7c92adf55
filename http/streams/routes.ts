/** The routes of named streams: those of the Durable Streams protocol, and our additions. Rights are checked for each stream. */
import type { Context } from 'koa';
import { refuse } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { DirectRoute, Exchange } from '../answer/exchange.ts';
import { grantFor } from '../auth/covers.ts';
import { type AddRoute, requireRights } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import { optionCheck } from '../request/options.ts';
import { nameOf, streamsPath } from './headers.ts';
import { patchStream } from './lifetime.ts';
import { listStreams } from './listing.ts';
import { getStream } from './reads.ts';
import { listSchedules } from './schedules.ts';
import { listTimers } from './timers.ts';
import { postAppend } from './transactions.ts';
import { deleteStream, postStream, putStream } from './writes.ts';

export const streamRoute = '/v1/stream/*name';

/** Calls the handler with the stream's name, if the name is valid and the caller has the right to it. */
export function named<Call extends Exchange>(
  edge: Edge,
  ctx: Call,
  path: string,
  handle: (edge: Edge, ctx: Call, name: string) => Promise<void>,
): Promise<void> | void {
  const isRead = ctx.req.method === 'GET' || ctx.req.method === 'HEAD';
  const name = nameOf(path, { allowsPrefix: isRead });
  if (name instanceof HttpError) return refuse(ctx, name);
  const refusal = requireRights(edge, ctx, [grantFor(isRead ? 'read' : 'write', name)]);
  return refusal ? refuse(ctx, refusal) : handle(edge, ctx, name);
}

function directRoute(pattern: string): (handle: DirectRoute['handle']) => DirectRoute {
  const optionErrorOf = optionCheck('POST', pattern);
  return (handle) => ({
    pattern,
    handle: (ctx) => {
      const error = optionErrorOf(ctx.req);
      return error ? refuse(ctx, error) : handle(ctx);
    },
  });
}
const [toSeveral, toOne] = [directRoute('/v1/append'), directRoute(streamRoute)];

/** Finds the handler of an append, so that it can bypass the router. */
export function directStreamRoute(edge: Edge, path: string): DirectRoute | undefined {
  if (path === '/v1/append') return toSeveral((ctx) => postAppend(edge, ctx));
  if (!path.startsWith(streamsPath) || path === streamsPath) return undefined;
  return toOne((ctx) => named(edge, ctx, path, postStream));
}

function timersOf(edge: Edge, ctx: Context): Promise<void> | void {
  const path = ctx.path.replace(/^\/v1\/timers\//, streamsPath);
  if (/(?:\*|%2a)$/i.test(path))
    return refuse(ctx, new HttpError('STREAM_NAME_INVALID', 'timers are listed for one stream'));
  return named<Context>(edge, ctx, path, listTimers);
}

export function addStreamRoutes(add: AddRoute, edge: Edge): void {
  add('GET', '/v1/streams', (ctx) => listStreams(edge, ctx));
  add('GET', '/v1/timers/*name', (ctx) => timersOf(edge, ctx));
  add('GET', '/v1/schedules', (ctx) => listSchedules(edge, ctx));
  add('POST', '/v1/append', (ctx) => postAppend(edge, ctx));
  add('GET', streamRoute, (ctx) => named<Context>(edge, ctx, ctx.path, getStream));
  add('PUT', streamRoute, (ctx) => named<Context>(edge, ctx, ctx.path, putStream));
  add('POST', streamRoute, (ctx) => named<Context>(edge, ctx, ctx.path, postStream));
  add('PATCH', streamRoute, (ctx) => named<Context>(edge, ctx, ctx.path, patchStream));
  add('DELETE', streamRoute, (ctx) => named<Context>(edge, ctx, ctx.path, deleteStream));
}
