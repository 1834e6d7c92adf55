/** Runs the code's branches for macOS and Windows, on Linux with a faked platform (fake.ts). */
import { spawn, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { built } from '../../tools/harness/built.ts';
import { freePort } from '../../tools/harness/ports.ts';
import { captureOutput, type ScriptProcess } from '../support/clusterScript.ts';
import { isSoak } from '../support/seeds.ts';

built(); // program.ts imports the package.
const root = join(import.meta.dirname, '../../');
const moduleUrl = (path: string): string => new URL(path, import.meta.url).href;
const faking = (platform: string): string[] => ['--import', `${moduleUrl('fake.ts')}?${platform}`];

const Platforms = suite('faked platforms');
/** How often each shipped file reads the platform, according to the tests. */
const covered: Record<string, number> = {};

/** Registers a test for each faked platform. It gets a folder of its own, and runs the branches in `files`. */
function test(title: string, files: Record<string, number>, run: (platform: string, folder: string) => unknown): void {
  Object.assign(covered, files);
  for (const platform of ['darwin', 'win32'])
    (process.platform === 'linux' ? Platforms : Platforms.skip)(`${platform}: ${title}`, async () => {
      const folder = realpathSync(mkdtempSync(join(tmpdir(), 'platform-')));
      try {
        await run(platform, folder);
      } finally {
        rmSync(folder, { recursive: true });
      }
    });
}

test(
  'processes share a folder with a long path, take it over and restart, and in the soak a node archives it',
  {
    'server/embedded/stopSignals.ts': 1,
    'storage/lock/fileLock.ts': 2,
    'storage/fileSystem.ts': 2,
    'storage/lock/folderLock.ts': 2,
    'storage/lock/folderPlace.ts': 1,
    'storage/lock/lockView.ts': 1,
    'storage/lock/socketLock.ts': 1,
    'storage/lock/socketPaths.ts': 1,
  },
  async (platform, cwd) => {
    const dir = join(cwd, 'data').padEnd(100, '-');
    const started: ScriptProcess[] = [];
    const start = (role: string, ...ports: readonly number[]): ScriptProcess => {
      const args = [...faking(platform), fileURLToPath(moduleUrl('program.ts')), role, dir, ...ports.map(String)];
      started.push(captureOutput(spawn(process.execPath, args, { cwd })));
      return started.at(-1) as ScriptProcess;
    };
    try {
      const owner = start('owner');
      await owner.says(/began/);
      const guest = start('guest', ...(isSoak ? [await freePort(), await freePort()] : []));
      await guest.says(/shares/);
      owner.child.kill('SIGKILL');
      await guest.says(/restarted/);
      // Closing a console sends this signal on Windows too, but there a process cannot raise it again.
      guest.child.kill('SIGHUP');
      await guest.ends();

      assert.is(guest.child.signalCode, 'SIGHUP', guest.text());
      assert.equal(guest.text().match(/^(?!distributed-log).+/gm), [
        `FOLDER_IN_USE: pid ${owner.child.pid}`,
        'shares: running',
        'took over: done',
        ...(isSoak ? ['archived: true'] : []),
        'restarted: done',
      ]);
      // A process with a shorter path would lock a socket on macOS, and would not see a file lock.
      const lock = readdirSync(join(cwd, 'copy'), { withFileTypes: true }).find(({ name }) =>
        /^\.lock(-\d+)?$/.test(name),
      );
      assert.ok(platform === 'win32' ? lock?.name === '.lock' : lock?.isSymbolicLink());
      assert.is(readdirSync(dir).includes('.lock'), platform === 'win32');
    } finally {
      for (const { child } of started) child.kill('SIGKILL');
      await Promise.all(started.map((each) => each.ends()));
    }
  },
);

test(
  'commands are written for its shell, a terminal gets its output, the limit on files is known where there is one, a file lock excludes a second holder, and an archive takes an object',
  {
    'command/localCluster/shell.ts': 2,
    'server/node/openFiles.ts': 2,
    'server/logging/standardOutput.ts': 1,
    'storage/archive/folder.ts': 1,
  },
  (platform, cwd) => {
    const program = `
      import { Writable } from 'node:stream';
      import { curl, quoted } from '${moduleUrl('../../command/localCluster/shell.ts')}';
      import { neverWaitFor } from '${moduleUrl('../../server/logging/standardOutput.ts')}';
      import { FolderBackend } from '${moduleUrl('../../storage/archive/folder.ts')}';
      import { roomForClients } from '${moduleUrl('../../server/node/openFiles.ts')}';
      import { lockFile } from '${moduleUrl('../../storage/lock/fileLock.ts')}';
      await new FolderBackend('.', 60_000).create('timeline/object', [Buffer.from('stored')]);
      const terminal = Object.assign(new Writable({ write: (text) => console.log('libuv: ' + text) }), { isTTY: true, fd: 1 });
      neverWaitFor(terminal);
      terminal.write([curl, quoted('a b'), roomForClients(Infinity, 0).maxConnections < Infinity, lockFile('.', 'first').kind, lockFile('.', 'second').holder].join(' '));`;
    const args = [...faking(platform), '--input-type=module', '--eval', program];
    const { stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
    assert.is(
      stdout + stderr,
      platform === 'win32' ? 'libuv: curl.exe "a b" false held first\n' : "curl 'a b' true held first",
    );
    assert.is(readFileSync(join(cwd, 'timeline/object'), 'utf8'), 'stored');
  },
);

test(
  'a fresh clone finds npm, and watches its parent only where that works',
  { 'scripts/bootstrap.mjs': 1, 'scripts/prepare.mjs': 1 },
  (platform, cwd) => {
    for (const file of ['package.json', 'scripts/bootstrap.mjs', 'scripts/nodeVersion.mjs', 'scripts/prepare.mjs'])
      cpSync(join(root, file), join(cwd, file));
    writeFileSync(join(cwd, 'package-lock.json'), '{}');
    mkdirSync(join(cwd, 'bin'));
    for (const name of ['npm', 'cmd.exe'])
      writeFileSync(join(cwd, 'bin', name), `#!/bin/sh\necho "ran ${name} $*"; exit 1`, { mode: 0o755 });
    const watching = ['--import', "data:text/javascript,process.on('worker', () => console.log('watches'))"];
    const env = { PATH: join(cwd, 'bin'), npm_lifecycle_script: 'node scripts/bootstrap.mjs build' };
    const args = [...faking(platform), ...watching, 'scripts/bootstrap.mjs', 'build'];
    const { stdout, stderr } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
    assert.match(stderr, platform === 'win32' ? 'ran cmd.exe /d /c npm ci' : 'ran npm ci');
    assert.is(stdout, platform === 'win32' ? '' : 'watches\n');
  },
);

Platforms('cover every place where shipped code reads the platform', () => {
  const folders = [
    'protocol',
    'database',
    'api',
    'actors',
    'client',
    'command',
    'diagnosis',
    'http',
    'server',
    'storage',
    'testing',
    'transport',
  ];
  const files = [...folders, 'scripts'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: folder !== 'scripts', encoding: 'utf8' })
      .filter((name) => /\.(?:ts|mjs)$/.test(name))
      .map((name) => `${folder}/${name}`),
  );
  const reading =
    /\bprocess\.platform\b|\bos\.(?:platform|type)\b|\{[^{}]*\bplatform\b[^{}]*\} (?:= process|from 'node:)/g;
  const counts = files.map((file) => [file, readFileSync(join(root, file), 'utf8').match(reading)?.length] as const);
  assert.equal(
    Object.fromEntries(counts.filter(([, count]) => count)),
    covered,
    'Make a test of this file run the new branch, and then correct its count',
  );
});

Platforms.run();
