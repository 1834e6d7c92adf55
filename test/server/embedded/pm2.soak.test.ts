/** The real PM2 runs two processes that share a folder, and replaces them with `reload`. The test installs it. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as assert from 'uvu/assert';
import { untilTrue } from '../../support/waiting.ts';
import { checkJobs, sharerScript } from './sharedJobs.ts';
import { embeddedSuite } from './world.ts';

const test = embeddedSuite('PM2');
const run = promisify(execFile);

test('`reload` loses no job, and no process fails', async ({ open, parent, dir }) => {
  await run('npm', ['install', '--prefix', parent, '--ignore-scripts', '--no-audit', '--no-fund', 'pm2@7.0.4']);
  const pm2 = join(parent, 'node_modules', 'pm2', 'bin', 'pm2');
  // These two switches keep PM2 from asking its makers for a newer version.
  const env = {
    ...process.env,
    FOLDER: dir,
    PM2_HOME: join(parent, 'pm2'),
    PM2_DISCRETE_MODE: 'true',
    PM2_DISABLE_VERSION_CHECK: 'true',
  };
  const start = ['start', sharerScript, '--name', 'app', '--instances', '2', '--no-daemon'];
  const daemon = spawn(process.execPath, [pm2, ...start], { env, detached: true });
  const ended = once(daemon, 'close');
  let output = '';
  daemon.stdout.on('data', (text) => (output += text));
  daemon.stderr.resume();
  const producers = (): number => new Set(output.match(/(?<=^added )\d+/gm)).size;
  const reloads = 4;
  try {
    for (let reload = 0; ; reload++) {
      await untilTrue('both new processes to add jobs', () => producers() >= 2 * (reload + 1), 120_000);
      if (reload === reloads) break;
      await run(process.execPath, [pm2, 'reload', 'app'], { env });
    }
    const { stdout } = await run(process.execPath, [pm2, 'jlist'], { env });
    const restarts = JSON.parse(stdout).map((each: { pm2_env: { restart_time: number } }) => each.pm2_env.restart_time);
    assert.equal(restarts, [reloads, reloads], output);
  } finally {
    process.kill(-(daemon.pid as number), 'SIGKILL');
    await ended;
  }
  await checkJobs(await open({ shared: true, notice: () => {} }), output);
});

test.run();
