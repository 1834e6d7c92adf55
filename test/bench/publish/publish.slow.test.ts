/** Checks that the published tables are those of the saved result, and how a run deals with failures. */
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { faultsIn, pagesOf } from '../../../tools/bench/publish/pages.ts';
import { runInProcess } from '../../../tools/bench/publish/publish.ts';
import { nothingFound, type Saved, type SavedScenario, savedFile } from '../../../tools/bench/publish/saved.ts';

const read = (file: string): string => readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');
const saved = JSON.parse(read(savedFile)) as Saved;

/** The saved result, with other findings for one scenario. */
const changed = (name: string, findings: Partial<SavedScenario>): Saved => ({
  scenarios: { ...saved.scenarios, [name]: { ...saved.scenarios.failover!, ...nothingFound, ...findings } },
});

const faultsOf = (name: string, result: Saved): string[] =>
  faultsIn(result).flatMap(({ scenario, words }) => (scenario === name ? [words] : []));

const Pages = suite('bench: published pages');

Pages('match the saved result, which is complete', () => {
  for (const [file, text] of Object.entries(pagesOf(saved, read)))
    assert.ok(read(file) === text, `${file} differs from ${savedFile}: run npm run bench -- --pages`);
  assert.equal(faultsIn(saved), []);
});

Pages('mark a loss as plainly as a win, in both languages', () => {
  const pagesWith = (ms: number) => {
    const figures = { failover: { ours: [ms, 0, 0], etcd: [2000, 0, 0], nats: [5000, 0, 0] } } as const;
    return pagesOf(changed('failover', { figures }), read);
  };
  assert.match(pagesWith(20)['README.md']!, /\| \*\*20 ms\*\* (\| )+2,000 ms \| 5,000 ms (\| )+wins \|/);
  assert.match(pagesWith(2100)['docs/speed.md']!, '| 2,100 ms | | **2,000 ms** | 5,000 ms | loses narrowly (1.05) |');
  assert.match(pagesWith(6000)['README.es.md']!, /\| 6\.000 ms (\| )+\*\*2\.000 ms\*\* \| 5\.000 ms (\| )+pierde \|/);
});

Pages('name a failed scenario, and treat a missing figure or a rate of 0 as a failure', () => {
  const failed = changed('overload', { failures: ['the disk is full'] });
  const page = pagesOf(failed, read)['docs/speed.md']!;
  assert.match(page, '- `overload` **failed**: the disk is full');
  assert.match(page, '| refused | not measured |');
  assert.equal(faultsOf('overload', failed), ['the disk is full']);
  assert.equal(faultsOf('stream-appends', changed('stream-appends', {})), ['ours has no figure for stream-appends 64']);
  const figures = { 'stream-appends 64': { ours: [1, 0, 0], nats: [0, 0, 0] } } as const;
  assert.equal(faultsOf('stream-appends', changed('stream-appends', { figures })), [
    'nats has 0 for stream-appends 64',
  ]);
});

Pages('have a column for each system that promises the same, which can win a row', () => {
  const rates = { ours: [50, 0, 0], rabbitmq: [80, 0, 0], nats: [20, 0, 0], bullmq: [30, 0, 0] } as const;
  const pages = pagesOf(changed('application', { figures: { 'application place 64': rates } }), read);
  assert.match(pages['docs/speed.md']!, '| place, 64 callers | 50/s | **80/s** | 20/s | 30/s | loses (0.63) |');
  const readme = pagesOf(changed('queue', { figures: { 'queue place 64': rates } }), read)['README.md']!;
  assert.match(readme, '| | this log | RabbitMQ | Restate | etcd | NATS | BullMQ |');
  assert.match(readme, '| a majority | a majority | a majority | a majority | no node | one node |');
  assert.match(readme, '| `add` jobs, 64 callers | 50/s | **80/s** | | | | 30/s |');
});

Pages('show Restate with its faster client in each row', () => {
  const figures = {
    'workflows steps rate': { ours: [300, 0, 0], restate: [200, 0, 0], 'restate-http': [400, 0, 0] },
    'workflows steps alone': { ours: [20, 0, 0], restate: [16, 0, 0], 'restate-http': [30, 0, 0] },
  } as const;
  const readme = pagesOf(changed('workflows', { figures }), read)['README.md']!;
  assert.match(readme, /\| 300\/s \| \| \*\*400\/s\*\* (\| )+loses \|/);
  assert.match(readme, /\| 20 ms \| \| \*\*16 ms\*\* (\| )+loses \|/);
});

Pages('have no column for an earlier release', () => {
  for (const [file, text] of Object.entries(pagesOf(saved, read))) assert.not.match(text, /^\|.*\b0\.\d+\.\d+/m, file);
});

Pages('show the same rows in both READMEs, each with a result', () => {
  const results = (file: string) => read(file).match(/(wins|loses|ties|gana|pierde|empata)[a-z ]* \|$/gm)?.length;
  assert.equal([results('README.md'), results('README.es.md')], [9, 9]);
});

Pages('let the paired ratio decide a row, which is a tie if the medians contradict it', () => {
  const figures = {
    'workflows rate': { ours: [210, 0, 0], restate: [100, 0, 0], 'restate-http': [200, 0, 0] },
    'workflows rate ratio': { restate: [2, 0, 0], 'restate-http': [0.92, 0, 0] },
    'workflows alone ratio': { restate: [0.8, 0, 0] },
  } as const;
  const pageWith = (aloneMs: number): string => {
    const alone = { 'workflows alone': { ours: [aloneMs, 0, 0], restate: [20, 0, 0] } } as const;
    return pagesOf(changed('workflows', { figures: { ...figures, ...alone } }), read)['docs/speed.md']!;
  };
  assert.match(pageWith(19), '| machines, one alone | **19 ms** | 20 ms | wins (0.80) |');
  assert.match(pageWith(21), '| machines, one alone | 21 ms | 20 ms | ties (0.80) |');
  assert.match(pageWith(21), '| machines, 64 at once | 210/s | 200/s | ties (0.92) |');
});

Pages('name every date, commit and machine from which a figure comes', () => {
  const result = changed('million', { commit: 'abc123', began: '2030-05-06T07:08:09Z', machine: '64 cores' });
  const page = pagesOf(result, read)['docs/speed.md']!;
  assert.match(page, /Measured on .*2030-05-06.* at commit .*abc123.*\n- Machine: .*64 cores/);
});

Pages('mark a time of a bad day that had not ended at its limit', () => {
  const row = 'bad-days poison total';
  const findings = { figures: { [row]: { ours: [800, 0, 0], bullmq: [960, 0, 0] } } } as const;
  const page = pagesOf(changed('bad-days', { ...findings, notes: { [`${row}, bullmq`]: 'at least' } }), read);
  assert.match(page['docs/speed.md']!, 'done or dead | **800 s** | ≥ 960 s |');
});

Pages('must have their markers', () => {
  assert.throws(() => pagesOf(saved, () => 'no table'), /docs\/speed.md needs the markers/);
});

const Run = suite('bench: a published run');

Run('saves a failure for a scenario that crashes or hangs', async () => {
  using out = mkdtempDisposableSync(join(tmpdir(), 'bench-publish-'));
  const crashed = await runInProcess(['--only', 'nothing'], out.path, 600);
  assert.equal(crashed.failures, ['its process ended without a result (exit code 2)']);
  const stopped = await runInProcess(['--list'], out.path, 0);
  assert.equal(stopped.failures, ['it did not finish within 0 s']);
});

Pages.run();
Run.run();
