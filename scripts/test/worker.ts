/**
 * A test process: `node worker.ts NAME PATH [NAME PATH …]` loads the files, and runs them one after another. uvu prints
 * each file's name before its results.
 */
import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { run } from 'uvu/run';
import { tierOf } from './tiers.ts';

/** How long closing sockets and last timers may keep the process alive. */
const lingerMs = 20_000;

const args = process.argv.splice(2);
const files = args.flatMap((name, i) => (i % 2 === 0 ? [{ name, file: args[i + 1] ?? '' }] : []));

if (files.every(({ name }) => tierOf(name) === 'quick')) {
  const refuse = (): never => {
    throw new Error('a quick test must not start a process: move it to a file named *.slow.test.ts or *.real.test.ts');
  };
  for (const name of ['exec', 'execFile', 'execFileSync', 'execSync', 'fork', 'spawn', 'spawnSync'])
    Object.assign(childProcess, { [name]: refuse });
  syncBuiltinESMExports();
}

// The flags of this process are not meant for the processes that tests fork.
process.execArgv = [];
await run(files);
setTimeout(() => {
  process.stdout.write(`A test in this process left something open: ${process.getActiveResourcesInfo().join(', ')}\n`);
  process.exit(1);
}, lingerMs).unref();
