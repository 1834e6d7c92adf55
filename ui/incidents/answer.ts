/** Explains the moment that the user selected: a peak in a chart, or an incident. Pure. */
import { explain } from '../../http/incidents/judge.ts';
import type { Incident, IncidentsView, NodePast, Outage, Slice } from '../../http/incidents/view.ts';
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
  const { kind, node, at } = chosen;
  if (kind === 'outage') {
    const [outage] = view.outages
      .filter(({ from, to }) => from - coarseMs <= at && at <= to + movesMs)
      .sort((a, b) => Math.abs(a.from - at) - Math.abs(b.from - at));
    return { answer: null, detail: undefined, outage };
  }
  const answer = answerFor(view, chosen);
  const detail = answer?.slice
    ? view.incidents.find(
        (one) => one.kind === kind && 'node' in one && one.node === node && one.from <= at && at < one.to,
      )
    : answer?.incident;
  return { answer, detail, outage: detail && view.outages.find(({ details }) => details.includes(detail)) };
}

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
