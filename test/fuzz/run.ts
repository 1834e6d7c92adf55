/**
 * Runs one file of this folder on one seed after another, until it has used the given minutes of CPU time:
 *
 *   node test/fuzz/run.ts archive 10
 *
 * The first seed comes from the clock, unless FUZZ_SEED gives it. A parser that trusts a length runs out of memory or time here.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Effort } from './property.ts';

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const limits = { execArgv: ['--max-old-space-size=512'], timeout: 15 * 60_000 };
const names = readdirSync(new URL('.', import.meta.url)).flatMap(
  (file) => /^(\w+)\.slow\.test\.ts$/.exec(file)?.[1] ?? [],
);
const [name = '', minutes] = process.argv.slice(2);
const firstSeed = Number(process.env.FUZZ_SEED ?? Date.now() % 2 ** 30);
if (!names.includes(name) || !(Number(minutes) > 0)) {
  say(`Usage: node test/fuzz/run.ts FILE MINUTES\nFILE is one of ${names.join(', ')}.`);
  process.exit(2);
}
const file = join(import.meta.dirname, `${name}.slow.test.ts`);

async function runOnce(seed: number): Promise<Effort | null> {
  const env = { FUZZ: '20000', FUZZ_SECONDS: '20', ...process.env, FUZZ_SEED: `${seed}` };
  const child = fork(file, { ...limits, env, silent: true });
  const efforts: Effort[] = [];
  let output = '';
  child.on('message', (effort: Effort) => efforts.push(effort));
  for (const stream of [child.stdout, child.stderr]) stream?.setEncoding('utf8').on('data', (text) => (output += text));
  const [code, signal] = await once(child, 'close');
  if (code === 0 && efforts[0]) return efforts[0];
  say(`${output}\n${name} failed (${signal ?? `exit code ${code}`}). To repeat it, run:`);
  say(`FUZZ=${env.FUZZ} FUZZ_SECONDS=600 FUZZ_SEED=${seed} node ${file}`);
  process.exitCode = 1;
  return null;
}

let [inputs, cpuSeconds] = [0, 0];
for (let seed = firstSeed; cpuSeconds < 60 * Number(minutes); seed++) {
  const effort = await runOnce(seed);
  if (!effort) break;
  inputs += effort.inputs;
  cpuSeconds += effort.cpuSeconds;
  const done = `${inputs.toLocaleString('en-US')} inputs in ${Math.floor(cpuSeconds)} s of CPU time`;
  say(`${name}: seeds ${firstSeed} to ${seed}, ${done}, no failure`);
}
