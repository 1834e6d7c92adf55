/** A few random simulations, with seeds that no earlier commit has tried. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isSoak } from '../support/seeds.ts';
import { firstSeedIn } from './commitSeeds.ts';

const CommitSeeds = suite('seeds from the commit');

/** The built test is one folder deeper than its source. */
const root = join(import.meta.dirname, '../../');
const simulator = join(import.meta.dirname, 'simulate.ts');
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

/** For each world of the library's simulation, a line of the summary that shows its work. All seeds may choose the same world. */
const libraryWork = [
  /^jobs .* [1-9][\d,]* results/,
  /^queues .* [1-9][\d,]* runs/,
  /^embedded .* [1-9][\d,]* names/,
  /^absences +[1-9][\d,]* calls/,
  /^outbox +[1-9][\d,]* jobs/,
  /^steps .* of [1-9][\d,]* jobs/,
];

for (const [name, kind, busy] of [
  ['the nodes', [], /^writes +[1-9][\d,]* acknowledged/m],
  ['the library', ['--library'], new RegExp(libraryWork.map(({ source }) => source).join('|'), 'm')],
] as const)
  CommitSeeds(`violate nothing in ${name}`, () => {
    const args = [...kind, '--from', String(firstSeedIn(root)), '--seeds', isSoak ? '5' : '1'];
    // This line also explains a run that hangs. After a violation, the simulator prints the command for that one seed.
    process.stdout.write(`To repeat this run: npm run simulate -- ${args.join(' ')}\n`);
    const { SEED, ...env } = process.env;
    const { status, stdout, stderr } = spawnSync(process.execPath, [simulator, ...args], { encoding: 'utf8', env });
    assert.is(status, 0, `${stderr}\n${stdout}`);
    assert.match(stdout, busy);
  });

CommitSeeds.run();
