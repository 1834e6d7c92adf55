import type { Readable, Writable } from 'node:stream';

export type OutputStream = Writable & { readonly isTTY?: boolean; readonly columns?: number; readonly fd?: number };

/** What a command uses of its process. `start` and `node` run servers, and use the process itself. */
export interface Io {
  readonly env: NodeJS.ProcessEnv;
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  /** From this call on, Ctrl-C aborts the returned signal instead of ending the process. */
  catchInterrupt(): AbortSignal;
}

/** A subcommand of `distributed-log`. */
export interface Command {
  /** Its line in the list of commands. */
  readonly summary: string;
  /** What `--help` shows. */
  readonly help: string;
  /** Resolves with the exit code. */
  run(args: readonly string[], io: Io): Promise<number>;
}
