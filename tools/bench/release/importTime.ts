/** The time that a new process takes to import `distributed-log/client`, as the package of each version provides it. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { unpackEmbedded } from '../../../test/support/releases.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { rowMaker } from '../book.ts';
import { type Contest, judgeRatio, noWorse, recordWithRatios } from '../comparison/compare.ts';
import { inTurns } from '../stage.ts';

const root = fileURLToPath(new URL('../../../../', import.meta.url));

const program = `const beganAt = performance.now();
await import('distributed-log/client');
console.log(String(performance.now() - beganAt));`;

export const importTime: Contest = {
  words: 'importing the client',
  run: async (bench) => {
    const released = fileURLToPath(new URL('../../', unpackEmbedded(comparedRelease, bench.folder)));
    const sides = [
      { name: 'ours', cwd: root },
      { name: comparedRelease, cwd: released },
    ];
    const samples = await inTurns(sides, 3 * bench.wanted.runs, async ({ cwd }) =>
      Number(execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd, encoding: 'utf8' })),
    );
    const row = rowMaker(bench.scenario, `${bench.scenario} `)('import', 'importing the client', 'ms');
    recordWithRatios(bench, row, sides, samples);
    judgeRatio(bench, row.id, ['ours', comparedRelease], noWorse('low'));
  },
};
