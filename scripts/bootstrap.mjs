/**
 * Bootstrap: makes `npm start`, `npm run node` and `npm test` work straight after a clone.
 *
 * It checks the Node version and prepares the checkout (prepare.mjs). Then it runs the requested script from its source, in this same
 * process, so signals, the exit code and IPC need no forwarding.
 *
 * npm forwards a signal only to the shell that runs the script. bash replaces itself with node, but dash, which is `sh` on Debian and
 * Ubuntu, stays in between and dies of SIGTERM. `stopWithParent` notices that, so no process is left behind.
 *
 * That is not enough for the servers (`start`, `node` and `wan`). npm would exit before they have stopped and report a failure,
 * and a container or a service manager would then kill them. They need `exec node`, but neither Yarn's own shell nor cmd.exe has
 * `exec`. So these three scripts use a form that each shell reads in its own way (test/package/signals.slow.test.ts):
 *
 *   prompt= ${OPTIND:+exec} env sh=\& node scripts/bootstrap.mjs …
 *
 * Unix shells define OPTIND, so they run `exec env … node`. Yarn's shell does not, and runs `env … node`. For cmd.exe on Windows,
 * everything before `&` sets a prompt that it never shows.
 */
import Module from 'node:module';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { checkNode } from './nodeVersion.mjs';
import { prepare, root } from './prepare.mjs';

/** Each script, and what must be built for it. */
const scripts = {
  cluster: ['command/localCluster/main.ts', 'dashboard'],
  serve: ['scripts/serve.ts', 'dashboard'],
  test: ['scripts/test/main.ts', 'package'],
  soak: ['scripts/test/soak.ts', 'package'],
  model: ['test/model/run.ts', 'sources'],
  'test:kubernetes': ['test/kubernetes/main.ts', 'sources'],
  torture: ['test/torture/torture.ts', 'package'],
  simulate: ['test/simulation/simulate.ts', 'sources'],
  cloud: ['scripts/cloud/main.ts', 'sources'],
  wan: ['scripts/wan/main.ts', 'dashboard'],
  image: ['scripts/image/main.ts', 'sources'],
  package: ['scripts/package/main.ts', 'package'],
  bench: ['tools/bench/bench.ts', 'package'],
  experiment: ['scripts/experiment/main.ts', 'dashboard'],
  example: ['scripts/example/main.ts', 'package'],
  demo: ['scripts/demo/main.ts', 'dashboard'],
  report: ['scripts/report/main.ts', 'sources'],
  keep: ['test/releases/keep.ts', 'sources'],
};

/**
 * Sends this process a SIGTERM when its parent dies, if that is the shell of our npm script, or Yarn 2 or later. Both wait for
 * us, and can die of SIGTERM without passing it on. Any other parent may have left us running on purpose.
 *
 * The check has a thread of its own, because the model checker and the simulator keep the main one busy for minutes.
 */
function stopWithParent(script) {
  const isUnderShell = process.env.npm_lifecycle_script === `node scripts/bootstrap.mjs ${script}`;
  const isUnderYarn = /^yarn\/(?!1\.)/.test(process.env.npm_config_user_agent ?? '');
  // On Windows, a process keeps the id of a parent that has died.
  if (process.platform === 'win32' || !(isUnderShell || isUnderYarn)) return;
  const watch = `
    const timer = setInterval(() => {
      if (process.ppid === ${process.ppid}) return;
      clearInterval(timer);
      process.kill(process.pid, 'SIGTERM');
    }, 200);`;
  // By default, a worker's output is piped into ours, which would add listeners to the script's streams.
  new Worker(watch, { eval: true, stdout: true, stderr: true }).unref();
}

const [wanted, ...args] = process.argv.slice(2);
if (wanted !== 'build' && scripts[wanted] === undefined) {
  process.stderr.write(`usage: node scripts/bootstrap.mjs build|${Object.keys(scripts).join('|')} [argument …]\n`);
  process.exit(1);
}
checkNode();
stopWithParent(wanted);
const [script, needs] = scripts[wanted] ?? [undefined, 'package'];
await prepare(needs);
if (script) {
  process.argv.splice(1, Infinity, join(root, script), ...args);
  Module.runMain();
}
