/**
 * Keeps Node's `fetch` on HTTP/1.1. The client aborts an attempt that gets no response, and relies on that to discard the connection. Over
 * HTTP/2, an abort ends only one request, so every retry would go into the same dead connection.
 */
interface Dispatcher {
  dispatch(options: object, handler: unknown): boolean;
}

/** Undici's documented place for the dispatcher that `fetch` uses, which has the program's proxy and certificates. */
const globalDispatcher = /* @__PURE__ */ Symbol.for('undici.globalDispatcher.2');

export const overHttp1 =
  (send: typeof fetch): typeof fetch =>
  (url, init) => {
    if (!`${url}`.startsWith('https:')) return send(url, init);
    const headers = new Headers(init?.headers); // This also makes Node load undici, which sets the dispatcher.
    const shared: Dispatcher | undefined = Reflect.get(globalThis, globalDispatcher);
    if (!shared) return send(url, init);
    const dispatcher: Dispatcher = {
      dispatch: (options, handler) => shared.dispatch({ ...options, allowH2: false }, handler),
    };
    return send(url, { ...init, headers, dispatcher } as RequestInit);
  };
