/**
 * Keeps reads and the exchange of files apart without a lock (R140).
 *
 * While the rename is under way, nobody knows which version a name leads to. So those files count as missing, and a read that needs
 * one tries again afterwards. A read that began before the end of an exchange may have seen both versions, so it starts again too.
 * All other reads, and all writes, go on.
 */

/** The segments from `first` up to, but not including, `next`. */
export interface SegmentRange {
  readonly first: number;
  readonly next: number;
}

export const isInRange = (segment: number, { first, next }: SegmentRange): boolean =>
  segment >= first && segment < next;

export class Exchanges {
  /** How many exchanges have ended. */
  count = 0;
  /** The files that are being exchanged. */
  current: SegmentRange | null = null;
  readonly #waiting: (() => void)[] = [];

  includes(segment: number): boolean {
    return this.current !== null && isInRange(segment, this.current);
  }

  begin(range: SegmentRange): void {
    this.current = range;
  }
  end(): void {
    this.current = null;
    this.count++;
    for (const again of this.#waiting.splice(0)) again();
  }

  /** Whether a read must be discarded. `since` is the `count` at its start. */
  hasSpoiled(since: number, hasFailed: boolean): boolean {
    return since !== this.count || (hasFailed && this.current !== null);
  }
  /** Starts such a read again, as soon as that can help. */
  repeat(since: number, again: () => void): void {
    if (since === this.count) this.#waiting.push(again);
    else again();
  }
}
