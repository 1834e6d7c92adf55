/**
 * Outbox: frames for one peer that nobody waits for (pipeline/haste.ts) stay a moment, and leave together.
 *
 * A1. Frames keep their order: one that must go takes along all that stay.
 * A2. None stays longer than its `holdMs`, and no more than `heldBytesMax` do.
 */
import type { Clock, Connection } from '../ports.ts';
import { Wake } from '../wake.ts';

/** Well within the narrowest window (protocol/window.ts). */
const heldBytesMax = 48 * 1024;

export class Outbox {
  readonly #clock: Clock;
  readonly #connection: Pick<Connection, 'send'>;
  readonly #wake: Wake;
  #held: Buffer[] = [];
  #bytes = 0;

  /** `due`: it is time to `flush`. */
  constructor(connection: Pick<Connection, 'send'>, clock: Clock, due: () => void) {
    this.#clock = clock;
    this.#connection = connection;
    this.#wake = new Wake(clock, due);
  }

  send(frame: Buffer, holdMs = 0): void {
    if (holdMs === 0 && this.#held.length === 0) return this.#connection.send(frame);
    this.#held.push(frame);
    this.#bytes += frame.length;
    if (holdMs === 0 || this.#bytes > heldBytesMax) this.flush();
    else this.#wake.by(this.#clock.now() + holdMs);
  }

  flush(): void {
    const held = this.#held;
    this.#held = [];
    this.#bytes = 0;
    this.#wake.cancel();
    for (const [i, frame] of held.entries()) this.#connection.send(frame, i < held.length - 1);
  }
}
