/** `distributed-log node`: runs one node, configured by environment variables, like `npm run node`. */
import { pathToFileURL } from 'node:url';
import { variables } from '../../server/config/variables.ts';
import { programFile } from '../../server/packageFile.ts';
import { called } from '../shared/called.ts';
import type { Command } from '../shared/command.ts';

const withoutLinks = (markdown: string): string => markdown.replace(/\[(.+?)\]\(.+?\)/g, '$1');

export const node: Command = {
  summary: 'run one node on a server, configured by environment variables',
  help: `Runs one node until SIGTERM. It takes no options, and is configured by these environment variables:

${variables.map(({ name, accepted, byDefault, meaning }) => `  ${name}\n      ${withoutLinks(meaning)}\n      ${accepted} (${byDefault})`).join('\n')}

Each node of a cluster normally runs on its own machine. To try a whole cluster on this one: ${called} start`,
  run: async (args, io) => {
    if (args.length > 0) {
      io.stderr.write(
        `${args.join(' ')}: unexpected; a node is configured by environment variables. See ${called} node --help\n`,
      );
      return 2;
    }
    await import(pathToFileURL(programFile('scripts/serve.ts')).href);
    return 0; // The node exits the process itself.
  },
};
