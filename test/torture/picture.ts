/** Draws a torture run: from top to bottom the faults, the calls per second, the leader, and the state of each node. */
import { axis, colours, grid, legend, picture, text, textWidth } from '../../scripts/experiment/pictures/chart.ts';
import {
  across,
  type Bar,
  bars,
  captions,
  laneAxis,
  leaderColour,
  nobodyColour,
  silentColour,
  swatch,
} from '../../scripts/experiment/pictures/lanes.ts';
import { words } from '../../scripts/experiment/pictures/words.ts';
import { type NodeState, seconds } from './fault.ts';
import type { Result } from './result.ts';

const english = words('en');
const outcomes = { acknowledged: colours.blue, refused: colours.orange, unknown: colours.red } as const;
const states: Readonly<Record<NodeState | 'unhealthy', readonly [name: string, colour: string]>> = {
  up: ['node healthy', '#9fd6c0'],
  unhealthy: ['not healthy', colours.grey],
  down: ['down', silentColour],
  paused: ['paused', '#8876c9'],
  cut: ['partly or fully cut off', colours.sky],
  slow: ['slow', '#e6d335'],
  disk: ['disk fault', '#8a5a35'],
  clock: ['wrong clock', '#d9822b'],
  unsteady: ['keeps failing', '#c2569b'],
};
const faultColour = '#c9574a';
const outageColour = '#7d1515';
const left = 80;
/** Leaves space for the caption of a fault at the very end. */
const right = 170;
const callsHeight = 200;

const spanOf = ({ fromMs, toMs }: { fromMs: number; toMs: number }) => ({ from: fromMs / 1000, to: toMs / 1000 });

/** Places each fault in the topmost lane that has space for its bar and caption. The longest outage gets a lane of its own. */
function faultBars({ faults, unavailability }: Result, pixelsPerSecond: number): (Bar & { text: string })[] {
  const freeFrom: number[] = [];
  const placed = faults.map((fault) => {
    const { from, to } = spanOf(fault);
    const caption = `${fault.name}, ${seconds(fault.toMs - fault.fromMs)}`;
    const lane = [...freeFrom, from].findIndex((end) => end <= from);
    freeFrom[lane] = to + (textWidth(caption, 11) + 12) / pixelsPerSecond;
    return { lane, from, to, colour: faultColour, text: caption };
  });
  const { ms, atMs } = unavailability.longest;
  if (ms < 500) return placed;
  const outage = spanOf({ fromMs: atMs, toMs: atMs + ms });
  return [
    ...placed,
    { lane: freeFrom.length, ...outage, colour: outageColour, text: `longest outage, ${seconds(ms)}` },
  ];
}

/** The first lane shows the leader. Each node's lane shows its health as a thin line, and the faults on top of that. */
function nodeSeries({ nodes, leaders, unready, spells, durationMs }: Result, gridIndex: number): object[] {
  const span = { from: 0, to: durationMs / 1000 };
  const barOf = (node: number, state: keyof typeof states, period = span): Bar => ({
    lane: nodes.indexOf(node) + 1,
    ...period,
    colour: states[state][1],
  });
  const health = [
    ...nodes.map((node) => barOf(node, 'up')),
    ...unready.map((period) => barOf(period.node, 'unhealthy', spanOf(period))),
  ];
  const terms = leaders.map(({ leader, ...period }) => ({
    lane: 0,
    ...spanOf(period),
    ...(leader === null ? { colour: nobodyColour } : { colour: leaderColour(nodes, leader), words: `${leader}` }),
  }));
  const faults = spells.map((period) => barOf(period.node, period.state, spanOf(period)));
  return [bars(health, span, 0.2, gridIndex), bars([...terms, ...faults], span, 0.75, gridIndex)];
}

function heading({ configuration, machine, began, messages, violations, durationMs, counts }: Result): object[] {
  const { nodes, clients, seed } = configuration;
  const calls = Object.values(counts).reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  const [verdict, color] =
    violations.length === 0 ? ['no violations', colours.green] : [`${violations.length} violations`, colours.red];
  return [
    text(`Torture test of ${nodes} nodes: ${verdict}`, left, 14, { fontSize: 18, fontWeight: 'bold', color }),
    text(
      `${clients} clients, ${seconds(durationMs)}, seed ${seed}; ${calls} calls acknowledged, ${messages} messages in the log`,
      left,
      41,
    ),
    text(`${began.slice(0, 16).replace('T', ' ')} UTC, ${machine.cpus}, Node.js ${machine.node}`, left, 58, {
      color: colours.grey,
    }),
  ];
}

export function pictureOf(result: Result): string {
  const perKind = Object.values(result.seconds);
  const count = Math.max(1, ...perKind.map(({ length }) => length));
  const plotWidth = Math.min(6_000, Math.max(900, count * 18));
  const width = left + plotWidth + right;
  const faults = faultBars(result, plotWidth / count);
  const faultLanes = ['faults', ...Array<string>(Math.max(0, ...faults.map(({ lane }) => lane))).fill('')];
  const nodeLanes = ['leader', ...result.nodes.map((id) => `node ${id}`)];
  const calls = Object.entries(outcomes).map(([name, color]) => ({
    type: 'bar',
    name,
    stack: 'calls',
    barCategoryGap: '8%',
    xAxisIndex: 2,
    yAxisIndex: 2,
    itemStyle: { color },
    data: Array.from({ length: count }, (_, second) =>
      perKind.reduce((sum, each) => sum + (each[second]?.[name as keyof typeof outcomes] ?? 0), 0),
    ),
  }));
  const keys = [
    ...calls,
    swatch('no append acknowledged', outageColour),
    swatch('no leader', nobodyColour),
    ...Object.values(states).map(([name, colour]) => swatch(name, colour)),
  ];
  const faultsTop = 86;
  const callsTop = faultsTop + faultLanes.length * 19 + 14;
  const nodesTop = callsTop + callsHeight + 12;
  const bottom = nodesTop + nodeLanes.length * 24;
  const names = legend(
    keys.map(({ name }) => name),
    width,
    bottom + 52,
  );
  const between = (top: number, end: number): object => grid({ left, right, top, height: end - top });
  const time = { min: 0, max: count };
  const option = {
    title: heading(result),
    legend: names.option,
    // The first grid lies behind the calls and the nodes. It carries the time axis, and a band for each fault.
    grid: [
      between(callsTop, bottom),
      between(faultsTop, callsTop - 14),
      between(callsTop, nodesTop - 12),
      between(nodesTop, bottom),
    ],
    xAxis: [
      axis(english, 'time (s)', { ...time, splitNumber: Math.round(plotWidth / 90), splitLine: { show: false } }),
      { ...time, gridIndex: 1, show: false },
      { type: 'category', gridIndex: 2, show: false },
      { ...time, gridIndex: 3, show: false },
    ],
    yAxis: [
      { show: false },
      laneAxis(english, faultLanes, { gridIndex: 1 }),
      axis(english, 'calls per second', { gridIndex: 2, nameGap: 52, minInterval: 1 }),
      laneAxis(english, nodeLanes, { gridIndex: 3 }),
    ],
    series: [
      across(
        result.faults.map((fault) => ({ ...spanOf(fault), colour: `${faultColour}1a` })),
        [],
      ),
      bars(faults, { from: 0, to: count }, 0.78, 1),
      captions(
        faults.map((bar) => ({ ...bar, at: Math.min(bar.to, count) })),
        1,
      ),
      ...keys,
      ...nodeSeries(result, 3),
    ],
  };
  return picture('torture', option, names.bottom, width).svg;
}
