/**
 * Draws the published comparisons. Each row has one bar per system. Rows with the same table and unit share a panel and its scale,
 * which is linear unless the values differ widely. A thin line spans the lowest and the highest sample.
 */
import { axis, colours, grid, legend, picture, roundAxis, text } from '../../../scripts/experiment/pictures/chart.ts';
import { bars, captions, laneAxis, swatch } from '../../../scripts/experiment/pictures/lanes.ts';
import { words } from '../../../scripts/experiment/pictures/words.ts';
import { figureWords } from '../engine/table.ts';
import { findFigure, isHigherBetter } from './outcome.ts';
import type { Figure, Saved } from './saved.ts';
import { type PublishedRow, rivals, type Table, tables } from './tables.ts';

export const chartFile = 'docs/pictures/speed.svg';

const english = words('en');
const width = 1200;
const left = 380;
const laneHeight = 15;
/** Values that differ by more than this factor are drawn on a logarithmic scale. */
const logFactor = 30;

const systemColours: Readonly<Record<string, string>> = {
  'this log': colours.blue,
  RabbitMQ: colours.red,
  Restate: colours.green,
  etcd: colours.orange,
  NATS: colours.pink,
  Redis: colours.sky,
  BullMQ: '#B8A800',
  'pg-boss': '#7B4FB3',
  DBOS: '#8C564B',
};
const darkMode =
  '<style>@media (prefers-color-scheme:dark){[fill="#ffffff"]{fill:#0d1117}' +
  `[fill="${colours.ink}"]{fill:#e6edf3}[fill="${colours.grey}"]{fill:#9198a1}[stroke="${colours.faint}"]{stroke:#30363d}}</style>`;

/** A linear scale starts at 0. A logarithmic one starts at the power of ten below the smallest value. */
export function scaleOf(values: readonly number[]): { type: 'value' | 'log'; min: number; max: number } {
  const positive = values.filter((value) => value > 0);
  const high = positive.length === 0 ? 1 : Math.max(...positive);
  const low = Math.min(...positive, high);
  if (high / low <= logFactor) return { type: 'value', ...roundAxis(0, high) };
  // Start one power lower if the smallest bar would otherwise be too short to see.
  return { type: 'log', min: 10 ** Math.floor(Math.log10(low / 1.5)), max: 10 ** Math.ceil(Math.log10(high)) };
}

function captionOf([median, min, max]: Figure, unit: string): string {
  const range = min === max ? '' : ` (${figureWords(min, unit)}–${figureWords(max, unit)})`;
  return `${figureWords(median, unit)}${range}`;
}

/** Returns the parts of the ECharts option for the panel with this index, which starts at `top`. */
function panel(saved: Saved, table: Table, rows: readonly PublishedRow[], index: number, top: number) {
  const { unit } = rows[0]!;
  const lanes: string[] = [];
  const systems = [
    { side: Object.keys(table.own)[0]!, name: 'this log' },
    ...table.rivals.map((side) => ({ side, name: rivals[side].name })),
  ];
  const figures = rows.flatMap((row) => {
    const own = systems.flatMap(({ side, name }) => {
      const figure = findFigure(saved, row, side);
      return figure ? { figure, colour: systemColours[name]! } : [];
    });
    const first = lanes.length;
    // The row's name goes beside its middle bar, and an empty lane separates it from the next row.
    lanes.push(...own.map((_, i) => (i === own.length >> 1 ? row.words : '')), '');
    return own.map((each, i) => ({ ...each, lane: first + i }));
  });
  const scale = scaleOf(figures.flatMap(({ figure: [median, , max] }) => [median, max]));
  const span = { from: scale.min, to: scale.max };
  const height = lanes.length * laneHeight;
  const better = `${isHigherBetter(rows[0]!) ? 'longer' : 'shorter'} is better`;
  const medians = figures.map(({ lane, colour, figure: [median] }) => ({ lane, from: 0, to: median, colour }));
  const ranges = figures.map(({ lane, figure: [, min, max] }) => ({ lane, from: min, to: max, colour: colours.ink }));
  const labels = figures.map(({ lane, figure }) => ({
    lane,
    at: Math.max(figure[2], scale.min),
    text: captionOf(figure, unit),
  }));
  const axisLabel = {
    interval: 0,
    width: left - 30,
    overflow: 'break',
    lineHeight: 14,
    color: colours.ink,
    fontSize: 12,
  };
  return {
    title: [
      text(table.title, 20, top, { fontWeight: 'bold', fontSize: 14 }),
      text(`${unit || 'count'}${scale.type === 'log' ? ', logarithmic' : ''}; ${better}`, left, top + 2, {
        color: colours.grey,
      }),
    ],
    grid: grid({ left, right: 190, top: top + 26, height }),
    xAxis: axis(english, '', { ...scale, gridIndex: index, axisLabel: { color: colours.grey, fontSize: 11 } }),
    yAxis: laneAxis(english, lanes, { gridIndex: index, axisLabel }),
    series: [bars(medians, span, 0.82, index), bars(ranges, span, 0.08, index), captions(labels, index)],
    bottom: top + height + 72,
  };
}

export function chartOf(saved: Saved): string {
  const keys = legend(Object.keys(systemColours), width, 63);
  const panels: ReturnType<typeof panel>[] = [];
  for (const table of Object.values(tables).filter((each) => each.rivals.length > 0))
    for (const rows of Map.groupBy(table.rows, ({ unit }) => unit).values())
      panels.push(panel(saved, table, rows, panels.length, panels.at(-1)?.bottom ?? keys.bottom + 10));
  const setting =
    'Bars are medians, and lines are ranges. docs/speed.md gives the machine, the commit and the versions.';
  const option = {
    title: [
      text('This log beside other systems', 20, 16, { fontSize: 18, fontWeight: 'bold' }),
      text(setting, 20, 43, { color: colours.grey }),
      ...panels.flatMap(({ title }) => title),
    ],
    legend: { ...keys.option, left: 12 },
    grid: panels.map((each) => each.grid),
    xAxis: panels.map(({ xAxis }) => xAxis),
    yAxis: panels.map(({ yAxis }) => yAxis),
    series: [
      ...Object.entries(systemColours).map(([name, colour]) => swatch(name, colour)),
      ...panels.flatMap(({ series }) => series),
    ],
  };
  return picture('bench', option, panels.at(-1)?.bottom, width).svg.replace('</svg>', `${darkMode}</svg>`);
}
