/** The errors of the client. Calls end with a LogError. */

/** What became of a write. */
export type Outcome = 'done' | 'not_done' | 'unknown';

export interface LogErrorDetails extends ErrorOptions {
  readonly outcome?: Outcome | undefined;
  readonly hint?: string | undefined;
  readonly firstId?: number | undefined;
}

export class LogError extends Error {
  /** An error code of the API, or UNREACHABLE, REDIRECTED, TIMEOUT, ABORTED, BUFFER_FULL or CLOSED. */
  readonly code: string;
  /** Of a write. */
  declare readonly outcome?: Outcome;
  declare readonly hint?: string;
  /** With MESSAGE_GONE: the first message that there is. */
  declare readonly firstId?: number;

  constructor(code: string, message: string, details: LogErrorDetails = {}) {
    super(message, 'cause' in details ? { cause: details.cause } : undefined);
    this.name = code === 'ABORTED' ? 'AbortError' : 'LogError';
    this.code = code;
    if (details.outcome !== undefined) this.outcome = details.outcome;
    if (details.hint !== undefined) this.hint = details.hint;
    if (details.firstId !== undefined) this.firstId = details.firstId;
  }
}

/** An answer that claims success but is not what a node would send. It counts as a failure of that address. */
export class InvalidAnswer extends Error {
  constructor(expected: string) {
    super(`the answer is not ${expected}`);
  }
}
