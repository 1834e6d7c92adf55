/**
 * Runs the command on a real cluster, and checks that it measures, saves results and cleans up. It does not judge the numbers.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Measured } from '../../tools/bench/engine/book.ts';
import { until } from '../support/realCluster.ts';

const Bench = suite('npm run bench');
const script = join(import.meta.dirname, '../../tools/bench/bench.ts');

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}
function bench(...args: string[]): { readonly child: ChildProcess; readonly ended: Promise<Ended>; said(): string } {
  const child = spawn(process.execPath, [script, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (text) => {
    stdout += text;
  });
  child.stderr.on('data', (text) => {
    stderr += text;
  });
  const ended = new Promise<Ended>((resolve) => child.on('close', (code) => resolve({ code, stdout, stderr })));
  return { child, ended, said: () => stdout };
}

/** The processes whose environment mentions the folder, which are the nodes that were started in it. */
const nodesIn = (folder: string): string[] =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`DATA_DIR=${folder}`);
      } catch {
        return false; // The process belongs to another user, or has just exited.
      }
    });

async function inFolder(use: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-test-'));
  try {
    await use(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

Bench('measures a real cluster and produces a table and a JSON file', async () => {
  await inFolder(async (out) => {
    const only = 'versus-single,versus-delivery,failover,million';
    const args = ['--quick', '--only', only, '--out', out];
    const { code, stdout, stderr } = await bench(...args).ended;
    const files = readdirSync(out).sort();
    assert.equal(
      files.map((name) => name.replace(/^bench-[\dT-]+/, '')),
      ['.json'],
      stdout + stderr,
    );
    const result = JSON.parse(readFileSync(join(out, files[0]!), 'utf8')) as Measured;
    assert.equal(result.failures, []);
    assert.is(code, 0, stdout + stderr);
    const found = new Set(result.figures.map(({ row, system }) => `${system} ${row}`));
    for (const each of [
      'ours-http single 1',
      'ours-http single 64',
      'ours single 64',
      'ours single follower',
      'ours delivery idle p99',
      'ours failover',
      'ours handover',
      'ours silence',
      'ours memory',
      'ours disk',
      'ours read',
      'ours restart',
    ])
      assert.ok(found.has(each), `${each} is missing in ${[...found].join(', ')}`);
    assert.ok(result.figures.every(({ median, samples }) => samples.length > 0 && median >= 0));
    assert.match(stdout, '64 at a time, one message each: ours-http');
  });
});

Bench('stops the nodes and removes their data when interrupted', async () => {
  await inFolder(async (out) => {
    const run = bench('--quick', '--only', 'versus-single', '--systems', 'ours', '--out', out);
    try {
      await until('a first figure', () => (run.said().includes('one message each: ours') ? true : undefined), 120_000);
      assert.is(nodesIn(out).length, 6, 'one cluster for the WebSocket, and one for HTTP');
    } finally {
      run.child.kill('SIGINT');
    }
    assert.is.not((await run.ended).code, 0);
    await until('all nodes to end', () => (nodesIn(out).length === 0 ? true : undefined), 30_000);
    assert.equal(readdirSync(out), []);
  });
});

Bench('reports all invalid arguments at once and starts nothing', async () => {
  await inFolder(async (out) => {
    const { code, stderr } = await bench('--only', 'nope', '--runs', '0', '--out', join(out, 'not-made')).ended;
    assert.is(code, 2);
    assert.match(stderr, '--only: nope');
    assert.match(stderr, '--runs: 0');
    assert.equal(readdirSync(out), []);
  });
});

Bench.run();
