/** `distributed-log archive ACTION …`: dispatches to the commands that work on the archive. */
import { reportFaults } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { Command } from '../shared/command.ts';
import { archiveRestore } from './archiveRestore.ts';
import { archiveOff, archiveRetention } from './archiveSettings.ts';
import { archiveVerify } from './archiveVerify.ts';

const actions = new Map<string, Command>([
  ['verify', archiveVerify],
  ['restore', archiveRestore],
  ['retention', archiveRetention],
  ['off', archiveOff],
]);

export const archive: Command = {
  summary: 'check or restore the archive in an object store, or set what it keeps',
  help: [...actions.values()].map(({ help }) => help).join('\n\n'),
  run: async ([word = '', ...args], io) =>
    actions.get(word)?.run(args, io) ??
    reportFaults(
      `${called} archive`,
      [`ACTION: ${word || '(nothing given)'}; accepted: ${[...actions.keys()].join(', ')}`],
      io.stderr,
    ),
};
