#!/usr/bin/env node
/**
 * The entry point of the `distributed-log` command. It checks the prerequisites, then runs command/main.ts. A checkout is
 * built first, as with `npm start`. An installed package has neither sources nor bootstrap.mjs.
 */
import { existsSync } from 'node:fs';
import { checkNode } from './nodeVersion.mjs';

async function run() {
  checkNode();
  const args = process.argv.slice(2);
  const bootstrap = new URL('./bootstrap.mjs', import.meta.url);
  if (existsSync(bootstrap)) {
    process.argv.splice(2, args.length, 'build');
    await import(bootstrap.href);
  }
  const built = new URL('../dist/command/main.js', import.meta.url);
  if (!existsSync(built)) {
    process.stderr.write(
      'distributed-log was installed without its build, as npm does from git with --ignore-scripts.\n' +
        'Install the tarball that `npm run package` makes in a checkout, or install again with scripts allowed.\n',
    );
    process.exit(1);
  }
  const { main } = await import(built.href);
  process.exitCode = await main(args);
}

run();
