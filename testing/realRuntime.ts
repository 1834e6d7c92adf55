/** The runtime of the kit's clients. It uses no clock or timer that a test runner can fake. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { setImmediate } from 'node:timers';
import { runInNewContext } from 'node:vm';
import { bindContext, isRealSetImmediate, nodeRuntime, type Runtime } from '../client/host.ts';
import { setRealTimer } from './thread.ts';

/** The global `Date` may have been replaced before this file was loaded, but a new context has the real one. */
const realDateNow: () => number = runInNewContext('Date.now');
/** Idle connections keep no program alive, and they end with their node. */
const agent = new Agent({ keepAlive: true });
const statusesWithoutBody = [204, 205, 304];

export const realRuntime: Runtime = {
  ...nodeRuntime,
  now: realDateNow,
  monotonicNow: () => process.uptime() * 1000,
  setTimer,
  // A test may have mocked `node:timers` before it loaded the kit.
  afterTurn: isRealSetImmediate(setImmediate) ? setImmediate : (callback) => void setTimer(0, callback),
  hasTurns: true,
  fetch: httpFetch,
  openSocket,
};

/** The timer fires in another thread, whose messages do not bring the async context with them. */
function setTimer(ms: number, callback: () => void, isBackground?: boolean): () => void {
  return setRealTimer(ms, bindContext(nodeRuntime, callback), isBackground);
}

/**
 * Opens a socket that closes without a handshake. `ws` times the handshake with the global timers, and may clear that timer only
 * during the next test. If the mock of node:test has been reset by then, it loses one of that test's timers.
 */
function openSocket(...args: Parameters<Runtime['openSocket']>): ReturnType<Runtime['openSocket']> {
  const socket = nodeRuntime.openSocket(...args);
  if (socket) socket.close = (socket as { terminate?(): void }).terminate ?? socket.close;
  return socket;
}

/**
 * The part of `fetch` that the client needs. Node's own `fetch` uses the global timers, so a test that runs all fake timers would
 * time its requests out. Those of `node:http` are internal.
 */
function httpFetch(url: unknown, { method, headers, body, signal }: RequestInit = {}): Promise<Response> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const outgoing = request(String(url), { agent, method, headers: headers as Record<string, string> });
    let incoming: IncomingMessage | undefined;
    const abort = (): void => {
      incoming?.destroy(signal?.reason);
      outgoing.destroy();
      reject(signal?.reason);
    };
    signal?.addEventListener('abort', abort);
    outgoing.on('close', () => signal?.removeEventListener('abort', abort));
    outgoing.on('error', reject);
    outgoing.on('response', (message) => {
      incoming = message;
      resolve(responseOf(message));
    });
    outgoing.end(body);
  });
}

function responseOf(incoming: IncomingMessage): Response {
  const { statusCode: status = 0, statusMessage: statusText = '' } = incoming;
  const init = { status, statusText, headers: incoming.headers as Record<string, string> };
  incoming.on('error', () => {}); // The error reaches whoever reads the body.
  if (statusesWithoutBody.includes(status)) {
    incoming.resume();
    return new Response(null, init);
  }
  const chunks = incoming[Symbol.asyncIterator]();
  const body = new ReadableStream({
    pull: async (controller) => {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void incoming.destroy(),
  });
  return new Response(body, init);
}
