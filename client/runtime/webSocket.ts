/** What the client needs from a WebSocket, and the standard one of browsers and other runtimes. */

/** The part of the WebSocket interface that browsers and `ws` have in common. */
export interface Socket {
  readonly readyState: number;
  readonly bufferedAmount: number;
  onopen: unknown;
  onmessage: unknown;
  onclose: unknown;
  onerror: unknown;
  send(text: string): void;
  close(): void;
}
/** Returns undefined if this platform cannot open a WebSocket with these headers. One that is `shared` keeps no program alive. */
export type OpenSocket = (
  url: string,
  headers: Readonly<Record<string, string>>,
  isShared?: boolean,
) => Socket | undefined;

/** It cannot carry a token, so with `auth` there is no socket, and `appendFrom` uses POST. */
export const openWebSocket: OpenSocket = (url, { Authorization: token }) =>
  token === undefined && 'WebSocket' in globalThis ? new WebSocket(url) : undefined;
