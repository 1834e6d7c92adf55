/** Sends calls over each node's socket where that works, and says when a call has to go over HTTP instead. */

import { frameLength, noSocketMs } from '../limits.ts';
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

export class Sockets {
  readonly #runtime: Runtime;
  readonly #sockets = new Map<string, CallSocket>();
  /** Until when an address is taken to have no socket: its node is too old or too busy, or a proxy passes only HTTP. */
  readonly #noneUntil = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Tries the socket, and otherwise `overHttp`. Returns the answer, and the function that makes it reject. */
  send(url: string, call: SocketCall, overHttp: () => Promise<Reply>): [Promise<Reply>, Cancel?] {
    const { method, path, headers, body } = call;
    const head = JSON.stringify({ method, path, headers }).slice(1, -1);
    const socket = head.length + body.length < frameLength - 100 ? this.#socketTo(url) : undefined;
    if (!socket) return [overHttp()];
    const sentAt = this.#runtime.monotonicNow();
    let cancel: Cancel | undefined;
    const answer = new Promise<Reply>((resolve, reject) => {
      const withdraw = socket.call(head, body, (outcome) => {
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome ?? this.#instead(url, overHttp));
      });
      cancel = (isLate) => {
        withdraw();
        reject(new Error('the call was aborted'));
        // A connection can die without a sign, for example when a router forgets it.
        if (isLate && socket.heardAt < sentAt) socket.close();
      };
    });
    return [answer, cancel as Cancel];
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket.close();
  }

  #socketTo(url: string): CallSocket | undefined {
    const known = this.#sockets.get(url);
    if (known && !known.isOver) return known;
    if (this.#runtime.now() < (this.#noneUntil.get(url) ?? 0)) return undefined;
    const socket = new CallSocket(url, this.#runtime);
    this.#sockets.set(url, socket);
    return socket.isOver ? undefined : socket;
  }

  /** If HTTP fails too, the node is down, and its socket is tried again with the next call. */
  #instead(url: string, overHttp: () => Promise<Reply>): Promise<Reply> {
    this.#noneUntil.set(url, this.#runtime.now() + noSocketMs);
    return overHttp().catch((error) => {
      this.#noneUntil.delete(url);
      throw error;
    });
  }
}
