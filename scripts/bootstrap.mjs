/**
 * Bootstrap: makes `npm start`, `npm run node` and `npm test` work straight after a clone.
 *
 * It checks the Node version, installs the packages if they are missing or older than the lock file, and builds if a source file
 * has changed. Then it loads the requested script into this same process, so signals, the exit code and IPC need no forwarding.
 * It is plain JavaScript and uses only built-in modules, because nothing else exists yet.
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
 *
 * - If several processes start at once, one installs and builds. The others wait for it, and then find nothing to do.
 * - A stamp file is written only after the work that it records has finished.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { checkNode } from './nodeVersion.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const scripts = {
  cluster: 'command/localCluster/main.js',
  serve: 'scripts/serve.js',
  test: 'scripts/test/main.js',
  soak: 'scripts/test/soak.js',
  model: 'test/model/run.js',
  'test:kubernetes': 'test/kubernetes/main.js',
  torture: 'test/torture/torture.js',
  simulate: 'test/simulation/simulate.js',
  cloud: 'scripts/cloud/main.js',
  wan: 'scripts/wan/main.js',
  image: 'scripts/image/main.js',
  package: 'scripts/package/main.js',
  bench: 'tools/bench/bench.js',
  experiment: 'scripts/experiment/main.js',
  example: 'scripts/example/main.js',
  demo: 'scripts/demo/main.js',
  report: 'scripts/report/main.js',
  keep: 'test/releases/keep.js',
};
const sourceFolders = [
  'protocol',
  'database',
  'actors',
  'api',
  'transport',
  'storage',
  'diagnosis',
  'http',
  'client',
  'ui',
  'server',
  'command',
  'scripts',
  'examples',
  'testing',
  'tools',
  'test',
];
const isSource = (name) => /\.(?:tsx?|mjs|css|html|json|svg)$/.test(name);
const lockFile = join(root, '.bootstrap-lock');
const lockRenewMs = 1_000;
/** The holder renews the lock regularly. After ten missed renewals, we assume that it has died. */
const lockStaleMs = 10_000;

const say = (line) => process.stderr.write(`${line}\n`);
const fail = (message) => {
  say(message);
  process.exit(1);
};
const text = (path) => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
};
const digest = (parts) => createHash('sha256').update(parts.join('\n')).digest('hex');

// ------------------------------------------------------------------------------------------------- what is needed

/** The package stamp holds the lock file's digest. It is inside node_modules, so it is removed along with the packages. */
const packageStamp = join(root, 'node_modules', '.bootstrap-stamp');
const lockDigest = () => digest([text(join(root, 'package-lock.json')) ?? '']);

function packagesMissing() {
  if (text(packageStamp) === lockDigest()) return false;
  // After a manual install (`npm ci`, `npm install`), npm's own record is newer than the lock file.
  try {
    const installedAt = statSync(join(root, 'node_modules', '.package-lock.json')).mtimeMs;
    return installedAt < statSync(join(root, 'package-lock.json')).mtimeMs;
  } catch {
    return true;
  }
}

/** The build stamp covers the path, size and time of every source, so a deleted or older file also counts as a change. */
const buildStamp = join(root, 'dist', '.bootstrap-stamp');
/** Flags for incremental compilation, so that after an edit the compiler checks only what the edit affects. */
const compilerMemory = (name) => ['--incremental', '--tsBuildInfoFile', join(root, 'dist', `.${name}.tsbuildinfo`)];

function sources() {
  const found = [];
  const walk = (folder) => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) walk(path);
      else if (isSource(entry.name)) found.push(path);
    }
  };
  for (const folder of sourceFolders) if (existsSync(join(root, folder))) walk(join(root, folder));
  return found.sort();
}

function sourceDigest() {
  const files = [...sources(), join(root, 'tsconfig.json'), join(root, 'package-lock.json')];
  return digest(
    files.map((path) => {
      const { size, mtimeMs } = statSync(path);
      return `${relative(root, path)} ${size} ${mtimeMs}`;
    }),
  );
}

/** An installed copy has no sources: then there is nothing to build. */
const hasSources = () => existsSync(join(root, 'tsconfig.json')) && existsSync(join(root, 'scripts', 'serve.ts'));
const buildStale = () => hasSources() && text(buildStamp) !== sourceDigest();

// ----------------------------------------------------------------------------------------- installing and building

/** Resolves with undefined on success. On failure, resolves with the output, the command and what to do next. */
const endOf = (child, next) =>
  new Promise((resolve) => {
    let output = '';
    child.stdout.on('data', (chunk) => (output += chunk));
    child.stderr.on('data', (chunk) => (output += chunk));
    const failed = (reason) => {
      const command = [basename(child.spawnfile), ...child.spawnargs.slice(1)].join(' ');
      resolve(`failed (${reason})\n${output.trim()}\n\nThe command was: ${command}\n${next}`);
    };
    child.on('error', (error) => failed(error.message));
    child.on('close', (code, signal) => (code === 0 ? resolve() : failed(signal ?? `exit code ${code}`)));
  });

/** Runs commands in parallel. If any of them fails, shows its output and exits. */
async function runAll(commands, next) {
  const children = commands.map(([command, ...args]) =>
    spawn(command, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] }),
  );
  const stop = (signal) => {
    for (const child of children) child.kill(signal);
    rmSync(lockFile, { force: true });
    process.exit(signal === 'SIGINT' ? 130 : 143);
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  const faults = (await Promise.all(children.map((child) => endOf(child, next)))).filter(Boolean);
  process.off('SIGINT', stop).off('SIGTERM', stop);
  if (faults.length > 0) {
    rmSync(lockFile, { force: true });
    fail(faults.join('\n\n'));
  }
}

/** Runs the stages of one step in order, and shows how long they took. A stage is a list of commands. */
async function step(title, stages, next) {
  const startedAt = Date.now();
  process.stderr.write(`${title} … `);
  for (const commands of stages) await runAll(commands, next);
  say(`${((Date.now() - startedAt) / 1000).toFixed(1)} s`);
}

async function install() {
  const npm = process.env.npm_execpath;
  const ownNpm = npm !== undefined && basename(npm).startsWith('npm-cli');
  // On Windows, npm is a batch file, which only the shell can run.
  const found = process.platform === 'win32' ? ['cmd.exe', '/d', '/c', 'npm'] : ['npm'];
  const args = ['ci', '--include=dev', '--include=optional', '--ignore-scripts', '--loglevel=error', '--no-progress'];
  args.push('--global=false', '--prefix', root); // `npm install -g` from git passes its own settings on to this script.
  // Yarn ignores package-lock.json, so we replace its packages too. It needs these files, which `npm ci` removes or rewrites.
  const yarnFiles = [join(root, 'node_modules', '.yarn-state.yml'), join(root, 'yarn.lock')].filter(existsSync);
  const saved = yarnFiles.map((path) => [path, text(path)]);
  await step(
    'installing packages (npm ci, once)',
    [[[...(ownNpm ? [process.execPath, npm] : found), ...args]]],
    'Check your network connection, then run the same command again.',
  );
  for (const [path, content] of saved) writeFileSync(path, content);
  writeFileSync(packageStamp, lockDigest());
}

async function build() {
  const stamp = sourceDigest(); // Taken first, so that an edit during the build triggers another build.
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const next = 'Fix the compiler errors, then run the same command again.';
  removeOrphans(join(root, 'dist'));
  const compile = (folder, name) => [process.execPath, compiler, '--project', folder, ...compilerMemory(name)];
  const compiling = [
    compile(root, 'build'),
    compile(join(root, 'ui'), 'ui'), // Type check only. ui/build.mjs builds what browsers load.
    [process.execPath, join(root, 'ui', 'build.mjs')],
  ];
  const usingOutput = [
    compile(join(root, 'client'), 'client'), // Type check only: the client and the chat page must not depend on Node.
    [process.execPath, join(root, 'dist', 'scripts', 'build', 'bundle.js')],
  ];
  await step('building', [compiling, usingOutput], next);
  writeFileSync(buildStamp, stamp);
}

/** Removes the output of deleted sources, so that it cannot be imported by accident. Skips the dashboard's `assets/`. */
function removeOrphans(folder) {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      if (entry.name !== 'assets') removeOrphans(path);
      continue;
    }
    const built = /^(.*)\.(?:d\.ts|js|js\.map)$/.exec(entry.name);
    const source = built && join(root, relative(join(root, 'dist'), folder), `${built[1]}.ts`);
    if (source && !existsSync(source)) rmSync(path, { force: true });
  }
}

// -------------------------------------------------------------------------------------------------------------- locking

const sleep = (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs));

/** Runs `work` under a lock. The holder keeps touching the file, so a stale lock is detected by its age, even in containers. */
async function locked(work) {
  for (let hasReported = false; ;) {
    try {
      closeSync(openSync(lockFile, 'wx'));
      break;
    } catch (error) {
      if (error.code !== 'EEXIST') fail(`cannot write to ${root}: ${error.message}`);
    }
    try {
      if (Date.now() - statSync(lockFile).mtimeMs > lockStaleMs) rmSync(lockFile, { force: true });
    } catch {
      continue; // Just released.
    }
    if (!hasReported) say('another process is installing or building: waiting for it …');
    hasReported = true;
    await sleep(200);
  }
  const renew = setInterval(() => {
    try {
      utimesSync(lockFile, new Date(), new Date());
    } catch {
      // Another process took this one for dead and removed the lock. It is safe to do the work twice.
    }
  }, lockRenewMs);
  try {
    await work();
  } finally {
    clearInterval(renew);
    rmSync(lockFile, { force: true });
  }
}

async function prepare() {
  if (!hasSources() || (!packagesMissing() && !buildStale())) return;
  await locked(async () => {
    if (packagesMissing()) await install();
    mkdirSync(join(root, 'dist'), { recursive: true });
    if (buildStale()) await build();
  });
}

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
  fail(`usage: node scripts/bootstrap.mjs build|${Object.keys(scripts).join('|')} [argument …]`);
}
checkNode();
stopWithParent(wanted);
await prepare();
if (wanted !== 'build') {
  const script = join(root, 'dist', scripts[wanted]);
  process.argv.splice(1, process.argv.length - 1, script, ...args);
  await import(pathToFileURL(script).href);
}
