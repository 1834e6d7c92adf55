/** Fake nodes with scripted replies, implemented as a custom `fetch`. */
export interface Asked {
  readonly host: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: Headers;
  readonly body: string;
}
export type Reply = (asked: Asked) => Response | Promise<Response>;

/** A response from the log `log-1`. */
export const says = (status: number, body: unknown, headers: Record<string, string> = {}): Response =>
  new Response(typeof body === 'string' ? body : JSON.stringify(body), {
    status,
    headers: { 'Log-Id': 'log-1', 'Lamport-Time': '7', ...headers },
  });

/** The refusal of a token that may append only plain messages. */
export const forbidsStreams = (): Response => says(403, { code: 'RIGHT_MISSING', error: 'Right missing' });

export const refuses = (): never => {
  throw new TypeError('fetch failed', { cause: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }) });
};
export const breaks = (): never => {
  throw new TypeError('fetch failed', { cause: Object.assign(new Error('reset'), { code: 'ECONNRESET' }) });
};
/** Never replies, so the client has to give up. */
export const never = (): Promise<never> => new Promise(() => {});

export interface FakeNodes {
  readonly fetch: typeof fetch;
  /** All requests except health checks. */
  readonly asked: Asked[];
}

/** Each request gets the next reply, and the last reply repeats. */
export function fakeNodes(...replies: readonly Reply[]): FakeNodes {
  const asked: Asked[] = [];
  const speak = async (input: unknown, init: RequestInit = {}): Promise<Response> => {
    const { host, pathname: path, searchParams: query } = new URL(String(input));
    if (path === '/health') return says(200, {});
    const request = { host, path, query, headers: new Headers(init.headers), body: String(init.body ?? '') };
    asked.push(request);
    const reply = replies[Math.min(asked.length, replies.length) - 1] as Reply;
    const { signal } = init;
    const ended = new Promise<never>((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
    return Promise.race([Promise.resolve().then(() => reply(request)), ended]);
  };
  return { fetch: speak as typeof fetch, asked };
}

/** Accepts every write, and assigns ids starting at `firstId`. */
export function takes(firstId = 1): Reply {
  let id = firstId;
  return ({ body }) => {
    const count = (JSON.parse(body) as unknown[]).length;
    const messages = Array.from({ length: count }, (_, i) => ({ id: id + i, lamport_timestamp: 10 * (id + i) }));
    id += count;
    return says(200, { count, messages }, { 'Lamport-Time': `${10 * (id - 1)}` });
  };
}

export const raw = (id: number, content = `m${id}`): string =>
  `${JSON.stringify({ id, content, lamport_timestamp: 10 * id, node_id: 1, physical_timestamp: 5, seen: 0 })}\n`;
export const event = (id: number): string => `id: ${id}\ndata: ${raw(id)}\n`;
