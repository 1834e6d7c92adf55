/**
 * The steps of a command-line tool: which commands run in which order, and what the user should do if one fails. A plan is data
 * that pure functions build elsewhere. This file prints it (`script`) or executes it (`runSteps`).
 *
 * - The printed plan is exactly the plan that runs. It is one shell script, quoted so that it can be pasted.
 * - A failed step ends the run, and reports its command and what to do next.
 * - Progress goes to stderr, which leaves stdout for the result.
 */
import { accessSync, constants, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { $ } from 'zx';

type Argv = readonly string[];

export interface Command {
  readonly argv: Argv;
  /** A command whose output is piped into this one. This keeps secrets out of the arguments. */
  readonly from?: Argv;
  readonly env?: Readonly<Record<string, string>>;
  /** Streams the command's output. By default, output is shown only if the step fails. */
  readonly shown?: true;
}

export interface Step {
  readonly title: string;
  readonly commands: readonly Command[];
  /** The step is skipped if `command` succeeds, and runs if its error matches `missing`. Any other error is a failure. */
  readonly unless?: { readonly command: Command; readonly missing: RegExp };
  /** What the user should do if the step fails. */
  readonly next: string;
}

/** A plan's placeholder for a temporary directory, which is removed after the run. */
export const scratch = '$SCRATCH';

/** An error that the user can fix. Its message says how. */
export class ToolFault extends Error {
  override readonly name = 'ToolFault';
}

/** Finds a command on the PATH, or returns undefined. */
export function pathOf(command: string, env: NodeJS.ProcessEnv = process.env): string | undefined {
  return (env.PATH ?? '')
    .split(delimiter)
    .map((folder) => join(folder, command))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return statSync(path).isFile();
      } catch {
        return false;
      }
    });
}

// -------------------------------------------------------------------------------------------------------- printing

function quoted(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (word.includes(scratch) && /^[\w@%+=:,./${} -]+$/.test(word)) return `"${word}"`;
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
const words = (argv: Argv): string => argv.map(quoted).join(' ');

/** The command as it would be typed in a shell. */
export function shellText({ argv, from, env = {} }: Command): string {
  const settings = Object.entries(env).map(([name, value]) => `${name}=${quoted(value)} `);
  return `${from === undefined ? '' : `${words(from)} | `}${settings.join('')}${words(argv)}`;
}

/** The plan as a shell script that does the same as `runSteps`. */
export function script(steps: readonly Step[]): string {
  const text = steps.flatMap(({ title, commands, unless }) => {
    const lines = commands.map(shellText);
    if (unless === undefined) return [`# ${title}`, ...lines];
    return [`# ${title}`, `${shellText(unless.command)} > /dev/null || {`, ...lines.map((line) => `  ${line}`), '}'];
  });
  const needsScratch = text.some((line) => line.includes(scratch));
  const folder = ['SCRATCH=$(mktemp --directory)', `trap 'rm -rf "$SCRATCH"' EXIT`];
  return ['set -eu -o pipefail', ...(needsScratch ? folder : []), ...text].join('\n');
}

// --------------------------------------------------------------------------------------------------------- running

interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The working directory, and the directory that replaces `scratch`. */
interface Place {
  readonly cwd: string;
  readonly folder: string;
}

async function run(command: Command, { cwd, folder }: Place): Promise<Ran> {
  const here = (argv: Argv): string[] => argv.map((word) => word.replaceAll(scratch, folder));
  const env = { ...process.env, ...command.env };
  const quiet = { cwd, env, nothrow: true, quiet: true } as const;
  const from = command.from && (await $({ ...quiet, stdio: ['ignore', 'pipe', 'pipe'] })`${here(command.from)}`);
  if (from && from.exitCode !== 0) return { code: from.exitCode ?? 1, stdout: '', stderr: from.stderr };
  const told = await $({
    ...quiet,
    ...(from && { input: from.stdout }),
    // The engine's progress goes straight to our stderr, so it can tell if that is a terminal, and stdout stays clean.
    stdio: [from ? 'pipe' : 'ignore', command.shown ? 2 : 'pipe', command.shown ? 2 : 'pipe'],
  })`${here(command.argv)}`;
  return { code: told.exitCode ?? 1, stdout: told.stdout, stderr: told.stderr };
}

/** The error for a failed command, with its output and what to do next. */
function failure(command: Command, { code, stdout, stderr }: Ran, next: string): ToolFault {
  const said = `${stdout}${stderr}`.trim();
  const words = said === '' ? '' : `\n${said}\n`;
  return new ToolFault(`failed (exit code ${code})${words}\nThe command was: ${shellText(command)}\n${next}`);
}

/** Runs the steps in order and returns the last command's output. Rejects with a `ToolFault`. */
export async function runSteps(steps: readonly Step[], cwd: string, say: (text: string) => void): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'distributed-log-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  process.once('exit', remove); // Also after a signal, because the directory may hold a token.
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const end = (): never => process.exit(1);
  for (const signal of signals) process.on(signal, end);
  let said = '';
  try {
    for (const step of steps) said = await runStep(step, { cwd, folder }, say);
    return said;
  } finally {
    remove();
    process.off('exit', remove);
    for (const signal of signals) process.off(signal, end);
  }
}

async function runStep({ title, commands, unless, next }: Step, place: Place, say: (text: string) => void) {
  const startedAt = performance.now();
  const done = (how: string): void => say(`${how}${((performance.now() - startedAt) / 1000).toFixed(1)} s\n`);
  const isShown = commands.some(({ shown }) => shown);
  say(isShown ? `${title} …\n` : `${title} … `);
  if (unless !== undefined) {
    const looked = await run(unless.command, place);
    if (looked.code === 0) {
      done('already exists, ');
      return looked.stdout;
    }
    if (!unless.missing.test(looked.stderr)) throw failure(unless.command, looked, next);
  }
  let said = '';
  for (const command of commands) {
    const ran = await run(command, place);
    if (ran.code !== 0) throw failure(command, ran, next);
    said = ran.stdout;
  }
  done(isShown ? `${title}: ` : '');
  return said;
}
