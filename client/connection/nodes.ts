/**
 * Node selection, retries and failover.
 *
 * - A call is tried at one node after another until it succeeds, fails permanently, or times out.
 * - The next node is the one with the fewest failures in the last minute. Ties go to the nearest in the initial health check, or to
 *   the leader if that is about as near, because a follower would only forward the writes to it.
 * - A node that says that it is sick comes last, as long as another one works (sickNodes.ts).
 * - An idle client has no timers running.
 */

import { InvalidAnswer, LogError, withOutcome } from '../common/errors.ts';
import {
  embeddedPauseMsMax,
  firstTryMs,
  healthFreshMs,
  leaderWaitMs,
  networkAllowanceMs,
  pauseMsMax,
  pauseMsMin,
  rememberMs,
  shortestTryMs,
  sickCheckMs,
} from '../common/limits.ts';
import type { InContext } from '../runtime/asyncContext.ts';
import type { Deadline } from '../runtime/deadline.ts';
import { directly, type Runtime, randomName } from '../runtime/runtime.ts';
import {
  noDeadline,
  onAbort,
  type Signal,
  Stop,
  setPatientTimer,
  sleep,
  wakeTimeOf,
  whenAborted,
  within,
} from '../runtime/waiting.ts';
import type { Options } from '../types.ts';
import { visible } from '../values/visible.ts';
import type { Attempts } from './attempts.ts';
import { type Failure, failureOfResponse, failureOfThrow, type LacksRoom, objectIn } from './failure.ts';
import { FormatCheck } from './formatCheck.ts';
import type { Call, Reply, Transport } from './request.ts';
import { SessionPosition } from './sessionPosition.ts';
import { SickNodes } from './sickNodes.ts';
import { type Cancel, SocketBroken, type Sockets } from './sockets.ts';
import type { UnreachedNodes } from './unreachedNodes.ts';
import type { WriteKey } from './writeKey.ts';

export interface RetriedCall<R, Res = Response> {
  /** Builds the request for an attempt that may take `tryMs`. */
  call(tryMs: number): Call;
  /** Extracts the result from a successful response. If this throws, it counts as a failure of the node. */
  read(received: NodeResponse<Res>): Promise<R>;
  /** Runs while an attempt waits for its response. If this rejects, it counts as a failure of the node. */
  watch?(url: string, ready: Promise<true>): unknown;
  readonly memory: SessionPosition;
  /** Default: none. */
  readonly deadline?: Pick<Deadline, 'leftMs'>;
  /** With a key, a write is committed at most once, however often it is tried. */
  readonly key?: WriteKey | undefined;
  readonly signal?: Signal | undefined;
  readonly tries: Attempts;
  readonly firstTryMs?: number | undefined;
  /** The response to a claim holds leases. If there are none, it is a 204 without the Lamport-Time that tells nodes from proxies. */
  readonly isClaim?: boolean;
  /** The response must name the log format (formatCheck.ts). */
  readonly needsFormat?: boolean;
  /** Makes this a surplus call, which the caller can do without. If a node has no capacity for it and no other takes it, it is not retried. */
  readonly lacksRoom?: LacksRoom | undefined;
  /** An error code that says nothing about the node, and that the caller handles itself. It is not retried. */
  readonly finalCode?: string;
  /** Whether the caller has another way now. If so, one address's refusal is final, because the others may be down for long. */
  readonly hasFallback?: () => boolean;
  /** The address to try first, whatever its record. */
  readonly firstUrl?: string | undefined;
}

export interface NodeResponse<Res = Response> {
  readonly url: string;
  readonly response: Res;
  /** Aborts the request, even while its body is being read. */
  readonly stop: AbortController;
}

export interface Health {
  /** The status of /health, or 0 if no response came. */
  readonly status: number;
  /** The Lamport time of the node's newest message, or 0 if it does not say. */
  readonly lamport: number;
  readonly isLeader?: boolean;
  /** Why the node is sick, if it is. */
  readonly sickness?: string | null;
}

interface Node {
  readonly url: string;
  /** The round trip of the initial health check, or -1 if the node was the leader and about as near as any. */
  distanceMs: number;
  readonly failedAt: number[];
}

/** What a client's platform decides about its requests. */
export interface Reach {
  readonly runtime: Runtime;
  readonly transport: Transport;
  /**
   * Returns the current address of a node that can move. It throws a LogError if the node is gone for good. With `mustAnswer`, it also
   * throws while the node is known not to respond, which fails that attempt.
   */
  readonly locate?: (url: string, mustAnswer?: true) => string;
  /** The node has no peers, and no network or proxy lies on the way to it. So a quiet connection needs no checks. */
  readonly isEmbedded?: boolean;
  /** Creates the client's memory of the nodes that it could not connect to. */
  readonly newUnreached?: (runtime: Runtime) => UnreachedNodes;
}

export const maxWaitMs = 60_000; // The largest `timeout` that nodes accept.

export class Nodes {
  declare readonly runtime: Runtime;
  declare readonly urls: readonly string[];
  declare readonly options: Options;
  declare readonly isEmbedded: boolean | undefined;
  declare readonly sockets: Sockets | undefined;
  /** Runs the requests that several callers share (R121). A custom `fetch` may need a caller's async context, so it keeps one. */
  declare readonly detached: InContext;
  readonly #nodes: readonly Node[];
  readonly #health = new Map<string, { readonly askedAt: number; readonly answer: Promise<Health> }>();
  readonly #sick: SickNodes;
  readonly #format: FormatCheck;
  readonly #unreached: UnreachedNodes | undefined;
  readonly #transport: Transport;
  readonly #locate: NonNullable<Reach['locate']>;
  readonly #closed = new Stop();
  #keyPrefix: string | undefined;
  #keys = 0;
  #met: Promise<void> | undefined;
  #haveMet = false;
  #checkedAt: number;
  #token: string | undefined;

  constructor(
    urls: readonly string[],
    options: Options,
    { runtime, transport, locate = (url) => url, isEmbedded, newUnreached }: Reach,
    sockets?: Sockets,
  ) {
    this.runtime = runtime;
    this.isEmbedded = isEmbedded;
    this.sockets = sockets;
    this.#transport = transport;
    this.#locate = locate;
    this.urls = [...new Set(urls.map(baseOf))];
    this.#nodes = this.urls.map((url) => ({ url, distanceMs: Infinity, failedAt: [] }));
    this.#sick = new SickNodes(runtime, this.urls);
    this.#format = new FormatCheck(runtime);
    this.#unreached = newUnreached?.(runtime);
    this.#checkedAt = this.runtime.monotonicNow();
    if (urls.length === 0) throw new TypeError('connect needs the URL of a node');
    this.options = options;
    this.detached = options.fetch ? directly : runtime.detached;
  }

  /** Keys are numbered, because nodes need less memory for those than for random ones. */
  newKey(): string {
    this.#keyPrefix ??= randomName(this.runtime);
    return `${this.#keyPrefix}:${++this.#keys}`;
  }
  /** Ends the health checks and the sockets. The calls must have ended before. */
  close(): void {
    this.#closed.abort();
    this.sockets?.close();
  }

  /** With `maySocket`, the call goes over the node's socket if it has one. */
  ask<R>(question: RetriedCall<R>): Promise<R>;
  ask<R>(question: RetriedCall<R, Reply>, maySocket: boolean): Promise<R>;
  async ask<R>(question: RetriedCall<R, never>, maySocket = false): Promise<R> {
    const { signal, deadline = noDeadline, tries } = question;
    this.#format.refuseIfFailed(tries);
    const tried = new Set<string>();
    let refusing: Set<string> | undefined;
    let overload: LogError | undefined;
    let round = 0;
    let waitMs = 0;
    let isTokenNew = false;
    let wasSentAway = false;
    for (;;) {
      if (!this.#haveMet) await this.#untilMet(deadline.leftMs, signal);
      const node = this.#best(tried, question.firstUrl);
      if (signal?.aborted) throw tries.aborted(signal.reason);
      const { leftMs } = deadline;
      // Skip a last attempt that has too little time: it would make the outcome unknown. Timers may also fire 1 ms early.
      if (leftMs <= (tries.areMade ? shortestTryMs : 1)) throw tries.late;
      const tryMs = Math.min((question.firstTryMs ?? firstTryMs) * 2 ** round, 0.9 * leftMs, maxWaitMs);
      tries.begin();
      const known = this.#unreached?.failureAt(node.url, round);
      const result = known ?? (await this.#try(node, question, deadline, Math.ceil(tryMs), maySocket));
      if ('value' in result) return result.value;
      const { error, retry } = result;
      if (noteAttempt(question, node.url, error)) continue;
      isTokenNew = error.code === 'TOKEN_REQUIRED' && typeof this.options.auth === 'function' && !isTokenNew;
      if (isTokenNew) {
        this.#token = undefined; // So the `auth` function is called again.
        continue;
      }
      if (error instanceof SocketBroken) {
        this.notice(`${node.url}: ${error.message}`, error);
        continue;
      }
      // This refusal is advice, and no failure. If there is no better node, the same one takes the call now.
      if (error.code === 'NODE_SICK' && !wasSentAway) {
        wasSentAway = true;
        continue;
      }
      if (retry === 'elsewhere') refusing = new Set(question.hasFallback?.() ? this.urls : refusing).add(node.url);
      if (retry === 'never' || error.code === question.finalCode || refusing?.size === this.#nodes.length)
        throw tries.refused(error);
      this.failed(node.url, error);
      tried.add(node.url);
      waitMs = Math.max(waitMs, result.waitMs);
      if (question.lacksRoom?.(error)) overload = error;
      if (tried.size < this.#nodes.length) continue;
      if (overload) throw overload;
      const pauseMs = Math.max(this.#backoffMs(round++), waitMs);
      await sleep(this.runtime, Math.min(pauseMs, deadline.leftMs), signal);
      tried.clear();
      waitMs = 0;
    }
  }

  /** Picks the node for a connection that does not go through `ask`, such as a WebSocket. */
  async next(tried: ReadonlySet<string>, signal?: AbortSignal): Promise<string> {
    await this.#untilMet(maxWaitMs, signal);
    return this.#locate(this.#best(tried).url);
  }
  async headersFor(memory: SessionPosition, more?: Call['headers']): Promise<Record<string, string>> {
    const { auth } = this.options;
    this.#token ??= typeof auth === 'function' ? await auth() : auth;
    return this.#headersWith(memory, more);
  }
  #headersWith(memory: SessionPosition, more?: Call['headers']): Record<string, string> {
    const headers = Object.assign(memory.headers, more);
    if (this.#token !== undefined) headers.Authorization = `Bearer ${this.#token}`;
    return headers;
  }

  /** Never rejects. */
  health(url: string): Promise<Health> {
    const known = this.#health.get(url);
    if (known && this.runtime.monotonicNow() - known.askedAt < healthFreshMs) return known.answer;
    const answer = this.detached(() => this.#askHealth(url));
    this.#health.set(url, { askedAt: this.runtime.monotonicNow(), answer });
    return answer;
  }
  #askHealth(url: string): Promise<Health> {
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    const cancelTimer = this.runtime.setTimer(firstTryMs, abort, true);
    const unsubscribe = whenAborted(this.#closed, abort);
    return this.#fetch(url, { path: '/health' }, new SessionPosition(), stop.signal)
      .then(async (response) => {
        const { status, headers } = response;
        const isLeader = objectIn(await response.text()).is_leader;
        this.#noteResponse(url, response);
        return { status, lamport: Number(headers.get('lamport-time')), isLeader, sickness: headers.get('node-sick') };
      })
      .catch(() => ({ status: 0, lamport: 0 }))
      .then((health) => {
        if (health.status === 0 || health.status >= 500) this.#sick.noteFailure(url);
        return health;
      })
      .finally(cancelTimer)
      .finally(unsubscribe);
  }

  /** Whether a connection that brings no further headers, such as a live tail, should move to another node. */
  shouldLeave(url: string): boolean {
    this.#checkAll();
    return this.#sick.avoids(url);
  }
  #checkAll(): void {
    const now = this.runtime.monotonicNow();
    if (this.urls.length === 1 || now < this.#checkedAt + sickCheckMs) return;
    this.#checkedAt = now;
    for (const url of this.urls) void this.health(url);
  }
  #noteResponse(url: string, reply: Reply): void {
    const why = this.#sick.noteResponse(url, reply);
    if (why) this.notice(`${url}: ${why}; switching to another node`, new LogError('NODE_SICK', why));
  }

  /** Records a failure against a node and reports it to `notice`. */
  failed(url: string, why: Error): void {
    this.#nodes.find((node) => node.url === url)?.failedAt.push(this.runtime.now());
    this.#sick.noteFailure(url);
    const isBehind = (why as LogError).code === 'LOG_NOT_CAUGHT_UP' && !this.#sick.isSick(url);
    this.notice(`${url}: ${isBehind ? 'the node has fallen behind the others' : why.message}`, why);
  }
  notice(text: string, error: unknown): void {
    this.options.notice?.(visible(text), error);
  }

  /** Waits with exponential backoff. */
  pause(failures: number, signal?: Signal): Promise<void> {
    return sleep(this.runtime, this.#backoffMs(failures), signal);
  }
  /** Jitter keeps clients from retrying in step. */
  #backoffMs(failures: number): number {
    return (
      Math.min(this.isEmbedded ? embeddedPauseMsMax : pauseMsMax, pauseMsMin * 2 ** failures) *
      (0.5 + this.runtime.random() / 2)
    );
  }

  #untilMet(ms: number, signal: Signal | undefined): Promise<void> {
    this.#met ??= this.detached(() => this.#meet());
    return within(this.runtime, ms, this.#met, signal);
  }

  #best(tried: ReadonlySet<string>, firstUrl?: string): Node {
    const since = this.runtime.now() - rememberMs;
    for (const { failedAt } of this.#nodes) while ((failedAt[0] ?? Infinity) <= since) failedAt.shift();
    // A node that has failed may be sick. The client should know before that failure is forgotten.
    if (this.#nodes.some(({ url, failedAt }) => failedAt.length > 0 || this.#sick.isSick(url))) this.#checkAll();
    const priority = ({ url }: Node): number =>
      tried.has(url) ? 3 : url === firstUrl ? 0 : this.#sick.avoids(url) ? 2 : 1;
    const order = (a: Node, b: Node): number =>
      priority(a) - priority(b) || a.failedAt.length - b.failedAt.length || a.distanceMs - b.distanceMs;
    return this.#nodes.reduce((best, node) => (order(node, best) < 0 ? node : best));
  }

  /** Waits until one node is healthy, or all have responded. If that is a follower, the leader gets a moment to respond too. */
  async #meet(): Promise<void> {
    const beganAt = this.runtime.monotonicNow();
    const met = new Stop();
    const meet = async (node: Node): Promise<void> => {
      const { status, isLeader, sickness } = await this.health(node.url);
      // An address that redirects or refuses is the quickest to respond, but must not become the favourite.
      if (status === 200 || status >= 500) node.distanceMs = this.runtime.monotonicNow() - beganAt;
      if (status !== 200) {
        node.failedAt.push(this.runtime.now());
        throw node;
      }
      if (sickness) throw node;
      if (met.aborted) return;
      if (isLeader) node.distanceMs = -1;
      else if (isLeader === false) await sleep(this.runtime, leaderWaitMs, met);
    };
    if (this.#nodes.length > 1) await Promise.any(this.#nodes.map(meet)).catch(() => {});
    met.abort();
    this.#haveMet = true;
  }

  async #try<R>(
    node: Node,
    question: RetriedCall<R, never>,
    deadline: Pick<Deadline, 'leftMs'>,
    tryMs: number,
    maySocket: boolean,
  ): Promise<{ readonly value: R } | Failure> {
    const { memory, signal, isClaim = false, lacksRoom, key } = question;
    const call = key ? key.beginAttempt(question.call(tryMs), deadline) : question.call(tryMs);
    const beganAt = this.runtime.now();
    const stop = new AbortController();
    let cancel: Cancel | undefined;
    let isLate = false;
    const end = (): void => {
      stop.abort(signal?.reason);
      cancel?.(isLate);
    };
    const unsubscribe = onAbort(signal, end);
    const waitMs = Math.min(tryMs + networkAllowanceMs, deadline.leftMs);
    const cancelTimer = setPatientTimer(
      this.runtime,
      waitMs,
      () => {
        isLate = true;
        end();
      },
      deadline,
    );
    let isAccepted = false;
    try {
      const url = this.#locate(node.url, true);
      if (this.#token === undefined && this.options.auth !== undefined) {
        await within(this.runtime, Infinity, this.headersFor(memory), stop.signal);
        stop.signal.throwIfAborted();
      }
      const overHttp = (): Promise<Reply> => this.#fetch(url, call, memory, stop.signal);
      const { path, body, canJoin, method = body === undefined ? 'GET' : 'POST' } = call;
      let coming: Promise<Reply>;
      if (maySocket && this.sockets) {
        const headers = this.#headersWith(memory, call.headers);
        [coming, cancel] = this.sockets.send(
          url,
          { method, path, headers, body: `${body ?? ''}`, canJoin, tryMs, isClaim, isSurplus: !!lacksRoom },
          overHttp,
        );
      } else coming = overHttp();
      const ready = (): true => true;
      if (question.watch) await question.watch(url, coming.then(ready, ready));
      const response = await coming;
      this.#noteResponse(node.url, response);
      if (response.status >= 300) return await failureOfResponse(response, this.runtime.now());
      if (!(isClaim && response.status === 204) && !/^\d+$/.test(response.headers.get('lamport-time') ?? ''))
        throw new InvalidAnswer('from the API; this is not a log node, or a proxy answered');
      isAccepted = !response.redirected; // A custom fetch may follow a redirect after all, and turn a write into a read.
      memory.noteResponse(response.headers);
      if (key) memory.wroteAt = key.triedAt;
      this.#format.check(response.headers, question.needsFormat);
      return { value: await question.read({ url, response: response as never, stop }) };
    } catch (error) {
      end();
      const whyLate =
        wakeTimeOf(this.runtime) > beganAt ? 'this program was suspended' : `no answer within ${tryMs} ms`;
      const failure = failureOfThrow(error, isAccepted, isLate ? whyLate : undefined, this.#transport.neverSent);
      this.#unreached?.note(node.url, failure);
      return failure;
    } finally {
      cancelTimer();
      unsubscribe();
    }
  }

  async #fetch(url: string, call: Call, memory: SessionPosition, signal: AbortSignal): Promise<Response> {
    const headers = await this.headersFor(memory, call.headers);
    return this.#transport.request(this.options.fetch ?? this.runtime.fetch, url + call.path, {
      ...call,
      headers,
      signal,
    });
  }
}

/** Records a failed attempt, and throws if the call is aborted. Returns true if only the session's old time was refused (R116). */
function noteAttempt(
  { key, tries, signal }: RetriedCall<unknown, never>,
  url: string,
  error: LogError,
): boolean | undefined {
  const wasTimeStale = key?.noteFailure(error);
  tries.note(url, wasTimeStale ? withOutcome(error, 'not_done') : error);
  if (signal?.aborted) throw tries.aborted(signal.reason);
  return wasTimeStale;
}

function baseOf(text: string): string {
  const { location } = globalThis as { readonly location?: { readonly href: string } };
  const here = location?.href;
  const url = URL.canParse(text, here) && new URL(text, here);
  if (!url || !/^https?:$/.test(url.protocol))
    throw new TypeError(`${JSON.stringify(text)} is not a node URL, such as http://127.0.0.1:8001`);
  if (url.username || url.password)
    throw new TypeError(`${url.host}: the URL must not have credentials; pass the token as auth`);
  return `${url.origin}${url.pathname}`.replace(/\/+$/, '');
}
