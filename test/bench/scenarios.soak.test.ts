/**
 * Runs each scenario at its quick sizes, with real nodes and workers, beside the last release, and Redis if it is installed. A
 * scenario fails unless it reads back what it wrote. The figures are not judged.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Measured, SampleStore } from '../../tools/bench/engine/book.ts';
import { type Contest, compare, type Side } from '../../tools/bench/engine/compare.ts';
import { faultsIn } from '../../tools/bench/publish/pages.ts';
import { findingsOf } from '../../tools/bench/publish/saved.ts';
import { comparedRelease } from '../../tools/bench/scenarios/badDays/libraries.ts';
import { scenarios } from '../../tools/bench/scenarios/index.ts';
import { bill } from '../../tools/bench/scenarios/shop/contests.ts';
import { rabbitShop } from '../../tools/bench/scenarios/shop/rabbitShop.ts';
import { rabbitmq } from '../../tools/bench/systems/peers/rabbitmq.ts';
import { allowed } from '../support/needs.ts';

const Scenarios = suite('bench: scenarios');
const wanted = { runs: 1, seconds: 0.2, warmMs: 200, isQuick: true };

async function measure(scenario: string, sides: readonly Side[], contests: readonly Contest[]): Promise<Measured> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-scenarios-'));
  const book = new SampleStore();
  try {
    await compare({ scenario, book, folder, wanted, say() {} }, sides, contests);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  return book.measured();
}

/** bench.soak.test.ts runs most of those that measure one system at a time. `overload` judges times, and `memory-cap` needs root. */
const compared = scenarios.filter(({ name, isSerial }) => !isSerial && !['overload', 'memory-cap'].includes(name));

for (const { name, sides, contests } of compared)
  Scenarios(`${name} records every figure that is published`, async () => {
    const chosen = sides.filter(({ system }) => ['ours', comparedRelease, 'redis'].includes(system.name));
    const measured = await measure(name, chosen, contests(wanted));
    const findings = { ...findingsOf(measured), machine: '', commit: '', began: '', seconds: 0 };
    assert.equal(faultsIn({ scenarios: { [name]: findings } }), []);
    for (const side of chosen.filter(({ system }) => system.missing() === null))
      assert.ok(
        measured.figures.some(({ system }) => system === side.name),
        `${side.name} has no figures`,
      );
    for (const { row, median } of measured.figures)
      if (/two-kills twice|poison runs/.test(row)) assert.ok(median > 0, `the fault was not injected: ${row} is 0`);
  });

// Working on this log does not require RabbitMQ, so its absence is not a failure, even in CI.
const withRabbit = allowed(rabbitmq.missing() ?? undefined, {}) ? Scenarios : Scenarios.skip;

withRabbit('RabbitMQ writes one invoice for each order, and its nodes end with the run', async () => {
  const pids: number[] = [];
  const notePids: Contest = {
    words: 'noting the pids',
    run: async (_, [cluster]) => void pids.push(...cluster!.running.processes().map(({ pid }) => pid)),
  };
  const side = { name: 'rabbitmq', system: rabbitmq, openShop: rabbitShop };
  assert.equal((await measure('test', [side], [notePids, bill(8)])).failures, []);
  assert.equal(
    pids.map((pid) => existsSync(`/proc/${pid}`)),
    [false, false, false],
  );
});

Scenarios.run();
