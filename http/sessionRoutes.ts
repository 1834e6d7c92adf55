/** The routes for signing a browser in and out. */

import { HttpError, orThrow } from '../api/errors.ts';
import * as api from '../api/session.ts';
import { koaRoute, route } from './routing/route.ts';
import { type FailureReason, failureOf } from './streams/answers.ts';
import { write } from './streams/calls.ts';

/** How long signing out waits for a majority. The page waits for longer. */
const signOutMs = 5000;

/** Tells a page whether it must sign in before it can show anything. */
export const getSession = route(api.getSession, ({ edge: { access }, ctx }) => {
  const caller = access.callerOf(ctx);
  return {
    token_for: access.isNeeded ? access.tokenFor : ('nothing' as const),
    signed_in: !access.isNeeded || caller !== undefined,
    ...(caller && { name: caller.name, may: caller.may }),
  };
});

/** Exchanges a bearer token for a cookie. A cookie cannot be used to get a new one. */
export const postSession = koaRoute(api.postSession, ({ edge: { access }, ctx }) => {
  const caller = access.bearerOf(ctx);
  if (access.isNeeded && caller === undefined) throw new HttpError('TOKEN_REQUIRED');
  if (caller) ctx.setHeader('Set-Cookie', access.cookie(ctx.req, caller));
  return { signed_in: true };
});

/** If this fails, the browser keeps its cookie, so that the page does not claim that the session has ended. */
export const endSession = koaRoute(api.endSession, async ({ edge, ctx }) => {
  const { access, signOuts } = edge;
  const session = access.sessionOf(ctx);
  if (session) {
    const request = signOuts.admit(session);
    const options = { timeoutMs: signOutMs, lamportTime: undefined };
    const { head } = orThrow(await write(edge, [{ head: request, messages: [] }], options));
    if (head?.kind === 'refused' && head.reason !== 'alreadyCreated')
      throw failureOf(head.reason as FailureReason, request.name);
  }
  ctx.setHeader('Set-Cookie', access.cookie(ctx.req));
  return { signed_in: false };
});
