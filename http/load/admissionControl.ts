/**
 * Admission control: limits how many client requests a node works on at a time. A request or connection is
 *
 *   served     while fewer than `maxWaiting` requests are waiting for a response.
 *   paused     above that. We stop reading the connection after its next request, so further data stays in the kernel
 *              buffers, and eventually with the client, until the connection's turn comes (backpressure).
 *   shed       when its backlog has lasted longer than `holdMs`. The client gets 503 and the connection closes. What it sent
 *              in the meantime was never read, so it was certainly not executed (RFC 9112 §9.6).
 *   refused    without being processed above `maxRequests` in total, or above `maxPipelined` on one connection.
 *
 * Reading and refusing a request costs almost as much as serving it, so at twice its capacity a node that refused requests one by
 * one would do little else. Shedding a connection costs one refusal, however many requests are queued on it.
 *
 * - Each request holds a few kilobytes until it is answered. The total is bounded across all clients.
 * - Paused connections resume as soon as there is capacity. Clients that wait for each response go first, like sparse flows in RFC
 *   8290; otherwise the order is first in, first out. One turn of the event loop resumes enough connections to bring about
 *   `turnRequests` requests. Timers and peer traffic run between turns, so a busy leader is not mistaken for a dead one.
 * - `checksPerHold` times per `holdMs`, the longest-paused connections resume regardless of load. This way reads are not stuck behind
 *   writes that wait for a leader, and clients that pipeline heavily do not starve.
 * - Requests that wait for their client, such as an incomplete body or a live tail, do not count. A connection is paused after a
 *   body, never in the middle of one.
 * - Health checks are still answered, or a load balancer would remove the node just when it is busy. WebSockets do not count as
 *   requests and have their own limits.
 * - One read may bring hundreds of requests. We start `initialWindow` of them, and one more for each response sent, so a client that
 *   has disconnected costs little however much it sent.
 * - A browser's connection is shed without a response, and the browser resends the unread requests on another connection. An
 *   `EventSource` that received 503 would never reconnect.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ClientRequest } from '../connections/upgrades.ts';
import type { HttpLimits } from './limits.ts';

/** Roughly the batch size of a busy node. The last read of a turn may add a few hundred more. */
const turnRequests = 128;
/** A pipelining client keeps sending while it is paused, so we expect at least this many requests when it resumes. */
const pipelinedRequests = turnRequests / 2;
/** How many requests of one connection are started before any response has been sent. */
const initialWindow = 16;
/** How often per `holdMs` paused connections are checked and resumed. */
const checksPerHold = 20;
/** The size of one read in Node. A client that has sent less than this has no backlog. */
const readBytes = 64 * 1024;

/** Why a request is refused without being processed. */
export interface Surplus {
  readonly detail: string;
  /** Whether the connection is closed too. */
  readonly closes: boolean;
}

export const isHealth = ({ url }: IncomingMessage): boolean => url?.startsWith('/health') === true;

interface Client {
  waiting: number;
  /** How many of the waiting requests have started, how many may start, and those that are still deferred. */
  begun: number;
  mayBegin: number;
  readonly later: (() => void)[];
  isStopped: boolean;
  /** Whether the client had received all earlier responses when its latest request was read. */
  awaitsResponses: boolean;
  /** Browsers are shed without a response. */
  isBrowser: boolean;
  /** The `performance.now()` time since which the client has had unread data. */
  behindSince: number;
  /** When the connection last resumed, and how many bytes had been read by then. */
  wentOnAt: number;
  bytesRead: number;
  /** The number of requests since it last resumed, which predicts how many it brings next time. */
  lately: number;
}

export interface AdmissionOptions {
  readonly limits: Pick<HttpLimits, 'maxWaiting' | 'holdMs' | 'maxRequests' | 'maxPipelined'>;
  /** How many admitted requests are waiting for their clients. These do not count towards `maxWaiting`. */
  readonly withClients: () => number;
  /** How many of those are live tails or readers. They have limits of their own, and do not count towards `maxRequests`. */
  readonly tails: () => number;
  /** Closes the connection. Unless the client is a browser, it first tells it to retry later. */
  readonly turnAway: (socket: Socket, isBrowser: boolean) => void;
}

export class AdmissionControl {
  readonly #limits: AdmissionOptions['limits'];
  readonly #withClients: () => number;
  readonly #tails: () => number;
  readonly #turnAway: AdmissionOptions['turnAway'];
  readonly #clients = new WeakMap<Socket, Client>();
  /** The paused connections, longest-paused first. */
  readonly #stopped = new Set<Socket>();
  #all = 0;
  #turn: NodeJS.Immediate | undefined;
  #clock: NodeJS.Timeout | undefined;

  constructor({ limits, withClients, tails, turnAway }: AdmissionOptions) {
    this.#limits = limits;
    this.#withClients = withClients;
    this.#tails = tails;
    this.#turnAway = turnAway;
  }

  /** Counts the request until its response ends. Runs `work` now or later, unless the client has disconnected by then. */
  take(req: IncomingMessage, res: ServerResponse, work: () => void): Surplus | null {
    if (req instanceof ClientRequest && req.upgrade) {
      work();
      return null;
    }
    const client = this.#clientOf(req.socket);
    const isHealthCall = isHealth(req);
    if (this.#isFull && !isHealthCall) this.#stopBehind(req, client);
    client.awaitsResponses = client.waiting === 0;
    client.lately++;
    const { maxRequests, maxPipelined } = this.#limits;
    const requests = this.#all - this.#tails();
    if (client.waiting < maxPipelined && requests >= maxRequests && !isHealthCall)
      return { detail: `${requests} requests from all clients are waiting for a response`, closes: false };
    client.waiting++;
    this.#all++;
    res.once('close', () => this.#leave(client, 1));
    if (client.waiting > maxPipelined)
      return {
        detail: `more than ${maxPipelined} requests on one connection are waiting for a response`,
        closes: true,
      };
    client.later.push(work);
    this.#beginMore(client);
    return null;
  }

  /** Resumes all connections, for shutdown. */
  release(): void {
    for (const socket of this.#stopped) this.#goOn(socket);
  }

  /** Counts requests until `leave` is called, without tracking their connection. Returns false if the node is full. */
  enter(count = 1): boolean {
    if (this.#isFull) return false;
    this.#all += count;
    return true;
  }
  leave(count = 1): void {
    this.#all -= count;
    this.#callTurn();
  }

  get #isFull(): boolean {
    return this.#all - this.#withClients() >= this.#limits.maxWaiting;
  }

  #clientOf(socket: Socket): Client {
    const known = this.#clients.get(socket);
    if (known) return known;
    const client: Client = {
      waiting: 0,
      begun: 0,
      mayBegin: initialWindow,
      later: [],
      isStopped: false,
      awaitsResponses: true,
      isBrowser: false,
      behindSince: 0,
      wentOnAt: Number.NEGATIVE_INFINITY,
      bytesRead: 0,
      lately: 0,
    };
    this.#clients.set(socket, client);
    // Node also pauses a connection when its responses pile up, and would end our pause together with its own.
    socket.on('resume', () => {
      if (client.isStopped) handleOf(socket)?.readStop();
    });
    socket.once('close', () => {
      this.#stopped.delete(socket);
      client.later.length = 0;
      // Node emits no 'close' for responses that were queued behind another one.
      this.#leave(client, client.waiting);
    });
    return client;
  }

  #leave(client: Client, count: number): void {
    const left = Math.min(count, client.waiting);
    client.waiting -= left;
    this.#all -= left;
    // Responses are sent in request order, so these requests had started.
    client.begun -= Math.min(left, client.begun);
    client.mayBegin += left;
    // By the next turn we know whether the client is still connected.
    if (client.later.length > 0) setImmediate(() => this.#beginMore(client));
    this.#callTurn();
  }

  #beginMore(client: Client): void {
    while (client.begun < client.mayBegin) {
      const work = client.later.shift();
      if (!work) return;
      client.begun++;
      work();
    }
  }

  /**
   * Pauses the connection after this request's body. The body is nearly always buffered a tick later, before `complete` is set.
   * 'end' is the last resort, because it comes only when the request has started and read its body.
   */
  #stopBehind(req: IncomingMessage, client: Client): void {
    if (client.isStopped) return;
    client.isBrowser = req.headers['user-agent']?.startsWith('Mozilla/') === true;
    const stop = (): void => this.#stop(req.socket, client);
    process.nextTick(() => {
      if (req.complete || req.readableLength === Number(req.headers['content-length'])) stop();
      else req.once('end', stop);
    });
  }

  #stop(socket: Socket, client: Client): void {
    const handle = handleOf(socket);
    if (client.isStopped || socket.destroyed || !handle) return;
    client.isStopped = true;
    const now = performance.now();
    const isSoon = now - client.wentOnAt < this.#limits.holdMs / 2;
    if (!isSoon || socket.bytesRead - client.bytesRead < readBytes) client.behindSince = now;
    this.#stopped.add(socket);
    handle.readStop();
    this.#waitOn();
  }

  /** Schedules a turn if there is capacity for more requests. */
  #callTurn(): void {
    if (this.#turn || this.#stopped.size === 0 || this.#isFull) return;
    this.#turn = setImmediate(() => {
      this.#turn = undefined;
      this.#takeTurn(this.#pipeliningLast());
      this.#callTurn();
    });
  }

  *#pipeliningLast(): Iterable<Socket> {
    for (const awaitsResponses of [true, false])
      for (const socket of this.#stopped) if (this.#clientOf(socket).awaitsResponses === awaitsResponses) yield socket;
  }

  #takeTurn(sockets: Iterable<Socket>): void {
    let expected = 0;
    for (const socket of sockets) {
      if (expected >= turnRequests) break;
      const { awaitsResponses, lately } = this.#clientOf(socket);
      expected += Math.max(awaitsResponses ? 1 : pipelinedRequests, lately);
      this.#goOn(socket);
    }
    if (this.#stopped.size > 0) this.#waitOn();
  }

  #goOn(socket: Socket): void {
    const client = this.#clientOf(socket);
    client.isStopped = false;
    client.wentOnAt = performance.now();
    client.bytesRead = socket.bytesRead;
    client.lately = 0;
    client.mayBegin = initialWindow;
    this.#stopped.delete(socket);
    const handle = handleOf(socket);
    if (handle?.reading) handle.readStart();
  }

  #waitOn(): void {
    this.#clock ??= setTimeout(() => {
      this.#clock = undefined;
      this.#dismiss();
      this.#takeTurn(this.#stopped); // Regardless of load, so that no connection starves.
    }, this.#limits.holdMs / checksPerHold).unref();
  }

  /** Sheds connections whose backlog has lasted too long. Pending responses are sent first. */
  #dismiss(): void {
    const since = performance.now() - this.#limits.holdMs;
    for (const socket of this.#stopped) {
      const { behindSince, waiting, isBrowser } = this.#clientOf(socket);
      if (behindSince > since || waiting > 0) continue;
      this.#stopped.delete(socket);
      this.#turnAway(socket, isBrowser);
    }
  }
}

interface Handle {
  /** Whether Node wants to read. Only Node changes this. */
  readonly reading: boolean;
  readStart(): void;
  readStop(): void;
}

/**
 * The native handle of a socket. `socket.pause()` is not enough, because Node's HTTP server resumes a socket by itself when a
 * body is read or a response has drained. It does not restart a handle that it did not stop. In turn, we must not restart one
 * that Node stopped because the client is not reading responses: its parser would treat new data as an error.
 *
 * The handle is private to Node. If it lacks a member that we need, the connection is never paused, and therefore never shed,
 * because shedding promises that nothing more is read. `maxRequests` and `maxPipelined` still bound the load.
 */
function handleOf(socket: Socket): Handle | undefined {
  const handle = (socket as { _handle?: Partial<Handle> | null })._handle;
  const isUsable = typeof handle?.reading === 'boolean' && handle.readStart && handle.readStop;
  return isUsable ? (handle as Handle) : undefined;
}
