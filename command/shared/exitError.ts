/** The exit codes, as listed in docs/command.md. */
export const exitCodes = {
  done: 0,
  failed: 1,
  usage: 2,
  /** No node answers, or there is no leader. */
  noLeader: 3,
  /** The command may have partly succeeded. */
  partly: 4,
  interrupted: 130,
  /** The output pipe was closed (128 + SIGPIPE). */
  brokenPipe: 141,
} as const;

/** Thrown to end a command with an exit code. The message, if any, is printed to standard error. */
export class ExitError extends Error {
  readonly code: number;

  constructor(kind: keyof typeof exitCodes, message = '', options?: ErrorOptions) {
    super(message, options);
    this.name = 'ExitError';
    this.code = exitCodes[kind];
  }
}
