/** `distributed-log start`: runs the same cluster as `npm start`, with its own data directory. */
import { join } from 'node:path';
import { runCluster } from '../localCluster/main.ts';
import {
  clusterArguments,
  defaultOptions,
  helpOf,
  type Launcher,
  npmStart,
  planOf,
  readCluster,
} from '../localCluster/plan.ts';
import { printJson, printText } from '../localCluster/say.ts';
import { optionsOrExit, parse } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { Command } from '../shared/command.ts';

const launcherFor = (words: readonly string[]): Launcher => ({
  ...npmStart,
  command: `${called} start`,
  byNpm: false,
  defaults: { ...defaultOptions, dataDir: 'distributed-log-data' },
  words,
  say: words.includes('--json') ? printJson : printText,
  ignoredByGit: true,
});

const help = `${helpOf(launcherFor([]))}

With --json, each line of output is a JSON event.
Timers, LOG_LEVEL and LOG_DIR come from the environment: ${called} node --help lists them.`;

export const start: Command = {
  summary: 'run three nodes on this machine until Ctrl-C',
  help,
  run: async (args) => {
    const launcher = launcherFor(args.filter((word) => word === '--json'));
    const accepted = { ...clusterArguments, flags: ['json', ...clusterArguments.flags] };
    const parsed = parse(args, accepted, (given) => readCluster(given, launcher.defaults));
    const options = optionsOrExit(launcher.command, parsed, help);
    await runCluster(planOf(options, process.env.LOG_DIR || join(options.dataDir, 'logs'), launcher), options);
    return 0; // The process exits when the last node does.
  },
};
