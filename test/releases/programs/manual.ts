/** Runs the programs of a release's manual, each against a new cluster. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Example, examplesIn, faultsOf, withLocalPorts } from '../../support/manual.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { type Scene, scenes } from './scenes.ts';
import type { Files } from './sources.ts';
import { codeOf } from './statements.ts';
import type { Outcome } from './verdict.ts';

export type ManualProgram = Example & Scene;

export const pathOf = ({ name }: Example): string => `manual/${name}.ts`;

/** Two programs are identical if they differ only in their comments, and are to print the same. */
export const identityOf = ({ code, output }: Example): string => `${codeOf(code)}\n${output}`;

export const manualProgramsOf = (release: string, files: Files): ManualProgram[] =>
  Object.entries(files)
    .flatMap(([path, text]) => (path.endsWith('.md') ? examplesIn(path, text) : []))
    .map((example) => ({ ...example, ...scenes[release]?.[example.name] }));

export async function runManualProgram(project: string, program: ManualProgram): Promise<Outcome> {
  const folder = mkdtempSync(join(project, 'run-'));
  const compiled = readFileSync(join(project, 'dist', 'manual', `${program.name}.js`), 'utf8');
  const faults: string[] = [];
  await withTestCluster({}, async (cluster) => {
    writeFileSync(join(folder, `${program.name}.js`), await withLocalPorts(compiled, cluster));
    await program.prepare?.(cluster);
    faults.push(...(await faultsOf(folder, program, program.untilDone?.(cluster))));
  });
  return { passed: 1 - faults.length, failures: faults.map((message) => ({ name: pathOf(program), message })) };
}
