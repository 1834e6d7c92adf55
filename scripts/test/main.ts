/**
 * `npm test` runs the linter, the type checker, and the test files that its arguments select (tiers.ts).
 *
 * The last line is `N passed, N failed`, followed by `, N skipped` if any were skipped. The times go to results/tests.json.
 */
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { summaryLine } from './judge.ts';
import { endAllOnSignals } from './run.ts';
import { commit, cores, saveResult, say, seconds, TestRun, testFiles } from './testRun.ts';
import { isWanted, planOf, usage } from './tiers.ts';
import { saveTimes } from './times.ts';

const plan = optionsOrExit('npm test', planOf(process.argv.slice(2), process.env), usage);
const wanted = testFiles().filter((name) => isWanted(name, plan));
const isWhole = plan.words.length === 0;
const run = new TestRun(plan.depth);
endAllOnSignals();
await Promise.all([isWhole && run.check(), run.files(wanted)]);

if (isWhole) {
  const files = Object.fromEntries(run.outcomes.map(({ name, ms }) => [name, seconds(ms)]));
  saveResult('tests.json', {
    commit: commit(),
    depth: plan.depth,
    cores,
    ...run.counts,
    queues: run.queueSeconds,
    files,
  });
  if (plan.savesTimes) saveTimes(plan.depth, files);
}
for (const failure of run.failures) say(failure);
if (wanted.length === 0) say(`no test file's path contains ${plan.words.join(' or ')}`);
const counts = { ...run.counts, ...(wanted.length === 0 && { failed: 1 }) };
say(summaryLine(counts));
process.exitCode = counts.failed === 0 ? 0 : 1;
