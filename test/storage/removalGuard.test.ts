import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DiskFile, DiskOutcome } from '../../actors/ports.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import { folderRemoved, RemovalGuard } from '../../storage/removalGuard.ts';

const Guard = suite('the removal guard');

Guard('notices a deleted folder without a write, when the free space is measured', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'removal-'));
  writeFileSync(join(folder, 'identity'), 'x');
  let heard = (_: string): void => {};
  const guard = new RemovalGuard(folder, 'identity', (reason) => heard(reason));
  const disk = guard.guard(fileDisk(folder));
  const measure = (): Promise<string> =>
    new Promise((resolve) => {
      heard = resolve;
      disk.space(() => resolve('measured'));
    });
  const opened = await new Promise<DiskOutcome<DiskFile>>((resolve) => disk.open('identity', resolve));
  if (opened.ok) opened.value.close();
  assert.is(await measure(), 'measured');
  rmSync(folder, { recursive: true });
  assert.match(await measure(), folderRemoved);
  guard.close();
});

Guard.run();
