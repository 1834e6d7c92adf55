/**
 * `npm run cloud -- COMMAND`: manages the nodes on Google Cloud, using gcloud.
 *
 * Exits with 2 for invalid options, and with 1 for any other failure.
 */

import { reportFaults } from '../../command/shared/arguments.ts';
import { deploy } from './deploy.ts';
import { destroy } from './destroy.ts';
import { publicAddress, someMachines } from './discover.ts';
import { logs } from './logs.ts';
import { type Options, parseOptions } from './options.ts';
import { type CommandName, helpText } from './optionTable.ts';
import { statusLines } from './outputs.ts';
import { preflight } from './preflight.ts';
import { ssh, tunnel } from './reach.ts';
import { queryAllNodes, update } from './update.ts';
import { realWorld, Stop, type World } from './world.ts';

async function status(world: World, { project }: Options): Promise<number> {
  const machines = await someMachines(world, project);
  const [seen, address] = await Promise.all([queryAllNodes(world, project, machines), publicAddress(world, project)]);
  for (const line of statusLines(seen, address)) world.say(line);
  return seen.every(({ words }) => typeof words !== 'string' && words.health === 'healthy') ? 0 : 1;
}

/** Adds the preflight checks to a command that does not run them itself. */
const checked =
  (act: (world: World, options: Options) => Promise<number>) =>
  async (world: World, options: Options): Promise<number> => {
    await preflight(world, options);
    return act(world, options);
  };

const acts: Readonly<Record<CommandName, (world: World, options: Options) => Promise<number>>> = {
  deploy,
  destroy,
  update,
  status: checked(status),
  logs: checked(logs),
  ssh: checked(ssh),
  tunnel: checked(tunnel),
};

/** Returns the exit code. */
export async function cloud(world: World, given: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const parsed = parseOptions(given, env);
  if ('help' in parsed) {
    world.say(helpText());
    return 0;
  }
  if ('faults' in parsed) return reportFaults('npm run cloud', parsed.faults);
  try {
    return await acts[parsed.ok.command](world, parsed.ok);
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
    process.stderr.write(`\n${error.message}\n`);
    return 1;
  }
}

if (import.meta.main) process.exit(await cloud(realWorld, process.argv.slice(2), process.env));
