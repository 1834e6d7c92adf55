/** Tests `npm run simulate` as a process, with and without `--jobs`, and runs a long simulation of rot and failpoints. */
import { type ChildProcess, spawnSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy } from '../support/seeds.ts';
import { withBug } from './bugs/mutant.ts';
import { type SeededBug, seededBugs } from './bugs/table.ts';
import { type FaultName, failpoints } from './faults.ts';
import { distributeSeeds, startWorker } from './player.ts';
import { runSimulation } from './run.ts';

const Simulate = suite('npm run simulate');
const Jobs = suite('simulate --jobs');
const Failpoints = suite('simulation at every failpoint');

const script = [join(import.meta.dirname, 'simulate.ts')];
/** The same script with a seeded bug. */
const buggy = withBug(
  seededBugs.find(({ name }) => name === 'promiseForgotten') as SeededBug,
  'test/simulation/simulate.ts',
);

const command = (args: readonly string[], env: Readonly<Record<string, string>> = {}, program = script) =>
  spawnSync(process.execPath, ['--no-turbo-inlining', ...program, ...args], {
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });

function simulate(args: readonly string[], env: Readonly<Record<string, string>> = {}, program = script) {
  const folder = mkdtempSync(join(tmpdir(), 'simulate-'));
  try {
    const json = join(folder, 'summary.json');
    const { status, stdout } = command([...args, '--json', json], env, program);
    return { status, stdout, summary: JSON.parse(readFileSync(json, 'utf8')) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

heavy(Simulate)('prints the seed, and the same output each time', () => {
  const [one, two] = [1, 2].map(() => command(['--nodes', '3', '--faults', 'power,cut'], { SEED: 'words' }));
  assert.is(one?.status, 0, one?.stdout);
  assert.match(one?.stdout ?? '', /^seed words: hash [0-9a-f]{8}, nothing was violated\n/);
  const withoutSpeed = (text = ''): string => text.replace(/[\d.]+ cluster-seconds/, '');
  assert.is(withoutSpeed(two?.stdout), withoutSpeed(one?.stdout));
});

Simulate('prints a summary as text and as JSON, and exits with 0', () => {
  const folder = mkdtempSync(join(tmpdir(), 'simulate-'));
  try {
    const json = join(folder, 'summary.json');
    const { status, stdout } = command(['--seeds', '1', '--from', '12', '--nodes', '3', '--json', json]);
    assert.is(status, 0, stdout);
    assert.match(stdout, /hours, .* steps, 1 seeds/);
    const summary = JSON.parse(readFileSync(json, 'utf8'));
    assert.is(summary.seeds, 1);
    assert.is(summary.violation, null);
    assert.ok(summary.acknowledged > 0);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

heavy(Simulate)('exits with 1 on a violation, and prints the invariant, the event trace and the replay command', () => {
  const folder = mkdtempSync(join(tmpdir(), 'simulate-'));
  try {
    const json = join(folder, 'summary.json');
    const args = ['--nodes', '3', '--faults', 'power,kill'];
    const found = command([...args, '--seeds', '9', '--from', '1', '--story', '12', '--json', json], {}, buggy);
    assert.is(found.status, 1, found.stdout);
    const [, seed = '', hash = ''] =
      /VIOLATION with seed (\d+) \(hash ([0-9a-f]{8})\)\n {2}I8 {2}/.exec(found.stdout) ?? [];
    assert.ok(seed !== '', found.stdout);
    assert.match(found.stdout, / I8: a promise is durable in both slots before it is sent/);
    const [, told = ''] = /\n( +ms {2}node 1 +node 2 +node 3\n(?: *[\d.]+ {2}.*\n)+)/.exec(found.stdout) ?? [];
    assert.is(told.trimEnd().split('\n').length, 13, told);
    assert.match(told, /\*\*\* BROKEN I8/);
    assert.not.match(found.stdout, /different course/);
    const { violation } = JSON.parse(readFileSync(json, 'utf8'));
    assert.equal([violation.seed, violation.hash, violation.broken[0].invariant], [seed, hash, 'I8']);

    const [, again = ''] = /\nSEED=\d+ npm run simulate -- (.*)\n/.exec(found.stdout) ?? [];
    assert.is(again, "--nodes 3 --faults 'power,kill'");
    const repeated = command([...args, '--story', '0'], { SEED: seed }, buggy);
    assert.is(repeated.status, 1);
    assert.ok(repeated.stdout.includes(`VIOLATION with seed ${seed} (hash ${hash})`), repeated.stdout);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Simulate('exits with 2 on invalid arguments', () => {
  const { status, stderr } = command(['--nodes', '2']);
  assert.is(status, 2);
  assert.match(stderr, /--nodes: 2; accepted: 3, 5 or 7/);
});

heavy(Jobs)('gives the same totals as a single process', () => {
  const [one, two] = ['1', '2'].map((jobs) => {
    const { status, stdout, summary } = simulate(['--calm', '--seeds', '3', '--from', '5', '--jobs', jobs]);
    assert.is(status, 0, stdout);
    const { coreSeconds, clusterSecondsPerSecond, jobs: processes, ...totals } = summary;
    assert.is(processes, Number(jobs));
    assert.ok(coreSeconds > 0);
    assert.ok(Math.abs(clusterSecondsPerSecond - (totals.simulatedHours * 3600) / coreSeconds) < 0.001);
    return { totals, words: stdout.replace(/[\d.]+ cluster-seconds/, '') };
  });
  assert.is(one?.totals.seeds, 3);
  assert.equal(two, one);
});

heavy(Jobs)('replaces a worker whose memory has grown too large, and the next one gives the same result', async () => {
  const pids: (number | undefined)[] = [];
  const note = (message: unknown): void => {
    const { process: child } = message as { process: ChildProcess };
    child.once('exit', () => pids.push(child.pid));
  };
  subscribe('child_process', note);
  const play = startWorker(script[0]!, 0);
  const [first, second] = [await play({ seed: 5, calm: true }), await play({ seed: 5, calm: true })];
  unsubscribe('child_process', note);
  assert.equal([new Set(pids).size, second.result.hash], [2, first.result.hash]);
});

Jobs('has run a contiguous range of seeds when time is up, even if one worker is slower', async () => {
  const played: number[] = [];
  const turns = { fast: 1, slow: 5 };
  await distributeSeeds(
    ['fast', 'slow'] as const,
    Number.POSITIVE_INFINITY,
    () => played.length < 10,
    async (player, n) => {
      for (let turn = 0; turn < turns[player]; turn++) await setImmediate();
      played.push(n);
    },
  );
  assert.ok(played.length > 10, 'the slow one had something to make up for');
  assert.equal(
    played.sort((a, b) => a - b),
    played.map((_, i) => i),
  );
});

heavy(Jobs)('exits with 1 on a violation in any worker, and prints the command and hash of that run', () => {
  const args = ['--nodes', '3', '--faults', 'power,kill', '--story', '1'];
  const { status, stdout, summary } = simulate([...args, '--seeds', '9', '--from', '1', '--jobs', '2'], {}, buggy);
  assert.is(status, 1, stdout);
  const { seed, hash } = summary.violation;
  assert.ok(stdout.includes(`VIOLATION with seed ${seed} (hash ${hash})`), stdout);
  assert.ok(stdout.includes(`\nSEED=${seed} npm run simulate -- --nodes 3 --faults 'power,kill'\n`), stdout);
  assert.is(simulate(args, { SEED: seed }, buggy).summary.violation.hash, hash);
});

heavy(Failpoints)('crashes nodes at every failpoint, and injects bit rot', () => {
  const reached = new Set<string>();
  let rots = 0;
  for (let seed = 1; seed <= 80 && (reached.size < failpoints.length || rots === 0); seed++) {
    // The leadership transfer failpoint needs a graceful shutdown that no other fault interrupts.
    const faults: readonly FaultName[] = seed % 2 === 0 ? ['failpoint', 'stop'] : ['failpoint', 'rot', 'kill'];
    const result = runSimulation({ seed: `failpoints ${seed}`, nodes: 3, safetyMs: 6000, faultEveryMs: 300, faults });
    assert.equal(result.broken, [], `seed ${seed}`);
    for (const name of result.failpoints.keys()) reached.add(name);
    rots += result.faults.get('rot') ?? 0;
  }
  assert.equal([...reached].sort(), [...failpoints].sort());
  assert.ok(rots > 0);
});

for (const each of [Simulate, Jobs, Failpoints]) each.run();
