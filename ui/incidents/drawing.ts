/**
 * The layout of the timeline: client latencies as columns, and incidents as bars in lanes. Pure.
 *
 * Each column shows the longest wait in its interval, so downsampling never hides a peak. Periods without data are left empty.
 */

import type { Incident } from '../../api/incidentKinds.ts';
import type { IncidentsView, NodePast, Outage, Slice } from '../../api/incidentShapes.ts';
import type { Calls } from '../../diagnosis/incidents/waits.ts';
import type { NodeId } from '../../protocol/epoch.ts';

export interface Span {
  readonly from: number;
  readonly to: number;
}
/** The position of a time in the span, from 0 to 1. Times outside the span fall outside that range. */
export const shareOf = ({ from, to }: Span, at: number): number => (at - from) / Math.max(1, to - from);

/** More columns would not fit on a screen. */
const columnsMost = 400;

/** Downsamples the slices to columns, in time order. */
export function columnsOf(slices: readonly Slice[], calls: Calls, span: Span): readonly Slice[] {
  const columns: (Slice | undefined)[] = [];
  for (const slice of slices) {
    const waited = slice[calls].max_ms;
    if (waited === null || slice.from + slice.ms <= span.from || slice.from >= span.to) continue;
    const place = Math.max(0, Math.floor(shareOf(span, slice.from) * columnsMost));
    const known = columns[place]?.[calls].max_ms ?? -1;
    if (waited > known) columns[place] = slice;
  }
  return columns.filter((slice) => slice !== undefined);
}

/** The scale is logarithmic, because a millisecond and a minute must fit in the same chart. */
const leastMs = 1;
export const heightOf = (ms: number, mostMs: number): number =>
  Math.min(1, Math.log10(Math.max(ms, leastMs) / leastMs) / Math.log10(mostMs / leastMs));
/** The top of the scale: the next power of ten above every p99 shown. */
export const topOf = (columns: readonly (readonly Slice[])[], calls: readonly Calls[]): number => {
  const waits = columns.flatMap((all, i) => all.map((slice) => slice[calls[i] ?? 'writes'].p99_ms ?? 0));
  return 10 ** Math.ceil(Math.log10(waits.reduce((most, ms) => Math.max(most, ms), 100)));
};
/** The latencies that get a grid line and a label: each power of ten, or every other one if the labels would not fit. */
export function levelsOf(mostMs: number): readonly number[] {
  const powers = Math.round(Math.log10(mostMs));
  const step = powers > 4 ? 2 : 1;
  return Array.from({ length: Math.floor(powers / step) + 1 }, (_, i) => 10 ** (i * step));
}

const width = 1000;
const height = 100;
const round = (value: number): string => value.toFixed(1);
/** A step line, as a path for an SVG of 1000 by 100, with gaps where there were no requests. */
export function pathOf(
  columns: readonly Slice[],
  msOf: (slice: Slice) => number | null,
  span: Span,
  mostMs: number,
): { readonly line: string; readonly area: string } {
  const widest = (span.to - span.from) / columnsMost;
  let [line, area] = ['', ''];
  let endsAt = Number.NEGATIVE_INFINITY;
  for (const slice of columns) {
    const ms = msOf(slice);
    if (ms === null) continue;
    const to = slice.from + Math.max(slice.ms, widest);
    const [left, right] = [slice.from, to].map((at) => round(Math.min(1, Math.max(0, shareOf(span, at))) * width));
    const y = round(height - heightOf(ms, mostMs) * height);
    line += slice.from <= endsAt ? `V${y}H${right}` : `M${left} ${y}H${right}`;
    area += `M${left} ${height}V${y}H${right}V${height}Z`;
    endsAt = to;
  }
  return { line, area };
}

/** The highest peak near a position, or null if there were no requests. */
export function peakAt(columns: readonly Slice[], calls: Calls, span: Span, share: number): Slice | null {
  const reach = 0.012;
  const near = columns.filter(({ from, ms }) => {
    const [left, right] = [shareOf(span, from), shareOf(span, from + ms)];
    return left - reach <= share && share <= right + reach;
  });
  return near.reduce<Slice | null>(
    (best, slice) => ((slice[calls].max_ms ?? 0) > (best?.[calls].max_ms ?? -1) ? slice : best),
    null,
  );
}

export interface Bar extends Span {
  readonly tone: 'lead' | 'none' | 'bad' | 'warn' | 'mark';
  /** The incident that the bar shows, or null for a leader term or an outage. */
  readonly incident: Incident | null;
  readonly outage?: Outage;
}
export interface Lane {
  readonly kind: 'outages' | 'node' | 'link' | 'changes';
  readonly name: string;
  /** Later bars are drawn on top. */
  readonly bars: readonly Bar[];
}

const toneOf = ({ kind }: Incident): Bar['tone'] =>
  kind === 'disk_slow' || kind === 'link_slow' ? 'warn' : kind === 'no_leader' ? 'none' : 'bad';

const lostAbove = (a: Bar, b: Bar): number => Number(a.tone === 'bad') - Number(b.tone === 'bad');

/** The lanes: outages, each node's leader terms and failures, lost or slow links, and administrative changes. */
export function lanesOf({ nodes, leaders, incidents, outages }: IncidentsView): readonly Lane[] {
  const problems = new Map<string, Bar[]>();
  const links = new Map<string, Bar[]>();
  const changes: Bar[] = [];
  const vacancies: Bar[] = [];
  const into = (lanes: Map<string, Bar[]>, name: string, bar: Bar): void => {
    const known = lanes.get(name);
    if (known) known.push(bar);
    else lanes.set(name, [bar]);
  };
  for (const incident of incidents) {
    const bar: Bar = { from: incident.from, to: incident.to, tone: toneOf(incident), incident };
    if (incident.kind === 'no_leader') vacancies.push(bar);
    else if ('peer' in incident) into(links, `${incident.node}–${incident.peer}`, bar);
    else if (isChange(incident)) changes.push({ ...bar, tone: 'mark' });
    else if ('node' in incident && !isCall(incident.kind)) into(problems, `${incident.node}`, bar); // Calls have charts.
  }
  const ledBy = (id: NodeId): readonly Bar[] =>
    leaders.flatMap(({ from, to, leader }) => (leader === id ? [{ from, to, tone: 'lead', incident: null }] : []));
  const outageBars = outages.map(
    (outage): Bar => ({ ...outage, tone: outage.severity === 'major' ? 'bad' : 'warn', incident: null, outage }),
  );
  return [
    { kind: 'outages', name: '', bars: outageBars.sort(lostAbove) },
    ...nodes.map(({ id }): Lane => {
      const name = `${id}`;
      return { kind: 'node', name, bars: [...vacancies, ...ledBy(id), ...(problems.get(name) ?? [])] };
    }),
    ...[...links].sort().map(([name, bars]): Lane => ({ kind: 'link', name, bars: bars.sort(lostAbove) })),
    ...(changes.length > 0 ? [{ kind: 'changes', name: '', bars: changes } as const] : []),
  ];
}
/** Whether it is an administrative change, and not a fault or its effect. */
export const isChange = ({ kind }: Incident): boolean => !/^(no_leader$|writes$|reads$|node_|disk_|link_)/.test(kind);
export const isCall = (kind: string): kind is Calls => kind === 'writes' || kind === 'reads';

/** Keeps only one of the bars that would be drawn in the same place, since a week may have ten thousand. */
export function drawnOf(bars: readonly Bar[], span: Span): readonly Bar[] {
  const places = new Map<string, Bar>();
  for (const bar of bars) {
    if (bar.to < span.from || bar.from > span.to) continue;
    const [left, right] = [bar.from, bar.to].map((at) => Math.round(shareOf(span, at) * columnsMost));
    places.set(`${bar.tone} ${left} ${right}`, bar);
  }
  return [...places.values()];
}

/** The bar at a position, or the nearest one within a finger's width. */
export function barAt(bars: readonly Bar[], span: Span, share: number): Bar | null {
  const reach = 0.02;
  const away = ({ from, to }: Bar): number => Math.max(0, shareOf(span, from) - share, share - shareOf(span, to));
  const found = bars
    .filter((one) => one.tone !== 'lead' && away(one) <= reach)
    .sort((a, b) => away(a) - away(b) || a.to - a.from - (b.to - b.from));
  return found[0] ?? null;
}

/** The period without data for a node: before its history begins, or the whole span if it did not respond. */
export const untoldOf = ({ since }: NodePast, { from, to }: Span): Span | null =>
  since === null ? { from, to } : since > from ? { from, to: Math.min(since, to) } : null;

const steps = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 43_200, 86_400].map(
  (seconds) => seconds * 1000,
);
/** At most `most` round times for the axis. `zoneMs` is the user's offset from UTC. */
export function ticksOf({ from, to }: Span, most: number, zoneMs: number): readonly number[] {
  const step = steps.find((one) => (to - from) / one <= most) ?? 2 * 86_400_000;
  const first = Math.ceil((from + zoneMs) / step) * step - zoneMs;
  return Array.from({ length: Math.max(0, Math.floor((to - first) / step) + 1) }, (_, i) => first + i * step);
}
