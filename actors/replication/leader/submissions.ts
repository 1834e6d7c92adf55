/**
 * The leader's queue of writes that are waiting to be put into a batch.
 *
 * - A write that is still in this queue is definitely not in any log (R24).
 * - When a connection closes, its writes are dropped before the HELLO of the next connection is answered.
 */

import type { NodeId } from '../../../protocol/epoch.ts';
import type { FirstTry } from '../../../protocol/formats/frames.ts';
import type { EncodedWrite } from '../../../protocol/formats/write.ts';

export interface Submission {
  /** The node that submitted the write and gets the reply: this node or a peer. */
  readonly origin: NodeId;
  readonly write: EncodedWrite;
  readonly firstTry: FirstTry;
}

/** The size limits of one batch. */
export interface BatchLimits {
  readonly maxBytes: number;
  readonly maxMessages: number;
  readonly maxWrites: number;
  /** How many messages a write counts as. */
  readonly weightOf: (write: EncodedWrite) => number;
}

export class Submissions {
  #waiting: Submission[] = [];
  #from = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }
  get isEmpty(): boolean {
    return this.#from === this.#waiting.length;
  }

  add(submission: Submission): void {
    this.#waiting.push(submission);
    this.#bytes += submission.write.bytes.length;
  }

  /** Removes and returns as many writes as fit, in order. The first write is taken even if it is too large. */
  take({ maxBytes, maxMessages, maxWrites, weightOf }: BatchLimits): readonly Submission[] {
    const taken: Submission[] = [];
    let bytes = 0;
    let messages = 0;
    while (this.#from < this.#waiting.length && taken.length < maxWrites) {
      const next = this.#waiting[this.#from] as Submission;
      bytes += next.write.bytes.length;
      messages += weightOf(next.write);
      if (taken.length > 0 && (bytes > maxBytes || messages > maxMessages)) break;
      taken.push(next);
      this.#bytes -= next.write.bytes.length;
      this.#from++;
    }
    this.#letGo();
    return taken;
  }

  /** Puts writes back at the front of the queue. */
  putBack(submissions: readonly Submission[]): void {
    this.#waiting = submissions.concat(this.#waiting.slice(this.#from));
    this.#from = 0;
    for (const { write } of submissions) this.#bytes += write.bytes.length;
  }

  /**
   * Frees the taken writes even if the queue never empties. Waiting until they are half of the array makes this amortized O(1).
   */
  #letGo(): void {
    if (this.#from * 2 < this.#waiting.length) return;
    this.#waiting = this.#waiting.slice(this.#from);
    this.#from = 0;
  }

  dropFrom(origin: NodeId): void {
    this.#keep((submission) => submission.origin !== origin);
  }

  takeAll(): readonly Submission[] {
    const all = this.#waiting.slice(this.#from);
    this.#keep(() => false);
    return all;
  }

  #keep(wanted: (submission: Submission) => boolean): void {
    this.#waiting = this.#waiting.slice(this.#from).filter(wanted);
    this.#from = 0;
    this.#bytes = this.#waiting.reduce((sum, { write }) => sum + write.bytes.length, 0);
  }
}

/** Messages and stream writes go into batches of different types. So each has a queue, and the two take turns (R43). */
export class WriteQueues {
  readonly #messages = new Submissions();
  readonly #streams = new Submissions();
  #wasStreams = false;

  get bytes(): number {
    return this.#messages.bytes + this.#streams.bytes;
  }
  get hasStreamWrites(): boolean {
    return !this.#streams.isEmpty;
  }
  hasWrites(withStreams: boolean): boolean {
    return !this.#messages.isEmpty || (withStreams && this.hasStreamWrites);
  }

  add(submission: Submission): void {
    this.#queueFor(submission).add(submission);
  }
  take(limits: BatchLimits, withStreams: boolean): readonly Submission[] {
    this.#wasStreams = withStreams && this.hasStreamWrites && (this.#messages.isEmpty || !this.#wasStreams);
    return (this.#wasStreams ? this.#streams : this.#messages).take(limits);
  }
  /** The writes must all be of one type. */
  putBack(submissions: readonly Submission[]): void {
    if (submissions[0]) this.#queueFor(submissions[0]).putBack(submissions);
  }
  dropFrom(origin: NodeId): void {
    this.#messages.dropFrom(origin);
    this.#streams.dropFrom(origin);
  }
  takeAll(): readonly Submission[] {
    return [...this.#messages.takeAll(), ...this.#streams.takeAll()];
  }

  #queueFor({ write }: Submission): Submissions {
    return write.isStreams ? this.#streams : this.#messages;
  }
}

export function originsOf(writes: readonly Submission[]): readonly NodeId[] {
  const origins: NodeId[] = [];
  for (const { origin } of writes) if (!origins.includes(origin)) origins.push(origin);
  return origins;
}
export const countOf = (writes: readonly Submission[]): number =>
  writes.reduce((sum, { write }) => sum + write.count, 0);
