/** Tests the pure parts of `npm run bench`: arguments, statistics and table. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { median, SampleStore } from '../../tools/bench/engine/book.ts';
import { type Choice, parseBenchArgs, settingsFor, usage } from '../../tools/bench/engine/commandLine.ts';
import { Histogram } from '../../tools/bench/engine/histogram.ts';
import { figureWords, tableOf } from '../../tools/bench/engine/table.ts';

const row = (id: string, unit = 'messages/s') => ({ id, words: `row <${id}>`, unit });

const choice: Choice = {
  scenarios: [{ name: 'single', rows: ['few', 'many'] }, { name: 'peaks' }, { name: 'soak' }],
  rivals: ['etcd', 'redis'],
  release: '1.0.0',
};
const understood = (...args: string[]) => parseBenchArgs(args, choice);
const wantedOf = (...args: string[]) => {
  const found = understood(...args);
  if (!('ok' in found)) throw new Error(JSON.stringify(found));
  return found.ok;
};

const Arguments = suite('bench: arguments');

Arguments('default to every scenario and every rival, but not the last release', () => {
  const wanted = wantedOf();
  assert.equal(wanted.scenarios, ['single', 'peaks', 'soak']);
  assert.equal(wanted.systems, ['etcd', 'redis']);
  assert.is(wanted.out, 'results');
  assert.is(wanted.dir, 'results');
});
Arguments('select scenarios by name in measurement order, and systems', () => {
  const wanted = wantedOf('--only', 'soak, single', '--systems', 'redis,1.0.0', '--out', 'here', '--dir', 'there');
  assert.equal(wanted.scenarios, ['single', 'soak']);
  assert.equal(wanted.systems, ['redis', '1.0.0']);
  assert.is(wanted.out, 'here');
  assert.is(wanted.dir, 'there');
});
Arguments('limit --quick to this log unless other systems are named', () => {
  assert.equal(wantedOf('--quick').systems, []);
  assert.equal(wantedOf('--quick', '--systems', 'etcd').systems, ['etcd']);
});
Arguments("replace a scenario's own settings", () => {
  const runsWith = (...args: string[]): number => settingsFor({ runs: 8 }, wantedOf(...args)).runs;
  assert.equal(
    [runsWith(), runsWith('--runs', '5'), runsWith('--quick'), runsWith('--quick', '--runs', '5')],
    [8, 5, 1, 5],
  );
  assert.ok(settingsFor({}, wantedOf('--quick')).seconds < settingsFor({}, wantedOf()).seconds);
});
Arguments('that are invalid are all reported at once', () => {
  const found = understood('--only', 'single,nope', '--systems', '', '--runs', '0', '--seconds', 'x', '--out', '');
  assert.equal(found, {
    faults: [
      '--only: nope; accepted: any of single, peaks, soak',
      '--systems: needs a value; accepted: any of ours, 1.0.0, etcd, redis',
      '--out: needs a value; accepted: a folder',
      '--runs: 0; accepted: integer 1..100',
      '--seconds: x; accepted: a number from 0.1 to 3600',
    ],
  });
});
Arguments('select rows among those of the chosen scenarios', () => {
  assert.equal(wantedOf('--only', 'single', '--rows', 'many').rows, ['many']);
  assert.equal(understood('--only', 'single', '--rows', 'all'), {
    faults: ['--rows: all; accepted: any of few, many'],
  });
  assert.equal(understood('--only', 'peaks', '--rows', 'few'), {
    faults: ['--rows: few; accepted: only with a scenario for which --list names rows'],
  });
});
Arguments('of --publish choose among the scenarios, and cannot change their settings', () => {
  const { action, scenarios, systems } = wantedOf('--publish', '--quick', '--only', 'single');
  assert.equal([action, scenarios, systems], ['publish', ['single'], ['etcd', 'redis']]);
  assert.equal(understood('--publish', '--runs', '1'), {
    faults: ['--runs: 1; accepted: only without --publish, whose settings are fixed'],
  });
  assert.is(wantedOf('--pages').action, 'pages');
});
Arguments('that are unknown are rejected, and --help and --list are recognized', () => {
  assert.ok('faults' in understood('--nope'));
  assert.ok('faults' in understood('word'));
  assert.equal(understood('--help'), { help: true });
  assert.equal(understood('-h'), { help: true });
  assert.is(wantedOf('--list').action, 'list');
  assert.match(usage(choice), 'etcd, redis');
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
  const book = new SampleStore();
  for (const [system, rate] of Object.entries({ ours: 20_000, etcd: 7_000, koa: 40_000 }))
    book.add(row('sixty-four'), system, rate);
  for (const [system, ms] of Object.entries({ ours: 130, etcd: 6_100 })) book.add(row('gap', 'ms'), system, ms);
  assert.equal(tableOf(book.measured()).split('\n'), [
    '                  unit          ours   etcd     koa',
    '---------------------------------------------------',
    'row <sixty-four>  messages/s  20,000  7,000  40,000',
    'row <gap>         ms             130  6,100',
  ]);
});

Arguments.run();
Figures.run();
