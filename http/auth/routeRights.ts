/** Checks the rights of a valid token for each route. guards.ts has already refused callers without one. */

import type { RouterMiddleware } from '@koa/router';
import { refuse } from '../answer/answer.ts';
import type { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { ClientRequest } from '../connections/upgrades.ts';
import type { Edge } from '../edge.ts';
import { writeAuditLog } from './auditLog.ts';
import { type Grant, isAudited, rightsFor } from './rights.ts';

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

/** Returns the middleware that runs before the route's handler. It also writes the audit log. */
export function routeRights(
  edge: Pick<Edge, 'access' | 'log'>,
  method: 'GET' | 'POST' | 'PATCH',
  path: string,
): RouterMiddleware {
  const needs = rightsFor(method, path);
  const isLogged = isAudited(method, path);
  return async (ctx, next) => {
    const refusal = requireRights(edge, ctx, needs);
    try {
      if (refusal) return refuse(ctx, refusal);
      await next();
    } finally {
      if (isLogged) writeAuditLog(edge, ctx);
    }
  };
}
