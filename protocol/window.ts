/**
 * The flow control window: how many unacknowledged bytes may be in flight to one peer.
 *
 * It adapts to the pings' round trips. Pings share the connection with the data, so a queue in front of them would make a slow
 * link look dead. The window halves when a round trip takes much longer than the fastest one, and doubles when it is full and
 * round trips stay fast. A distant peer thus gets a large window, and a peer on a slow link gets a small one.
 */
export const firstWindowBytes = 512 * 1024;
export const windowBytesMin = 64 * 1024;
export const windowBytesMax = 4 * 1024 * 1024;
/** A round trip above 2 * fastest + `queuedMs` indicates a queue. One below 1.5 * fastest + `promptMs` indicates none. */
const queuedMs = 60;
const promptMs = 25;

export class Window {
  bytes: number;
  #quickestMs = Number.POSITIVE_INFINITY;
  /** Whether the window has been full since the last round trip. */
  #wasFull = false;

  constructor(bytes = firstWindowBytes) {
    this.bytes = bytes;
  }

  /** The round-trip time without queueing, or 0 before the first sample. */
  get quickestMs(): number {
    return Number.isFinite(this.#quickestMs) ? this.#quickestMs : 0;
  }

  /** Records that the window limited sending. */
  noteFull(): void {
    this.#wasFull = true;
  }

  noteRoundTrip(rttMs: number): void {
    this.#quickestMs = Math.min(this.#quickestMs, rttMs);
    if (rttMs > 2 * this.#quickestMs + queuedMs) this.bytes = Math.max(windowBytesMin, this.bytes / 2);
    // Grow only a window that was full. An underused one says nothing about the link's capacity.
    else if (rttMs < 1.5 * this.#quickestMs + promptMs && this.#wasFull)
      this.bytes = Math.min(windowBytesMax, this.bytes * 2);
    this.#wasFull = false;
  }
}
