/** The errors of the client. Calls end with a LogError. */
import { shareClass } from '../copies.ts';

/**
 * What happened to a write whose call failed.
 *
 * - `not_done`: it is not in the log, so it is safe to append it again.
 * - `unknown`: it may be in the log, or may still be committed. Repeating it is safe only with the same `key`.
 * - `done`: it is committed, but the response with its ids was lost.
 *
 * An outcome covers all attempts of one call, but no other call. So after `unknown`, keep the `key` even if a repeat is `not_done`.
 */
export type Outcome = 'done' | 'not_done' | 'unknown';

export interface LogErrorDetails {
  // Projects with a target before ES2022 lack the type ErrorOptions.
  readonly cause?: unknown;
  readonly outcome?: Outcome | undefined;
  readonly hint?: string | undefined;
  readonly firstId?: number | undefined;
  readonly lastId?: number | undefined;
  readonly stream?: string | undefined;
  readonly tail?: string | undefined;
  readonly proxyStatus?: number | undefined;
  readonly count?: number | undefined;
}

/** The error with which the client's calls reject. */
export class LogError extends Error {
  /**
   * An error code of the API, or UNREACHABLE, REDIRECTED, TIMEOUT, ABORTED, BUFFER_FULL, CLOSED, STREAM_REPLACED or JSON_UNREADABLE.
   * Replicas add EVENT_REFUSED and REDUCE_FAILED, and workflows add WORKFLOW_FAILED, WORKFLOW_CANCELLED and MACHINE_MISMATCH.
   * Queues add JOB_DEAD, JOB_CANCELLED, JOB_NOT_FOUND and JOB_INVALID.
   */
  readonly code: string;
  /** For a write, whether it reached the log: `not_done`, `unknown` or `done`. */
  declare readonly outcome?: Outcome;
  /** Advice on how to fix the problem, meant for people. */
  declare readonly hint?: string;
  /** For MESSAGE_GONE, the id of the next message that still exists. To continue, read with `after: firstId - 1`. */
  declare readonly firstId?: number;
  /** For MESSAGE_GONE in a response, the id of the previous message that still exists, or 0 if there is none. */
  declare readonly lastId?: number;
  /** The named stream that a node's refusal is about. For `appendAll`, it is the first one that failed. */
  declare readonly stream?: string;
  /** For OFFSET_CONFLICT, the offset at which the stream ended when the append was refused. */
  declare readonly tail?: string;
  /** For UNREACHABLE, the HTTP status with which something other than a node responded. */
  declare readonly proxyStatus?: number;
  /** For a queue's `retry` and `cancel`, how many jobs are known to have been changed before the failure. */
  declare readonly count?: number;

  constructor(code: string, message: string, details: LogErrorDetails = {}) {
    super(message, details); // This takes the cause.
    this.name = code === 'ABORTED' ? 'AbortError' : 'LogError';
    this.code = code;
    for (const field of ['outcome', 'hint', 'firstId', 'lastId', 'stream', 'tail', 'proxyStatus', 'count'] as const)
      if (details[field] !== undefined) (this as Record<string, unknown>)[field] = details[field];
  }
}
shareClass(LogError, 'LogError');

/** A copy of the error of a request, for a call that has another outcome. */
export const withOutcome = (error: LogError, outcome: Outcome | undefined): LogError =>
  new LogError(error.code, error.message, { ...error, cause: error.cause, outcome });

/** The hint of one write's error, for a call whose other writes or attempts may have changed something. */
export const hintForSeveral = (hint = ''): string => hint.replace('Nothing was changed. ', '');

/** A response that claims success but is not what a node would send. It counts as a failure of that address. */
export class InvalidAnswer extends Error {
  constructor(expected = 'a confirmation of this write') {
    super(`the answer is not ${expected}`);
  }
}
shareClass(InvalidAnswer, 'InvalidAnswer');
