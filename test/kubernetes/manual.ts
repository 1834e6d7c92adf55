/** Takes commands from docs/kubernetes.md, so that the test runs what a user would type. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { productImage } from './images.ts';
import { repository, run } from './shell.ts';

const page = 'docs/kubernetes.md';

/** Returns the commands of the first shell block under `heading`. */
export function commandsUnder(heading: string): readonly string[] {
  const sections = readFileSync(join(repository, page), 'utf8').split(/^#+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const [, block] = /```sh\n([^`]+)```/.exec(section) ?? [];
  if (block === undefined) throw new Error(`${page} has no commands under the heading "${heading}"`);
  return block.trim().split(/(?<!\\)\n/);
}

/** Returns the one command under `heading` that starts with `start`. */
export function commandUnder(heading: string, start: string): string {
  const [command, ...others] = commandsUnder(heading).filter((line) => line.startsWith(start));
  if (command !== undefined && others.length === 0) return command;
  throw new Error(`${page} must have exactly one "${start}" under the heading "${heading}"`);
}

/** Runs commands in a shell at the root of the repository, and returns their output. It rejects at the first that fails. */
export const shell = (...commands: readonly string[]): Promise<string> =>
  run(['sh', '-ec', commands.join('\n')], { cwd: repository, env: { IMAGE: productImage.repository } });
