/** Prompts for confirmation before an action that is hard to undo. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { ExitError } from './exitError.ts';

/** Resolves with the line that the person types, or with '' if the input ends first (Ctrl-D). */
export async function ask(question: string, signal?: AbortSignal): Promise<string> {
  // Without terminal mode, Ctrl-C still raises SIGINT.
  const lines = createInterface({ input: process.stdin, terminal: false });
  process.stderr.write(question);
  try {
    const [line = ''] = await Promise.race([once(lines, 'line', { signal }), once(lines, 'close')]);
    return line;
  } finally {
    lines.close();
  }
}

/** Returns if the user agrees, and throws otherwise. Without a terminal, `--yes` is required. */
export async function confirm(isSure: boolean, signal: AbortSignal): Promise<void> {
  if (isSure) return;
  if (!process.stdin.isTTY)
    throw new ExitError('usage', 'Nothing was changed. To confirm without a terminal, add --yes.');
  if (!/^\s*y(?:es)?\s*$/i.test(await ask('Continue? (y/n) ', signal)))
    throw new ExitError('failed', 'Nothing was changed.');
}
