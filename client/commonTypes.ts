/** The public types that both streams and consumer groups use. types.ts exports them. */

/** Options that every call accepts. */
export interface CallOptions {
  /** Aborts the call, which then rejects with the code ABORTED. A write that was already sent may still be committed. */
  readonly signal?: AbortSignal;
  /**
   * Timeout in milliseconds, including retries. It applies to each wait for more messages in `read()`, to each (re)connection in
   * `follow()`, and to each acknowledgement in `appendFrom()`. Default: the client's setting (30,000 ms); none for `follow()`.
   */
  readonly timeoutMs?: number;
}

/** One stream's part of `appendAll()`. */
export interface Append {
  readonly stream: string;
  /** Either JSON values or `Uint8Array`s that are not empty. There must be at least one, unless there are `timers`. */
  readonly values?: readonly unknown[];
  /** The timers to set, by name. `null` cancels one. A value has at most 4 KiB as JSON, and a write at most 1,000 timers. */
  readonly timers?: Readonly<Record<string, (Due & { readonly value: unknown }) | null>> | undefined;
  /** Append only if this offset is the stream's tail, or for `'-1'`, if it has no message. Otherwise fail with OFFSET_CONFLICT. */
  readonly expected?: string | undefined;
  /**
   * Makes the stream keep its messages when the log is trimmed. Fails with STREAM_CONFLICT if some are gone already. Before log
   * format 6, an existing stream cannot become kept, which is reported to `notice`. Default: leave the stream as it is.
   */
  readonly keep?: boolean | undefined;
  /** If this append creates the stream, it is deleted after this many seconds without a read or a write. Default: never. */
  readonly ttlSeconds?: number | undefined;
}

/** When a timer fires: at a time on the leader's clock, or up to ten years after the write. A time in the past means at once. */
export type Due =
  | { readonly at: Date | string; readonly afterMs?: never }
  | { readonly afterMs: number; readonly at?: never };

/** A message of a named stream. */
export interface Envelope<V> {
  readonly stream: string;
  /** The message's position. Offsets increase along the log, and can be compared as strings. */
  readonly offset: string;
  /** When the leader appended it. Messages from before log format 6 have no time. */
  readonly time?: Date;
  readonly value: V;
}
