/** Exports for tools other than ShiViz: JSON lines, and Chrome's trace format, which Perfetto reads. */
import type { CausalGraph } from './causal.ts';
import type { LeaderTerm, Moment } from './leadership.ts';
import type { Traced } from './record.ts';
import { maxExported } from './shiviz.ts';

export interface About {
  readonly oneOf: number;
  readonly dropped: number;
}

/** A header line, followed by one line per event, as recorded. */
export function jsonLinesOf(events: readonly Traced[], about: About): string {
  const kept = events.slice(-maxExported);
  const head = { format: 'distributed-log trace', version: 1, ...about, events: kept.length };
  const lines = kept.map(({ id: _id, hole, ...event }) => ({ ...event, ...(hole ? { holeBefore: true } : {}) }));
  return [head, ...lines].map((line) => `${JSON.stringify(line)}\n`).join('');
}

/** Microseconds since the first event, or Lamport times. Lamport times have no clock skew, so no arrow points backwards. */
export type Scale = 'wall' | 'lamport';

/** The longest duration of a slice, in microseconds. */
const longestSliceUs = 500;
const lamportUs = 1000;

export function chromeTraceOf(graph: CausalGraph, terms: readonly LeaderTerm[], scale: Scale): string {
  const events = graph.order.slice(-maxExported);
  const firstMs = events.reduce((least, { wallMs }) => Math.min(least, wallMs), Number.POSITIVE_INFINITY);
  const ideal = ({ wallMs, lamport }: Moment): number =>
    scale === 'wall' ? Math.round((wallMs - firstMs) * 1000) : lamport * lamportUs;
  const times = timesOf(events, ideal);
  const at = (event: Traced): number => times.get(event.id) ?? 0;
  const inside = new Set(events.map(({ id }) => id));
  const nodes = [...new Set(events.map(({ node }) => node))].sort((a, b) => a - b);
  const end = Math.max(0, ...times.values());
  const begin = Math.min(end, ...times.values());
  const timeOf = (moment: Moment): number =>
    'id' in moment && inside.has(moment.id) ? at(moment) : Math.max(begin, Math.min(end, ideal(moment)));
  const traceEvents = [
    ...nodes.map((node) => ({ ph: 'M', name: 'process_name', pid: node, tid: 0, args: { name: `node ${node}` } })),
    ...events.map((event) => ({
      ph: 'X',
      name: event.peer === undefined ? event.what : `${event.what} ${event.kind === 'send' ? '>' : '<'} ${event.peer}`,
      cat: event.group,
      pid: event.node,
      tid: 0,
      ts: at(event),
      dur: sliceOf(event, graph, at),
      args: { lamport: event.lamport, seq: event.seq, boot: event.boot, ids: event.ids, epoch: event.epoch },
    })),
    ...events.flatMap((event) => flowsOf(event, graph, inside, at)),
    ...terms.flatMap((term, index) => {
      const from = term.from === null ? begin : timeOf(term.from);
      const to = term.to === null ? end : timeOf(term.to);
      if (to <= from && term.to !== null) return []; // The term lies outside the exported events.
      const common = { cat: 'leader', name: `leads ${term.epoch ?? ''}`.trim(), id: index, pid: term.node, tid: 0 };
      return [
        { ...common, ph: 'b', ts: from },
        { ...common, ph: 'e', ts: Math.max(from, to) },
      ];
    }),
  ];
  return JSON.stringify({ traceEvents, displayTimeUnit: 'ms', otherData: { scale } });
}

/** Slices on one track must not start at the same time, so a node's later event is shifted by a microsecond. */
function timesOf(events: readonly Traced[], ideal: (event: Traced) => number): ReadonlyMap<string, number> {
  const newest = new Map<number, number>();
  const times = new Map<string, number>();
  for (const event of events) {
    const ts = Math.max(ideal(event), (newest.get(event.node) ?? -1) + 1);
    newest.set(event.node, ts);
    times.set(event.id, ts);
  }
  return times;
}

/** A slice's duration, shortened so that it ends before the next event on its track. */
function sliceOf(event: Traced, graph: CausalGraph, at: (event: Traced) => number): number {
  const next = graph.next(event);
  const room = next === undefined ? longestSliceUs : at(next) - at(event);
  return Math.max(1, Math.min(longestSliceUs, room));
}

function flowsOf(event: Traced, graph: CausalGraph, inside: ReadonlySet<string>, at: (event: Traced) => number) {
  return graph
    .receivesOf(event)
    .filter(({ id }) => inside.has(id))
    .flatMap((end, index) => {
      const common = { cat: event.group, name: event.what, id: index === 0 ? event.frame : `${event.frame}#${index}` };
      return [
        { ...common, ph: 's', pid: event.node, tid: 0, ts: at(event) },
        { ...common, ph: 'f', bp: 'e', pid: end.node, tid: 0, ts: at(end) },
      ];
    });
}
