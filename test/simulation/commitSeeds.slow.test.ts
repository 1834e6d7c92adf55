/** Each commit gives a search other seeds. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { firstSeedIn } from './commitSeeds.ts';

const CommitSeeds = suite('seeds from the commit');

const hasGit = spawnSync('git', ['--version']).status === 0;

CommitSeeds('start at the hash of the commit, and at a random seed where there is none', () => {
  const folder = mkdtempSync(join(tmpdir(), 'commit-seeds-'));
  try {
    // This is the least that git accepts as a repository. It has no commit yet.
    for (const name of ['objects', 'refs']) mkdirSync(join(folder, '.git', name), { recursive: true });
    const head = join(folder, '.git', 'HEAD');
    writeFileSync(head, 'ref: refs/heads/main\n');
    assert.ok(Number.isSafeInteger(firstSeedIn(folder)));
    assert.is.not(firstSeedIn(folder), firstSeedIn(folder));

    writeFileSync(head, `${'0123456789ab'.padEnd(40, 'f')}\n`);
    assert.is(firstSeedIn(folder) === 0x0123456789ab, hasGit);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

CommitSeeds.run();
