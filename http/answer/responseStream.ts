/** A streaming response, with backpressure. A client that reads nothing for `stallMs` is disconnected. */

import type { LiveExchange } from '../exchange.ts';
import type { HttpLimits } from '../load/limits.ts';
import type { Turns } from '../load/turns.ts';

/** Messages that are encoded piece by piece, until `at` has reached `lastId`. */
interface Pieces {
  readonly at: number;
  readonly lastId: number;
  next(): { readonly bytes: Buffer } | undefined;
}

export class ResponseStream {
  closed: boolean;
  readonly ctx: LiveExchange;
  #wake: (() => void) | undefined;

  constructor(edge: { readonly limits: HttpLimits }, ctx: LiveExchange) {
    this.ctx = ctx;
    const { res, req } = ctx;
    this.closed = req.socket.destroyed || res.closed; // The client may have left while the first read was waiting.
    res.on('drain', () => this.wake());
    res.on('close', () => {
      this.closed = true;
      this.wake();
    });
    // Node counts progress on a pending write as activity, so this fires only after `stallMs` without any progress.
    res.on('timeout', () => {
      if (res.writableLength > 0) res.destroy();
    });
    req.socket.setTimeout(edge.limits.stallMs);
  }

  wake(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
  /** Waits for the next `wake`, which is called on drain, on close, or by the owner. */
  sleep(): Promise<void> {
    return this.closed ? Promise.resolve() : new Promise((resolve) => (this.#wake = resolve));
  }
  get full(): boolean {
    return !this.closed && this.ctx.res.writableNeedDrain;
  }
  async write(data: string | Buffer): Promise<void> {
    if (this.closed) return;
    this.ctx.res.write(data);
    while (this.full) await this.sleep();
  }
  /** Writes the rest of a block. Each piece is encoded and written within one turn. */
  async writeBlock(block: Pieces, turns: Turns): Promise<void> {
    while (block.at < block.lastId && !this.closed) {
      await turns.run(() => {
        const piece = this.closed ? undefined : block.next();
        if (piece) this.ctx.res.write(piece.bytes);
      });
      while (this.full) await this.sleep();
    }
  }
  /** Sends a heartbeat, unless data is already waiting to be sent. */
  beat(text: string): void {
    if (!this.closed && !this.full) this.ctx.res.write(text);
  }
  end(data: string | Buffer): void {
    if (this.closed) return;
    this.closed = true;
    this.ctx.res.end(data);
    this.wake();
  }
  /** Destroys the connection, so that the client does not mistake this for the end of the list. */
  fail(): void {
    this.ctx.res.destroy();
  }
}
