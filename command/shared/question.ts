/** Prompts for confirmation before an action that is hard to undo. */

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { writeVisibly } from '../../server/logging/visible.ts';
import type { Io } from './command.ts';
import { ExitError } from './exitError.ts';

/** Resolves with the line that the person types, or with '' if the input ends first (Ctrl-D). */
export async function ask(question: string, io: Io, signal?: AbortSignal): Promise<string> {
  // Without terminal mode, Ctrl-C still raises SIGINT.
  using lines = createInterface({ input: io.stdin, terminal: false });
  writeVisibly(io.stderr, question);
  const [line = ''] = await Promise.race([once(lines, 'line', { signal }), once(lines, 'close')]);
  return line;
}

/** Returns if the user agrees, and throws otherwise. */
export async function askToContinue(io: Io, signal: AbortSignal): Promise<void> {
  if (!io.stdin.isTTY) throw new ExitError('usage', 'Nothing was changed. To confirm without a terminal, add --yes.');
  if (!/^\s*y(?:es)?\s*$/i.test(await ask('Continue? (y/n) ', io, signal)))
    throw new ExitError('failed', 'Nothing was changed.');
}
