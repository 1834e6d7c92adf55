/**
 * A history is what clients observed, with one record per call. Both the simulator and clients of real nodes record them.
 *
 * A client is identified by a number and makes one call at a time, so its records never overlap. The array is sorted by end time.
 * Each text is written by only one append (including its retries, if it has a key), so a text identifies its append.
 *
 * Times are in milliseconds on a clock that all recorders share. They are taken before a request's first byte and after the
 * response's last.
 */

export type Outcome =
  | {
      readonly kind: 'done';
      /** Text i has the id `firstId + i` and the Lamport time `firstLamport + i`. */
      readonly firstId: number;
      readonly firstLamport: number;
    }
  /** The node said that the write is certainly not in the log. */
  | { readonly kind: 'not_done'; readonly code: string }
  /** The node reported an unknown outcome, or did not respond. */
  | { readonly kind: 'unknown'; readonly code: string };

export interface Call {
  readonly client: number;
  /** The node that received the call, or its last attempt if it was retried. */
  readonly node: number;
  readonly beganAt: number;
  readonly endedAt: number;
  /** The session token that was sent (`Lamport-Time`). */
  readonly token?: number;
  /** The session token in the response. For a live tail, it is the token returned when the tail opened. */
  readonly tokenAfter?: number;
}

/** One write, including its retries. Its texts are appended contiguously and atomically. */
export interface Append extends Call {
  readonly kind: 'append';
  readonly texts: readonly string[];
  /** Set for pipelined writes: the name of the stream, and the position of this write in it. */
  readonly lane?: { readonly name: string; readonly place: number };
  /** The Idempotency-Key. Only a write with a key may be retried. */
  readonly key?: string;
  /**
   * The combined outcome of all attempts: done if any was done, otherwise unknown if any may have been, otherwise not done.
   * Further "done" responses are in `repeats`.
   */
  readonly outcome: Outcome;
  readonly repeats?: readonly Extract<Outcome, { kind: 'done' }>[];
}

export interface ShownMessage {
  readonly id: number;
  readonly text: string;
  readonly lamport: number;
  /** The node that received the message from its client. */
  readonly origin: number;
  readonly seen: number;
}

/** A successful read. A refused read returns nothing and is not recorded. */
export interface Read extends Call {
  readonly kind: 'read';
  readonly linearizable: boolean;
  /** The read asked for the messages after this id. */
  readonly afterId: number;
  readonly shown: readonly ShownMessage[];
  /** False if a limit may have truncated the result. The read then says nothing about later messages. */
  readonly complete: boolean;
}

/** A live tail, from when it opened until it was closed or broke. A resumed tail is a separate record. */
export interface Tail extends Call {
  readonly kind: 'tail';
  /** The tail starts after this id. */
  readonly afterId: number;
  readonly shown: readonly ShownMessage[];
}

/** Client `by` passes its session token to `client`, which from then on counts as having seen what `by` has seen. */
export interface Told {
  readonly kind: 'told';
  readonly client: number;
  readonly by: number;
  readonly at: number;
  readonly token: number;
}

/** A call that returns messages. */
export type List = Read | Tail;

export type Event = Append | List | Told;

/** A period in which calls may fail. It ends when the fault has been fully repaired. */
export interface FaultWindow {
  readonly name: string;
  readonly beganAt: number;
  readonly endedAt: number;
}

export interface History {
  /** Sorted by end time. */
  readonly events: readonly Event[];
  readonly faults: readonly FaultWindow[];
}

/** The log of each node at the end, after all faults are repaired and the cluster is idle. */
export type FinalLogs = ReadonlyMap<number, readonly ShownMessage[]>;

/** A violation of an invariant. */
export interface Violation {
  /** H1, H2, …: see checkers.ts. */
  readonly invariant: string;
  readonly words: string;
}
