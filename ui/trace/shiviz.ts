/**
 * Exports the trace for ShiViz (bestchai.github.io/shiviz): the pattern on line 1, an empty line, then two lines per event.
 *
 * ShiViz needs vector clocks in which each host's own entry counts 1, 2, 3, … without gaps, and the other entries refer to events
 * in the file. Neither Lamport times nor the clocks of a sampled record satisfy that, so we compute new clocks from each node's
 * order and the frames in this export.
 *
 * - Any export loads, wherever it was cut and whatever is missing. A receive without its send becomes a local event, with a note.
 * - A causal cycle is a bug in the recording, so the export is refused instead of hiding it.
 */
import { CausalGraph } from './causal.ts';
import type { Traced } from './record.ts';

export const shivizPattern = '(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})';
/** ShiViz can draw this many events within a few seconds. */
export const maxExported = 5000;

export type Export = {
  readonly kind: 'text';
  readonly text: string;
  readonly events: number;
  readonly leftOut: number;
};
export type Refusal = { readonly kind: 'cycle'; readonly events: readonly Traced[] };

const hostOf = (node: number): string => `node${node}`;

/** Exports at most the newest `maxExported` events. */
export function shivizOf(events: readonly Traced[]): Export | Refusal {
  const kept = events.slice(-maxExported);
  const graph = graphOf(kept);
  if (graph.cycle.length > 0) return { kind: 'cycle', events: graph.cycle };
  const clocks = new Map<string, ReadonlyMap<number, number>>();
  const lines = graph.order.flatMap((event) => {
    const clock = new Map<number, number>();
    for (const parent of graph.parents(event))
      for (const [node, count] of clocks.get(parent.id) ?? []) clock.set(node, Math.max(count, clock.get(node) ?? 0));
    clock.set(event.node, (clock.get(event.node) ?? 0) + 1);
    clocks.set(event.id, clock);
    const entries = [...clock].sort(([a], [b]) => a - b).map(([node, count]) => [hostOf(node), count]);
    return [eventLine(event, graph), `${hostOf(event.node)} ${JSON.stringify(Object.fromEntries(entries))}`];
  });
  const text = [shivizPattern, '', ...lines, ''].join('\n');
  return { kind: 'text', text, events: kept.length, leftOut: events.length - kept.length };
}

/** The causal order that these events alone imply. */
export function graphOf(events: readonly Traced[]): CausalGraph {
  const lanes = new Map<number, Traced[]>();
  for (const event of events) {
    const lane = lanes.get(event.node);
    if (lane === undefined) lanes.set(event.node, [event]);
    else lane.push(event);
  }
  for (const lane of lanes.values()) lane.sort((a, b) => a.boot - b.boot || a.seq - b.seq);
  return new CausalGraph(lanes);
}

function eventLine(event: Traced, graph: CausalGraph): string {
  const ids = event.ids === undefined ? '' : ` ids=${event.ids[0]}-${event.ids[1]}`;
  const peer = event.peer === undefined ? '' : ` ${event.kind === 'receive' ? 'from' : 'to'} ${hostOf(event.peer)}`;
  const orphan = event.kind === 'receive' && graph.sendOf(event) === undefined ? ' (sent outside this export)' : '';
  const wrong = event.violation ? ' VIOLATION' : '';
  const line = `${event.kind} ${event.what}${peer}${ids} L=${event.lamport}${wrong}${orphan}`;
  // ShiViz reads lines in pairs, so a name must not introduce a newline.
  return line.replace(/\s+/g, ' ');
}
