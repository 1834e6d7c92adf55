/** The Links port for nodes in one process. Frames take no time, but each arrives in a turn of its own. */
import type { Clock, Connection, ConnectionHandlers, Links } from '../actors/ports.ts';
import type { NodeId } from '../protocol/epoch.ts';

type Accept = Parameters<Links['listen']>[0];

/** One end of a connection. */
class End implements Connection {
  readonly caller = null;
  readonly bufferedBytes = 0;
  readonly peer: NodeId;
  readonly dialled: boolean;
  readonly #clock: Clock;
  receivedBytes = 0;
  other: End = this;
  /** Undefined once this end is closed. */
  handlers: ConnectionHandlers | undefined;

  constructor(clock: Clock, peer: NodeId, dialled: boolean) {
    this.#clock = clock;
    this.peer = peer;
    this.dialled = dialled;
  }

  send(frame: Buffer): void {
    this.#clock.setTimeout(() => {
      this.other.receivedBytes += frame.length;
      this.other.handlers?.frame(frame);
    }, 0);
  }

  close(reason: string): void {
    this.#clock.setTimeout(() => {
      for (const end of [this, this.other]) {
        const { handlers } = end;
        end.handlers = undefined;
        handlers?.closed({ byThisSide: end === this, reason });
      }
    }, 0);
  }
}

export class MemoryNetwork {
  readonly #clock: Clock;
  readonly #listeners = new Map<NodeId, Accept>();
  readonly #ends = new Map<NodeId, End[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `ownClock` stops with its node, and so a dead node cannot dial. */
  linksOf(self: NodeId, ownClock: Clock): Links {
    this.#ends.set(self, []);
    return {
      listen: (accept) => this.#listeners.set(self, accept),
      dial: (peer, handlers) =>
        ownClock.setTimeout(() => {
          const accept = this.#listeners.get(peer);
          if (!accept) return handlers.closed({ byThisSide: false, reason: `node ${peer} is not running` });
          const [near, far] = [new End(this.#clock, peer, true), new End(this.#clock, self, false)];
          [near.other, far.other] = [far, near];
          this.#ends.get(self)?.push(near);
          this.#ends.get(peer)?.push(far);
          near.handlers = handlers;
          far.handlers = accept(far);
          handlers.opened(near);
        }, 0),
    };
  }

  /** Closes a node's connections without telling it, as its death would. */
  unplug(id: NodeId): void {
    this.#listeners.delete(id);
    for (const end of this.#ends.get(id) ?? []) {
      end.handlers = undefined;
      end.close(`node ${id} has stopped`);
    }
  }
}
