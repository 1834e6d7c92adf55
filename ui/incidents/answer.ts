/** Explains the moment that the user selected: a peak in a chart, or an incident. Pure. */
import { explain } from '../../http/incidents/judge.ts';
import type { Incident, IncidentsView, NodePast, Slice } from '../../http/incidents/view.ts';
import type { Calls } from '../../http/incidents/waits.ts';
import type { Chosen } from './address.ts';
import { isCall } from './drawing.ts';

export interface Answer {
  readonly incident: Incident;
  /** For a selection in a chart, the latencies that the node's clients saw at that moment. */
  readonly slice: Slice | null;
}

/** An incident's time can shift as more nodes report it, so a link matches within this tolerance. */
const movesMs = 2000;

export function answerFor(view: IncidentsView, { kind, node, at }: Chosen): Answer | null {
  if (isCall(kind)) return node === null ? null : waitAt(view, node, at, kind);
  const awayMs = ({ from, to }: Incident): number => Math.max(0, from - at, at - to);
  const found = view.incidents
    .filter(
      (one) => one.kind === kind && (node === null || ('node' in one && one.node === node)) && awayMs(one) < movesMs,
    )
    .sort((a, b) => Math.abs(a.from - at) - Math.abs(b.from - at))[0];
  return found === undefined ? null : { incident: found, slice: null };
}

function waitAt(view: IncidentsView, node: number, at: number, kind: Calls): Answer | null {
  const found = explain(view, node, at, kind);
  if (found === null) return null;
  const { slice, cause } = found;
  const { max_ms, failed, done, waiting } = slice[kind];
  const span = { from: slice.from, to: slice.from + slice.ms, goes_on: waiting > 0 && done === 0 };
  return { incident: { kind, node, ...span, max_ms: max_ms ?? 0, failed, cause, seen_by: [node] }, slice };
}

const briefMs = 1000;
/** Whether a node, disk or link was slow only briefly. Such incidents are frequent, and often have no effect. */
export const isBrief = (one: Incident): boolean =>
  one.kind === 'node_paused' || one.kind === 'link_lost'
    ? one.to - one.from < briefMs
    : (one.kind === 'disk_slow' || one.kind === 'link_slow') && Math.max(one.max_ms, one.to - one.from) < briefMs;

/** Identifies an incident in the URL. A period of slow requests is identified by its worst moment. */
export function nameOf(incident: Incident, nodes: readonly NodePast[]): Chosen {
  const { kind, from, to } = incident;
  const node = 'node' in incident ? incident.node : null;
  if (!isCall(kind)) return { kind, node, at: from };
  const slices =
    nodes.find(({ id }) => id === node)?.slices.filter((slice) => slice.from >= from && slice.from < to) ?? [];
  const worst = slices.reduce<Slice | undefined>(
    (most, slice) => ((slice[kind].max_ms ?? 0) > (most?.[kind].max_ms ?? -1) ? slice : most),
    undefined,
  );
  return { kind, node, at: worst?.from ?? from };
}
