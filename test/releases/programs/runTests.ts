/** Runs a released test file in a process of its own, as `npm test` runs the current ones. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { judge } from '../../../scripts/test/judge.ts';
import { runFiles } from '../../../scripts/test/run.ts';
import { say } from '../../../scripts/test/testRun.ts';
import { byDepth } from '../../support/seeds.ts';
import { hangingVariable, omittedVariable } from './uvu.ts';
import type { Failure, Outcome } from './verdict.ts';

const timeoutMs = byDepth({ quick: 240_000, ci: 240_000, full: 1_500_000 });

/** uvu starts each report with a line like `FAIL  suite  "name"`. */
function failuresIn(output: string): Failure[] {
  const [, ...reports] = output.split(/^ +FAIL +/m);
  return reports.map((report) => ({
    name: /"(.*)"/.exec(report)?.[1] ?? '',
    message: report.split(/\n\s*\n\s*\n/, 1).join(),
  }));
}

export async function runTestFile(
  project: string,
  name: string,
  hanging: readonly string[],
  omitted: readonly string[],
): Promise<Outcome> {
  const source = readFileSync(join(project, name), 'utf8');
  const compiled = join(project, 'dist', name.replace(/\.ts$/, '.js'));
  const env = {
    ...process.env,
    [hangingVariable]: JSON.stringify(hanging),
    [omittedVariable]: JSON.stringify(omitted),
  };
  const { files } = judge(await runFiles([{ name, source, compiled }], timeoutMs, env));
  const { passed, problems, output } = files[0]!;
  for (const [line] of output.matchAll(/^skipped: .*$/gm)) say(`\n${line}`);
  // The only tests that are left in a file may be those of the soak.
  const ofFile = problems.filter((problem) => problem !== 'ran no test');
  return {
    passed,
    failures: [...failuresIn(output), ...ofFile.map((problem) => ({ name, message: `${problem}\n${output}` }))],
  };
}
