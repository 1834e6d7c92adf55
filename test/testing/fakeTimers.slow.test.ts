/** The test kit under the fake timers of real test runners. The scenarios are in runners/. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy } from '../support/seeds.ts';

const urlOf = (path: string): URL => new URL(path, import.meta.url);
const pathOf = (path: string): string => fileURLToPath(urlOf(path));

/** Runs Node and returns its stdout. Fails unless it exits by itself with 0, and the kit has skipped no handler. */
function outputOf(...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 180_000 });
  assert.is(status, 0, stdout + stderr);
  assert.not.match(stdout + stderr, 'goes on without');
  return stripVTControlCharacters(stdout);
}

function runVitest(settings: object): string {
  const folder = mkdtempSync(join(tmpdir(), 'vitest-'));
  try {
    // Vitest leaves an installed package to Node, so it must not transform the kit here either.
    const server = { deps: { external: ['client', 'testing'].map((name) => pathOf(`../../${name}/`)) } };
    const test = { include: ['vitestSuite.ts'], exclude: [], testTimeout: 60_000, server, ...settings };
    const config = join(folder, 'vitest.config.mjs');
    writeFileSync(config, `export default ${JSON.stringify({ root: pathOf('runners'), cacheDir: folder, test })}`);
    return outputOf(pathOf('../../node_modules/vitest/vitest.mjs'), 'run', '--config', config);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const Runners = suite('testLog with fake timers');

// Vitest can fake nextTick only in its pool of threads.
heavy(Runners)('works under Vitest', () => {
  assert.match(runVitest({ pool: 'threads' }), /Tests +8 passed/);
});

heavy(Runners)('works under Vitest if a setup file fakes the timers', () => {
  const settings = { setupFiles: ['vitestSetup.ts'], testNamePattern: '^(?!.*nextTick)' };
  assert.match(runVitest(settings), /Tests +7 passed/);
});

Runners('works under node:test', () => {
  assert.match(outputOf('--test-reporter=tap', pathOf('runners/nodeSuite.ts')), /^# pass 5$/m);
});

heavy(Runners)('works under node:test if a preloaded file mocks the timers', () => {
  const preload = `--import=${urlOf('runners/nodeSetup.ts')}`;
  assert.match(outputOf('--test-reporter=tap', preload, pathOf('runners/nodeSuite.ts')), /^# pass 5$/m);
});

Runners.run();
