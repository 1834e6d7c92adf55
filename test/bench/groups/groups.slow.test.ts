/**
 * Runs the group scenarios at tiny sizes, without the rival and on one shared cluster. A scenario throws unless every message was
 * delivered and acknowledged. The figures are not judged.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SampleStore } from '../../../tools/bench/book.ts';
import { groupScenarios } from '../../../tools/bench/groups/index.ts';
import { ours, startOurs } from '../../../tools/bench/ours.ts';
import { longTimeouts } from '../../support/realCluster.ts';

const Scenarios = suite('bench: group scenarios');

const sizes = { runs: 1, seconds: 0.05, warmMs: 10, streams: 10, rounds: 1, million: 1_000 };
const unused = { scenarios: [], clients: [], tryMs: 0, calmMs: 0, dir: '', out: '' };

Scenarios('each scenario records its figures', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'bench-groups-'));
  const running = await startOurs(folder, { env: { ...longTimeouts, STABLE_MS: '0' } });
  const book = new SampleStore();
  const stage = { system: ours, running, book, folder, wanted: { ...sizes, ...unused, systems: ['ours'] }, say() {} };
  try {
    for (const { run } of groupScenarios) await run(stage);
  } finally {
    await running.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  assert.equal(
    [...new Set(book.measured().rows.map(({ scenario }) => scenario))],
    groupScenarios.map(({ name }) => name),
  );
});

Scenarios.run();
