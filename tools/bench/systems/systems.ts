/**
 * The common interface for everything that `npm run bench` measures: this log and its rivals.
 *
 * A System is started in the benchmark's own process. Its `ways`, `tail` and `readAll` run in the load generator's process, which
 * only gets the system's name and endpoints, so they cannot use any state from `start`.
 *
 *   tcpClient(at, speaker, told)  (wires.ts)   drives any TCP protocol that is implemented as a Speaker
 *
 * - A client reports `ready` once, and then exactly one of `done` and `refused` for each request. If it reports `closed`, all
 *   unanswered requests are lost and it reports nothing more.
 * - All systems get the same messages and the same number of connections, and clients connect to the leader unless a scenario
 *   says otherwise. `ackMeans` describes what each system's acknowledgement guarantees.
 */

/** An address that clients connect to. It is passed between processes as JSON. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** Anything else that a client needs, such as a stream name or a token. */
  readonly more?: Readonly<Record<string, string>>;
}

/** What one request carries. */
export interface Shape {
  /** The length of each message's text. */
  readonly bytes: number;
  /** The number of messages in a request, each of which is stored separately. */
  readonly batch: number;
  /** If true, each text must be `textOf(n, bytes)`. Otherwise all messages may share one text, so requests can be built once. */
  readonly numbered: boolean;
}

/** The callbacks through which a client reports to the engine. Counts are in requests, in the order they were sent. */
export interface ClientCallbacks {
  ready(): void;
  done(requests: number): void;
  /** `isLast` means that all other requests in flight on this connection are refused too. */
  refused(requests: number, why: string, isLast?: boolean): void;
  closed(why: string): void;
}

/** One connection. It accepts any number of requests before the first is answered; the engine enforces the window. */
export interface Client {
  /** Sends request n; its messages are n * batch .. n * batch + batch - 1. */
  send(n: number): void;
  /** Closes the connection. No callback is made after this. */
  close(): void;
}

/** One connection's protocol, without the connection. */
export interface ClientCodec {
  /** Sent on connect. Without it, the speaker is ready immediately. */
  readonly hello?: Buffer;
  encode(n: number): Buffer;
  /** Parses received bytes, in chunks of any size. Throws on invalid input, which closes the connection. */
  parse(chunk: Buffer): CodecResult;
}
export interface CodecResult {
  /** The handshake is complete, so `encode` may be called. */
  readonly ready?: boolean;
  /** Bytes to send now, such as the next step of a handshake or a pong. */
  readonly answer?: Buffer;
  readonly done: number;
  readonly refused: number;
  /** The reason, if `refused` > 0. */
  readonly why?: string;
  /** The server will also ignore everything that was sent after the refused request. */
  readonly isLast?: boolean;
  /** The reason why the server is closing the connection. The close takes effect after the responses counted here. */
  readonly over?: string;
}

/** The concurrency: `clients` connections, each with at most `window` requests in flight, of `batch` messages each. */
export interface Load {
  readonly clients: number;
  readonly window: number;
  readonly batch: number;
}

/** One way to write to a system. */
export interface WritePath {
  /** A short name, unique within its system. */
  readonly name: string;
  /** Whether to use it in scenarios where each client has one message in flight. */
  readonly isSingle: boolean;
  /** Whether to use it in scenarios where a request carries 16, 64 or 512 messages. */
  readonly isBatched?: boolean;
  connect(at: Endpoint, shape: Shape, told: ClientCallbacks): Client;
}

export interface System {
  /** The system's name, as used in --systems. */
  readonly name: string;
  /** One line that says what an acknowledgement guarantees. */
  readonly ackMeans: string;
  /** Nodes other than the leader refuse writes. */
  readonly isLeaderOnly?: boolean;
  readonly ways: readonly WritePath[];
  /** Why the system cannot run here and how to fix that, or null if it can run. */
  missing(): string | null;
  /** Starts three nodes in `folder`, which is empty and is removed later. Resolves when they are in sync and accept writes. */
  start(folder: string): Promise<Running>;
  /** Starts a live reader that calls `got` with n for each `textOf(n, …)` that it receives. Resolves once it is listening. */
  tail?(at: Endpoint, got: (n: number) => void): Promise<{ close(): void }>;
  /** Reads the whole log as fast as possible, oldest first. Resolves with the number of messages. */
  readAll?(at: Endpoint): Promise<number>;
}

export interface Running {
  /** Its processes leave the work to child processes, whose CPU time counts as theirs. */
  readonly hasChildren?: boolean;
  readonly version: string;
  /** Settings for the report: those that differ from the defaults or that matter for the comparison. */
  readonly settings: Readonly<Record<string, string>>;
  /** Waits for a leader, so call it again if the leader may have changed. A system without a leader returns any node. */
  endpoints(): Promise<{ readonly leader: Endpoint; readonly others: readonly Endpoint[] }>;
  /** The running processes, for measuring resident memory. */
  processes(): readonly { readonly name: string; readonly pid: number }[];
  /** The data directories, for measuring disk usage. */
  readonly folders: readonly string[];
  /** Kills the leader with kill -9. */
  crashLeader?(): Promise<void>;
  /** Freezes the leader with SIGSTOP, so that it falls silent while its connections stay open. */
  silenceLeader?(): Promise<void>;
  /** Restarts the crashed node, or resumes the frozen one. Resolves when it has caught up, and leads again if the system is designed that way. */
  mend?(): Promise<void>;
  /** Makes the next crash count as the first, for a system in which a node that keeps crashing stays a follower. */
  forgetCrashes?(): Promise<void>;
  /** Stops all nodes and restarts them on their data. Resolves with the milliseconds until a write succeeds. */
  reopen?(): Promise<number>;
  /** Kills all the system's processes by pid, whatever state they are in. */
  stop(): Promise<void>;
}

/** The width of the message number in a message's text. */
const digits = 12;

/** Returns `m000000000017:`, padded with dots to `bytes`. It needs no escaping in any protocol. */
export const textOf = (n: number, bytes: number): string => `m${String(n).padStart(digits, '0')}:`.padEnd(bytes, '.');

/** Finds the numbers of such texts in a byte stream that arrives in chunks of any size. */
export function numbersIn(got: (n: number) => void): (chunk: Buffer) => void {
  let rest = '';
  const pattern = new RegExp(`m(\\d{${digits}}):`, 'g');
  return (chunk) => {
    const text = rest + chunk.toString('latin1');
    let end = 0;
    for (const found of text.matchAll(pattern)) {
      got(Number(found[1]));
      end = found.index + found[0].length;
    }
    rest = text.slice(Math.max(end, text.length - digits - 1));
  };
}
