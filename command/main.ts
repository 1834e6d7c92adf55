/** `distributed-log COMMAND …`: dispatches to a subcommand. Subcommands are loaded lazily to keep startup fast. */
import { writeVisibly } from '../server/logging/visible.ts';
import { release } from '../server/release.ts';
import { called } from './shared/called.ts';
import type { Command, Io } from './shared/command.ts';
import { exitCodes } from './shared/exitError.ts';
import { stopWithParentShell } from './shellBetween.ts';

const commands: Readonly<Record<string, () => Promise<Command>>> = {
  start: async () => (await import('./local/start.ts')).start,
  node: async () => (await import('./local/node.ts')).node,
  rescue: async () => (await import('./local/rescue.ts')).rescue,
  token: async () => (await import('./local/token.ts')).token,
  append: async () => (await import('./append/append.ts')).append,
  read: async () => (await import('./read/read.ts')).read,
  streams: async () => (await import('./streams/streams.ts')).streams,
  timers: async () => (await import('./streams/timers.ts')).timers,
  groups: async () => (await import('./groups/groups.ts')).groups,
  group: async () => (await import('./groups/group.ts')).group,
  jobs: async () => (await import('./jobs/jobs.ts')).jobs,
  workflows: async () => (await import('./workflows/workflows.ts')).workflows,
  status: async () => (await import('./cluster/status.ts')).status,
  incidents: async () => (await import('./cluster/incidents.ts')).incidents,
  voters: async () => (await import('./cluster/voters.ts')).voters,
  trim: async () => (await import('./cluster/trim.ts')).trim,
  retention: async () => (await import('./cluster/retention.ts')).retention,
  upgrade: async () => (await import('./cluster/upgrade.ts')).upgrade,
  backup: async () => (await import('./backup/backup.ts')).backup,
  restore: async () => (await import('./backup/restore.ts')).restore,
  archive: async () => (await import('./archive/archive.ts')).archive,
  bench: async () => (await import('./cluster/bench.ts')).bench,
};

export type Asked =
  | { readonly what: 'list' }
  | { readonly what: 'version' }
  | { readonly what: 'help' | 'run'; readonly word: string; readonly args: readonly string[] }
  | { readonly what: 'unknown'; readonly word: string };

/** The default command is `start`. Anything after `--` is not treated as an option. */
export function askedBy(given: readonly string[], words: readonly string[]): Asked {
  const [first = 'start'] = given;
  const end = given.indexOf('--');
  const options = new Set(end < 0 ? given : given.slice(0, end));
  const wantsHelp = options.has('--help') || options.has('-h');
  if (options.has('--version')) return { what: 'version' };
  if (first === '--help' || first === '-h') return { what: 'list' };
  const named = !first.startsWith('-');
  const word = named ? first : 'start';
  if (!words.includes(word)) return { what: 'unknown', word };
  return { what: wantsHelp ? 'help' : 'run', word, args: named ? given.slice(1) : given };
}

async function list(): Promise<string> {
  const words = Object.keys(commands);
  const width = Math.max(...words.map(({ length }) => length)) + 2;
  const lines = await Promise.all(
    Object.entries(commands).map(async ([word, load]) => `  ${word.padEnd(width)}${(await load()).summary}`),
  );
  return [
    `${called} COMMAND [OPTION …]`,
    '',
    ...lines,
    '',
    `See ${called} COMMAND --help for details. --version prints the version. The default command is start.`,
  ].join('\n');
}

/** Runs a command line, and resolves with the exit code. */
export async function runCommand(given: readonly string[], io: Io): Promise<number> {
  const answer = (text: string): number => {
    io.stdout.write(`${text}\n`);
    return exitCodes.done;
  };
  const asked = askedBy(given, Object.keys(commands));
  if (asked.what === 'version') return answer(release);
  if (asked.what === 'list') return answer(await list());
  const load = asked.what === 'unknown' ? undefined : commands[asked.word];
  if (asked.what === 'unknown' || load === undefined) {
    writeVisibly(io.stderr, `${asked.word}: unknown command\n\n${await list()}\n`);
    return exitCodes.usage;
  }
  const command = await load();
  return asked.what === 'help' ? answer(command.help) : command.run(asked.args, io);
}

/** npm forwards the SIGINT that the terminal has already sent us. Signals this close together count as one key press. */
const duplicateSigintMs = 500;

/** Runs a command line with this process's environment, standard streams and signals. */
export function main(given: readonly string[]): Promise<number> {
  const ctrlC = new AbortController();
  let interruptedAt = Number.POSITIVE_INFINITY;
  const interrupt = (): void => {
    if (performance.now() - interruptedAt > duplicateSigintMs) process.exit(exitCodes.interrupted); // A second Ctrl-C.
    interruptedAt = Math.min(interruptedAt, performance.now());
    ctrlC.abort();
  };
  const { env, stdout, stderr } = process;
  stopWithParentShell();
  return runCommand(given, {
    env,
    stdout,
    stderr,
    // Node opens standard input on first use, which most commands never need.
    get stdin() {
      return process.stdin;
    },
    catchInterrupt: () => {
      process.on('SIGINT', interrupt);
      return ctrlC.signal;
    },
  }).finally(() => process.off('SIGINT', interrupt));
}
