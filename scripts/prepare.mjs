/**
 * Prepares a checkout: installs the packages if they are missing or older than the lock file, and builds what a script needs.
 * It is plain JavaScript and uses only built-in modules, because nothing else exists yet.
 *
 * If several processes start at once, they take turns.
 */
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { closeSync, existsSync, openSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const root = dirname(import.meta.dirname);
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

// ------------------------------------------------------------------------------------------------- what is needed

/** The package stamp holds the lock file's digest. It is inside node_modules, so it is removed along with the packages. */
const packageStamp = join(root, 'node_modules', '.bootstrap-stamp');
const lockDigest = () => hash('sha256', text(join(root, 'package-lock.json')) ?? '');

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

/** Runs a command, and shows how long it took. If it fails, shows its output and exits. */
async function step(title, [command, ...args], next) {
  const startedAt = Date.now();
  process.stderr.write(`${title} … `);
  const child = spawn(command, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] });
  const stop = (signal) => {
    child.kill(signal);
    rmSync(lockFile, { force: true });
    process.exit(signal === 'SIGINT' ? 130 : 143);
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  const fault = await endOf(child, next);
  process.off('SIGINT', stop).off('SIGTERM', stop);
  if (fault) {
    rmSync(lockFile, { force: true });
    fail(fault);
  }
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
    [...(ownNpm ? [process.execPath, npm] : found), ...args],
    'Check your network connection, then run the same command again.',
  );
  for (const [path, content] of saved) writeFileSync(path, content);
  writeFileSync(packageStamp, lockDigest());
}

function build(parts) {
  const command = [process.execPath, join(root, 'scripts', 'build', 'main.ts'), ...parts];
  return step(`building the ${parts[0] ?? 'package'}`, command, 'Fix these errors, then run the same command again.');
}

// -------------------------------------------------------------------------------------------------------------- locking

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

/** `needs` is 'sources', 'dashboard' or 'package'. */
export async function prepare(needs) {
  if (packagesMissing() || needs !== 'sources')
    await locked(async () => {
      if (packagesMissing()) await install();
      if (needs !== 'sources') await build(needs === 'package' ? [] : [needs]);
    });
  if (needs === 'package') process.env.DLOG_BUILT = '1'; // Tests and benchmarks may then start the bundles.
  // Stripping the types takes most of a start from the sources. This process and its children keep the result.
  process.env.NODE_COMPILE_CACHE ??= join(root, 'node_modules', '.cache', 'node');
  enableCompileCache();
}

/** Most commands need no dashboard, so they do not wait for it to be built again. */
export const prepareCommand = () =>
  prepare(existsSync(join(root, 'dist', 'ui', 'index.html')) ? 'sources' : 'dashboard');
