/** Reads a command's input files in chunks. `-` is standard input. */
import { createReadStream, statSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import type { Io } from './command.ts';
import { ExitError } from './exitError.ts';
import { type Line, LineSplitter } from './lines.ts';

/** The chunk size for files. A pipe yields whatever it has buffered, so that those lines can be sent together. */
const pieceBytes = 256 * 1024;

export interface Reading {
  readonly io: Io;
  readonly signal: AbortSignal;
}

export const nameOf = (file: string): string => (file === '-' ? 'standard input' : file);

export async function* linesOf(file: string, { io, signal }: Reading): AsyncGenerator<readonly Line[]> {
  const stream = file === '-' ? io.stdin : createReadStream(file, { highWaterMark: pieceBytes });
  addAbortSignal(signal, stream);
  const cutter = new LineSplitter(nameOf(file));
  try {
    for await (const piece of stream) yield cutter.take(piece as Buffer);
  } catch (error) {
    throw signal.aborted ? signal.reason : fileError(file, error);
  }
  yield cutter.end();
}

/** Whether the input can be read only once, like a pipe. */
export const isPipe = (file: string): boolean =>
  file === '-' || statSync(file, { throwIfNoEntry: false })?.isFile() === false;

/** Formats a system error as Unix tools do ("FILE: no such file or directory"). Other errors are returned unchanged. */
export function fileError(file: string, error: unknown): unknown {
  const [, words] = /^E[A-Z]+: ([^,]+)/.exec(error instanceof Error ? error.message : '') ?? [];
  return words === undefined ? error : new ExitError('failed', `${nameOf(file)}: ${words}`, { cause: error });
}
