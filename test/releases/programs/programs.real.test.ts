/**
 * The examples, the manual's programs and the library's tests of each release compile and run against the current package and nodes.
 * docs/testing.md describes the check, and results/releases.json lists what ran and what did not.
 *
 * `npm run keep -- TAG` saves a release's sources in test/releases/, so the check needs no git history. A test that uses the
 * library's internals is left out, and the other tests of its file still run. Only the soak runs the tests that are expected to
 * fail.
 *
 * CI checks 0.9.0 and the newest release, and the soak checks all of them.
 *
 * - If a released test fails, fix the library. Only if its expectation no longer holds, add it to exceptions.ts with the reason.
 * - Released tests use the current helpers, such as those in test/support/. If you move one, map its old path in imports.ts.
 * - regressions.md adds programs that a release once broke, and that no released test covers.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { endAllOnSignals } from '../../../scripts/test/run.ts';
import { cores, saveResult, say, seconds } from '../../../scripts/test/testRun.ts';
import { tierOf } from '../../../scripts/test/tiers.ts';
import { endsOf, isSoak } from '../../support/seeds.ts';
import { type Exception, exceptions } from './exceptions.ts';
import { pathOf, runManualProgram } from './manual.ts';
import { type Plan, plans, releases } from './plan.ts';
import { compile, installPackages, writeProject } from './project.ts';
import { runTestFile } from './runTests.ts';
import { type Failure, type Outcome, problemsOf } from './verdict.ts';

const exceptionsIn = ({ release }: Plan): readonly Exception[] =>
  exceptions.filter((exception) => exception.release === release);
/** A later release may have a correct test of the same name, which must not get the short deadline. */
const hangingIn = (plan: Plan): readonly string[] =>
  exceptionsIn(plan).flatMap(({ name, failure }) => (failure === 'hangs' ? [name] : []));
/** The tests that are expected to fail take longest, so only the soak confirms that they still do. */
const omittedIn = (plan: Plan): readonly string[] => (isSoak ? [] : exceptionsIn(plan).map(({ name }) => name));
const results: Record<string, unknown> = {};

/** Compiles the release's project and runs it. As in the current suite, files that start real nodes or a browser run alone. */
async function check(plan: Plan, project: string): Promise<Failure[]> {
  const failures = await compile(project);
  const ran: Record<string, unknown> = {};
  const runs = new Map<string, () => Promise<Outcome>>([
    ...plan.testFiles.map(
      (path) => [path, () => runTestFile(project, path, hangingIn(plan), omittedIn(plan))] as const,
    ),
    ...plan.programs.map((program) => [pathOf(program), () => runManualProgram(project, program)] as const),
  ]);
  const runInLanes = async (lanes: number, tiers: readonly string[]): Promise<void> => {
    const waiting = [...runs].filter(([path]) => tiers.includes(tierOf(path))).values();
    const lane = async (): Promise<void> => {
      for (const [path, run] of waiting) {
        const beganAt = performance.now();
        const { passed, failures: found } = await run();
        failures.push(...found);
        ran[path] = { passed, failed: found.length, seconds: seconds(performance.now() - beganAt) };
      }
    };
    await Promise.all(Array.from({ length: lanes }, lane));
  };
  await runInLanes(cores + 1, ['quick', 'slow']);
  await runInLanes(1, ['real', 'soak']);

  const { release, duplicates, leftOut } = plan;
  results[release] = { ran, failures, duplicates, leftOut };
  saveResult('releases.json', results);
  say(
    `\nskipped: ${release} has ${duplicates.length} duplicates, and ${leftOut.length} left out (results/releases.json)`,
  );
  return failures;
}

const Programs = suite('released programs');

endAllOnSignals();
const folder = mkdtempSync(join(tmpdir(), 'dlog-released-'));
const modules = join(folder, 'node_modules');
Programs.before(() => installPackages(modules));
Programs.after(() => rmSync(folder, { recursive: true, force: true }));

for (const plan of endsOf(plans())) {
  Programs(`of ${plan.release} compile and run, except as listed in exceptions.ts`, async () => {
    const project = join(folder, plan.release);
    writeProject(project, modules, plan.files);
    const expected = exceptionsIn(plan);
    const failures = await check(plan, project);
    const problems = problemsOf(
      failures,
      expected.filter(({ name }) => isSoak || failures.some((each) => each.name === name)),
    );
    assert.ok(problems.length === 0, problems.join('\n\n'));
  });
}

Programs('have exceptions only for the releases that are checked', () => {
  for (const { release, name } of exceptions) assert.ok(releases.includes(release), name);
});

Programs.run();
