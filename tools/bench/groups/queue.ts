/** What `group-throughput` needs from a system: a backlog, and groups of workers that consume it. */

/** Message n belongs to stream n % streams, and its text is `textOf(n, textBytes)`. */
export interface Backlog {
  readonly name: string;
  readonly streams: number;
  readonly perStream: number;
  /** How many messages of a stream were written together. */
  readonly perAppend: number;
}

export interface Worker {
  /** Waits for up to `max` messages, calls `got` with the number of each, and acknowledges them. Resolves with their count. */
  take(max: number, got: (n: number) => void): Promise<number>;
  close(): void;
}

export interface Group {
  connect(): Promise<Worker>;
  /** Resolves when the servers have processed all acknowledgements that were sent, so that they are idle. */
  settle(): Promise<void>;
  /** Throws unless the servers report that the whole backlog is acknowledged. Otherwise deletes the group. */
  finish(): Promise<void>;
}

export interface Queue {
  readonly name: string;
  /** Whether each stream's messages must arrive in order. */
  readonly isOrdered: boolean;
  fill(backlog: Backlog): Promise<void>;
  /** Creates a group that starts at the backlog's first message. */
  createGroup(name: string, backlog: Backlog): Promise<Group>;
}

/** The inverse of `textOf`, for a text that starts at `from`. */
export const numberAt = (bytes: Buffer, from: number): number => Number(bytes.toString('latin1', from + 1, from + 13));
