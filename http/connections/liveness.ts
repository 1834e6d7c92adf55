/**
 * Liveness checks for long-lived WebSockets, so that only clients that are alive and making progress keep one open.
 *
 * - A client that sends nothing for `heartbeatMs` after a ping is considered gone. This check is suspended while the server is
 *   not reading (backpressure), and after the client's close frame, which no pong can follow (RFC 6455 §5.5.1).
 * - A client that reads none of its pending data for `stallMs` is disconnected.
 * - A partly received message that makes no progress for `stallMs` times out, even if the client answers pings between fragments.
 * - After `10 * stallMs` a message must also average `minBytesPerSecond`, so that it cannot hold memory forever.
 * - If this process itself was stalled, it reads what arrived in the meantime before it judges a client.
 *
 * A partly received message shows only in a private field of ws, whose version is therefore pinned.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import type { ServerSocket } from './upgrades.ts';

/** The lowest rate at which a client may send a WebSocket message or a request body. */
export const minBytesPerSecond = 1024;

export interface LivenessTimeouts {
  readonly heartbeatMs: number;
  readonly stallMs: number;
}

/** The private state of ws about a partly received message. package.json pins the version of ws because of it. */
interface Receiver {
  readonly _state?: unknown;
  readonly _fragmented?: unknown;
  readonly _bufferedBytes?: unknown;
  readonly _messageLength?: unknown;
}

/**
 * The bytes received of the current message, or undefined between messages. ws has no public API for this. If its fields are
 * missing, no message counts as stalled, and only the checks for silent and non-reading clients remain.
 */
export function bytesUnderWay(webSocket: WebSocket): number | undefined {
  const { _state, _fragmented, _bufferedBytes, _messageLength } =
    (webSocket as { _receiver?: Receiver })._receiver ?? {};
  if (typeof _state !== 'number' || typeof _fragmented !== 'number') return undefined;
  if (typeof _bufferedBytes !== 'number' || typeof _messageLength !== 'number') return undefined;
  const isBetween = _state === 0 && _fragmented === 0 && _bufferedBytes === 0;
  return isBetween ? undefined : _messageLength + _bufferedBytes;
}

/**
 * Calls `onGone` if the client is silent or does not read, and `onStalled` if a message arrives too slowly. Returns a function
 * that stops watching.
 */
export function watch(
  webSocket: ServerSocket,
  socket: Socket,
  { heartbeatMs, stallMs }: LivenessTimeouts,
  { onGone, onStalled }: { onGone(detail: string): void; onStalled(detail: string): void },
): () => void {
  let now = performance.now();
  let pingedAt = now;
  /** The bytes read when the last ping was sent, or undefined if no pong can be expected. */
  let heardAtPing: number | undefined;
  let [taken, takenAt] = [0, now];
  let message: { bytes: number; movedAt: number; beganAt: number; messages: number } | undefined;
  let messages = 0;
  webSocket.on('message', () => messages++);

  const beat = (): void => {
    if (webSocket.isPaused || webSocket.hasReceivedClose) {
      heardAtPing = undefined;
      return;
    }
    if (now - pingedAt < heartbeatMs) return;
    if (heardAtPing === socket.bytesRead) return onGone(`no sign of life for ${heartbeatMs} ms`);
    heardAtPing = socket.bytesRead;
    pingedAt = now;
    if (webSocket.readyState === webSocket.OPEN) webSocket.ping();
  };
  const lookAtReader = (): void => {
    const sent = socket.bytesWritten - socket.writableLength;
    if (socket.writableLength === 0 || sent !== taken) [taken, takenAt] = [sent, now];
    else if (now - takenAt >= stallMs) onGone(`the client read no responses for ${stallMs} ms`);
  };
  const lookAtMessage = (): void => {
    const bytes = webSocket.isPaused ? undefined : bytesUnderWay(webSocket);
    if (bytes === undefined) message = undefined;
    else if (message?.messages !== messages) message = { bytes, movedAt: now, beganAt: now, messages };
    else {
      if (bytes > message.bytes) message.movedAt = now;
      message.bytes = bytes;
      const tookMs = now - message.beganAt;
      if (now - message.movedAt >= stallMs) onStalled(`a message stalled for ${stallMs} ms`);
      else if (tookMs >= 10 * stallMs && (bytes * 1000) / tookMs < minBytesPerSecond) {
        onStalled(`a message arrived at less than ${minBytesPerSecond} bytes per second`);
      }
    }
  };
  const look = (): void => {
    now = performance.now();
    beat();
    lookAtReader();
    lookAtMessage();
  };
  let looking: NodeJS.Immediate | undefined;
  const timer = setInterval(
    () => {
      looking = setImmediate(look); // The event loop reads sockets between the timers and this callback.
    },
    Math.min(heartbeatMs, stallMs / 2),
  );
  return () => {
    clearInterval(timer);
    clearImmediate(looking);
  };
}
