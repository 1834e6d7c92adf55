/**
 * Computes the geometry of a statechart from the chart and its precomputed layout (ui/layout.mjs). Pure.
 *
 * A layout for another version of the machine is ignored. The page then shows only the lists, which have the same information.
 */
import type { ActorView, ChartEdge, ChartState, ChartView } from '../../actors/observation.ts';

export type Box = readonly [x: number, y: number, width: number, height: number];
type Point = readonly [x: number, y: number];

export interface LaidOut {
  readonly width: number;
  readonly height: number;
  readonly states: Readonly<Record<string, Box>>;
  readonly arrows: readonly LaidArrow[];
}
export interface LaidArrow {
  readonly from: string;
  readonly to: string;
  readonly points: readonly Point[];
  readonly lines?: readonly string[];
  readonly label?: Box;
}
export interface Layout {
  readonly hash: string;
  /** A layout without labels on the arrows, except for timers. */
  readonly small: LaidOut;
  readonly whole: LaidOut;
}
export type Layouts = Readonly<Record<string, Layout>>;
export type Kind = 'small' | 'whole';

export interface DrawnState {
  readonly state: ChartState;
  readonly box: Box;
  readonly isOuter: boolean;
}
export interface DrawnArrow {
  readonly key: string;
  readonly path: string;
  /** The three corners of the arrowhead. */
  readonly tip: string;
  /** Whether at least one of the arrow's transitions is triggered by a timer. */
  readonly isTimed: boolean;
  readonly from: string;
  readonly lines: readonly string[];
  readonly label: Box | null;
}
export interface Drawing {
  readonly width: number;
  readonly height: number;
  /** Outer states come first, so that their children are drawn on top. */
  readonly states: readonly DrawnState[];
  readonly arrows: readonly DrawnArrow[];
}

export function drawingOf(chart: ChartView, layouts: Layouts, kind: Kind): Drawing | null {
  const layout = Object.hasOwn(layouts, chart.id) ? layouts[chart.id] : undefined;
  if (layout === undefined || layout.hash !== chart.hash) return null;
  return drawn(chart, layout[kind]);
}

export function drawn(chart: ChartView, { width, height, states, arrows }: LaidOut): Drawing {
  const parents = new Set(chart.states.map(({ parent }) => parent));
  return {
    width,
    height,
    states: chart.states.flatMap((state) => {
      const box = states[state.id];
      return box === undefined ? [] : [{ state, box, isOuter: parents.has(state.id) }];
    }),
    arrows: arrows.map((arrow) => drawnArrow(arrow, chart)),
  };
}

const tipLength = 7;
const tipWidth = 3.5;

function drawnArrow({ from, to, points, lines = [], label }: LaidArrow, chart: ChartView): DrawnArrow {
  const [end, before] = [points.at(-1) ?? [0, 0], points.at(-2) ?? [0, 0]];
  const length = Math.hypot(end[0] - before[0], end[1] - before[1]) || 1;
  const [dx, dy] = [(end[0] - before[0]) / length, (end[1] - before[1]) / length];
  const [baseX, baseY] = [end[0] - dx * tipLength, end[1] - dy * tipLength];
  const corners = [end, [baseX - dy * tipWidth, baseY + dx * tipWidth], [baseX + dy * tipWidth, baseY - dx * tipWidth]];
  return {
    key: `${from}>${to}`,
    from,
    path: points.map(([x, y], at) => `${at === 0 ? 'M' : 'L'}${x} ${y}`).join(''),
    tip: corners.map(([x = 0, y = 0]) => `${round(x)},${round(y)}`).join(' '),
    isTimed: chart.edges.some((edge) => edge.from === from && edge.to === to && edge.event.startsWith('after ')),
    lines,
    label: label ?? null,
  };
}
const round = (value: number): number => Math.round(value * 10) / 10;

export type Change = NonNullable<ActorView['changes']>[number];

const isIn = (id: string, outer: string): boolean => id === outer || id.startsWith(`${outer}.`);

/** The longest chain of transitions that we try to reconstruct. */
const mostSteps = 4;

/**
 * Reconstructs the transitions behind a state change, or returns an empty list if it cannot. The innermost state that handles the
 * event wins. If no transition for that event fits, the machine must have raised another event in between. `always` transitions
 * may then lead further.
 */
export function takenBy(
  { from, to, event }: Omit<Change, 'wallMs'>,
  { edges, states }: ChartView,
): readonly ChartEdge[] {
  const entered = (id: string): string => {
    const first = states.find(({ parent, initial }) => parent === id && initial);
    return first === undefined ? id : entered(first.id);
  };
  const waysFrom = (id: string): readonly ChartEdge[] =>
    edges.filter((edge) => edge.to !== null && isIn(id, edge.from)).sort((a, b) => b.from.length - a.from.length);
  const first = waysFrom(from);
  const ways = [...first.filter((edge) => edge.event === event), ...first.filter((edge) => edge.event !== event)].map(
    (edge) => [edge],
  );
  for (const way of ways) {
    const at = entered(way.at(-1)?.to ?? '');
    if (at === to) return way;
    if (way.length < mostSteps) for (const next of waysFrom(at)) if (next.event === 'always') ways.push([...way, next]);
  }
  return [];
}

/** Changes within this time are shown as one sequence, because an election takes a few round trips. */
const sequenceMs = 2000;
/** The keys of the arrows that led to the current state: those of the last change, and of the changes shortly before it. */
export function wayOf(changes: readonly Change[], chart: ChartView): ReadonlySet<string> {
  const since = (changes.at(-1)?.wallMs ?? 0) - sequenceMs;
  const edges = changes.filter(({ wallMs }) => wallMs >= since).flatMap((change) => takenBy(change, chart));
  return new Set(edges.map(({ from, to }) => `${from}>${to}`));
}

/** States as nested lists, following the machine's hierarchy. */
export interface Nested {
  readonly state: ChartState;
  readonly children: readonly Nested[];
}
export function nestedOf(chart: ChartView, parent: string | null = null): readonly Nested[] {
  return chart.states
    .filter((state) => state.parent === parent)
    .map((state) => ({ state, children: nestedOf(chart, state.id) }));
}

/** The innermost active states, as paths without the machine's name. */
export function pathsOf(active: readonly string[]): readonly string[] {
  const isInner = (id: string): boolean => !active.some((other) => other !== id && other.startsWith(`${id}.`));
  return active.filter(isInner).map((id) => id.split('.').slice(1).join('.') || id);
}
