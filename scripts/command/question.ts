/** Asks before something is done that is not easily undone. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Ending } from './ending.ts';

/** Resolves with the line that the person types, or with '' if the input ends first (Ctrl-D). */
export async function ask(question: string, signal?: AbortSignal): Promise<string> {
  // Not as a terminal: Ctrl-C stays a signal then.
  const lines = createInterface({ input: process.stdin, terminal: false });
  process.stderr.write(question);
  try {
    const [line = ''] = await Promise.race([once(lines, 'line', { signal }), once(lines, 'close')]);
    return line;
  } finally {
    lines.close();
  }
}

/** Returns when the person wants it. Where nobody can be asked, `--yes` must have said so. */
export async function confirm(isSure: boolean, signal: AbortSignal): Promise<void> {
  if (isSure) return;
  if (!process.stdin.isTTY) throw new Ending('misused', 'Nothing was changed. Where nobody can be asked, add --yes.');
  if (!/^\s*y(?:es)?\s*$/i.test(await ask('Do that? (y/n) ', signal)))
    throw new Ending('failed', 'Nothing was changed.');
}
