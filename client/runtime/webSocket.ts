/** What the client needs from a WebSocket, and the standard one of browsers and other runtimes. */

/** The part of the WebSocket interface that browsers and `ws` have in common. */
export interface Socket {
  readonly readyState: number;
  readonly bufferedAmount: number;
  /** Set once it is open, if the program can end without closing it. */
  readonly isInBackground?: boolean;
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

/** A page and its workers end whether or not a socket is open. The other runtimes wait for it. */
const isBrowser = !('process' in globalThis || 'Deno' in globalThis);

/** It cannot carry a token, so with `auth` there is no socket, and `appendFrom` uses POST. */
export const openWebSocket: OpenSocket = (url, { Authorization: token }) =>
  token === undefined && 'WebSocket' in globalThis
    ? Object.assign(new WebSocket(url), { isInBackground: isBrowser })
    : undefined;
