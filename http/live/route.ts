/** The WebSocket at `GET /live`: turns a handshake into a viewer, and validates what the viewer sends. */

import { HttpError } from '../../api/errors.ts';
import * as api from '../../api/sockets.ts';
import { watch } from '../connections/liveness.ts';
import { acceptWebSocket, opensReads, type ServerSocket } from '../connections/upgrades.ts';
import { answered, koaRoute } from '../routing/route.ts';
import { parseWant } from './want.ts';

/** Close codes from RFC 6455 §7.4.1. */
const closeCodes = {
  normal: 1000,
  stopping: 1001,
  protocol: 1002,
  notText: 1003,
  policy: 1008,
  tooLong: 1009,
} as const;
/** Far more than a person can cause by clicking. */
const maxWantsPerSecond = 20;

/** Resolves when the viewer has disconnected. */
export const watchLive = koaRoute(api.watchLive, async ({ edge, ctx }) => {
  const { feed, limits } = edge;
  if (!opensReads(ctx.req)) throw new HttpError('UPGRADE_REQUIRED');
  if (feed.size >= limits.maxViewers) throw new HttpError('TOO_MANY_VIEWERS', `this node has ${feed.size} open`);
  const webSocket = acceptWebSocket(edge.liveSockets, ctx);
  if (!webSocket) return answered;
  const closed = new Promise((resolve) => webSocket.once('close', resolve));
  const viewer = feed.enter(outletOf(webSocket), () => webSocket.end(closeCodes.stopping, 'the node is stopping'));
  const refuseIt = (code: number, reason: string): void => {
    feed.leave(viewer);
    webSocket.end(code, reason);
  };
  const isTooMany = rateOf(maxWantsPerSecond);
  webSocket.on('message', (data, isBinary) => {
    if (isBinary) return refuseIt(closeCodes.notText, 'text frames only');
    if (isTooMany()) return refuseIt(closeCodes.policy, `more than ${maxWantsPerSecond} messages per second`);
    const want = parseWant(String(data));
    if (typeof want === 'string') refuseIt(closeCodes.policy, want);
    else feed.want(viewer, want);
  });
  webSocket.on('error', (error) => refuseIt(...brokenBy(error)));
  webSocket.onLast = () => refuseIt(closeCodes.normal, '');
  let goneFor: HttpError | undefined;
  const onGone = (detail: string): void => {
    goneFor = new HttpError('REQUEST_TIMEOUT', detail);
    webSocket.terminate();
  };
  const unwatch = watch(webSocket, ctx.req.socket, limits, { onGone, onStalled: onGone });
  await closed;
  unwatch();
  feed.leave(viewer);
  ctx.state.tail = true; // The duration of the connection must not count as latency.
  ctx.state.refusal = goneFor;
  ctx.state.status = goneFor?.status ?? 101;
  return answered;
});

export const outletOf = (webSocket: ServerSocket): { readonly bufferedAmount: number; send(frame: Buffer): void } => ({
  get bufferedAmount() {
    return webSocket.bufferedAmount;
  },
  send: (frame) => {
    if (webSocket.readyState === webSocket.OPEN) webSocket.send(frame, { binary: false });
  },
});

/** The close code and reason for a frame error that ws reported. */
export function brokenBy(error: Error & { readonly code?: string }): [code: number, reason: string] {
  if (error.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH') return [closeCodes.tooLong, 'message too long'];
  return [closeCodes.protocol, 'broken frame'];
}

/** Counts calls; true when there were more than `max` within a second. */
function rateOf(max: number): () => boolean {
  let [since, count] = [performance.now(), 0];
  return () => {
    const now = performance.now();
    if (now - since >= 1000) [since, count] = [now, 0];
    return ++count > max;
  };
}
