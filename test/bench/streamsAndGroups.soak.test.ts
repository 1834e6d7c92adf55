/**
 * Runs the scenarios for streams and groups at tiny sizes. A scenario fails unless it reads back what it wrote, and
 * unless every message was delivered and acknowledged. The figures are not judged.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SampleStore } from '../../tools/bench/engine/book.ts';
import { type Contest, compare } from '../../tools/bench/engine/compare.ts';
import { comparedRelease } from '../../tools/bench/scenarios/badDays/libraries.ts';
import { scenarios } from '../../tools/bench/scenarios/index.ts';
import { bill } from '../../tools/bench/scenarios/shop/contests.ts';
import { rabbitShop } from '../../tools/bench/scenarios/shop/rabbitShop.ts';
import { oneNode, ours, startOurs } from '../../tools/bench/systems/ours.ts';
import { rabbitmq } from '../../tools/bench/systems/peers/rabbitmq.ts';
import type { System } from '../../tools/bench/systems/systems.ts';
import { allowed } from '../support/needs.ts';
import { longTimeouts } from '../support/realCluster.ts';

const Scenarios = suite('bench: scenarios for streams and groups');

const sizes = {
  runs: 1,
  seconds: 0.1,
  warmMs: 100,
  streams: 10,
  events: 20,
  jobs: 25,
  logMb: 1,
  rounds: 1,
  million: 1_000,
  minutes: 0.02,
};
const wanted = {
  ...sizes,
  systems: ['ours', comparedRelease],
  scenarios: [],
  clients: [],
  tryMs: 0,
  dir: '',
  out: '',
};

/** The scenarios share one cluster of `system`, apart from the comparisons, which start their own. */
async function eachRecordsFigures(system: System, names: readonly string[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-scenarios-'));
  const running = await system.start(folder);
  const book = new SampleStore();
  try {
    for (const name of names) {
      const scenario = scenarios.find((each) => each.name === name)!;
      const bench = { scenario: name, book, folder: mkdtempSync(join(folder, name)), wanted, say() {} };
      if ('sides' in scenario) await compare(bench, scenario.sides(wanted), scenario.contests(wanted));
      else if ('run' in scenario) await scenario.run({ ...bench, system, running });
    }
  } finally {
    await running.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  assert.equal(book.failures, []);
  // The rows for delivery belong to that panel of the chart, whichever scenario measures them.
  const panels = book.measured().rows.flatMap(({ scenario }) => (scenario === 'delivery' ? [] : [scenario]));
  assert.equal([...new Set(panels)], names);
}

Scenarios('each scenario for streams records its figures', () =>
  eachRecordsFigures(oneNode, ['stream-appends', 'stream-conditional']),
);

Scenarios('each scenario for groups records its figures', () => {
  const start = (folder: string) => startOurs(folder, { env: { ...longTimeouts, STABLE_MS: '0' } });
  return eachRecordsFigures({ ...ours, start }, [
    'stream-table',
    'application',
    'workflows',
    'workflows-wake',
    'steps-parked',
    'steps-parent',
  ]);
});

Scenarios('each variant of the application records its figures', () =>
  eachRecordsFigures(oneNode, [
    'queue',
    'application-conflicts',
    'application-aged',
    'application-backlog',
    'application-limits',
    'application-steady',
    'ordinary',
  ]),
);

// Working on this log does not require RabbitMQ, so its absence is not a failure, even in CI.
const withRabbit = allowed(rabbitmq.missing() ?? undefined, {}) ? Scenarios : Scenarios.skip;

withRabbit('RabbitMQ writes one invoice for each order, and its nodes end with the run', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'bench-rabbitmq-'));
  const book = new SampleStore();
  const pids: number[] = [];
  const notePids: Contest = {
    words: 'noting the pids',
    run: async (_, [cluster]) => void pids.push(...cluster!.running.processes().map(({ pid }) => pid)),
  };
  const side = { name: 'rabbitmq', system: rabbitmq, way: 'none', skipsWarmUp: true, openShop: rabbitShop };
  await compare({ scenario: 'test', book, folder, wanted, say() {} }, [side], [notePids, bill(8)]).finally(() =>
    rmSync(folder, { recursive: true, force: true }),
  );
  assert.equal(book.failures, []);
  assert.equal(
    pids.map((pid) => existsSync(`/proc/${pid}`)),
    [false, false, false],
  );
});

Scenarios.run();
