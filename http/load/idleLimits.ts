/**
 * Disconnects clients that take nothing of what is sent to them. It borrows each socket's own timeout, because only Node sees how far
 * a single large write has come, and counts that as activity.
 */
import type { Socket } from 'node:net';

function disconnect(this: Socket): void {
  this.destroy();
}

export class IdleLimits {
  readonly #borrowed = new Map<Socket, { readonly beforeMs: number; readonly limitMs: number }>();

  /** Sets the limit of each of these sockets, and gives the others their earlier timeout back. */
  apply(limits: ReadonlyMap<Socket, number>): void {
    for (const [socket, { beforeMs, limitMs }] of this.#borrowed) {
      if (limits.get(socket) === limitMs && socket.timeout === limitMs) continue;
      this.#borrowed.delete(socket);
      socket.off('timeout', disconnect);
      // The server may have set another one since, for the connection's next request.
      if (socket.timeout === limitMs) socket.setTimeout(beforeMs);
    }
    for (const [socket, limitMs] of limits) {
      if (this.#borrowed.has(socket)) continue;
      this.#borrowed.set(socket, { beforeMs: socket.timeout ?? 0, limitMs });
      socket.on('timeout', disconnect).setTimeout(limitMs);
    }
  }
}
