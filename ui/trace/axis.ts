/**
 * Places the events of a window on the vertical axis, by Lamport order or by wall clock.
 *
 * - Long gaps are compressed into one mark that shows their length.
 * - Two events of one node never share a position. In Lamport order, every receive is below its send.
 */
import type { NodeId } from '../../protocol/epoch.ts';
import type { CausalGraph } from './causal.ts';
import type { Traced } from './record.ts';

export type AxisKind = 'lamport' | 'wall';

export interface Placed {
  readonly event: Traced;
  /** In steps from the top. */
  readonly at: number;
}
/** A compressed gap: its position, and its length in Lamport ticks or milliseconds. */
export interface Gap {
  readonly at: number;
  readonly size: number;
}
export interface Axis {
  readonly kind: AxisKind;
  readonly placed: readonly Placed[];
  readonly gaps: readonly Gap[];
  /** The axis labels. A value is a Lamport time, or Unix milliseconds. */
  readonly marks: readonly { readonly at: number; readonly value: number }[];
  /** The total length, in steps. */
  readonly length: number;
}

/** Two rows that are more Lamport ticks apart than this get a gap mark. */
export const lamportGapFrom = 10;
/** The height of a gap mark, in steps. */
const gapSteps = 1;
/** On the wall clock axis: the length of one step, and the longest interval that is drawn to scale. */
const stepMs = 4;
const truthfulMs = 10;
const sameLaneSteps = 0.75;

/** All events, sorted for the given axis. */
export function orderedBy(kind: AxisKind, graph: CausalGraph): readonly Traced[] {
  if (kind === 'lamport') return graph.order;
  // The sort is stable, so events with the same timestamp stay in causal order.
  return [...graph.order].sort((a, b) => a.wallMs - b.wallMs);
}

export function axisOf(kind: AxisKind, window: readonly Traced[], graph: CausalGraph): Axis {
  return kind === 'lamport' ? byLamport(window, graph) : byWall(window);
}

function byLamport(window: readonly Traced[], graph: CausalGraph): Axis {
  const placed: Placed[] = [];
  const gaps: Gap[] = [];
  const marks: { at: number; value: number }[] = [];
  const places = new Map<string, number>();
  const lanes = new Map<NodeId, number>();
  let row = 0;
  let newest: number | null = null;
  for (const event of window) {
    const mustFollow = graph.parents(event).some(({ id }) => (places.get(id) ?? -1) >= row);
    const opensRow = newest === null || event.lamport > newest || mustFollow || lanes.get(event.node) === row;
    if (opensRow) {
      const ticks: number = newest === null ? 0 : event.lamport - newest;
      if (newest !== null) row += 1;
      if (ticks > lamportGapFrom) {
        gaps.push({ at: row - 0.5 + gapSteps / 2, size: ticks - 1 });
        row += gapSteps;
      }
      if (newest === null || event.lamport > newest) marks.push({ at: row, value: event.lamport });
      newest = Math.max(newest ?? 0, event.lamport);
    }
    placed.push({ event, at: row });
    places.set(event.id, row);
    lanes.set(event.node, row);
  }
  return { kind: 'lamport', placed, gaps, marks, length: row + 1 };
}

function byWall(window: readonly Traced[]): Axis {
  const placed: Placed[] = [];
  const gaps: Gap[] = [];
  const marks: { at: number; value: number }[] = [];
  const lanes = new Map<NodeId, number>();
  let at = 0;
  let wallMs = window[0]?.wallMs ?? 0;
  for (const event of window) {
    const passed = event.wallMs - wallMs;
    if (passed > truthfulMs) {
      at += 1 + gapSteps;
      gaps.push({ at: at - gapSteps, size: passed });
    } else at += passed / stepMs;
    wallMs = event.wallMs;
    at = Math.max(at, (lanes.get(event.node) ?? -sameLaneSteps) + sameLaneSteps);
    if (marks.length === 0 || at - (marks.at(-1)?.at ?? 0) >= 1) marks.push({ at, value: event.wallMs });
    placed.push({ event, at });
    lanes.set(event.node, at);
  }
  return { kind: 'wall', placed, gaps, marks, length: at + 1 };
}
