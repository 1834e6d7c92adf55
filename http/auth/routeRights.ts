/** Checks the rights of a valid token for each route. guards.ts has already refused callers without one. */

import type { RouterContext, RouterMiddleware } from '@koa/router';
import { refuse } from '../answer/answer.ts';
import { type HttpError, orThrow } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Need } from '../api/call.ts';
import { ClientRequest } from '../connections/upgrades.ts';
import type { Edge } from '../edge.ts';
import { optionCheck } from '../request/options.ts';
import { writeAuditLog } from './auditLog.ts';
import { type Grant, isAudited, rightsFor } from './rights.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
/** Adds a route behind `routeRights`. It is the only way to reach the router. */
export type AddRoute = (method: Method, path: string, handle: (ctx: RouterContext) => Promise<void> | void) => void;

/** Checks that the caller has one of these rights. The call is remembered, so that it ends if its token is withdrawn. */
export function requireRights(
  { access }: Pick<Edge, 'access'>,
  { req }: Exchange,
  needs: readonly Grant[],
): HttpError | undefined {
  const refusal = access.refusalOf(req, needs);
  if (!refusal && req instanceof ClientRequest) req.needs = needs;
  return refusal;
}

/** Throws unless the caller meets all these needs. */
export function requireNeeds(edge: Pick<Edge, 'access'>, ctx: Exchange, needs: readonly Need[]): void {
  for (const need of needs) {
    if (typeof need === 'string') orThrow(requireRights(edge, ctx, [need]));
    else if ('anyOf' in need) orThrow(requireRights(edge, ctx, need.anyOf));
    else if ('toAll' in need) {
      const denial = requireRights(edge, ctx, [need.toAll]);
      const grants = denial ? need.orToEach() : [];
      if (denial && (grants.length === 0 || grants.some((grant) => requireRights(edge, ctx, [grant])))) throw denial;
    } else if (edge.access.tokenFor === 'all') orThrow(requireRights(edge, ctx, [need.toLook]));
  }
}

/** Returns the middleware that runs before the route's handler. It also checks the options, and writes the audit log. */
export function routeRights(edge: Pick<Edge, 'access' | 'log'>, method: Method, path: string): RouterMiddleware {
  const needs = rightsFor(method, path);
  const isLogged = isAudited(method, path);
  const optionErrorOf = optionCheck(method, path);
  return async (ctx, next) => {
    const refusal = requireRights(edge, ctx, needs) ?? optionErrorOf(ctx.req);
    try {
      if (refusal) return refuse(ctx, refusal);
      await next();
    } finally {
      if (isLogged) writeAuditLog(edge, ctx);
    }
  };
}
