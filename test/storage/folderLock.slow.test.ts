/** The socket lock and its fallback, the file lock, give the same guarantees. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lockByFile } from '../../storage/lock/folderLock.ts';
import { FolderLocked } from '../../storage/lock/lock.ts';
import { lockBySocket } from '../../storage/lock/socketLock.ts';
import { allowed } from '../support/needs.ts';
import { reasonAgainstTracing } from '../torture/root/tracing.ts';

const moduleOf = (name: string): string => new URL(`../../storage/lock/${name}.ts`, import.meta.url).href;
const lockModule = moduleOf('folderLock');
/** A program that locks the folder, prints the result, and keeps running. */
const program = (way: Way): string => `
  const { ${way.name}: lock } = await import(${JSON.stringify(way === lockBySocket ? moduleOf('socketLock') : lockModule)});
  try { await lock(process.argv[1]); process.stdout.write('held\\n'); setInterval(() => {}, 1000); }
  catch (error) { process.stdout.write(error.name + '\\n'); }
`;

type Way = typeof lockBySocket;

interface Locker {
  readonly child: ChildProcess;
  /** 'held', or the error's name. */
  readonly result: Promise<string>;
}

function aLocker(lock: Way, folder: string): Locker {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program(lock), folder], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const result = new Promise<string>((resolved) => {
    child.stdout?.once('data', (text: Buffer) => resolved(text.toString().trim()));
    child.once('close', (code) => resolved(`exit ${code}`)); // At 'exit', output may still be pending.
  });
  return { child, result };
}

const ended = ({ child }: Locker): Promise<void> =>
  new Promise((resolved) =>
    child.exitCode === null && child.signalCode === null ? child.once('exit', () => resolved()) : resolved(),
  );

async function inFolder(run: (folder: string) => Promise<void>, deep = ''): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'lock-'));
  const folder = join(root, deep);
  mkdirSync(folder, { recursive: true });
  try {
    await run(folder);
  } finally {
    rmSync(root, { recursive: true });
  }
}

const refusalOf = async (lock: Way, folder: string): Promise<Error | null> =>
  lock(folder).then(
    (held) => {
      held.release();
      return null;
    },
    (error: Error) => error,
  );

for (const way of [lockBySocket, lockByFile]) {
  const Lock = suite(`folder lock: ${way.name}`);
  const refusal = (folder: string): Promise<Error | null> => refusalOf(way, folder);

  Lock('a second process is refused with an error that names the folder and its holder', () =>
    inFolder(async (folder) => {
      const holder = aLocker(way, folder);
      assert.is(await holder.result, 'held');
      const error = await refusal(folder);
      assert.instance(error, FolderLocked);
      assert.ok(error?.message.includes(folder));
      assert.ok(error?.message.includes(`pid ${holder.child.pid}`), error?.message);
      holder.child.kill('SIGKILL');
      await ended(holder);
    }),
  );

  Lock('after kill -9 the next process takes over at once', () =>
    inFolder(async (folder) => {
      for (let i = 0; i < 3; i++) {
        const holder = aLocker(way, folder);
        assert.is(await holder.result, 'held');
        holder.child.kill('SIGKILL');
        await ended(holder);
      }
      assert.is(await refusal(folder), null);
      assert.equal(readdirSync(folder), way === lockBySocket ? ['.lock-4'] : ['.lock', '.lock-holder']);
    }),
  );

  Lock('a suspended process keeps the lock', () =>
    inFolder(async (folder) => {
      const holder = aLocker(way, folder);
      assert.is(await holder.result, 'held');
      holder.child.kill('SIGSTOP');
      assert.instance(await refusal(folder), FolderLocked);
      holder.child.kill('SIGKILL');
      await ended(holder);
    }),
  );

  Lock('exactly one of several processes that start at the same time wins', () =>
    inFolder(async (folder) => {
      for (let i = 0; i < 3; i++) {
        const lockers = [aLocker(way, folder), aLocker(way, folder), aLocker(way, folder)];
        const results = await Promise.all(lockers.map(({ result }) => result));
        assert.equal(results.sort(), ['FolderLocked', 'FolderLocked', 'held']);
        for (const { child } of lockers) child.kill('SIGKILL');
        await Promise.all(lockers.map(ended));
      }
    }),
  );

  Lock('exactly one of many contenders in one process wins, despite stale locks', () =>
    inFolder(async (folder) => {
      for (let round = 0; round < (way === lockBySocket ? 30 : 5); round++) {
        const tries = await Promise.allSettled(Array.from({ length: 8 }, () => way(folder)));
        const won = tries.filter((result) => result.status === 'fulfilled');
        assert.is(won.length, 1, `round ${round}`);
        for (const { value } of won) value.release();
      }
    }),
  );

  Lock('a released folder can be locked again, even by the same process', () =>
    inFolder(async (folder) => {
      const lock = await way(folder);
      assert.instance(await refusal(folder), FolderLocked);
      lock.release();
      assert.is(await refusal(folder), null);
    }),
  );

  Lock('a folder whose path is too long for a socket address can be locked', () =>
    inFolder(
      async (folder) => {
        const lock = await way(folder);
        assert.instance(await refusal(folder), FolderLocked);
        assert.ok(existsSync(join(folder, way === lockBySocket ? '.lock-1' : '.lock')));
        lock.release();
      },
      `${'long'.repeat(30)}/${'deep'.repeat(30)}`,
    ),
  );

  Lock.run();
}

const Refused = suite('folder lock: failing system calls');
const Traced = allowed(reasonAgainstTracing()) ? Refused : Refused.skip;

/** Runs a process that locks the folder twice while a system call fails. Returns the second attempt's error message. */
function secondTry(folder: string, call: string, code: string): string {
  const twice = `
    const { lockFolder } = await import(${JSON.stringify(lockModule)});
    await lockFolder(process.argv[1]);
    await lockFolder(process.argv[1]).catch((error) => process.stdout.write(error.message));
    process.exit();
  `;
  const inject = ['-f', '-qq', '-o', '/dev/null', '-e', `inject=${call}:error=${code}`];
  const node = [process.execPath, '--input-type=module', '--eval', twice, folder];
  const { stdout, stderr } = spawnSync('strace', [...inject, ...node], { encoding: 'utf8' });
  return stdout + stderr;
}

// This happens in Windows folders under WSL (https://github.com/microsoft/WSL/issues/5961), and in many shared folders.
Traced('falls back to a file lock where sockets are not supported', () =>
  inFolder(async (folder) => {
    assert.match(secondTry(folder, 'bind', 'EOPNOTSUPP'), /is in use by another process \(pid \d+ on /);
    assert.ok(existsSync(join(folder, '.lock')));
  }),
);

Traced('a lock that belongs to another user is reported as such, with its owner', () =>
  inFolder(async (folder) => {
    const said = secondTry(folder, 'connect', 'EACCES');
    assert.match(said, `another user's process has locked ${folder} and may still be running`);
    assert.match(said, /EACCES.*\.lock-1 (belongs to|is not accessible to) /);
  }),
);

Refused.run();
