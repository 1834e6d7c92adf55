/** `distributed-log COMMAND …`: dispatches to a subcommand. Subcommands are loaded lazily to keep startup fast. */
import { release } from '../release.ts';
import { called } from './called.ts';
import type { Command } from './command.ts';
import { stopWithParentShell } from './shellBetween.ts';

export const commands: Readonly<Record<string, () => Promise<Command>>> = {
  start: async () => (await import('./start.ts')).start,
  node: async () => (await import('./node.ts')).node,
  rescue: async () => (await import('./rescue.ts')).rescue,
  token: async () => (await import('./token.ts')).token,
  append: async () => (await import('./append.ts')).append,
  read: async () => (await import('./read.ts')).read,
  streams: async () => (await import('./streams.ts')).streams,
  groups: async () => (await import('./groups.ts')).groups,
  group: async () => (await import('./group.ts')).group,
  status: async () => (await import('./status.ts')).status,
  incidents: async () => (await import('./incidents.ts')).incidents,
  voters: async () => (await import('./voters.ts')).voters,
  trim: async () => (await import('./trim.ts')).trim,
  keep: async () => (await import('./keep.ts')).keep,
  upgrade: async () => (await import('./upgrade.ts')).upgrade,
  backup: async () => (await import('./backup.ts')).backup,
  restore: async () => (await import('./restore.ts')).restore,
  archive: async () => (await import('./archive.ts')).archive,
  bench: async () => (await import('./bench.ts')).bench,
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

/** Resolves with the exit code. */
export async function main(given: readonly string[]): Promise<number> {
  const answer = (text: string): number => {
    process.stdout.write(`${text}\n`);
    return 0;
  };
  const asked = askedBy(given, Object.keys(commands));
  if (asked.what === 'version') return answer(release);
  if (asked.what === 'list') return answer(await list());
  const load = asked.what === 'unknown' ? undefined : commands[asked.word];
  if (asked.what === 'unknown' || load === undefined) {
    process.stderr.write(`${asked.word}: unknown command\n\n${await list()}\n`);
    return 2;
  }
  stopWithParentShell();
  const command = await load();
  return asked.what === 'help' ? answer(command.help) : command.run(asked.args);
}
