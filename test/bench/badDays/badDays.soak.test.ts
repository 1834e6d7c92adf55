/** Runs the bad days at their quick sizes, with real nodes and workers. Their times and rates are not judged. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SampleStore } from '../../../tools/bench/engine/book.ts';
import type { BenchOptions } from '../../../tools/bench/engine/commandLine.ts';
import { compare } from '../../../tools/bench/engine/compare.ts';
import { rowIdOf } from '../../../tools/bench/scenarios/badDays/badDay.ts';
import { badDays } from '../../../tools/bench/scenarios/badDays/index.ts';
import { comparedRelease } from '../../../tools/bench/scenarios/badDays/libraries.ts';
import { triesCompared } from '../../../tools/bench/scenarios/badDays/sizes.ts';
import { presets } from '../../../tools/bench/scenarios/presets.ts';
import { redis } from '../../../tools/bench/systems/peers/redis.ts';
import { allowed } from '../../support/needs.ts';

const wanted: BenchOptions = {
  ...{ isQuick: true, streams: 10, logMb: 1, systems: ['ours', comparedRelease, 'redis'] },
  ...{ runs: 1, seconds: 0, warmMs: 0, rounds: 1, million: 0, tryMs: 0 },
  ...{ scenarios: [], clients: [], dir: '', out: '' },
};

async function recordsEveryRow(side: string): Promise<void> {
  const scenario = presets.find(({ name }) => name === 'bad-days')!;
  const sides = scenario.sides(wanted).filter(({ name }) => name === side);
  const folder = mkdtempSync(join(tmpdir(), 'bench-bad-days-'));
  const book = new SampleStore();
  try {
    await compare({ scenario: scenario.name, book, folder, wanted, say() {} }, sides, scenario.contests(wanted));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  assert.equal(book.failures, []);
  const { figures } = book.measured();
  assert.equal(
    figures.map(({ row }) => row),
    badDays.flatMap((day) =>
      triesCompared.flatMap((tries) => Object.keys(day.rows).map((id) => rowIdOf(day, id, tries))),
    ),
  );
  for (const { row, median } of figures)
    if (/two-kills twice|poison runs/.test(row)) assert.ok(median > 0, `the fault was not injected: ${row} is 0`);
}

const BadDays = suite('bench: bad days');

BadDays('record every row for this log', () => recordsEveryRow('ours'));

BadDays('record every row for the compared release', () => recordsEveryRow(comparedRelease));

// Working on this log does not require Redis, so its absence is not a failure, even in CI.
const withRedis = allowed(redis.missing() ?? undefined, {}) ? BadDays : BadDays.skip;

withRedis('record every row for BullMQ', () => recordsEveryRow('bullmq'));

BadDays.run();
