/** Runs the real code of `backup` and `restore` in a simulated process, with a real file. */
import fs from 'node:fs';
import fsPromises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { standardRuntime } from '../../../../client/runtime/runtime.ts';
import type { RestoreJob } from '../../../../command/backup/jobs.ts';
import { saveStreams } from '../../../../command/backup/streamsBackup.ts';
import { headerOf, streamsPathOf } from '../../../../command/backup/streamsFile.ts';
import { planStreams } from '../../../../command/backup/streamsPlan.ts';
import { restoreStreams } from '../../../../command/backup/streamsRestore.ts';
import { Progress } from '../../../../command/shared/progress.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';
import type { AppProcess } from '../machine.ts';

/** This outlasts every fault. */
const timeoutMs = 120_000;

/**
 * Gives `use` the path for a backup. Meanwhile, the command's calls to files are synchronous, because real I/O would end at a time that
 * the seed does not decide. Its random numbers come from the seed too.
 */
export async function withBackupFile<T>(random: SeededRandom, use: (path: string) => Promise<T>): Promise<T> {
  const replacements: readonly (readonly [owner: object, name: string, replacement: unknown])[] = [
    [fs, 'createReadStream', (path: string) => Readable.from([fs.readFileSync(path)])],
    [fsPromises, 'rename', async (from: string, to: string) => fs.renameSync(from, to)],
    [standardRuntime, 'random', () => random.next()],
  ];
  const folder = fs.mkdtempSync(join(tmpdir(), 'simulated-backup-'));
  const path = join(folder, 'backup');
  fs.writeFileSync(path, '');
  const originals = replacements.map(([owner, name]) => Reflect.get(owner, name));
  for (const [owner, name, replacement] of replacements) Reflect.set(owner, name, replacement);
  syncBuiltinESMExports();
  try {
    return await use(path);
  } finally {
    for (const [i, [owner, name]] of replacements.entries()) Reflect.set(owner, name, originals[i]);
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  }
}

function jobOf({ log, runtime, machine }: AppProcess, path: string): RestoreJob {
  const { signal } = new AbortController();
  const unused = new PassThrough();
  const io = { env: {}, stdin: unused, stdout: unused, stderr: unused, catchInterrupt: () => signal };
  const target = { urls: machine.world.nodes.urls, timeoutMs, fetch: runtime.fetch };
  return { log, target, io, signal, path, progress: new Progress(unused), warn: () => {} };
}

/** Resolves with the offset up to which the streams are saved. */
export async function backUp(process: AppProcess, path: string): Promise<number> {
  const job = jobOf(process, path);
  await saveStreams({ ...job, isStale: false });
  const header = await headerOf(streamsPathOf(path), job);
  return Number.parseInt(`${header?.up_to}`, 10);
}

export async function restore(process: AppProcess, path: string): Promise<void> {
  const job = jobOf(process, path);
  const plan = await planStreams(job);
  if (plan) await restoreStreams(plan, job);
}
