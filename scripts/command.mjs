#!/usr/bin/env node
/**
 * The entry point of the `distributed-log` command. It checks the prerequisites, then runs command/main.ts: in a checkout from its
 * source, and in an installed package from its bundle.
 */
import { existsSync } from 'node:fs';
import { checkNode } from './nodeVersion.mjs';

async function run() {
  checkNode();
  const args = process.argv.slice(2);
  const preparation = new URL('./prepare.mjs', import.meta.url);
  const isCheckout = existsSync(preparation);
  if (isCheckout) await (await import(preparation.href)).prepareCommand();
  const program = new URL(isCheckout ? '../command/main.ts' : '../dist/command/main.js', import.meta.url);
  if (!existsSync(program)) {
    process.stderr.write(
      'distributed-log was installed without its build, as npm does from git with --ignore-scripts.\n' +
        'Install the tarball that `npm run package` makes in a checkout, or install again with scripts allowed.\n',
    );
    process.exit(1);
  }
  const { main } = await import(program.href);
  process.exitCode = await main(args);
}

run();
