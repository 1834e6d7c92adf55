/** Tests the charts, which are in the slow tier because ECharts takes a second to load and draw. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { pictureOf, scaleOf } from '../../tools/bench/engine/picture.ts';
import { chartFile, chartOf } from '../../tools/bench/publish/chart.ts';
import { entrantsOf, publishedRows } from '../../tools/bench/publish/rows.ts';
import { type Saved, savedFile } from '../../tools/bench/publish/saved.ts';
import { result } from './aResult.ts';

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
  const svg = pictureOf(result);
  const bars = barsIn(svg);
  const fills = bars.map(({ fill }) => fill);
  assert.equal(
    fills.map((fill) => fills.indexOf(fill)),
    [0, 1, 2, 0, 1],
  );
  const [ours, etcd, koa] = bars.map(({ width }) => width);
  assert.ok(Math.abs(koa! / ours! - 2) < 0.01);
  assert.ok(Math.abs(ours! / etcd! - 20 / 7) < 0.01);
  for (const words of [
    'row &lt;sixty-four&gt;',
    '20,000 (18,000–22,000)',
    '6,100',
    'A &amp; B',
    'ms, logarithmic; shorter is better',
  ])
    assert.match(svg, words);
  assert.match(svg, 'prefers-color-scheme:dark');
  assert.not.match(svg, 'NaN');
});

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

Picture('that is published matches the saved result, and says if a figure is from a trial run', () => {
  const saved = JSON.parse(read(savedFile)) as Saved;
  assert.ok(read(chartFile) === chartOf(saved), `${chartFile} differs from ${savedFile}: run npm run bench -- --pages`);
  const scenarios = { ...saved.scenarios, tls: { ...saved.scenarios.tls!, isTrial: true } };
  assert.match(chartOf({ ...saved, scenarios }), 'quick trial run');
});

Picture('that is published has a colour for each system', () => {
  const saved = JSON.parse(read(savedFile)) as Saved;
  const systems = new Set(publishedRows.flatMap((row) => entrantsOf(saved, row)));
  assert.is(new Set(barsIn(read(chartFile)).map(({ fill }) => fill)).size, systems.size);
});

Picture.run();
