/**
 * WaitingRoom: holds the sockets that have not authenticated yet.
 *
 * Anyone can open any number of connections. Limiting them in number and in time ensures that real peers still get in:
 *
 * - At most `capacity` sockets wait, at most `capacityPerAddress` per address, and none for longer than `deadlineMs`.
 * - At a limit, the oldest socket of the address with the most sockets is evicted. A flood from one address therefore evicts
 *   only its own sockets, and a real peer needs just a few milliseconds for its handshake.
 */
import type { Socket } from 'node:net';

export interface WaitingRoomOptions {
  readonly capacity: number;
  readonly capacityPerAddress: number;
  readonly deadlineMs: number;
}

export class WaitingRoom {
  readonly #options: WaitingRoomOptions;
  /** By address, oldest first. */
  readonly #waiting = new Map<string, Set<Socket>>();
  readonly #leave = new WeakMap<Socket, () => void>();
  #size = 0;
  /** How many sockets were evicted at a capacity limit (`displaced`) and at the deadline (`expired`). */
  displaced = 0;
  expired = 0;

  constructor(options: WaitingRoomOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#size;
  }

  enter(socket: Socket): void {
    const { capacity, capacityPerAddress, deadlineMs } = this.#options;
    const address = socket.remoteAddress ?? 'unknown';
    const ofAddress = this.#waiting.get(address);
    if (ofAddress && ofAddress.size >= capacityPerAddress) this.#displace(ofAddress);
    else if (this.#size >= capacity) this.#displace(this.#mostCrowded());

    const together = this.#waiting.getOrInsertComputed(address, () => new Set()).add(socket);
    this.#size++;
    const deadline = setTimeout(() => {
      this.expired++;
      this.#turnOut(socket);
    }, deadlineMs);
    const leave = (): void => {
      if (!together.delete(socket)) return;
      this.#size--;
      clearTimeout(deadline);
      if (together.size === 0 && this.#waiting.get(address) === together) this.#waiting.delete(address);
    };
    this.#leave.set(socket, leave);
    socket.once('close', leave);
  }

  /** Stops tracking a socket, normally because it has authenticated. */
  leave(socket: Socket): void {
    this.#leave.get(socket)?.();
  }

  clear(): void {
    for (const sockets of [...this.#waiting.values()]) for (const socket of [...sockets]) this.#turnOut(socket);
  }

  #mostCrowded(): Set<Socket> {
    let most = new Set<Socket>();
    for (const sockets of this.#waiting.values()) if (sockets.size > most.size) most = sockets;
    return most;
  }

  #displace(sockets: Set<Socket>): void {
    const [oldest] = sockets;
    if (!oldest) return;
    this.displaced++;
    this.#turnOut(oldest);
  }

  #turnOut(socket: Socket): void {
    this.leave(socket); // Do it now: the `close` event comes a turn later.
    socket.destroy();
  }
}
