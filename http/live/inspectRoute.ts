/**
 * The WebSocket at `GET /inspect`. It exists only if inspection is enabled, and only for callers on this machine. Other callers
 * get 404.
 */

import { HttpError } from '../../api/errors.ts';
import * as api from '../../api/sockets.ts';
import { watch } from '../connections/liveness.ts';
import { acceptWebSocket, opensReads, type ServerSocket } from '../connections/upgrades.ts';
import { answered, koaRoute } from '../routing/route.ts';
import { brokenBy, outletOf } from './route.ts';

/** Resolves when the listener has disconnected. */
export const inspectActors = koaRoute(api.inspectActors, async ({ edge, ctx }) => {
  const { inspector, limits } = edge;
  if (!inspector) throw new HttpError('NOT_FOUND');
  if (!opensReads(ctx.req)) throw new HttpError('UPGRADE_REQUIRED');
  if (inspector.isFull) throw new HttpError('TOO_MANY_VIEWERS', 'too many inspectors');
  const webSocket: ServerSocket | undefined = acceptWebSocket(edge.liveSockets, ctx);
  if (!webSocket) return answered;
  const closed = new Promise((resolve) => webSocket.once('close', resolve));
  const leave = inspector.enter(outletOf(webSocket), () => webSocket.end(1001, 'the node is stopping'));
  const end = (code: number, reason: string): void => {
    leave();
    webSocket.end(code, reason);
  };
  webSocket.on('error', (error) => end(...brokenBy(error)));
  webSocket.onLast = () => end(1000, '');
  const onGone = (): void => webSocket.terminate();
  const unwatch = watch(webSocket, ctx.req.socket, limits, { onGone, onStalled: onGone });
  await closed;
  unwatch();
  leave();
  ctx.state.tail = true; // The duration of the connection must not count as latency.
  ctx.state.status = 101;
  return answered;
});
