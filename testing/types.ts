/** The public types of the test kit. See docs/guides/testing.md. */
import type { Log, Options } from '../client/node.ts';

/** Options for `testLog()`. They include those of `connect()`. */
export interface TestLogOptions extends Options, AdvanceOptions {
  /**
   * What happens to a handler's error, besides being added to `handlerErrors`. Default: `'print'`.
   *
   * - `print` writes each distinct error to stderr once.
   * - `reject` also makes the current or next `advance` reject with the error. If no `advance` follows, `close` rejects with it.
   * - `ignore` does neither. It is for tests whose handlers fail on purpose.
   */
  readonly onHandlerError?: 'print' | 'reject' | 'ignore' | undefined;
}

/** Options for `advance()`. Those that you pass to `testLog()` apply to all its calls. */
export interface AdvanceOptions {
  /**
   * How long `advance` waits, in real time, while no handler returns and nothing is appended. Then it goes on without the handlers
   * that are still running, and names them on stderr. `Infinity` waits without a limit.
   *
   * Default: 3,500 ms, and 500 ms for a handler that an earlier call has left behind. That fits in a test timeout of five seconds.
   */
  readonly handlerWaitMs?: number | undefined;
}

/** A failure of a handler, or of a workflow's task, action, guard or assignment. */
export interface HandlerError {
  /** The consumer group. The workflow `NAME` runs its machine in the group `NAME`, and its tasks and actions in `NAME.tasks`. */
  readonly group: string;
  /** The stream of the message that was being handled. */
  readonly stream: string;
  /** What was thrown. For a handler that ran out of time, it is a `LogError` with the code TIMEOUT. */
  readonly error: unknown;
}

/**
 * A client with a node of its own. Both work under a test runner's fake timers, and neither is moved by them.
 * `close()` waits only 100 ms by default, and then stops the node, whose data is gone.
 */
export interface TestLog<T = string> extends Log<T> {
  /** The node's base URL, for other clients. */
  readonly url: string;
  /** The first 1,000 errors of the handlers and workflows of this client and its sessions, oldest first. `RetryLater` is no error. */
  readonly handlerErrors: readonly HandlerError[];
  /**
   * Moves the node's clock forward by `ms`. It stops at each timer and at the end of each back-off, and waits there until the consumers
   * of this client and its sessions have nothing left to do. `advance(0)` only waits for them. The clock also runs in real time.
   *
   * If the handlers make no progress for `handlerWaitMs`, it goes on without them, and says so on stderr. They keep their leases.
   *
   * It also waits for the workers of other clients in this process, but only for two seconds in all, and their leases can run out.
   */
  advance(ms: number, options?: AdvanceOptions): Promise<void>;
}
