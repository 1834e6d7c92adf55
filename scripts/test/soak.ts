/** `npm run soak` runs the searches and the heavy suites (soakParts.ts). A release needs a clean soak of its commit. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { type Counts, summaryLine } from './judge.ts';
import { endAllOnSignals } from './run.ts';
import { partOf, seedsIn, soakOf, soakParts, usage } from './soakParts.ts';
import { commit, cores, root, saveResult, say, seconds, TestRun, testFiles } from './testRun.ts';

const { parts, minutes } = optionsOrExit('npm run soak', soakOf(process.argv.slice(2)), usage);
const savedFile = join(root, 'results', 'soak.json');
const keptOutputBytes = 64 * 1024;

/** Runs an npm script, and shows its output. Returns the end of that if the script fails, and otherwise null. */
async function failureOf(script: readonly string[]): Promise<string | null> {
  const child = spawn(process.execPath, ['scripts/bootstrap.mjs', ...script], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const stop = (): void => void child.kill();
  process.once('exit', stop);
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    process.stdout.write(text);
    output = (output + text).slice(-keptOutputBytes);
  });
  const [code] = await once(child, 'close');
  process.off('exit', stop);
  return code === 0 ? null : output;
}

/** Runs one part, and saves its result beside those of the other parts. A script counts as one test. */
async function soak(name: string): Promise<Counts & { readonly failures: readonly string[] }> {
  const { about, script } = soakParts[name] ?? {};
  const saved = existsSync(savedFile) ? JSON.parse(readFileSync(savedFile, 'utf8')) : {};
  const [beganAt, tested] = [performance.now(), commit()];
  say(`== ${name}: ${about}`);
  saveResult('soak.json', { ...saved, [name]: undefined }); // An interrupted part must not leave an older result behind.
  const run = new TestRun('full');
  await run.files(testFiles().filter((path) => partOf(path) === name));
  const { failures } = run;
  const counts = { ...run.counts };
  const outputs = run.outcomes.filter(({ failed }) => failed > 0).map(({ output }) => output);
  if (script) {
    const command = script(minutes, cores);
    const output = await failureOf(command);
    counts[output === null ? 'passed' : 'failed']++;
    if (output !== null) {
      outputs.push(output);
      failures.push(`failed (see above): npm run ${command[0]}`);
    }
  }
  const failingSeeds = seedsIn(outputs.join('\n'));
  const result = { commit: tested, seconds: seconds(performance.now() - beganAt), ...counts, failures, failingSeeds };
  saveResult('soak.json', { ...saved, [name]: result });
  say(`== ${name}: ${summaryLine(counts)}\n`);
  return result;
}

endAllOnSignals();
const results: Awaited<ReturnType<typeof soak>>[] = [];
for (const name of parts) results.push(await soak(name));
const total = (key: keyof Counts): number => results.reduce((sum, result) => sum + result[key], 0);
for (const failure of results.flatMap(({ failures }) => failures)) say(failure);
say(summaryLine({ passed: total('passed'), failed: total('failed'), skipped: total('skipped') }));
process.exitCode = total('failed') === 0 ? 0 : 1;
