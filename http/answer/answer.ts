/**
 * Writes responses directly to Node's response object, in a single write. That costs half as much as going through Koa, which
 * sees `respond = false` and stays out of the way. Routes that are not on a hot path still use Koa.
 */

import type { ErrorCode, HttpError } from '../../api/errors.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import type { Exchange } from '../exchange.ts';
import { offHeapIfLarge } from '../load/answerTurn.ts';
import { isEventSource } from '../request/accept.ts';
import { discardRest } from '../request/body.ts';
import { signInPageFor, signInPolicy } from './signInPage.ts';

export const jsonType = 'application/json; charset=utf-8';
export const textType = 'text/plain; charset=utf-8';
export const eventStreamType = 'text/event-stream; charset=utf-8';

/** Every response is private, short-lived data, so browsers must not sniff, frame, execute or cache it. */
const protection = [
  'X-Content-Type-Options',
  'nosniff',
  'Content-Security-Policy',
  "default-src 'none'; frame-ancestors 'none'",
  'Cache-Control',
] as const;
/** Clients read these types line by line as they arrive. A proxy that compressed them would hold lines back. */
const streams = /^(?:text\/event-stream|application\/x-ndjson)/;

export function begin(ctx: Exchange, status: number, type: string, more: readonly string[] = []): void {
  ctx.respond = false;
  const kept = streams.test(type) ? 'no-store, no-transform' : 'no-store';
  ctx.res.writeHead(status, ['Content-Type', type, ...protection, kept, ...nodeHeaders(ctx), ...more]);
}

/** `Log-Id` once the log has an id, and `Node-Sick` while the node is sick. */
function nodeHeaders(ctx: Exchange): readonly string[] {
  const logId = ctx.logId();
  const ailment = ctx.ailment();
  const headers = logId === null ? [] : ['Log-Id', logId];
  return ailment ? [...headers, 'Node-Sick', ailment.words] : headers;
}

export function send(
  ctx: Exchange,
  status: number,
  type: string,
  body: string | Buffer,
  more: readonly string[] = [],
): void {
  if (ctx.res.headersSent) return;
  const data = ctx.isOnSocket ? body : offHeapIfLarge(body); // A socket does that for a whole frame.
  begin(ctx, status, type, ['Content-Length', String(Buffer.byteLength(data)), ...more]);
  ctx.res.end(ctx.req.method === 'HEAD' ? undefined : data);
  discardRest(ctx.req); // Do it now, before Node discards the rest of the body without counting it.
}

/** Responds with 204 No Content. */
export function sendNothing(ctx: Exchange): void {
  ctx.respond = false;
  ctx.res.writeHead(204, [...protection, 'no-store', ...nodeHeaders(ctx)]).end();
}

/** Responds to a read or write of messages, with the client's new Lamport token (PROTOCOL §8). */
export const sendMessages = (ctx: Exchange, json: string, token: Lamport): void =>
  send(ctx, 200, jsonType, json, ['Lamport-Time', String(token)]);

/** Sends an error. `retrySafe` means that the request is a read, changed nothing, or has an idempotency key. */
export function refuse(ctx: Exchange, refusal: HttpError, retrySafe = refusal.outcome === 'not_done'): void {
  const { res, state } = ctx;
  if (res.headersSent) {
    res.destroy(); // It is too late to send an error, but a broken stream at least does not look complete.
    return;
  }
  state.refusal = refusal;
  if (isTransient(refusal) && isEventSource(ctx.req.headers)) {
    state.status = refusal.status; // The log and the metrics still count it as an error.
    return send(ctx, 200, eventStreamType, retryEventOf(refusal));
  }
  const more: string[] = [];
  if (retrySafe && refusal.retryAfterMs !== undefined) {
    more.push('Retry-After', String(Math.max(1, Math.ceil(refusal.retryAfterMs / 1000))));
  }
  if (refusal.code === 'TOKEN_REQUIRED') more.push('WWW-Authenticate', 'Bearer realm="distributed-log"');
  if (refusal.code === 'UPGRADE_REQUIRED')
    more.push('Connection', 'Upgrade', 'Upgrade', 'websocket', 'Sec-WebSocket-Version', '13');
  if (refusal.code === 'REQUEST_TIMEOUT') more.push('Connection', 'close');
  const page = signInPageFor(ctx.req, refusal);
  if (page !== undefined) return sendPage(ctx, refusal.status, page, more);
  send(ctx, refusal.status, jsonType, `${refusal.toJson(retrySafe, detailOf(ctx, refusal))}\n`, more);
}

/** These errors say that a call has waited in vain. If the node's disk is the reason, that tells a user more than where it has waited. */
const ofWaits: readonly ErrorCode[] = ['LOG_NOT_CAUGHT_UP', 'OUTCOME_UNKNOWN'];
function detailOf(ctx: Exchange, { code, detail }: HttpError): string | undefined {
  const ailment = ctx.ailment();
  return ailment?.disk && ofWaits.includes(code) ? ailment.words : detail;
}

function sendPage(ctx: Exchange, status: number, page: string, more: readonly string[]): void {
  ctx.respond = false;
  const headers = ['Content-Type', 'text/html; charset=utf-8', 'Content-Security-Policy', signInPolicy];
  ctx.res.writeHead(status, [...headers, 'X-Content-Type-Options', 'nosniff', 'Cache-Control', 'no-store', ...more]);
  ctx.res.end(page);
}

/**
 * An `EventSource` gives up on an error status. So it gets a transient error as a stream that ends immediately, with a `retry`
 * field that says when to reconnect and a comment that tells a human reader why.
 */
export const isTransient = ({ status }: HttpError): boolean => status >= 500;
export const retryEventOf = ({ code, retryAfterMs = 5000 }: HttpError): string =>
  `retry: ${retryAfterMs}\n: ${code}\n\n`;

/** Sends no response, because the client disconnected before its request was complete. */
export function abandon(ctx: Exchange): void {
  ctx.respond = false;
}
