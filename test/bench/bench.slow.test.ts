/** Tests the pure parts of `npm run bench`: arguments, statistics and table. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { median, SampleStore } from '../../tools/bench/engine/book.ts';
import { type Choice, parseBenchArgs, usage } from '../../tools/bench/engine/commandLine.ts';
import { Histogram } from '../../tools/bench/engine/histogram.ts';
import { figureWords, tableOf } from '../../tools/bench/engine/table.ts';
import { result, row } from './aResult.ts';

const choice: Choice = {
  scenarios: [
    { name: 'single', words: 'one each', rows: ['few', 'many'] },
    { name: 'peaks', words: 'the most' },
    { name: 'soak', words: 'for long', isLong: true },
  ],
  systems: ['ours', 'etcd', 'redis'],
  published: ['single'],
};
const understood = (...args: string[]) => parseBenchArgs(args, choice);
const wantedOf = (...args: string[]) => {
  const found = understood(...args);
  if (!('ok' in found) || typeof found.ok === 'string' || 'isTrial' in found.ok) throw new Error(JSON.stringify(found));
  return found.ok;
};

const Arguments = suite('bench: arguments');

Arguments('default to three runs of every scenario that is not long', () => {
  const wanted = wantedOf();
  assert.equal(wanted.scenarios, ['single', 'peaks']);
  assert.equal(wanted.systems, ['ours', 'etcd', 'redis']);
  assert.is(wanted.runs, 3);
  assert.equal(wanted.clients, [1, 16, 64, 256]);
  assert.equal(wantedOf('--clients', '2,64').clients, [2, 64]);
  assert.is(wanted.out, 'results');
  assert.is(wanted.dir, 'results');
});
Arguments('select scenarios and systems by name, in measurement order', () => {
  const wanted = wantedOf('--only', 'soak, single', '--systems', 'redis,ours', '--out', 'here', '--dir', 'there');
  assert.equal(wanted.scenarios, ['single', 'soak']);
  assert.equal(wanted.systems, ['ours', 'redis']);
  assert.is(wanted.out, 'here');
  assert.is(wanted.dir, 'there');
});
Arguments('limit --quick to this log unless other systems are named', () => {
  assert.equal(wantedOf('--quick').systems, ['ours']);
  assert.equal(wantedOf('--quick', '--systems', 'etcd').systems, ['etcd']);
  assert.is(wantedOf('--quick').runs, 1);
  assert.is(wantedOf('--quick', '--runs', '5').runs, 5);
  assert.ok(wantedOf('--quick').seconds < wantedOf().seconds);
});
Arguments('that are invalid are all reported at once', () => {
  const found = understood(
    '--only',
    'single,nope',
    '--systems',
    '',
    '--runs',
    '0',
    '--clients',
    '1,x',
    '--seconds',
    'x',
    '--messages',
    '9',
    '--out',
    '',
  );
  assert.equal(found, {
    faults: [
      '--only: nope; accepted: any of single, peaks, soak',
      '--systems: needs a value; accepted: any of ours, etcd, redis',
      '--runs: 0; accepted: integer 1..100',
      '--seconds: x; accepted: a number from 0.1 to 3600',
      '--messages: 9; accepted: integer 10000..1000000000',
      '--clients: 1,x; accepted: integers 1..10000, separated by commas',
      '--out: needs a value; accepted: a folder',
    ],
  });
});
Arguments('select rows among those of the chosen scenarios, and exact sizes', () => {
  const wanted = wantedOf('--only', 'single', '--rows', 'many', '--sizes', '2000,100,2000');
  assert.equal(wanted.rows, ['many']);
  assert.equal(wanted.sizes, [100, 2000]);
  assert.equal(understood('--only', 'single', '--rows', 'all', '--sizes', '5'), {
    faults: [
      '--rows: all; accepted: any of few, many',
      '--sizes: 5; accepted: integers 100..4000000, separated by commas',
    ],
  });
  assert.equal(understood('--only', 'peaks', '--rows', 'few'), {
    faults: ['--rows: few; accepted: only with a scenario for which --list names rows'],
  });
});
Arguments('of --publish choose among its scenarios, and cannot change the sizes of a whole run', () => {
  assert.equal(understood('--publish', '--quick', '--only', 'single', '--runs', '2'), {
    ok: { only: ['single'], isTrial: true, overrides: { runs: '2' }, dir: 'results', out: 'results' },
  });
  assert.equal(understood('--publish', '--runs', '0', '--only', 'soak'), {
    faults: ['--only: soak; accepted: any of single', '--runs: 0; accepted: integer 1..100'],
  });
  assert.equal(understood('--publish', '--runs', '1'), {
    faults: ['--runs: 1; accepted: only with --only, because a whole run has fixed sizes'],
  });
  assert.equal(understood('--pages'), { ok: 'pages' });
});
Arguments('that are unknown are rejected, and --help and --list are recognized', () => {
  assert.ok('faults' in understood('--nope'));
  assert.ok('faults' in understood('word'));
  assert.equal(understood('--help'), { help: true });
  assert.equal(understood('-h'), { help: true });
  assert.equal(understood('--list'), { ok: 'list' });
  assert.match(usage(choice), 'ours, etcd, redis');
});

const Figures = suite('bench: results');

Figures('the median is the middle sample, or the mean of the middle two', () => {
  assert.is(median([5, 1, 100]), 5);
  assert.is(median([4, 1, 100, 2]), 3);
  assert.is(median([7]), 7);
  assert.throws(() => median([]));
});
Figures('every sample is kept, along with the minimum and maximum', () => {
  const book = new SampleStore();
  for (const sample of [3, 1, 2]) book.add(row('a'), 'ours', sample, 'so');
  book.add(row('a'), 'etcd', 9);
  assert.equal(book.measured().figures, [
    { row: 'a', system: 'ours', median: 2, min: 1, max: 3, samples: [3, 1, 2], note: 'so' },
    { row: 'a', system: 'etcd', median: 9, min: 9, max: 9, samples: [9] },
  ]);
  assert.is(book.measured().rows.length, 1);
  assert.throws(() => book.add(row('a'), 'ours', Number.NaN));
});
Figures('histogram percentiles are accurate to three digits, and at least a microsecond', () => {
  const histogram = new Histogram();
  assert.is(histogram.percentiles().p99, 0);
  for (let ms = 1; ms <= 1000; ms++) histogram.add(ms);
  const { count, p50, p95, p99, max } = histogram.percentiles();
  assert.is(count, 1000);
  for (const [found, right] of [
    [p50, 500],
    [p95, 950],
    [p99, 990],
    [max, 1000],
  ] as const)
    assert.ok(Math.abs(found / right - 1) < 0.001, `${found} for ${right}`);
  histogram.clear();
  histogram.add(0);
  assert.is(histogram.percentiles().count, 1);
  assert.is(histogram.percentiles().max, 0.001);
});
Figures('numbers are formatted with only their meaningful digits', () => {
  assert.is(figureWords(123_456.7, 'messages/s'), '123,457');
  assert.is(figureWords(0.834, 'ms'), '0.83');
  assert.is(figureWords(34.56, 'ms'), '34.6');
  assert.is(figureWords(1_640.2, 'ms'), '1,640');
  assert.is(figureWords(0, ''), '0');
  assert.is(figureWords(1.5, ''), '1.5');
});

Figures('the table shows the systems side by side', () => {
  assert.equal(tableOf(result).split('\n'), [
    '                  unit          ours   etcd     koa',
    '---------------------------------------------------',
    'row <sixty-four>  messages/s  20,000  7,000  40,000',
    'row <gap>         ms             130  6,100',
  ]);
});

Arguments.run();
Figures.run();
