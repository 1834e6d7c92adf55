/** Checks the rights of a valid token for each route. guards.ts has already refused callers without one. */

import { type HttpError, orThrow } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Need } from '../api/call.ts';
import { ClientRequest } from '../connections/upgrades.ts';
import type { Edge } from '../edge.ts';
import type { Grant } from './rights.ts';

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
