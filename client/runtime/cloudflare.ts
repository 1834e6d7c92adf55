/**
 * In a Cloudflare Worker, timers, connections and other I/O belong to the request that started them, and end with it. So a client
 * that is kept between requests must not let one request wait for the I/O of another.
 * See https://developers.cloudflare.com/workers/observability/errors/.
 */
const { WebSocketPair } = globalThis as { readonly WebSocketPair?: new () => { 0: { readonly readyState: number } } };

export const isWorker = WebSocketPair !== undefined;

/** Returns a function that tells whether it is called for the same request as this one. On other platforms, it always is. */
export function sameRequest(): () => boolean {
  const socket = WebSocketPair && new WebSocketPair()[0];
  return () => {
    try {
      return socket?.readyState !== -1;
    } catch {
      return false; // The runtime refuses access to the I/O objects of another request.
    }
  };
}
