/**
 * Node selection, retries and failover.
 *
 * - A call is tried at one node after another until it succeeds, fails permanently, or times out.
 * - The next node is the one with the fewest failures in the last minute. Ties go to the fastest in the initial health check.
 * - An idle client has no timers running.
 */
import { InvalidAnswer } from './errors.ts';
import { type Failure, failureOfAnswer, failureOfThrow } from './failure.ts';
import {
  firstTryMs,
  healthFreshMs,
  maxNoticed,
  networkAllowanceMs,
  pauseMsMax,
  pauseMsMin,
  rememberMs,
  shortestTryMs,
} from './limits.ts';
import { SessionPosition } from './memory.ts';
import type { Transport } from './request.ts';
import type { Attempts } from './tries.ts';
import type { Options } from './types.ts';
import { onAbort, sleep, within } from './waiting.ts';

export interface Call {
  readonly path: string;
  readonly method?: 'POST' | 'PUT' | 'DELETE';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
}

export interface RetriedCall<R> {
  /** Builds the request for an attempt that may take `tryMs`. */
  call(tryMs: number): Call;
  /** Extracts the result from a successful response. If this throws, it counts as a failure of the node. */
  read(answer: Answer): Promise<R>;
  /** Runs while an attempt waits for its response. If this rejects, it counts as a failure of the node. */
  watch?(url: string, ready: Promise<true>): unknown;
  readonly memory: SessionPosition;
  /** The deadline. It uses the wall clock, so that time during which the machine was suspended counts too. */
  readonly until: number;
  readonly signal?: AbortSignal | undefined;
  readonly tries: Attempts;
  readonly firstTryMs?: number;
  /** A status that nodes send without the Lamport-Time by which their answers are told from a proxy's. */
  readonly bareStatus?: number;
  /** The address to try first, whatever its record. */
  readonly firstUrl?: string | undefined;
}

export interface Answer {
  readonly url: string;
  readonly response: Response;
  /** Aborts the request, even while its body is being read. */
  readonly stop: AbortController;
}

export interface Health {
  /** The status of /health, or 0 if no answer came. */
  readonly status: number;
  /** The Lamport time of the node's newest message, or 0 if it does not say. */
  readonly lamport: number;
}

interface Node {
  readonly url: string;
  /** Measured once, by the initial health check. */
  roundTripMs: number;
  failedAt: number[];
}

export const maxWaitMs = 60_000; // The largest `timeout` that nodes accept.

export class Nodes {
  readonly urls: readonly string[];
  readonly #nodes: readonly Node[];
  readonly #health = new Map<string, { readonly askedAt: number; readonly answer: Promise<Health> }>();
  readonly #options: Options;
  readonly #transport: Transport;
  readonly #noticed = new Set<string>();
  #met: Promise<void> | undefined;
  #haveMet = false;
  #token: string | undefined;

  constructor(urls: readonly string[], options: Options, transport: Transport) {
    this.#transport = transport;
    this.urls = [...new Set(urls.map(baseOf))];
    this.#nodes = this.urls.map((url) => ({ url, roundTripMs: Infinity, failedAt: [] }));
    if (urls.length === 0) throw new TypeError('connect needs the URL of a node');
    this.#options = options;
  }

  async ask<R>(question: RetriedCall<R>): Promise<R> {
    const { signal, until, tries } = question;
    const tried = new Set<string>();
    const refusing = new Set<string>();
    let round = 0;
    let waitMs = 0;
    let isTokenNew = false;
    for (;;) {
      const node = await this.#next(tried, until - Date.now(), signal, question.firstUrl);
      if (signal?.aborted) throw tries.aborted(signal.reason);
      const leftMs = until - Date.now();
      // Skip a last attempt that has too little time: it would make the outcome unknown. Timers may also fire 1 ms early.
      if (leftMs <= (tries.areMade ? shortestTryMs : 1)) throw tries.late;
      const tryMs = Math.min((question.firstTryMs ?? firstTryMs) * 2 ** round, 0.9 * leftMs, maxWaitMs);
      tries.begin();
      const result = await this.#try(node, question, Math.ceil(tryMs));
      if ('value' in result) return result.value;
      const { error, retry } = result;
      tries.note(node.url, error);
      if (signal?.aborted) throw tries.aborted(signal.reason);
      if (error.code === 'TOKEN_REQUIRED' && typeof this.#options.auth === 'function' && !isTokenNew) {
        isTokenNew = true;
        this.forgetToken();
        continue;
      }
      if (retry === 'elsewhere') refusing.add(node.url);
      if (retry === 'never' || refusing.size === this.#nodes.length) throw tries.refused(error);
      this.failed(node.url, error);
      tried.add(node.url);
      waitMs = Math.max(waitMs, result.waitMs);
      if (tried.size < this.#nodes.length) continue;
      await this.pause(round++, signal, Math.min(waitMs, until - Date.now()));
      tried.clear();
      waitMs = 0;
    }
  }

  /** Picks the node for a connection that does not go through `ask`, such as a WebSocket. */
  async next(tried: ReadonlySet<string>, signal?: AbortSignal): Promise<string> {
    return (await this.#next(tried, maxWaitMs, signal)).url;
  }
  async headersFor(memory: SessionPosition): Promise<Record<string, string>> {
    const token = await this.#tokenNow();
    return { ...memory.headers, ...(token !== undefined && { Authorization: `Bearer ${token}` }) };
  }
  /** Drops a rejected token, so that an `auth` function is called again. */
  forgetToken(): void {
    this.#token = undefined;
  }

  /** Never rejects. */
  health(url: string): Promise<Health> {
    const known = this.#health.get(url);
    if (known && performance.now() - known.askedAt < healthFreshMs) return known.answer;
    const answer = this.#fetch(url, { path: '/health' }, new SessionPosition(), AbortSignal.timeout(firstTryMs))
      .then(async (response) => {
        await response.text(); // Reading the body keeps the connection for the next request.
        return { status: response.status, lamport: Number(response.headers.get('lamport-time')) };
      })
      .catch(() => ({ status: 0, lamport: 0 }));
    this.#health.set(url, { askedAt: performance.now(), answer });
    return answer;
  }

  /** Records a failure against a node and reports it to `notice`. */
  failed(url: string, why: Error): void {
    this.#nodes.find((node) => node.url === url)?.failedAt.push(Date.now());
    this.notice(`${url}: ${why.message}`, why);
  }
  notice(text: string, error: unknown): void {
    this.#options.notice?.(text, error);
  }

  noticeOnce(text: string): void {
    if (this.#noticed.has(text)) return;
    if (this.#noticed.size === maxNoticed) this.#noticed.clear();
    this.#noticed.add(text);
    this.notice(text, new Error(text));
  }

  /** Waits with exponential backoff. Jitter keeps clients from retrying in step. */
  pause(failures: number, signal?: AbortSignal, atLeastMs = 0): Promise<void> {
    const ms = Math.min(pauseMsMax, pauseMsMin * 2 ** failures) * (0.5 + Math.random() / 2);
    return sleep(Math.max(ms, atLeastMs), signal);
  }

  async #next(
    tried: ReadonlySet<string>,
    ms: number,
    signal: AbortSignal | undefined,
    firstUrl?: string,
  ): Promise<Node> {
    this.#met ??= this.#meet();
    if (!this.#haveMet) await within(ms, this.#met, signal);
    const since = Date.now() - rememberMs;
    for (const node of this.#nodes) node.failedAt = node.failedAt.filter((at) => at > since);
    const priority = ({ url }: Node): number => (tried.has(url) ? 2 : url === firstUrl ? 0 : 1);
    const [best] = [...this.#nodes].sort(
      (a, b) => priority(a) - priority(b) || a.failedAt.length - b.failedAt.length || a.roundTripMs - b.roundTripMs,
    );
    return best as Node;
  }

  /** Waits until one node is healthy, or all have answered. */
  async #meet(): Promise<void> {
    const beganAt = performance.now();
    const meet = async (node: Node): Promise<void> => {
      const { status } = await this.health(node.url);
      // An address that redirects or refuses is the quickest to answer, but must not become the favourite.
      if (status === 200 || status >= 500) node.roundTripMs = performance.now() - beganAt;
      if (status === 200) return;
      node.failedAt.push(Date.now());
      throw node;
    };
    if (this.#nodes.length > 1) await Promise.any(this.#nodes.map(meet)).catch(() => {});
    this.#haveMet = true;
  }

  async #try<R>(node: Node, question: RetriedCall<R>, tryMs: number): Promise<{ readonly value: R } | Failure> {
    const { memory, signal } = question;
    const { url } = node;
    const call = question.call(tryMs);
    const stop = new AbortController();
    const unsubscribe = onAbort(signal, () => stop.abort(signal?.reason));
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      stop.abort();
    }, tryMs + networkAllowanceMs);
    let isAccepted = false;
    try {
      const coming = this.#fetch(url, call, memory, stop.signal);
      const ready = (): true => true;
      await question.watch?.(url, coming.then(ready, ready));
      const response = await coming;
      if (!response.ok) return await failureOfAnswer(response);
      if (response.status !== question.bareStatus && !/^\d+$/.test(response.headers.get('lamport-time') ?? ''))
        throw new InvalidAnswer('from the API; this is not a log node, or a proxy answered');
      isAccepted = !response.redirected; // A custom fetch may follow a redirect after all, and turn a write into a read.
      memory.noteAnswer(response.headers);
      return { value: await question.read({ url, response, stop }) };
    } catch (error) {
      stop.abort();
      return failureOfThrow(error, isAccepted, isLate ? tryMs : undefined, this.#transport.neverSent);
    } finally {
      clearTimeout(timer);
      unsubscribe();
    }
  }

  async #tokenNow(): Promise<string | undefined> {
    const { auth } = this.#options;
    this.#token ??= typeof auth === 'function' ? await auth() : auth;
    return this.#token;
  }

  async #fetch(url: string, call: Call, memory: SessionPosition, signal: AbortSignal): Promise<Response> {
    const headers = { ...(await this.headersFor(memory)), ...call.headers };
    return this.#transport.request(this.#options.fetch ?? fetch, url + call.path, { ...call, headers, signal });
  }
}

function baseOf(text: string): string {
  const { location } = globalThis as { readonly location?: { readonly href: string } };
  const here = location?.href;
  const url = URL.canParse(text, here) ? new URL(text, here) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new TypeError(`${JSON.stringify(text)} is not a node URL, such as http://127.0.0.1:8001`);
  if (url.username !== '' || url.password !== '')
    throw new TypeError(`${url.host}: the URL must not have credentials; pass the token as auth`);
  return `${url.origin}${url.pathname}`.replace(/\/+$/, '');
}
