/** What the image's steps need besides the runner in scripts/cloud/run.ts: a temporary directory, and the dry-run script. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { which } from 'zx';
import { Runner } from '../cloud/run.ts';
import { type Command, lineOf, type Step } from '../cloud/step.ts';
import { realWorld } from '../cloud/world.ts';

/** A plan's placeholder for a temporary directory, which is removed when the process exits. */
export const scratch = '$SCRATCH';

/** Finds a command on the PATH, or returns undefined. */
export const pathOf = (command: string): string | undefined => which.sync(command, { nothrow: true }) ?? undefined;

/** Quotes a word so that the shell expands `scratch` and nothing else. */
function quoted(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (word.includes(scratch) && /^[\w@%+=:,./${} -]+$/.test(word)) return `"${word}"`;
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

export const shellText = (command: Command): string => lineOf(command, quoted);

/** The plan as a shell script that does the same as `runSteps`. */
export function script(steps: readonly Step[]): string {
  const text = steps.flatMap(({ title, make, look }) => {
    const lines = make.map(shellText);
    if (look === undefined) return [`# ${title}`, ...lines];
    return [`# ${title}`, `${shellText(look)} > /dev/null || {`, ...lines.map((line) => `  ${line}`), '}'];
  });
  const needsScratch = text.some((line) => line.includes(scratch));
  const folder = ['SCRATCH=$(mktemp --directory)', `trap 'rm -rf "$SCRATCH"' EXIT`];
  return ['set -eu -o pipefail', ...(needsScratch ? folder : []), ...text].join('\n');
}

/** Runs the steps and returns the last command's output. Progress goes to stderr, which leaves stdout for the result. */
export function runSteps(steps: readonly Step[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'distributed-log-'));
  // The directory may hold a token, so it must also be removed after a signal.
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));
  const expand = (word: string): string => word.replaceAll(scratch, folder);
  return new Runner({
    ...realWorld,
    run: (argv, ...rest) => realWorld.run(argv.map(expand), ...rest),
    say: (line) => process.stderr.write(`${line}\n`),
  }).perform(steps);
}
