/**
 * Renders an ECharts option to SVG without a browser.
 *
 * The experiments' charts are sized for one column of a two-column page. 504 px correspond to 252 pt, so 15 px text prints at
 * 7.5 pt. The benchmark and the torture test draw wider ones. The colours are the Okabe-Ito palette, which is safe for red-green
 * colour blindness. Important differences also show in shape or position.
 */
import { BarChart, CustomChart, HeatmapChart, LineChart, LinesChart, ScatterChart } from 'echarts/charts';
import {
  GridComponent,
  LegendComponent,
  MarkAreaComponent,
  MarkLineComponent,
  TitleComponent,
  VisualMapComponent,
} from 'echarts/components';
import { type EChartsCoreOption, init, setPlatformAPI, use } from 'echarts/core';
import { SVGRenderer } from 'echarts/renderers';
import type { Picture } from '../files.ts';
import { number, type Words } from './words.ts';

use([
  ...[BarChart, CustomChart, HeatmapChart, LineChart, LinesChart, ScatterChart, SVGRenderer],
  ...[GridComponent, LegendComponent, MarkAreaComponent, MarkLineComponent, TitleComponent, VisualMapComponent],
]);

export const colours = {
  blue: '#0072B2',
  orange: '#E69F00',
  green: '#009E73',
  red: '#D55E00',
  sky: '#56B4E9',
  pink: '#CC79A7',
  ink: '#222222',
  grey: '#6b7280',
  faint: '#e3e6ea',
} as const;
export const baseFontSize = 15;
export const family = 'Helvetica, Arial, Liberation Sans, DejaVu Sans, sans-serif';
/** The character width of the widest of these fonts, relative to the font size, so that labels overlap in none of them. */
const letterWidth = 0.58;
export const pictureWidth = 504;

// There is no canvas to measure text with, so estimate its width.
setPlatformAPI({
  measureText: (text: string, font?: string) => ({
    width: textWidth(text, Number(/(\d+(?:\.\d+)?)px/.exec(font ?? '')?.[1] ?? baseFontSize)),
  }),
});

/** The common style of all axes. `more` overrides it. */
export const axis = (words: Words, name: string, more: object = {}): object => ({
  type: 'value',
  name,
  nameLocation: 'middle',
  nameGap: 30,
  nameTextStyle: { color: colours.ink, fontSize: baseFontSize },
  axisLabel: {
    color: colours.ink,
    fontSize: baseFontSize - 1,
    hideOverlap: true,
    formatter: (value: number | string) => (typeof value === 'number' ? number(value, words, 3) : value),
  },
  axisLine: { show: true, onZero: false, lineStyle: { color: colours.grey } },
  axisTick: { show: true, lineStyle: { color: colours.grey } },
  splitLine: { lineStyle: { color: colours.faint } },
  ...more,
});

/** A grid with exact margins, so that stacked grids line up. The caller leaves space for the labels. */
export const grid = (
  sides: { left: number; right: number; top: number } & ({ bottom: number } | { height: number }),
): object => ({
  ...sides,
  outerBoundsMode: 'none',
});
/** The margin that these axis labels need. */
export const roomFor = (names: readonly string[]): number =>
  Math.ceil(Math.max(0, ...names.map((name) => textWidth(name, baseFontSize - 1)))) + 14;

const iconWidth = 22;
const itemGap = 14;
const rowHeight = 22;
export const textWidth = (text: string, size: number): number => text.length * letterWidth * size;

/** How many rows these names take in a legend of the given width. */
function rowsOf(names: readonly string[], width: number): number {
  let rows = 1;
  let used = 0;
  for (const name of names) {
    const own = iconWidth + 5 + textWidth(name, baseFontSize - 1) + itemGap;
    if (used > 0 && used + own > width) [rows, used] = [rows + 1, 0];
    used += own;
  }
  return rows;
}

/** A legend for the named series. `bottom` is where the plot area can start. */
export function legend(
  names: readonly string[],
  width = pictureWidth,
  top = 0,
): { readonly option: object; readonly bottom: number } {
  const option = {
    data: names,
    top,
    left: 'center',
    padding: [4, 6],
    itemWidth: iconWidth,
    itemHeight: 11,
    itemGap,
    textStyle: { color: colours.ink, fontSize: baseFontSize - 1 },
  };
  return { option, bottom: top + 12 + rowHeight * rowsOf(names, width - 20) };
}

/** A line of text at a fixed position, for the option's `title` list. */
export const text = (line: string, left: number, top: number, style: object = {}): object => ({
  text: line,
  left,
  top,
  padding: 0,
  textStyle: { color: colours.ink, fontSize: 12, fontWeight: 'normal', ...style },
});

/** An axis with about `count` round intervals, which starts and ends on a tick. */
export function roundAxis(from: number, to: number, count = 6): { min: number; max: number; interval: number } {
  const rough = Math.max(1e-9, (to - from) / count);
  const power = 10 ** Math.floor(Math.log10(rough));
  const interval = ([1, 2, 5, 10].find((factor) => factor * power >= rough) ?? 10) * power;
  return { min: Math.floor(from / interval) * interval, max: Math.ceil(to / interval) * interval, interval };
}

export interface Line extends Readonly<Record<string, unknown>> {
  readonly name: string;
}
/** A reference line across the chart. It is a series without points, so that it appears in the legend. */
export const line = (
  name: string,
  at: { readonly xAxis: number } | { readonly yAxis: number },
  colour: string,
  type: 'solid' | 'dashed' | 'dotted' = 'dashed',
): Line => ({
  type: 'line',
  name,
  symbol: 'none',
  data: [],
  lineStyle: { color: colour, type, width: 1.8 },
  itemStyle: { color: colour, opacity: 0 },
  markLine: {
    silent: true,
    symbol: 'none',
    label: { show: false },
    lineStyle: { color: colour, type, width: 1.8 },
    data: [at],
  },
});

/**
 * Strips what only a web page needs, and replaces the generated ids, which count up from chart to chart. Also replaces
 * `dominant-baseline`, which not every SVG reader supports, with `dy`.
 */
const plain = (svg: string, name: string): string =>
  svg
    .replaceAll(/ (?:ecmeta_\w+|pointer-events|class|baseProfile)="[^"]*"/g, '')
    .replace(/<style[\s\S]*?<\/style>\s*/g, '')
    .replaceAll('dominant-baseline="central"', 'dy="0.35em"')
    .replaceAll(/\bzr\d+-/g, `${name}-`);

export function picture(name: string, option: EChartsCoreOption, height = 300, width = pictureWidth): Picture {
  const chart = init(null, null, { renderer: 'svg', ssr: true, width, height });
  chart.setOption({
    animation: false,
    backgroundColor: '#ffffff',
    textStyle: { fontFamily: family, fontSize: baseFontSize, color: colours.ink },
    ...option,
  });
  const svg = plain(chart.renderToSVGString(), name);
  chart.dispose();
  return { name, svg: `${svg.trim()}\n` };
}
