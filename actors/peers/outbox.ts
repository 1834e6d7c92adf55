/**
 * Outbox: briefly holds non-urgent frames for one peer (see replication/leader/pacing.ts), and sends them together.
 *
 * - Frames keep their order: an urgent frame flushes all held frames ahead of it.
 * - No frame is held longer than its `holdMs`, and no more than `heldBytesMax` bytes are held.
 */
import type { Clock, Connection } from '../ports.ts';
import { Wake } from '../runtime/wake.ts';

/** This is well below the smallest flow control window (protocol/window.ts). */
const heldBytesMax = 48 * 1024;

export class Outbox {
  readonly #clock: Clock;
  readonly #connection: Pick<Connection, 'send'>;
  readonly #wake: Wake;
  #held: Buffer[] = [];
  #bytes = 0;

  /** `due` is called when it is time to call `flush`. */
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
