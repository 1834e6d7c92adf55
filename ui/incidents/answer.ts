/** Explains the moment that the user selected: a peak in a chart, or an incident. Pure. */

import type { Incident } from '../../api/incidentKinds.ts';
import type { IncidentsView, NodePast, Outage, Slice } from '../../api/incidentShapes.ts';
import { explain } from '../../diagnosis/incidents/judge.ts';
import type { Calls } from '../../diagnosis/incidents/waits.ts';
import { type Chosen, nameOfOutage } from './address.ts';
import { isCall } from './drawing.ts';

export interface Answer {
  readonly incident: Incident;
  /** For a selection in a chart, the latencies that the node's clients saw at that moment. */
  readonly slice: Slice | null;
}

/** An incident's time can shift as more nodes report it, so a link matches within this tolerance. */
const movesMs = 2000;

export function answerFor(view: IncidentsView, chosen: Chosen): Answer | null {
  const { kind, node, at } = chosen;
  const moment = isCall(kind) && node !== null ? waitAt(view, node, at, kind) : null;
  const incident = nearest(view, chosen, ({ from, to }) => from - movesMs < at && at < to + movesMs);
  return moment ?? (incident ? { incident, slice: null } : null);
}

/** An outage is reported whole, so some of its details may lie outside the period, and so outside `view.incidents`. */
function nearest(
  view: IncidentsView,
  { kind, node, at }: Chosen,
  fits: (one: Incident) => boolean,
): Incident | undefined {
  const awayMs = ({ from, to }: Incident): number => Math.max(0, from - at, at - to);
  return [...view.outages.flatMap(({ details }) => details), ...view.incidents]
    .filter((one) => one.kind === kind && (node === null || ('node' in one && one.node === node)))
    .filter(fits)
    .sort((a, b) => awayMs(a) - awayMs(b) || Math.abs(a.from - at) - Math.abs(b.from - at))[0];
}

function waitAt(view: IncidentsView, node: number, at: number, kind: Calls): Answer | null {
  const found = explain(view, node, at, kind);
  if (found === null) return null;
  const { slice, cause } = found;
  const { max_ms, failed, done, waiting } = slice[kind];
  const span = { from: slice.from, to: slice.from + slice.ms, goes_on: waiting > 0 && done === 0 };
  return { incident: { kind, node, ...span, max_ms: max_ms ?? 0, failed, cause, seen_by: [node] }, slice };
}

/** What the page marks in the chart and in the cards. */
export interface Selection {
  readonly answer: Answer | null;
  /** The listed incident that is selected, or that the selected moment belongs to. */
  readonly detail: Incident | undefined;
  readonly outage: Outage | undefined;
}

/** A link made from a long range has its times from slices of this length. */
const coarseMs = 10_000;

export function selectionIn(view: IncidentsView | null, chosen: Chosen | null): Selection {
  if (view === null || chosen === null) return { answer: null, detail: undefined, outage: undefined };
  const { kind, at } = chosen;
  if (kind === 'outage') {
    const awayMs = (one: Outage): number => Math.abs(one.from - at) + (nameOfOutage(one).node === chosen.node ? 0 : 10);
    const [outage] = view.outages
      .filter(({ from, to }) => from - coarseMs <= at && at <= to + movesMs)
      .sort((a, b) => awayMs(a) - awayMs(b));
    return { answer: null, detail: undefined, outage };
  }
  const answer = answerFor(view, chosen);
  // A selected moment belongs to the slow period that overlaps its slice.
  const slice = answer?.slice;
  const detail = slice
    ? nearest(view, chosen, ({ from, to }) => from < slice.from + slice.ms && (to > slice.from || from >= slice.from))
    : answer?.incident;
  return { answer, detail, outage: detail && view.outages.find(({ details }) => details.includes(detail)) };
}

/** Identifies an incident in the URL. A period of slow requests is identified by its worst moment. */
export function nameOf(incident: Incident, nodes: readonly NodePast[]): Chosen {
  const { kind, from, to } = incident;
  const node = 'node' in incident ? incident.node : null;
  if (!isCall(kind)) return { kind, node, at: from };
  const slices =
    nodes.find(({ id }) => id === node)?.slices.filter((slice) => slice.from + slice.ms > from && slice.from < to) ??
    [];
  const worst = slices.reduce<Slice | undefined>(
    (most, slice) => ((slice[kind].max_ms ?? 0) > (most?.[kind].max_ms ?? -1) ? slice : most),
    undefined,
  );
  return { kind, node, at: Math.max(from, worst?.from ?? from) };
}
