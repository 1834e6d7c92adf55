/**
 * Where everything stands on the one line of time: the waits of clients as columns, what happened as bars in lanes. Pure.
 *
 * D1. A column has the longest wait of its time: no peak is lost by drawing less than there is.
 * D2. Of what nobody told nothing is drawn.
 */
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { Incident, IncidentsView, NodePast, Slice } from '../../http/incidents/view.ts';
import type { Calls } from '../../http/incidents/waits.ts';

export interface Span {
  readonly from: number;
  readonly to: number;
}
/** 0 to 1, and beyond for what is not shown. */
export const shareOf = ({ from, to }: Span, at: number): number => (at - from) / Math.max(1, to - from);

/** On a screen there is no room for more. */
const columnsMost = 400;

/** In the order of time. */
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

/** A millisecond and a minute have to fit beside each other: each power of ten is as high as the others. */
const leastMs = 1;
export const heightOf = (ms: number, mostMs: number): number =>
  Math.min(1, Math.log10(Math.max(ms, leastMs) / leastMs) / Math.log10(mostMs / leastMs));
/** The power of ten above all that is shown. */
export const topOf = (columns: readonly (readonly Slice[])[], calls: readonly Calls[]): number => {
  const waits = columns.flatMap((all, i) => all.map((slice) => slice[calls[i] ?? 'writes'].p99_ms ?? 0));
  return 10 ** Math.ceil(Math.log10(waits.reduce((most, ms) => Math.max(most, ms), 100)));
};

const width = 1000;
const height = 100;
const round = (value: number): string => value.toFixed(1);
/** As the path of an SVG of 1000 by 100: steps, with a gap wherever there were no requests. */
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

/** The highest peak about there; null where there were no requests. */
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
  /** What it stands for; a time of leading is none. */
  readonly incident: Incident | null;
}
export interface Lane {
  readonly kind: 'node' | 'link' | 'changes';
  readonly name: string;
  /** Later ones are drawn above. */
  readonly bars: readonly Bar[];
}

const toneOf = ({ kind }: Incident): Bar['tone'] =>
  kind === 'disk_slow' || kind === 'link_slow' ? 'warn' : kind === 'no_leader' ? 'none' : 'bad';

const lostAbove = (a: Bar, b: Bar): number => Number(a.tone === 'bad') - Number(b.tone === 'bad');

/** When each node led and what became of it, which links were lost or slow, and what people changed. */
export function lanesOf({ nodes, leaders, incidents }: IncidentsView): readonly Lane[] {
  const troubles = new Map<string, Bar[]>();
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
    else if (isCall(incident.kind))
      continue; // They have their charts.
    else if ('node' in incident && incident.kind !== 'upgraded') into(troubles, `${incident.node}`, bar);
    else changes.push({ ...bar, tone: 'mark' });
  }
  const ledBy = (id: NodeId): readonly Bar[] =>
    leaders.flatMap(({ from, to, leader }) => (leader === id ? [{ from, to, tone: 'lead', incident: null }] : []));
  return [
    ...nodes.map(({ id }): Lane => {
      const name = `${id}`;
      return { kind: 'node', name, bars: [...vacancies, ...ledBy(id), ...(troubles.get(name) ?? [])] };
    }),
    ...[...links].sort().map(([name, bars]): Lane => ({ kind: 'link', name, bars: bars.sort(lostAbove) })),
    ...(changes.length > 0 ? [{ kind: 'changes', name: '', bars: changes } as const] : []),
  ];
}
export const isCall = (kind: string): kind is Calls => kind === 'writes' || kind === 'reads';

/** Of those that would stand in the same place one is enough: a week may have ten thousand. */
export function drawnOf(bars: readonly Bar[], span: Span): readonly Bar[] {
  const places = new Map<string, Bar>();
  for (const bar of bars) {
    if (bar.to < span.from || bar.from > span.to) continue;
    const [left, right] = [bar.from, bar.to].map((at) => Math.round(shareOf(span, at) * columnsMost));
    places.set(`${bar.tone} ${left} ${right}`, bar);
  }
  return [...places.values()];
}

/** What stands there, or nearest to it within a finger's breadth. */
export function barAt(bars: readonly Bar[], span: Span, share: number): Bar | null {
  const reach = 0.02;
  const away = ({ from, to }: Bar): number => Math.max(0, shareOf(span, from) - share, share - shareOf(span, to));
  const found = bars
    .filter((one) => one.incident !== null && away(one) <= reach)
    .sort((a, b) => away(a) - away(b) || a.to - a.from - (b.to - b.from));
  return found[0] ?? null;
}

/** Of which times nothing is known of a node: before it kept a record, and all while it does not answer. */
export const untoldOf = ({ since }: NodePast, { from, to }: Span): Span | null =>
  since === null ? { from, to } : since > from ? { from, to: Math.min(since, to) } : null;

const steps = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 43_200, 86_400].map(
  (seconds) => seconds * 1000,
);
/** Round times, at most so many. `zoneMs`: what the reader's clock is ahead of UTC. */
export function ticksOf({ from, to }: Span, most: number, zoneMs: number): readonly number[] {
  const step = steps.find((one) => (to - from) / one <= most) ?? 2 * 86_400_000;
  const first = Math.ceil((from + zoneMs) / step) * step - zoneMs;
  return Array.from({ length: Math.max(0, Math.floor((to - first) / step) + 1) }, (_, i) => first + i * step);
}
