/** What a program sees of the client. The page docs/client.md has examples. */

export interface Options {
  /** API token; a function is asked again after a 401. */
  readonly auth?: string | (() => string | Promise<string>);
  /** Where another client stood: see at least that. */
  readonly bookmark?: string;
  /** Of a call, with all its tries (30,000). */
  readonly timeoutMs?: number;
  /** Of messages that wait here (16 MiB). */
  readonly bufferBytes?: number;
  /** For agents, proxies and tests. */
  readonly fetch?: typeof fetch;
  /** Each retry and change of node, for your log. */
  readonly notice?: (text: string, error?: unknown) => void;
}

export interface Codec<T> {
  encode(value: T): string;
  decode(text: string): T;
}

export interface Session<T> {
  /** Resolves when a majority has it on disk. */
  append(value: T, options?: AppendOptions): Promise<Position>;
  /** Side by side in the log, all or none. */
  appendBatch(values: readonly T[], options?: AppendOptions): Promise<Position[]>;
  /** As fast as it is taken. Run it again after a crash: nothing is there twice. */
  appendFrom(source: Iterable<T> | AsyncIterable<T>, options: StreamOptions): Promise<Tally>;
  /** What is there now. The loop ends normally only after the last message. */
  read(options?: ReadOptions): AsyncIterable<Message<T>>;
  /** What is there, then what comes. */
  follow(options?: ReadOptions): AsyncIterable<Message<T>>;
  get(id: number, options?: CallOptions): Promise<Message<T> | undefined>;
  relation(a: number, b: number, options?: CallOptions): Promise<Relation>;
  /** All that this session saw and wrote, for another client. */
  readonly bookmark: string;
}

export interface Log<T> extends Session<T> {
  /** The same connections, a memory of its own: one for each user of a server. */
  session(bookmark?: string): Session<T>;
  /** Waits for appends, and rejects those that take too long. `follow()` ends; an unfinished `read()` fails with CLOSED. */
  close(options?: CallOptions): Promise<void>;
}

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** For all tries. A reader has so long for each step, a stream for each answer. */
  readonly timeoutMs?: number;
}
export interface AppendOptions extends CallOptions {
  /** Your own Idempotency-Key: another process may repeat this write, too. */
  readonly key?: string;
}
export interface StreamOptions extends CallOptions {
  /** Names this stream, for ever: who runs it again goes on with it. */
  readonly session: string;
  /** The number of the first value, from 1: what `progress` told last. */
  readonly from?: number;
  readonly progress?: (done: Tally) => void;
}
export interface ReadOptions extends CallOptions {
  /** Begin behind this id. */
  readonly after?: number;
  /** Begin with the last so many. */
  readonly last?: number;
  readonly limit?: number;
  /** All that anybody was told to be written before this call. */
  readonly linearizable?: boolean;
}

export interface Position {
  readonly id: number;
  readonly lamport: number;
}
export interface Tally {
  readonly count: number;
  /** `from`, to go on. */
  readonly next: number;
}
export type Relation = 'before' | 'after' | 'concurrent' | 'same';

export interface Message<T> extends Position {
  /** Decoded when it is first read: a bad message throws in your loop, and the loop can go on. */
  readonly value: T;
  readonly text: string;
  readonly nodeId: number;
  /** The newest id that this node had when it took the message. */
  readonly seen: number;
  /** By the clock of this node. */
  readonly time: Date;
}
