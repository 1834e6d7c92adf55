/**
 * `npm run image -- build|push`: builds a node's container image and pushes it to a registry. The options and the plan are pure
 * (scripts/image/options.ts, scripts/image/plan.ts). This file finds out which tools are installed and runs the plan.
 */
import { spawnSync } from 'node:child_process';
import { accessSync } from 'node:fs';
import { resolve } from 'node:path';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { Stop } from '../cloud/world.ts';
import { type Engine, engines, help, type ImageOptions, optionsOf } from './options.ts';
import { buildSteps, type Facts, localName, pushedName, pushSteps, toolsOf } from './plan.ts';
import { pathOf, runSteps, script } from './step.ts';

const install = {
  engine:
    'neither podman nor docker is installed: install one of them (https://podman.io, https://docs.docker.com/engine)',
  gcloud: 'gcloud is not installed, but is needed to log in to the registry: https://cloud.google.com/sdk/docs/install',
};

/** The requested engine, or else the first one installed. For a dry run, a requested engine need not be installed. */
function engineOf({ engine, dryRun }: ImageOptions): Engine {
  const found = engine === null ? engines.find((name) => pathOf(name) !== undefined) : engine;
  if (found === undefined) throw new Stop(install.engine);
  if (!dryRun && pathOf(found) === undefined) throw new Stop(`${found} is not installed, or not on the PATH`);
  return found;
}

/** The address of docker's engine, which may come from a context in its configuration. */
function dockerHost(): string | undefined {
  if (process.env.DOCKER_HOST) return process.env.DOCKER_HOST;
  const result = spawnSync('docker', ['context', 'inspect', '--format={{.Endpoints.docker.Host}}'], {
    encoding: 'utf8',
  });
  return result.status === 0 ? result.stdout.trim() || undefined : undefined;
}

function factsOf(options: ImageOptions): Facts {
  const engine = engineOf(options);
  const host = engine === 'docker' && options.command === 'push' ? dockerHost() : undefined;
  return { engine, ...(host !== undefined && { dockerHost: host }) };
}

/** Checks up front for anything that would make the run fail later. */
function checkTools(options: ImageOptions): void {
  if (options.dryRun) return;
  if (toolsOf(options).some((tool) => pathOf(tool) === undefined)) throw new Stop(install.gcloud);
  if (options.npmrc !== null) {
    try {
      accessSync(options.npmrc);
    } catch (error) {
      throw new Stop(`--npmrc: ${error instanceof Error ? error.message : error}`);
    }
  }
}

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

/** Runs the plan, and resolves with the line to print. */
async function perform(options: ImageOptions, facts: Facts): Promise<string> {
  if (options.command === 'build') {
    const bytes = Number(await runSteps(buildSteps(options, facts)));
    return `${localName}:${options.tag} is built, ${(bytes / 1e6).toFixed(0)} MB`;
  }
  const registry = options.registry ?? '';
  const pushed = pushedName(registry, await runSteps(pushSteps(registry, options.tag, facts)));
  if (pushed === undefined) throw new Stop(`the image was pushed, but ${facts.engine} did not report its digest`);
  return pushed;
}

async function main(): Promise<number> {
  const parsed = optionsOrExit('npm run image', optionsOf(process.argv.slice(2), process.env), help);
  // npm runs scripts in the package root, and passes the user's working directory in INIT_CWD.
  const options = { ...parsed, npmrc: parsed.npmrc && resolve(process.env.INIT_CWD ?? '.', parsed.npmrc) };
  try {
    const facts = factsOf(options);
    checkTools(options);
    if (options.dryRun) {
      const push = (): string => script(pushSteps(options.registry ?? '', options.tag, facts));
      print(options.command === 'build' ? script(buildSteps(options, facts)) : push());
    } else print(await perform(options, facts));
    return 0;
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
    process.stderr.write(`${error.message}\n`);
    return 1;
  }
}

if (import.meta.main) process.exitCode = await main();
