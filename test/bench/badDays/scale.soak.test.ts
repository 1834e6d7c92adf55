/** Runs the days with many jobs at tiny sizes, with real nodes and workers. Their times and rates are not judged. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SampleStore } from '../../../tools/bench/engine/book.ts';
import type { BenchOptions } from '../../../tools/bench/engine/commandLine.ts';
import { compare } from '../../../tools/bench/engine/compare.ts';
import { comparedRelease } from '../../../tools/bench/scenarios/badDays/libraries.ts';
import { scaledRowIdOf, sizesOf } from '../../../tools/bench/scenarios/badDays/scale/day.ts';
import { scaledComparisons, scaledDays } from '../../../tools/bench/scenarios/badDays/scale/index.ts';

const jobs = 100;
/** BullMQ is left out if Redis is not installed. */
const wanted: BenchOptions = {
  ...{ isQuick: true, jobs, systems: ['ours', comparedRelease, 'redis'] },
  ...{ runs: 1, seconds: 0, warmMs: 0, rounds: 1, million: 0, tryMs: 0 },
  ...{ scenarios: [], clients: [], dir: '', out: '' },
};

const Scale = suite('bench: many jobs');

for (const day of scaledDays)
  Scale(`${day.name} records every row at both sizes`, async () => {
    const { sides, contests } = scaledComparisons.find(({ name }) => name === day.name)!;
    const folder = mkdtempSync(join(tmpdir(), 'bench-many-jobs-'));
    const book = new SampleStore();
    try {
      await compare({ scenario: day.name, book, folder, wanted, say() {} }, sides(wanted), contests(wanted));
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
    assert.equal(book.failures, []);
    const rowsOf = (side: string): string[] =>
      book.measured().figures.flatMap(({ row, system }) => (system === side ? [row] : []));
    const rows = sizesOf(jobs).flatMap((size) => Object.keys(day.rows).map((id) => scaledRowIdOf(day, id, size)));
    assert.equal(rowsOf('ours'), rows);
    assert.equal(rowsOf(comparedRelease), rows);
  });

Scale.run();
