/** Checks that the published tables are those of the saved result, and how a run deals with failures and its time limit. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { VerdictBuilder } from '../../../tools/bench/engine/own.ts';
import type { BenchResult } from '../../../tools/bench/engine/result.ts';
import { faultsIn, pagesOf } from '../../../tools/bench/publish/pages.ts';
import { limitSeconds, optionsOf, runSteps, type Step, steps } from '../../../tools/bench/publish/plan.ts';
import { outcomeOf, publishedRows } from '../../../tools/bench/publish/rows.ts';
import {
  findingsOf,
  isTrial,
  nothingFound,
  type Saved,
  type SavedScenario,
  savedFile,
} from '../../../tools/bench/publish/saved.ts';

const read = (file: string): string => readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');
const saved = JSON.parse(read(savedFile)) as Saved;

/** The version of a method belongs to its own scenario, so the others must not inherit it. */
const { method: _, ...template } = saved.scenarios.failover!;

/** The saved result, with other findings for one scenario. */
const changed = (name: string, findings: Partial<SavedScenario>): Saved => ({
  ...saved,
  scenarios: { ...saved.scenarios, [name]: { ...template, ...nothingFound, ...findings } },
});

const faultsOf = (name: string, result: Saved): string[] =>
  faultsIn(result).flatMap(({ scenario, words }) => (scenario === name ? [words] : []));

const Pages = suite('bench: published pages');

Pages('match the saved result, which is complete unless it is a trial', () => {
  for (const [file, text] of Object.entries(pagesOf(saved, read)))
    assert.ok(read(file) === text, `${file} differs from ${savedFile}: run npm run bench -- --pages`);
  if (!isTrial(saved)) assert.equal(faultsIn(saved), []);
});

Pages('mark a loss as plainly as a win, in both languages', () => {
  const pagesWith = (ms: number) => {
    const figures = { failover: { ours: [ms, 0, 0], etcd: [2000, 0, 0], nats: [5000, 0, 0] } } as const;
    return pagesOf(changed('failover', { figures }), read);
  };
  assert.match(pagesWith(20)['README.md']!, /\| \*\*20 ms\*\* (\| )+2,000 ms \| 5,000 ms (\| )+wins \|/);
  assert.match(pagesWith(2100)['docs/speed.md']!, '| 2,100 ms | **2,000 ms** | 5,000 ms | loses narrowly | 1.05 |');
  assert.match(pagesWith(6000)['README.es.md']!, /\| 6\.000 ms (\| )+\*\*2\.000 ms\*\* \| 5\.000 ms (\| )+pierde \|/);
});

Pages('show a value without its limit, and a check that did not hold, and treat neither as a failure', () => {
  const judge = new VerdictBuilder();
  judge.aim('memoryMiB', 80, { most: 100 }, 'small enough');
  judge.aim('startMs', 3000, { most: 2000 }, 'too slow');
  for (const id of ['killedStartMs', 'trimmedStartMs', 'gapMs', 'pauseMs'])
    judge.aim(id, 1, { most: 2 }, 'short enough');
  judge.look(false, 'some writes failed');
  const result = { systems: [], figures: [], failures: [], verdicts: [judge.verdict('stream-table', 'ours')] };
  const missed = changed('stream-table', findingsOf(result as unknown as BenchResult));
  const page = pagesOf(missed, read)['docs/speed.md']!;
  assert.match(page, '| a million streams: extra start time | 3,000 ms |\n');
  assert.match(page, '- `stream-table` **failed** a check: some writes failed');
  assert.not.match(page, 'too slow');
  assert.equal(faultsOf('stream-table', missed), []);
});

Pages('name a failed scenario, and treat a missing figure as a failure', () => {
  const failed = changed('stream-table', { failures: ['the disk is full'] });
  const page = pagesOf(failed, read)['docs/speed.md']!;
  assert.match(page, '- `stream-table` **failed**: the disk is full');
  assert.match(page, 'extra start time | not measured |');
  assert.equal(faultsOf('stream-table', failed), ['the disk is full']);
  const failedQueue = changed('queue', { failures: ['the disk is full'] });
  assert.match(pagesOf(failedQueue, read)['docs/speed.md']!, '- `queue` **failed**: the disk is full');
  assert.equal(faultsOf('stream-table', changed('stream-table', {})), [
    'no figure for memoryMiB, startMs, killedStartMs, gapMs, pauseMs',
  ]);
  const figures = { memory: { ours: [0, 0, 0] } } as const;
  assert.match(faultsOf('million', changed('million', { figures, isTrial: false })).join(), 'ours has 0');
});

Pages('count the failure of a scenario that is published separately', () => {
  for (const name of ['jobs-retry', 'memory-cap'])
    assert.equal(faultsOf(name, changed(name, { failures: ['the disk is full'] })), ['the disk is full']);
});

Pages('have a column for each system that promises the same, which can win a row', () => {
  const rates = { ours: [50, 0, 0], rabbitmq: [80, 0, 0], nats: [20, 0, 0], bullmq: [30, 0, 0] } as const;
  const pages = pagesOf(changed('application', { figures: { 'application place 64': rates } }), read);
  assert.match(pages['docs/speed.md']!, '| place orders, 64 callers | 50/s | **80/s** | 20/s | 30/s | loses |');
  const readme = pagesOf(changed('queue', { figures: { 'queue place 64': rates } }), read)['README.md']!;
  assert.match(readme, '| | this log | RabbitMQ | Restate | etcd | NATS | BullMQ |');
  assert.match(readme, '| a majority | a majority | a majority | a majority | no node | one node |');
  assert.match(readme, '| `add` jobs, 64 callers | 50/s | **80/s** | | | | 30/s |');
});

Pages('compare workflows with Restate, and the wake of a long instance with that of a short one', () => {
  const alone = { ours: [20, 0, 0], restate: [16, 0, 0] } as const;
  const workflows = changed('workflows', { figures: { 'workflows alone': alone } });
  assert.match(pagesOf(workflows, read)['docs/speed.md']!, '| machines, one alone | 20 ms | **16 ms** | loses |');
  const figures = {
    'workflows-wake send': { long: [30, 0, 0], short: [20, 0, 0] },
    'workflows-wake send ratio': { short: [1.5, 0, 0] },
  } as const;
  assert.match(pagesOf(changed('workflows-wake', { figures }), read)['docs/speed.md']!, '| 30 ms | 20 ms | 1.50 |');
});

Pages('show workflows with slow tasks, and DBOS only if it took part', () => {
  const figures = {
    'workflows slow cpu': { ours: [12, 0, 0], '0.11.0': [20, 0, 0] },
    'workflows slow cpu ratio': { '0.11.0': [0.6, 0, 0] },
  } as const;
  const pages = pagesOf(changed('workflows', { figures, versions: { '0.11.0': '0.11.0' } }), read);
  assert.match(pages['docs/speed.md']!, '| the same: CPU time for a workflow | 12 ms |\n');
  assert.not.match(pages['docs/speed.md']!, 'DBOS, one Postgres');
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

Pages('keep the main results within 2,000 words', () => {
  const [main = ''] = read('docs/speed.md').split('\n## Further results\n');
  const count = main.trim().split(/\s+/).length;
  assert.ok(
    count <= 2_000,
    `they have ${count} words: move details to the further results, and methods to their source files`,
  );
});

Pages('show the same rows in both READMEs, with a result for each one that was measured', () => {
  const measured = publishedRows.filter((row) => row.readme && outcomeOf(saved, row)).length;
  const block = (file: string, name: string): string => read(file).split(`speed:${name} -->`)[1]!;
  for (const file of ['README.md', 'README.es.md'])
    assert.is(block(file, 'table').match(/(wins|loses|ties|gana|pierde|empata)[a-z ]* \|$/gm)?.length, measured, file);
});

Pages('have a column for pg-boss only if it was measured', () => {
  const rates = { ours: [50, 0, 0], rabbitmq: [40, 0, 0], bullmq: [30, 0, 0] } as const;
  const pageWith = (more: object): string =>
    pagesOf(changed('queue', { figures: { 'queue place 64': { ...rates, ...more } } }), read)['docs/speed.md']!;
  assert.match(pageWith({}), '| add jobs, 64 callers | **50/s** | 40/s | 30/s | wins | 1.25 |');
  assert.match(pageWith({ 'pg-boss': [100, 0, 0] }), '| 50/s | 40/s | 30/s | **100/s** | loses | 0.50 |');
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
  assert.match(pageWith(19), '| machines, one alone | **19 ms** | 20 ms | wins | 0.80 |');
  assert.match(pageWith(21), '| machines, one alone | 21 ms | 20 ms | ties | 0.80 |');
  assert.match(pageWith(21), '| machines, 64 at a time | 210/s | 200/s | ties | 0.92 |');
});

Pages('name the commit and the date under each table', () => {
  const result = changed('tls', { commit: 'abc123', began: '2030-05-06T07:08:09Z' });
  const page = pagesOf(result, read)['docs/speed.md']!;
  assert.match(page, '*Measured on 2030-05-06 at commit abc123.*\n<!-- /speed:tls -->');
  for (const [, name, text] of page.matchAll(/<!-- speed:(\S+) -->(.*?)<!--/gs))
    if (text!.includes('| --- |')) assert.match(text!, /Measured on \S+ at commit \w+/, name);
});

Pages('show the embedded log once it is published', () => {
  const figures = { 'embedded takeover call': { 'bundled openLog': [1234, 0, 0] } } as const;
  const page = pagesOf(changed('embedded', { figures }), read)['docs/speed.md']!;
  assert.match(page, '| the owner is killed: until calls go on | 1,234 ms |');
});

Pages("show the queue's CPU time beside that of its rivals", () => {
  const figures = {
    'queue bill 100 ratio': { '0.11.0': [1.5, 0, 0], rabbitmq: [1.2, 0, 0] },
    'queue bill 100 cpu': { ours: [200, 0, 0], '0.11.0': [300, 0, 0], rabbitmq: [400, 0, 0], bullmq: [100, 0, 0] },
  } as const;
  const page = pagesOf(changed('queue', { figures, versions: { '0.11.0': '0.11.0' } }), read)['docs/speed.md']!;
  assert.match(page, '| drain, concurrency 100 | 200 µs | 400 µs | 100 µs |\n');
});

Pages('show the rows, sides and sizes that a scenario with many jobs ran with, and name its options', () => {
  const findings = {
    overrides: '--rows alone --sizes 500',
    versions: { ours: 'abc', '0.11.0': '0.11.0', bullmq: '8' },
    figures: { 'jobs-retry cpu 500': { ours: [50, 0, 0], '0.11.0': [70, 0, 0], bullmq: [100, 0, 0] } },
  } as const;
  const page = pagesOf(changed('jobs-retry', findings), read)['docs/speed.md']!;
  const lines = [
    '| `jobs-retry` | this log, 500 jobs | BullMQ, 500 jobs |',
    '| --- | --- | --- |',
    '| alone: CPU time for retrying | 50 ms | 100 ms |',
  ];
  assert.match(page, lines.join('\n'));
  assert.match(page, 'Options: `--rows alone --sizes 500`.');
});

Pages('sum up a scenario with many jobs by its largest size', () => {
  const figures = {
    'jobs-retry act alone 500': { ours: [50, 0, 0], bullmq: [10, 0, 0] },
    'jobs-retry act alone 5000': { ours: [400, 0, 0], bullmq: [90, 0, 0] },
  } as const;
  const page = pagesOf(changed('jobs-retry', { figures }), read)['docs/speed.md']!;
  assert.match(page, '| retry 5,000 jobs | 400 ms | 90 ms |');
  assert.not.match(page, 'retry 500 jobs');
});

Pages('say which figures are older than their method, and excuse only those for being incomplete', () => {
  const { method } = steps.find(({ scenario }) => scenario === 'queue')!;
  const older = changed('queue', {});
  const current = changed('queue', { method: method! });
  const note = /an earlier version of the method.*\n<!-- \/speed:queue/;
  assert.match(pagesOf(older, read)['docs/speed.md']!, note);
  assert.not.match(pagesOf(current, read)['docs/speed.md']!, note);
  assert.equal(faultsOf('queue', older), []);
  assert.match(faultsOf('queue', current).join(), 'no figure for');
});

Pages('name the scenarios that ran on another machine', () => {
  const machine = { ...saved.machine, cores: 64, cpu: 'Other' };
  assert.match(pagesOf(changed('tls', { machine }), read)['docs/speed.md']!, 'For `tls`, it had 64 cores (Other), ');
  const page = pagesOf(changed('failover', { machine }), read)['docs/speed.md']!;
  assert.match(page, 'For `failover`, it had 64 cores (Other), ');
});

Pages('mark a time of a bad day that had not ended at its limit', () => {
  const row = 'bad-days poison total 10';
  const findings = { figures: { [row]: { ours: [800, 0, 0], bullmq: [960, 0, 0] } } } as const;
  const page = pagesOf(changed('bad-days', { ...findings, loads: { [`${row}, bullmq`]: 'at least' } }), read);
  assert.match(page['docs/speed.md']!, '| not measured | 800 s | not measured | ≥ 960 s |');
  assert.match(page['docs/speed.md']!, 'done or dead | 800 s | ≥ 960 s |');
});

Pages('all say so if any figure is from a trial run', () => {
  for (const [file, text] of Object.entries(pagesOf(changed('tls', { isTrial: true }), read)))
    assert.match(text, /quick trial run|prueba rápida/, file);
});

Pages('must have their markers', () => {
  assert.throws(() => pagesOf(saved, () => 'no table'), /docs\/speed.md needs the markers/);
});

const Run = suite('bench: a published run');

/** Runs steps on a simulated clock. Each takes its expected time, unless its name says otherwise. */
async function outcomesOf(...planned: readonly (readonly [string, number, boolean?])[]) {
  const chosen = planned.map(
    ([scenario, seconds, isOptional = false]): Step => ({ scenario, seconds, isOptional, options: '' }),
  );
  const outcomes: Record<string, string> = {};
  let now = 0;
  await runSteps(chosen, {
    elapsed: () => now,
    run: async ({ scenario, seconds }, allowed) => {
      if (scenario === 'crashes') throw new Error('it crashed');
      now += scenario === 'hangs' ? allowed : seconds;
      return scenario === 'hangs' ? undefined : nothingFound;
    },
    save: ({ scenario }, found) => {
      outcomes[scenario] = found instanceof Error ? found.message : 'measured';
    },
    say() {},
  });
  assert.ok(now < limitSeconds);
  return outcomes;
}

Run('goes on after a scenario that crashes or hangs', async () => {
  assert.equal(await outcomesOf(['crashes', 10], ['hangs', 10], ['works', 10]), {
    crashes: 'it crashed',
    hangs: 'it did not finish within 30 s',
    works: 'measured',
  });
});

Run('leaves out the optional scenarios for which there is no time', async () => {
  assert.equal(
    await outcomesOf(['first', limitSeconds - 100], ['long', 200, true], ['short', 10, true], ['hangs', 60, true]),
    {
      first: 'measured',
      short: 'measured',
    },
  );
});

Run("replaces a step's options with those of the command line", () => {
  const step = { scenario: 'queue', options: '--runs 5 --seconds 1', seconds: 1 };
  assert.is(optionsOf(step, false, {}), '--runs 5 --seconds 1 --warm 2');
  assert.is(optionsOf(step, false, { runs: '3', rows: 'a, b' }), '--seconds 1 --warm 2 --runs 3 --rows a,b');
});

Run('is planned to fit its time limit', () => {
  assert.ok(steps.reduce((sum, { seconds }) => sum + seconds, 0) < limitSeconds);
});

Pages.run();
Run.run();
