/** A small benchmark result, for the tests of the table and the chart. */
import { type Row, SampleStore } from '../../tools/bench/engine/book.ts';
import type { BenchOptions } from '../../tools/bench/engine/commandLine.ts';
import type { BenchResult } from '../../tools/bench/engine/result.ts';

export const wanted: BenchOptions = {
  ...{ scenarios: [], systems: ['ours'], clients: [1], runs: 3, seconds: 0.05, tryMs: 50, warmMs: 20 },
  ...{ rounds: 1, million: 0, dir: '', out: '' },
};

export const row = (id: string, unit = 'messages/s', best: Row['best'] = 'high'): Row => ({
  id,
  scenario: 'single',
  words: `row <${id}>`,
  unit,
  best,
});

const book = new SampleStore();
for (const [system, sample] of [
  ['ours', 20_000],
  ['etcd', 7_000],
  ['koa', 40_000],
] as const)
  for (const part of [0.9, 1, 1.1]) book.add(row('sixty-four'), system, sample * part);
book.add(row('gap', 'ms', 'low'), 'ours', 130);
book.add(row('gap', 'ms', 'low'), 'etcd', 6_100);
export const result: BenchResult = {
  began: '2026-01-02T03:04:05.000Z',
  seconds: 60,
  wanted,
  machine: {
    cpu: 'A & B',
    cores: 2,
    memoryGiB: 4,
    kernel: 'Linux 6',
    node: 'v20.15.0',
    fileSystem: 'ext4',
    disk: 'sda',
    loadAverage: 0,
  },
  systems: [],
  missing: { redis: 'not installed' },
  ...book.measured(),
};
