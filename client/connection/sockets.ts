/**
 * Sends calls over each node's socket where that works, and over HTTP where it does not.
 *
 * - If a socket does not open, or breaks with calls in flight, its address gets HTTP for a while. A gateway may close every socket
 *   that carries a large message, so that time doubles with each failure in a row.
 * - A call that times out ends alone. If nothing at all has arrived since it was sent, the socket may be dead, but it may also be busy
 *   with a large answer. So it gets no further calls, and keeps those that it has.
 */

import { LogError } from '../errors.ts';
import { frameLength, noSocketMsMax, noSocketMsMin } from '../limits.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { CallSocket } from './callSocket.ts';
import type { Reply } from './request.ts';

export interface SocketCall {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

/** Ends an attempt. `isLate` means that its time is up. */
export type Cancel = (isLate: boolean) => void;

/** A socket broke after it had sent the call. That says nothing about the node yet, so the call is repeated there over HTTP. */
export class SocketBroken extends LogError {
  constructor(cause: Error) {
    super('UNREACHABLE', cause.message, { outcome: 'unknown', cause });
  }
}

export class Sockets {
  readonly #runtime: Runtime;
  /** The socket that takes the calls to each address. */
  readonly #newest = new Map<string, CallSocket>();
  readonly #open = new Set<CallSocket>();
  /** For how long, and until when, an address gets HTTP. */
  readonly #fallbacks = new Map<string, { readonly ms: number; readonly until: number }>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Tries the socket, and otherwise `overHttp`. Returns the answer, and the function that makes it reject. */
  send(url: string, call: SocketCall, overHttp: () => Promise<Reply>): [Promise<Reply>, Cancel] {
    const { method, path, headers, body } = call;
    const head = JSON.stringify({ method, path, headers }).slice(1, -1);
    const socket = head.length + body.length < frameLength - 100 ? this.#socketTo(url) : undefined;
    let isCancelled = false;
    let cancelOnSocket: Cancel | undefined;
    // If HTTP fails too, the node is down and its socket is not to blame.
    const instead = (): Promise<Reply> =>
      overHttp().catch((error) => {
        if (!isCancelled) this.#fallbacks.delete(url);
        throw error;
      });
    const overSocket = (socket: CallSocket): Promise<Reply> =>
      new Promise((resolve, reject) => {
        const framesBefore = socket.frames;
        const withdraw = socket.call(head, body, (outcome) => {
          if (!outcome || outcome instanceof Error) this.#fallBack(url);
          if (outcome instanceof Error) reject(new SocketBroken(outcome));
          else resolve(outcome ?? instead());
        });
        cancelOnSocket = (isLate) => {
          withdraw();
          reject(new Error('the call was aborted'));
          if (!isLate || socket.frames > framesBefore) return;
          socket.retire();
          if (socket.frames === 0) this.#fallBack(url); // A proxy may open sockets, and then pass nothing on.
        };
      });
    const cancel: Cancel = (isLate) => {
      isCancelled = true;
      cancelOnSocket?.(isLate);
    };
    return [socket ? overSocket(socket) : instead(), cancel];
  }

  close(): void {
    for (const socket of this.#open) socket.close();
  }

  #socketTo(url: string): CallSocket | undefined {
    const known = this.#newest.get(url);
    if (known?.takesCalls) return known;
    if (this.#runtime.now() < (this.#fallbacks.get(url)?.until ?? 0)) return undefined;
    const socket = new CallSocket(url, this.#runtime, this.#open);
    this.#newest.set(url, socket);
    return socket.takesCalls ? socket : undefined;
  }

  #fallBack(url: string): void {
    const now = this.#runtime.now();
    const last = this.#fallbacks.get(url);
    if (last && now < last.until) return;
    const ms = last && now < last.until + noSocketMsMax ? Math.min(2 * last.ms, noSocketMsMax) : noSocketMsMin;
    this.#fallbacks.set(url, { ms, until: now + ms });
    this.#newest.get(url)?.retire();
  }
}
