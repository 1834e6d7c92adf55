/** The routes for signing a browser in and out. */
import type { Context } from 'koa';
import { jsonType, refuse, send, sendJson } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Edge } from '../edge.ts';

type Needs = Pick<Edge, 'access'>;

/** `GET /session`: tells a page whether it must sign in before it can show anything. */
export function getSession({ access }: Needs, ctx: Context): void {
  const caller = access.callerOf(ctx.req);
  sendJson(ctx, 200, {
    token_for: access.isNeeded ? access.tokenFor : 'nothing',
    signed_in: !access.isNeeded || caller !== undefined,
    ...(caller && { name: caller.name, may: caller.may }),
  });
}

/** `POST /session`: exchanges a bearer token for a cookie. A cookie cannot be used to get a new one. */
export function postSession({ access }: Needs, ctx: Context): void {
  const caller = access.bearerOf(ctx.req);
  if (access.isNeeded && caller === undefined) return refuse(ctx, new HttpError('TOKEN_REQUIRED'));
  sendSession(ctx, true, caller && access.cookie(ctx.req, caller));
}

/** `POST /session/end`. */
export const endSession = ({ access }: Needs, ctx: Context): void => sendSession(ctx, false, access.cookie(ctx.req));

function sendSession(ctx: Context, signedIn: boolean, cookie: string | undefined): void {
  const body = `${JSON.stringify({ signed_in: signedIn })}\n`;
  send(ctx, 200, jsonType, body, cookie === undefined ? [] : ['Set-Cookie', cookie]);
}
