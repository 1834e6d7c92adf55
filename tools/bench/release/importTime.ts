/** The time that a new process takes to import `distributed-log/client`, as the package of each version provides it. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { baselineRelease, baselineReleaseCommit } from '../../../test/support/releases.ts';
import { rowMaker } from '../book.ts';
import { type Contest, judgeRatio, recordWithRatios } from '../comparison/compare.ts';
import { said } from '../machine.ts';
import { inTurns } from '../stage.ts';

const root = fileURLToPath(new URL('../../../../', import.meta.url));

/** Compiles the client of the baseline release module by module, as its package had it. The kept library is a bundle, which loads faster. */
async function buildLastRelease(folder: string): Promise<void> {
  const { build, transform } = await import('esbuild');
  const archive = `${folder}.tar`;
  mkdirSync(folder);
  execFileSync('git', ['-C', root, 'archive', '--output', archive, baselineReleaseCommit]);
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  const { metafile } = await build({
    absWorkingDir: folder,
    entryPoints: ['client/node.ts'],
    bundle: true,
    packages: 'external',
    format: 'esm',
    metafile: true,
    write: false,
  });
  for (const source of Object.keys(metafile.inputs)) {
    const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
    const { code } = await transform(readFileSync(join(folder, source), 'utf8'), { loader: 'ts', tsconfigRaw });
    const file = join(folder, 'dist', source.replace(/\.ts$/, '.js'));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, code.replaceAll('.ts"', '.js"'));
  }
}

const program = `const beganAt = performance.now();
await import('distributed-log/client');
console.log(String(performance.now() - beganAt));`;

export const importTime: Contest = {
  words: 'importing the client',
  run: async (bench) => {
    if (said('git', '-C', root, 'cat-file', '-t', baselineReleaseCommit) !== 'commit')
      return bench.say(`    the import is not measured, because this checkout lacks the history of ${baselineRelease}`);
    const released = join(bench.folder, 'package');
    await buildLastRelease(released);
    const sides = [
      { name: 'ours', cwd: root },
      { name: baselineRelease, cwd: released },
    ];
    const samples = await inTurns(sides, 3 * bench.wanted.runs, async ({ cwd }) =>
      Number(execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd, encoding: 'utf8' })),
    );
    const row = rowMaker(bench.scenario, `${bench.scenario} `)('import', 'importing the client', 'ms');
    recordWithRatios(bench, row, sides, samples);
    judgeRatio(bench, row.id, ['ours', baselineRelease], { most: 0.5 });
  },
};
