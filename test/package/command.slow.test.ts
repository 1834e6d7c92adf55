/** The `distributed-log` command as users run it, from this checkout. installed.slow.test.ts tests a real installation. */
import { spawn } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { captureOutput, freePort, run } from '../support/clusterScript.ts';

const root = join(import.meta.dirname, '../../');
const command = join(root, 'scripts', 'command.mjs');

/** A folder in which npx finds the command as if it were installed. */
function aFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'command-'));
  mkdirSync(join(folder, 'node_modules', '.bin'), { recursive: true });
  symlinkSync(command, join(folder, 'node_modules', '.bin', 'distributed-log'));
  return folder;
}

const Command = suite('distributed-log');

Command('starts a cluster in its own folder, and leaves no node running when npx is stopped', async () => {
  const folder = aFolder();
  const port = await freePort();
  const words = ['distributed-log', '--json', '--port', `${port}`];
  const env = { ...process.env, npm_config_update_notifier: 'false' }; // The update check would contact the registry.
  const told = captureOutput(spawn('npx', words, { cwd: folder, env, stdio: 'pipe' }));
  try {
    await told.says(/"event":"ready"/);

    const data = join(folder, 'distributed-log-data');
    assert.equal(readdirSync(folder).sort(), ['distributed-log-data', 'node_modules']);
    assert.is(readFileSync(join(data, '.gitignore'), 'utf8'), '*\n');
    assert.ok(existsSync(join(data, 'cluster-secret')) && existsSync(join(data, 'logs', `node_${port}.log`)));

    const second = run(command, ['start', '--port', `${port}`], {});
    assert.is(await second.ends(), 1);
    assert.match(second.text(), `or use other ports: npx distributed-log start --port ${port + 100}\n`);
  } finally {
    told.child.kill('SIGTERM');
    await told.ends(); // Resolves when the last process that holds its output has exited.
  }
  const events = told
    .text()
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { readonly event: string; readonly node?: number; readonly pid?: number });
  const started = events.filter(({ event }) => event === 'node_started');
  assert.equal(
    started.map(({ node }) => node),
    [port, port + 1, port + 2],
  );
  assert.equal(
    events.slice(-2).map(({ event }) => event),
    ['stopping', 'stopped'],
  );
  for (const { pid = 0 } of started) assert.throws(() => process.kill(pid, 0), /ESRCH/);
});

Command('runs a single node, configured by the environment', async () => {
  const node = run(command, ['node'], { NODE_ID: 'first', PEERS: '' });
  assert.is(await node.ends(), 2);
  assert.match(node.text(), 'NODE_ID: first; accepted: integer 1..65535');
  const argued = run(command, ['node', '8001'], {});
  assert.is(await argued.ends(), 2);
  assert.match(argued.text(), '8001: unexpected');
});

Command('exits with 2 and lists the commands when given an unknown one', async () => {
  const told = run(command, ['strat'], {});
  assert.is(await told.ends(), 2);
  assert.match(told.text(), /^strat: unknown command\n[\s\S]*\n {2}start {2,}run three nodes/);
});

Command('lists all options of start when given an unknown one', async () => {
  const told = run(command, ['start', '--jsn'], {});
  assert.is(await told.ends(), 2);
  assert.match(
    told.text(),
    '--jsn: unknown option; accepted: --json, --fresh, --memory, --no-compaction, --chaos, --inspect, --help, --nodes,',
  );
});

Command('reports a missing build or an old Node.js before it loads anything else', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'command-'));
  for (const name of ['package.json', 'scripts/command.mjs', 'scripts/nodeVersion.mjs']) {
    cpSync(join(root, name), join(folder, name));
  }
  const copy = join(folder, 'scripts', 'command.mjs');
  const unbuilt = run(copy, [], {});
  assert.is(await unbuilt.ends(), 1);
  assert.match(unbuilt.text(), 'was installed without its build');

  const manifest = readFileSync(join(folder, 'package.json'), 'utf8');
  writeFileSync(join(folder, 'package.json'), manifest.replace(/"node": "[\^>][^"]+"/, '"node": ">=999"'));
  const old = run(copy, [], {});
  assert.is(await old.ends(), 1);
  assert.match(old.text(), new RegExp(`needs Node.js .*; this is ${process.versions.node}`));
});

Command.run();
