/**
 * What clients observed of named streams, as plain data. Both the simulator and clients of real nodes can record it.
 *
 * `beganAt` and `endedAt` are milliseconds on a clock that all recorders share. Everything else that is called a time or an
 * offset is a Lamport time. Each text belongs to one write, so a text identifies its write.
 *
 * The checkers must know when every write took effect. They learn that from its response, from a read that shows one of its texts,
 * or from `loggedAt`. A recorder that cannot see the log must therefore give a text to every write whose outcome may stay
 * unknown, and must read each stream to its end before it is deleted or trimmed.
 */

export interface ProducerPosition {
  readonly id: string;
  readonly epoch: number;
  readonly sequence: number;
}

export interface CreateStep {
  readonly kind: 'create';
  readonly stream: string;
  readonly texts: readonly string[];
  readonly keep?: boolean;
  readonly ttlSeconds?: number;
  /** Without an offset, the fork begins at its source's tail. */
  readonly fork?: { readonly source: string; readonly offset?: number };
}

export interface AppendStep {
  readonly kind: 'append';
  readonly stream: string;
  /** A plain close has no texts. */
  readonly texts: readonly string[];
  /** Creates the stream if it is missing, as `POST /v1/append` does. */
  readonly ifMissing?: { readonly keep: boolean };
  /** This applies only if the step creates the stream. */
  readonly ttlSeconds?: number;
  /** The tail that the stream must have, or -1 if it must have no message. */
  readonly expected?: number;
  readonly producer?: ProducerPosition;
  readonly close?: boolean;
}

export type LifetimeStep = { readonly stream: string; readonly texts: readonly [] } & (
  | { readonly kind: 'delete'; readonly idleSince?: number }
  | { readonly kind: 'change'; readonly keep: boolean; readonly ttlSeconds: number | undefined }
  /** `cut` is the last message to drop from the stream with this id. */
  | {
      readonly kind: 'truncate';
      readonly id: number;
      readonly cut: { readonly offset: number; readonly count: number };
    }
);

export type StreamStep = CreateStep | AppendStep | LifetimeStep;

/** The first three reasons mean that there was nothing to do, which HTTP reports as a success. */
export type Reason =
  | 'alreadyCreated'
  | 'alreadyClosed'
  | 'alreadyAppended'
  | 'notFound'
  | 'deleted'
  | 'settingsDiffer'
  | 'closed'
  | 'staleEpoch'
  | 'epochNotFromZero'
  | 'sequenceGap'
  | 'offsetConflict'
  | 'sourceNotFound'
  | 'sourceDeleted'
  | 'forkBeyondTail'
  | 'hasForks'
  | 'partlyGone'
  | 'expiryDiffers'
  | 'notIdle';

export type WriteOutcome =
  /** Each step takes one Lamport time, and so does each of its texts. `at` is the first, and `Lamport-Time` is the last. */
  | { readonly kind: 'done'; readonly at: number }
  /** `at` is the `Lamport-Time` of the response. `tail` is that of the stream that failed, if the response names it. */
  | { readonly kind: 'refused'; readonly at: number; readonly reason: Reason; readonly tail?: number }
  /** The node said that the write is certainly not in the log. */
  | { readonly kind: 'not_done'; readonly code: string }
  /** The node reported an unknown outcome, or did not respond. */
  | { readonly kind: 'unknown'; readonly code: string };

export interface Exchange {
  readonly node: number;
  readonly beganAt: number;
  readonly endedAt: number;
}
export interface Attempt extends Exchange {
  readonly outcome: WriteOutcome;
}

/** One write to one or more streams, with all attempts to send it. Attempts may overlap. */
export interface StreamWrite {
  readonly steps: readonly StreamStep[];
  /** The Idempotency-Key. */
  readonly key?: string;
  readonly attempts: readonly Attempt[];
  /** The times at which the write took effect, if the recorder can see the log. */
  readonly loggedAt?: readonly number[];
}

export interface StreamMessage {
  readonly offset: number;
  readonly text: string;
}

export type ReadOutcome =
  | {
      readonly kind: 'messages';
      /** The `Stream-Id`. A prefix read has none. */
      readonly id?: number;
      readonly shown: readonly StreamMessage[];
      /** The offset from which the reader is to continue. */
      readonly next: number;
      readonly isUpToDate: boolean;
      /** The response said that no message will ever follow. */
      readonly isClosed?: boolean;
      /** The node's commit when a live read last looked at its stream. */
      readonly lastAsOf?: number | undefined;
    }
  /** `gone` is 410 `OFFSET_GONE`, `notFound` is 404, and `deleted` is the 410 of a deleted stream that still has forks. */
  | { readonly kind: 'gone' | 'notFound' | 'deleted' };

/** One response to a read, or one connection of a live read. A read that failed for any other reason is not recorded. */
export interface StreamRead extends Exchange {
  /** A name, or a prefix that ends in `*`. */
  readonly stream: string;
  /** The read asked for the messages after this offset, which is 0 for the beginning. */
  readonly after: number;
  readonly linearizable: boolean;
  /** The node's commit when it began to answer, which is the `Lamport-Time` of the response. */
  readonly asOf: number;
  readonly outcome: ReadOutcome;
}

/** The leader deleted the stream with this id at the time `at`. The recorder noticed that at `noticedAt`, in milliseconds. */
export interface Expiry {
  readonly id: number;
  readonly at: number;
  readonly noticedAt: number;
}

/** The lists may be in any order. */
export interface StreamHistory {
  readonly writes: readonly StreamWrite[];
  readonly reads: readonly StreamRead[];
  readonly expiries?: readonly Expiry[];
  /** Only messages before this time may have been trimmed. Default: 0, which means that nothing was trimmed. */
  readonly trimmedBefore?: number;
}
