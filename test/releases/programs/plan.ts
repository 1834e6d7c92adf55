/** Decides what is compiled and what runs for each release: everything is compiled, and nothing runs twice. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/test/testRun.ts';
import { tierOf } from '../../../scripts/test/tiers.ts';
import { examples } from '../../support/manual.ts';
import { keptReleases } from '../../support/releases.ts';
import { isSoak } from '../../support/seeds.ts';
import { collectFiles, keptFilesOf } from './collect.ts';
import { withoutDuplicates } from './duplicates.ts';
import { identityOf, type ManualProgram, manualProgramsOf, pathOf } from './manual.ts';
import type { LeftOut } from './publicParts.ts';
import { programsIn } from './selection.ts';
import type { Files } from './sources.ts';

export interface Plan {
  readonly release: string;
  /** The contents of the release's project. */
  readonly files: Files;
  readonly testFiles: readonly string[];
  readonly programs: readonly ManualProgram[];
  /** The tests and programs that are only compiled, because the current suite or an earlier release runs the same. */
  readonly duplicates: readonly string[];
  readonly leftOut: readonly LeftOut[];
}

/** The releases from 0.9.0 on, oldest first. */
export const releases: readonly string[] = keptReleases.slice(keptReleases.indexOf('0.9.0'));

/** CI leaves some or all of the current tests in these files to the soak, and must not run their released copies instead. */
const heavyFiles = /\/(?:fakeTimers|ordersBrowser)\./;
const runsNow = (path: string): boolean => isSoak || (tierOf(path) !== 'soak' && !heavyFiles.test(path));

const filesWhere = (files: Files, isWanted: (path: string) => boolean): Files =>
  Object.fromEntries(Object.entries(files).filter(([path]) => isWanted(path)));

/** Programs that a later release once broke. They are written for the first of `releases`, as if they were in its manual. */
const regressions = (): Files => ({
  'regressions.md': readFileSync(join(root, 'test/releases/programs/regressions.md'), 'utf8'),
});

export function plans(): Plan[] {
  const today = programsIn(collectFiles(root)).files;
  // The examples are started by the current `npm run example`, which finds them by a relative path.
  const runner = filesWhere(today, (path) => path.startsWith('scripts/'));
  const seen = new Set(examples.map(identityOf));
  withoutDuplicates(filesWhere(today, runsNow), seen);

  const isNew = (program: ManualProgram): boolean => {
    const isSeen = seen.has(identityOf(program));
    seen.add(identityOf(program));
    return !isSeen;
  };

  return releases.map((release) => {
    const kept = programsIn(keptFilesOf(release));
    const { files, testFiles, duplicates } = withoutDuplicates(kept.files, seen);
    const manual = manualProgramsOf(release, { ...files, ...(release === releases[0] && regressions()) });
    const programs = manual.filter(isNew);
    const ofSoak = testFiles.filter((path) => !runsNow(path));
    return {
      release,
      files: {
        ...filesWhere(files, (path) => !path.startsWith('scripts/')),
        ...runner,
        ...Object.fromEntries(manual.map((program) => [pathOf(program), program.code])),
      },
      testFiles: testFiles.filter(runsNow),
      programs,
      duplicates: [...duplicates, ...manual.filter((program) => !programs.includes(program)).map(pathOf)],
      leftOut: [...kept.leftOut, ...ofSoak.map((name) => ({ name, reason: 'It runs in the soak.' }))],
    };
  });
}
