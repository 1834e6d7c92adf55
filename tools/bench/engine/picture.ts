/**
 * Draws the benchmark results. Each row has one bar per system. Rows with the same scenario and unit share a panel and its scale,
 * which is linear unless the values differ widely. A thin line spans the lowest and the highest sample.
 */
import { axis, colours, grid, legend, picture, roundAxis, text } from '../../../scripts/experiment/pictures/chart.ts';
import { bars, captions, laneAxis, swatch } from '../../../scripts/experiment/pictures/lanes.ts';
import { words } from '../../../scripts/experiment/pictures/words.ts';
import type { Measurement, Row } from './book.ts';
import type { BenchResult } from './result.ts';
import { figureWords, systemsIn } from './table.ts';

type Chart = Pick<BenchResult, 'rows' | 'figures'>;

const english = words('en');
const width = 1200;
const left = 380;
const laneHeight = 15;
/** Values that differ by more than this factor are drawn on a logarithmic scale. */
const logFactor = 30;

const systemColours = [
  colours.blue,
  colours.red,
  colours.green,
  colours.orange,
  colours.pink,
  colours.sky,
  '#B8A800',
  '#7B4FB3',
];
const darkMode =
  '<style>@media (prefers-color-scheme:dark){[fill="#ffffff"]{fill:#0d1117}' +
  `[fill="${colours.ink}"]{fill:#e6edf3}[fill="${colours.grey}"]{fill:#9198a1}[stroke="${colours.faint}"]{stroke:#30363d}}</style>`;

/** The panel title for each scenario. A scenario that is not listed uses its name. */
const titles: Readonly<Record<string, string>> = {
  single: 'One message at a time',
  batches: 'Batches',
  peaks: 'Peak throughput',
  delivery: 'Delivery',
  failover: 'Losing the leader',
  million: 'After many messages',
  overload: 'Overload',
  regions: 'Latency in three regions (simulated)',
};

/** A linear scale starts at 0. A logarithmic one starts at the power of ten below the smallest value. */
export function scaleOf(values: readonly number[]): { type: 'value' | 'log'; min: number; max: number } {
  const positive = values.filter((value) => value > 0);
  const high = positive.length === 0 ? 1 : Math.max(...positive);
  const low = Math.min(...positive, high);
  if (high / low <= logFactor) return { type: 'value', ...roundAxis(0, high) };
  // Start one power lower if the smallest bar would otherwise be too short to see.
  return { type: 'log', min: 10 ** Math.floor(Math.log10(low / 1.5)), max: 10 ** Math.ceil(Math.log10(high)) };
}

/** Groups the rows by scenario and unit, in their original order. */
function panelsOf(rows: readonly Row[]): Row[][] {
  const keyOf = ({ scenario, unit }: Row): string => `${scenario} ${unit}`;
  return [...new Set(rows.map(keyOf))].map((key) => rows.filter((row) => keyOf(row) === key));
}

function captionOf({ median, min, max, note }: Measurement, unit: string): string {
  const range = min === max ? '' : ` (${figureWords(min, unit)}–${figureWords(max, unit)})`;
  return `${figureWords(median, unit)}${range}${note ? `; ${note}` : ''}`;
}

/** Returns the parts of the ECharts option for the panel with this index, which starts at `top`. */
function panel(result: Chart, rows: readonly Row[], index: number, top: number) {
  const { scenario, unit, best } = rows[0]!;
  const lanes: string[] = [];
  const figures = rows.flatMap((row) => {
    const own = systemsIn(result).flatMap((system) =>
      result.figures.filter((figure) => figure.row === row.id && figure.system === system),
    );
    const first = lanes.length;
    // The row's name goes beside its middle bar, and an empty lane separates it from the next row.
    lanes.push(...own.map((_, i) => (i === own.length >> 1 ? row.words : '')), '');
    return own.map((figure, i) => ({ ...figure, lane: first + i }));
  });
  const scale = scaleOf(figures.flatMap(({ median, max }) => [median, max]));
  const span = { from: scale.min, to: scale.max };
  const height = lanes.length * laneHeight;
  const better = `${best === 'high' ? 'longer' : 'shorter'} is better`;
  const medians = figures.map(({ lane, system, median }) => ({
    lane,
    from: 0,
    to: median,
    colour: colourOf(result, system),
  }));
  const ranges = figures.map(({ lane, min, max }) => ({ lane, from: min, to: max, colour: colours.ink }));
  const labels = figures.map((each) => ({
    lane: each.lane,
    at: Math.max(each.max, scale.min),
    text: captionOf(each, unit),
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
      text(titles[scenario] ?? scenario, 20, top, { fontWeight: 'bold', fontSize: 14 }),
      text(`${unit || 'count'}${scale.type === 'log' ? ', logarithmic' : ''}; ${better}`, left, top + 2, {
        color: colours.grey,
      }),
    ],
    grid: grid({ left, right: figures.some(({ note }) => note) ? 480 : 190, top: top + 26, height }),
    xAxis: axis(english, '', { ...scale, gridIndex: index, axisLabel: { color: colours.grey, fontSize: 11 } }),
    yAxis: laneAxis(english, lanes, { gridIndex: index, axisLabel }),
    series: [bars(medians, span, 0.82, index), bars(ranges, span, 0.08, index), captions(labels, index)],
    bottom: top + height + 72,
  };
}

function colourOf(result: Chart, system: string): string {
  return systemColours[systemsIn(result).indexOf(system) % systemColours.length]!;
}

export function pictureOf(result: BenchResult): string {
  const { machine, wanted, began } = result;
  const systems = systemsIn(result);
  const heading = `Three nodes on one machine: ${systems.join(', ')}`;
  const setting = [
    `${began.slice(0, 16).replace('T', ' ')} UTC; ${machine.cores} x ${machine.cpu}, ${machine.memoryGiB} GiB, ${machine.fileSystem}, Node.js ${machine.node.slice(1)}`,
    `Median and range of ${wanted.runs} runs of ${wanted.seconds} s each. Only the ratios carry over to other machines.`,
  ];
  return drawn(result, heading, setting);
}

/** `setting` is the two lines below the heading. */
export function drawn(result: Chart, heading: string, setting: readonly string[]): string {
  const systems = systemsIn(result);
  const keys = legend(systems, width, 80);
  const panels: ReturnType<typeof panel>[] = [];
  for (const rows of panelsOf(result.rows))
    panels.push(panel(result, rows, panels.length, panels.at(-1)?.bottom ?? keys.bottom + 10));
  const option = {
    title: [
      text(heading, 20, 16, { fontSize: 18, fontWeight: 'bold' }),
      ...setting.map((line, i) => text(line, 20, 43 + 17 * i, { color: colours.grey })),
      ...panels.flatMap(({ title }) => title),
    ],
    legend: { ...keys.option, left: 12 },
    grid: panels.map((each) => each.grid),
    xAxis: panels.map(({ xAxis }) => xAxis),
    yAxis: panels.map(({ yAxis }) => yAxis),
    series: [
      ...systems.map((system) => swatch(system, colourOf(result, system))),
      ...panels.flatMap(({ series }) => series),
    ],
  };
  return picture('bench', option, panels.at(-1)?.bottom, width).svg.replace('</svg>', `${darkMode}</svg>`);
}
