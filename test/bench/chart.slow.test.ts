/** Tests the charts, which are in the slow tier because ECharts takes a second to load and draw. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { chartFile, chartOf, scaleOf } from '../../tools/bench/publish/chart.ts';
import { nothingFound, type Saved, savedFile } from '../../tools/bench/publish/saved.ts';
import { rivals } from '../../tools/bench/publish/tables.ts';

const Picture = suite('bench: chart');

Picture('the scale is linear, or logarithmic if the values differ widely', () => {
  assert.equal(scaleOf([10, 40]), { type: 'value', min: 0, max: 40, interval: 10 });
  assert.equal(scaleOf([20, 2_000, 20_000]), { type: 'log', min: 10, max: 100_000 });
  assert.ok(scaleOf([10, 5_000]).min < 10, 'the smallest has a bar too');
  assert.ok(scaleOf([0]).max > 0);
});

/** The bars of the medians. The lines that show the ranges are only a pixel high. */
const barsIn = (svg: string): { width: number; fill: string }[] =>
  [...svg.matchAll(/<path d="M[\d.]+ [\d.]+l([\d.]+) 0l0 12\.3[^>]* fill="#(\w+)"/g)].map(([, width, fill = '']) => ({
    width: Number(width),
    fill,
  }));

Picture('has a proportional bar for each result, and renders all labels as text', () => {
  const found = (figures: Saved['scenarios'][string]['figures']) => ({
    ...nothingFound,
    machine: '',
    commit: '',
    began: '',
    seconds: 0,
    figures,
  });
  const svg = chartOf({
    scenarios: {
      failover: found({ failover: { ours: [130, 130, 130], etcd: [6_100, 6_100, 6_100] } }),
      'versus-single': found({
        'single 64': { ours: [20_000, 18_000, 22_000], etcd: [7_000, 1, 7_000], nats: [40_000, 1, 40_000] },
      }),
    },
  });
  const bars = barsIn(svg);
  const fills = bars.map(({ fill }) => fill);
  assert.equal(
    fills.map((fill) => fills.indexOf(fill)),
    [0, 1, 0, 1, 4],
  );
  const [ours, etcd, nats] = bars.slice(2).map(({ width }) => width);
  assert.ok(Math.abs(nats! / ours! - 2) < 0.01);
  assert.ok(Math.abs(ours! / etcd! - 20 / 7) < 0.01);
  for (const words of ['64 clients', '20,000 (18,000–22,000)', '6,100', 'ms, logarithmic; shorter is better'])
    assert.match(svg, words);
  assert.match(svg, 'prefers-color-scheme:dark');
  assert.not.match(svg, 'NaN');
});

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

Picture('that is published matches the saved result', () => {
  const saved = JSON.parse(read(savedFile)) as Saved;
  assert.ok(read(chartFile) === chartOf(saved), `${chartFile} differs from ${savedFile}: run npm run bench -- --pages`);
});

Picture('that is published has a colour for each system', () => {
  assert.is(new Set(barsIn(read(chartFile)).map(({ fill }) => fill)).size, 1 + Object.keys(rivals).length);
});

Picture.run();
