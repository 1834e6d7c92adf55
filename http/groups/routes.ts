/** The routes of consumer groups. The handlers check rights, because those depend on the group's streams. */
import type { RouterContext } from '@koa/router';
import type { Context } from 'koa';
import { refuse } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { AddRoute } from '../auth/routeRights.ts';
import { nameAccepted, namePattern } from '../auth/tokenFile.ts';
import type { Edge } from '../edge.ts';
import type { ReceiptKind } from './bodies.ts';
import { postClaim } from './claimRoute.ts';
import { getGroup, listGroups } from './listing.ts';
import { deleteGroup, postReceipt, putGroup } from './writes.ts';

type Handler = (edge: Edge, ctx: Context, name: string) => Promise<void>;

export function addGroupRoutes(add: AddRoute, edge: Edge): void {
  const named =
    (handle: Handler) =>
    (ctx: RouterContext): Promise<void> | void => {
      const { name = '' } = ctx.params;
      if (namePattern.test(name)) return handle(edge, ctx, name);
      return refuse(ctx, new HttpError('PARAMETER_INVALID', `a group's name must be ${nameAccepted}`));
    };
  const withReceipt = (kind: ReceiptKind) => named((edge, ctx, name) => postReceipt(edge, ctx, name, kind));
  add('GET', '/v1/groups', (ctx) => listGroups(edge, ctx));
  add('GET', '/v1/groups/:name', named(getGroup));
  add('PUT', '/v1/groups/:name', named(putGroup));
  add('DELETE', '/v1/groups/:name', named(deleteGroup));
  add('POST', '/v1/groups/:name/claim', named(postClaim));
  add('POST', '/v1/groups/:name/ack', withReceipt('ack'));
  add('POST', '/v1/groups/:name/fail', withReceipt('fail'));
  add('POST', '/v1/groups/:name/renew', withReceipt('renew'));
}
