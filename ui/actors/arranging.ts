/** Lays out a statechart with ELK. ui/layout.mjs does so ahead of time for the nodes' actors, and the Workflows page in the browser. */
import type { ELK, ElkNode } from 'elkjs/lib/elk-api.js';
import type { ChartEdge, ChartView } from '../../actors/observation.ts';
import type { Box, Kind, LaidArrow, LaidOut } from './drawing.ts';

/** The width of a monospace character relative to its font size: slightly more than in the widest common font. */
const characterWidth = 0.61;
const stateFont = 12;
const edgeFont = 11;
const lineHeight = 14;
/** The most label lines per arrow. The table under the chart lists all transitions. */
const maxLines = 4;
const maxLineLength = 40;

const common = {
  'elk.algorithm': 'layered',
  'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.edgeLabels.inline': 'false',
  'elk.layered.edgeLabels.sideSelection': 'ALWAYS_DOWN',
  'elk.spacing.edgeLabel': '4',
  'elk.spacing.labelLabel': '6',
};
const spaced = (node: number, layer: number, edge: number) => ({
  'elk.spacing.nodeNode': `${node}`,
  'elk.layered.spacing.nodeNodeBetweenLayers': `${layer}`,
  'elk.spacing.edgeNode': `${edge + 4}`,
  'elk.layered.spacing.edgeNodeBetweenLayers': `${edge + 4}`,
  'elk.spacing.edgeEdge': `${edge}`,
  'elk.layered.spacing.edgeEdgeBetweenLayers': `${edge}`,
});
const spacings = { small: spaced(12, 20, 6), whole: spaced(22, 26, 10) };
export const placements = ['BRANDES_KOEPF', 'NETWORK_SIMPLEX', 'LINEAR_SEGMENTS'];

export const cut = (text: string): string =>
  text.length > maxLineLength ? `${text.slice(0, maxLineLength - 1)}…` : text;
const isTimer = ({ event }: ChartEdge): boolean => event.startsWith('after ');
const lineOf = (edge: ChartEdge): string => {
  const words = edge.guard === null ? edge.event : `${edge.event} [${edge.guard}]`;
  return cut(isTimer(edge) ? `◷ ${words}` : words);
};
const timerOf = (edge: ChartEdge): string | null => (isTimer(edge) ? cut(`◷ ${edge.event.slice(6)}`) : null);

interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly edges: ChartEdge[];
}

/** Merges transitions with the same source and target into one arrow. */
function arrowsOf(chart: ChartView): Arrow[] {
  const arrows = new Map<string, Arrow>();
  for (const edge of chart.edges) {
    if (edge.to === null) continue;
    const key = `${edge.from}>${edge.to}`;
    const arrow = arrows.get(key) ?? { from: edge.from, to: edge.to, edges: [] };
    arrow.edges.push(edge);
    arrows.set(key, arrow);
  }
  return [...arrows.values()];
}

function linesOf({ edges }: Arrow, isWhole: boolean): string[] {
  const lines = isWhole ? edges.map(lineOf) : edges.map(timerOf).filter((line) => line !== null);
  if (lines.length <= maxLines) return lines;
  return [...lines.slice(0, maxLines - 1), `+${lines.length - maxLines + 1}`];
}

const widthOf = (lines: readonly string[], font: number): number =>
  Math.ceil(Math.max(...lines.map((line) => line.length)) * font * characterWidth) + 4;

function graphOf(chart: ChartView, kind: Kind, direction: string, placement: string): ElkNode {
  const isWhole = kind === 'whole';
  const padding = isWhole ? 16 : 10;
  const childrenOf = (parent: string | null): ElkNode[] =>
    chart.states
      .filter((state) => state.parent === parent)
      .map((state) => {
        const children = childrenOf(state.id);
        const lines = [state.label, ...state.invokes.map((name) => `▷ ${name}`)];
        const width = widthOf(lines, stateFont) + 20;
        const height = lines.length * lineHeight + 14;
        const first = state.initial && state.parent !== null;
        return {
          id: state.id,
          ...(children.length === 0 ? { width, height } : { children }),
          layoutOptions: {
            ...(children.length > 0 && {
              'elk.padding': `[top=${height + 12},left=${padding},bottom=${padding},right=${padding}]`,
              'elk.nodeSize.constraints': 'MINIMUM_SIZE',
              'elk.nodeSize.minimum': `(${width},${height})`,
            }),
            ...(first && { 'elk.layered.layering.layerConstraint': 'FIRST' }),
          },
        };
      });
  const edges = arrowsOf(chart).map((arrow) => {
    const lines = linesOf(arrow, isWhole);
    return {
      id: `${arrow.from}>${arrow.to}`,
      sources: [arrow.from],
      targets: [arrow.to],
      labels:
        lines.length === 0
          ? []
          : [{ text: lines.join('\n'), width: widthOf(lines, edgeFont), height: lines.length * lineHeight }],
    };
  });
  const layoutOptions = {
    ...common,
    ...spacings[kind],
    'elk.direction': direction,
    'elk.layered.nodePlacement.strategy': placement,
  };
  return { id: '', layoutOptions, children: childrenOf(null), edges };
}

type Origin = readonly [left: number, top: number];
type Shape = Pick<ElkNode, 'x' | 'y' | 'width' | 'height'>;

const boxOf = ({ x = 0, y = 0, width = 0, height = 0 }: Shape, [left, top]: Origin): Box => [
  Math.round(left + x),
  Math.round(top + y),
  Math.round(width),
  Math.round(height),
];

/** Converts ELK's coordinates, which are relative to each container, to absolute ones. */
function absolute(laid: ElkNode): LaidOut {
  const origins = new Map<string, Origin>();
  const states: Record<string, Box> = {};
  const walk = (node: ElkNode, origin: Origin): void => {
    origins.set(node.id, origin);
    for (const child of node.children ?? []) {
      states[child.id] = boxOf(child, origin);
      walk(child, [origin[0] + (child.x ?? 0), origin[1] + (child.y ?? 0)]);
    }
  };
  walk(laid, [0, 0]);
  const arrows: LaidArrow[] = [];
  const collect = (node: ElkNode): void => {
    for (const edge of node.edges ?? []) {
      const origin = origins.get(edge.container ?? '') ?? [0, 0];
      const [section] = edge.sections ?? [];
      if (!section) throw new Error(`ELK has not routed the arrow ${edge.id}`);
      const points = [section.startPoint, ...(section.bendPoints ?? []), section.endPoint];
      const [label] = edge.labels ?? [];
      arrows.push({
        from: edge.sources[0] as string,
        to: edge.targets[0] as string,
        points: points.map(({ x, y }) => [Math.round(x + origin[0]), Math.round(y + origin[1])]),
        ...(label?.text && { lines: label.text.split('\n'), label: boxOf(label, origin) }),
      });
    }
    for (const child of node.children ?? []) collect(child);
  };
  collect(laid);
  return { width: Math.ceil(laid.width ?? 0), height: Math.ceil(laid.height ?? 0), states, arrows };
}

export interface Arranging {
  readonly kind: Kind;
  /** The size that the chart should fit, in pixels. */
  readonly room: { readonly width: number; readonly height: number };
  /** ELK's strategies for placing nodes. Each is tried in both directions. */
  readonly placements: readonly string[];
}

/** Top to bottom comes first, since it is easiest to read and suits a phone. If nothing fits, this takes what shrinks least. */
export async function arranged(
  elk: Pick<ELK, 'layout'>,
  chart: ChartView,
  { kind, room, placements }: Arranging,
): Promise<LaidOut> {
  const scaleOf = ({ width, height }: LaidOut): number => Math.min(room.width / width, room.height / height);
  const tries: LaidOut[] = [];
  for (const direction of ['DOWN', 'RIGHT'])
    for (const placement of placements) {
      const laid = absolute(await elk.layout(graphOf(chart, kind, direction, placement)));
      if (scaleOf(laid) >= 0.75) return laid;
      tries.push(laid);
    }
  return tries.reduce((a, b) => (scaleOf(b) > scaleOf(a) ? b : a));
}
