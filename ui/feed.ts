/**
 * The page's connection to its node: the WebSocket `/live` (api/live/protocol.ts), which reconnects indefinitely.
 *
 *   connecting --hello--> live --no tick for 3 s--> stale --tick--> live
 *       |                   +----------closed---------+
 *       +------closed------>+                         v
 *                           reconnecting --hello--> live          any --hello of another version--> mismatch, for good
 *
 * - Reconnects use exponential backoff with jitter, so that a restarted node is not hit by all its pages at once.
 * - A hidden page subscribes to nothing, so silence does not make it stale.
 * - A socket that stays silent for long despite a subscription is abandoned, because it may be half-open.
 *
 * All I/O goes through ports, so that tests can control the clock.
 */
import type { liveVersion, ToClient, Want } from '../api/live/protocol.ts';

/** This stops compiling when the server moves to another protocol version. */
export const understoodVersion: typeof liveVersion = 4;

export const firstRetryMs = 250;
export const lastRetryMs = 10_000;
export const staleAfterMs = 3000;
export const giveUpAfterMs = 10_000;

export type Connection =
  | { readonly kind: 'connecting'; readonly sinceMs: number }
  | { readonly kind: 'live' }
  | { readonly kind: 'stale'; readonly sinceMs: number }
  | { readonly kind: 'reconnecting'; readonly attempt: number; readonly nextAtMs: number }
  | { readonly kind: 'mismatch'; readonly version: number };

export interface FeedSocket {
  send(text: string): void;
  close(): void;
}
export interface SocketListener {
  received(text: string): void;
  /** Called once, for any reason, even if the socket never opened. */
  closed(): void;
}
export interface FeedPorts {
  open(listener: SocketListener): FeedSocket;
  now(): number;
  /** A random number from 0 to 1. */
  random(): number;
  /** Returns a function that cancels the task. */
  later(delayMs: number, task: () => void): () => void;
}
export interface FeedListener {
  changed(connection: Connection): void;
  received(message: ToClient): void;
}

const nothing: Want = { type: 'want', trace: false, actors: false, oneOf: 1, everyMs: 0 };

export class Feed {
  readonly #ports: FeedPorts;
  readonly #listener: FeedListener;
  #connection: Connection;
  #socket: FeedSocket | undefined;
  /** The current socket's generation. Callbacks from older sockets are ignored. */
  #life = 0;
  #attempt = 0;
  #hasHello = false;
  #want: Want = nothing;
  #hidden = false;
  #heardAtMs = 0;
  #cancelRetry: (() => void) | undefined;
  #cancelWatch: (() => void) | undefined;

  constructor(ports: FeedPorts, listener: FeedListener) {
    this.#ports = ports;
    this.#listener = listener;
    this.#connection = { kind: 'connecting', sinceMs: ports.now() };
  }

  start(): void {
    this.#listener.changed(this.#connection);
    this.#dial();
  }

  /** Sets the subscription, which is sent again on each new connection. */
  want(want: Omit<Want, 'type'>): void {
    this.#want = { type: 'want', ...want };
    this.#sayWant();
  }

  /** Suspends the subscription while the page is hidden. */
  hide(hidden: boolean): void {
    if (this.#hidden === hidden) return;
    this.#hidden = hidden;
    this.#heardAtMs = this.#ports.now();
    this.#sayWant();
    if (!hidden && this.#connection.kind === 'reconnecting') this.#dial(); // The page is visible again, so retry at once.
  }

  retryNow(): void {
    if (this.#connection.kind === 'reconnecting') this.#dial();
  }

  #sayWant(): void {
    if (this.#hasHello) this.#socket?.send(JSON.stringify(this.#hidden ? nothing : this.#want));
  }

  #become(connection: Connection): void {
    this.#connection = connection;
    this.#listener.changed(connection);
  }

  #dial(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    const life = ++this.#life;
    const isCurrent = (): boolean => life === this.#life;
    this.#hasHello = false;
    this.#heardAtMs = this.#ports.now();
    this.#socket = this.#ports.open({
      received: (text) => {
        if (isCurrent()) this.#receive(text);
      },
      closed: () => {
        if (isCurrent()) this.#lose();
      },
    });
    this.#watch();
  }

  #receive(text: string): void {
    const message = JSON.parse(text) as ToClient;
    this.#heardAtMs = this.#ports.now();
    if (message.type === 'hello') {
      if (message.version !== understoodVersion) return this.#part(message.version);
      this.#hasHello = true;
      this.#attempt = 0;
      this.#sayWant();
    }
    if (!this.#hasHello) return;
    if (this.#connection.kind !== 'live') this.#become({ kind: 'live' });
    this.#listener.received(message);
  }

  #part(version: number): void {
    this.#abandon();
    this.#cancelWatch?.();
    this.#become({ kind: 'mismatch', version });
  }

  #abandon(): void {
    this.#life++;
    this.#socket?.close();
    this.#socket = undefined;
  }

  #lose(): void {
    this.#abandon();
    this.#cancelWatch?.();
    const longest = Math.min(lastRetryMs, firstRetryMs * 2 ** this.#attempt);
    const delayMs = longest * (0.5 + 0.5 * this.#ports.random()); // Jitter.
    this.#attempt++;
    this.#become({ kind: 'reconnecting', attempt: this.#attempt, nextAtMs: this.#ports.now() + delayMs });
    this.#cancelRetry = this.#ports.later(delayMs, () => this.#dial());
  }

  /** Checks periodically how long the socket has been silent. The check is idempotent. */
  #watch(): void {
    this.#cancelWatch?.();
    this.#cancelWatch = this.#ports.later(500, () => {
      const silentMs = this.#ports.now() - this.#heardAtMs;
      const isAwaited = !this.#hasHello || (!this.#hidden && this.#want.everyMs > 0);
      if (isAwaited && silentMs >= giveUpAfterMs) return this.#lose(); // The socket may be half-open.
      if (isAwaited && silentMs >= staleAfterMs && this.#connection.kind === 'live') {
        this.#become({ kind: 'stale', sinceMs: this.#heardAtMs });
      }
      this.#watch();
    });
  }
}
