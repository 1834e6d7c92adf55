/** The routes of consumer groups. The handlers check rights, because those depend on the group's streams. */
import { refuse } from '../answer/answer.ts';
import { invalid } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import type { AddRoute, Method } from '../auth/routeRights.ts';
import { nameAccepted, namePattern } from '../auth/tokenFile.ts';
import type { Edge } from '../edge.ts';
import { postClaim, postEndWait } from './claimRoute.ts';
import { listLetters, postLetters } from './letterRoutes.ts';
import { getGroup, listGroups } from './listing.ts';
import { postReceipt } from './receiptRoutes.ts';
import { postRestore } from './restoreRoute.ts';
import { deleteGroup, postControl, putGroup } from './writes.ts';

type Handler = (edge: Edge, ctx: LiveExchange, name: string) => Promise<void>;

/** The calls to one group. A socket carries them too. */
export const groupCalls: readonly (readonly [method: Method, pattern: string, handle: Handler])[] = [
  ['POST', '/v1/groups/:name/ack', (edge, ctx, name) => postReceipt(edge, ctx, name, 'ack')],
  ['POST', '/v1/groups/:name/claim', postClaim],
  ['POST', '/v1/groups/:name/end-wait', postEndWait],
  ['POST', '/v1/groups/:name/fail', (edge, ctx, name) => postReceipt(edge, ctx, name, 'fail')],
  ['POST', '/v1/groups/:name/renew', (edge, ctx, name) => postReceipt(edge, ctx, name, 'renew')],
  ['POST', '/v1/groups/:name/pause', (edge, ctx, name) => postControl(edge, ctx, name, 'pause')],
  ['POST', '/v1/groups/:name/resume', (edge, ctx, name) => postControl(edge, ctx, name, 'resume')],
  ['POST', '/v1/groups/:name/retry', (edge, ctx, name) => postControl(edge, ctx, name, 'retry')],
  ['POST', '/v1/groups/:name/replay', (edge, ctx, name) => postLetters(edge, ctx, name, true)],
  ['POST', '/v1/groups/:name/discard', (edge, ctx, name) => postLetters(edge, ctx, name, false)],
  ['GET', '/v1/groups/:name/dead', listLetters],
  ['GET', '/v1/groups/:name', getGroup],
  ['PUT', '/v1/groups/:name', putGroup],
  ['DELETE', '/v1/groups/:name', deleteGroup],
];

export function inGroup(edge: Edge, ctx: LiveExchange, name: string, handle: Handler): Promise<void> | void {
  if (namePattern.test(name)) return handle(edge, ctx, name);
  return refuse(ctx, invalid(`a group's name must be ${nameAccepted}`));
}

export function addGroupRoutes(add: AddRoute, edge: Edge): void {
  add('GET', '/v1/groups', (ctx) => listGroups(edge, ctx));
  add('POST', '/v1/restore', (ctx) => postRestore(edge, ctx));
  for (const [method, pattern, handle] of groupCalls)
    add(method, pattern, (ctx) => inGroup(edge, ctx, ctx.params.name ?? '', handle));
}
