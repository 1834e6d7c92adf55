/** A subcommand of `distributed-log`. */
export interface Command {
  /** Its line in the list of commands. */
  readonly summary: string;
  /** What `--help` shows. */
  readonly help: string;
  /** Resolves with the exit code. */
  run(args: readonly string[]): Promise<number>;
}
