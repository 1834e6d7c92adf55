/** Watches a link for the marks that a client sends. */
import type { Machine } from '../machine.ts';
import { type Calls, marksIn } from './calls.ts';
import type { Stored } from './stored.ts';

/** The first time that a mark was sent. */
interface Sending {
  readonly at: number;
  /** Its place among all marks that were sent. */
  readonly place: number;
  readonly isOverHttp: boolean;
}

export class Traffic {
  readonly sendings = new Map<number, Sending>();
  /** The most bytes of values that were sent and not yet committed, of calls that had not ended. */
  peakBytes = 0;
  readonly #inFlight = new Set<number>();
  readonly #calls: Calls;
  readonly #stored: Stored;

  constructor(calls: Calls, stored: Stored) {
    this.#calls = calls;
    this.#stored = stored;
  }

  watch({ link, world: { journal } }: Machine): void {
    const note = (bytes: Buffer): void => {
      const isOverHttp = bytes.toString('latin1', 0, 5) === 'POST ';
      const marks = marksIn(bytes).filter((mark) => !this.sendings.has(mark));
      for (const mark of marks) {
        if (!this.sendings.has(mark))
          this.sendings.set(mark, { at: journal.now, place: this.sendings.size, isOverHttp });
        this.#inFlight.add(mark);
      }
      if (marks.length > 0) this.peakBytes = Math.max(this.peakBytes, this.#measure());
    };
    link.listeners.add(note);
    link.onRefusal = note;
  }

  /** Call it when the call of this job has ended. */
  ended(mark: number): void {
    this.#inFlight.delete(mark);
  }

  /** Whether both were sent, and `later` first. A socket and an HTTP request that get their bytes at the same time have no order. */
  hasOvertaken(later: number, earlier: number): boolean {
    const ahead = this.sendings.get(later);
    const behind = this.sendings.get(earlier);
    if (!ahead || !behind) return false;
    return ahead.isOverHttp === behind.isOverHttp ? ahead.place < behind.place : ahead.at < behind.at;
  }

  #measure(): number {
    let bytes = 0;
    for (const mark of this.#inFlight)
      if (this.#stored.records.has(mark)) this.#inFlight.delete(mark);
      else bytes += this.#calls.jobs.get(mark)?.bytes ?? 0;
    return bytes;
  }
}
