/** Keeps the outages of the last hour up to date. After the first request, it asks only about what can still change. Pure. */

import type { IncidentsView, Outage } from '../../api/incidentShapes.ts';
import type { RouteQuery } from '../../client/wire.ts';
import { byHarm, isNodeLoss } from '../../diagnosis/incidents/outages.ts';

export interface Recent {
  /** Sorted by their start. */
  readonly outages: readonly Outage[];
  /** The period that is known. It is shorter than an hour if the nodes' history is. */
  readonly since: number;
  readonly until: number;
  /** Outages that ended before this time are final. */
  readonly settledAt: number;
}

const hourMs = 3_600_000;
/** An outage can gain details for this long, such as the transfer of leadership back to a node that has recovered. */
const settlingMs = 20_000;

export const nextQuery = (known: Recent | null): RouteQuery<'GET /incidents'> =>
  known === null || known.until - known.settledAt >= hourMs || Date.now() - known.until >= hourMs
    ? { since: '1h' }
    : { from: `${Math.floor(known.settledAt)}` };

export function merged(
  known: Recent | null,
  { from, known_until: until, nodes, outages: fresh }: IncidentsView,
): Recent {
  const recordedSince = Math.min(...nodes.map(({ since }) => since ?? until));
  const since = Math.max(until - hourMs, known?.since ?? recordedSince);
  // The node reports every outage that has a detail in the requested period, and reports it whole.
  const isKept = ({ to, details }: Outage): boolean => to >= since && details.every((one) => one.to < from);
  const outages = [...(known?.outages.filter(isKept) ?? []), ...fresh].sort((a, b) => a.from - b.from);
  // A node that is unreachable now may explain an outage once it is back.
  const isAwaited = (id: number): boolean => nodes.some((node) => node.id === id && node.heard === 'unreachable');
  const provisional = outages.filter(({ missing }) => missing.some(isAwaited));
  const settledAt = Math.min(until, ...provisional.map(({ to }) => to)) - settlingMs;
  return { outages, since, until, settledAt };
}

/** The outages that the overview names, each once and with its label. An ongoing one comes first, and then the worst. */
export function highlightsOf(outages: readonly Outage[]) {
  const labels = new Map([
    [outages.findLast(isNodeLoss), 'lastLoss'],
    [outages.findLast(({ severity }) => severity === 'major'), 'lastMajor'],
    [outages.findLast(({ goes_on }) => goes_on) ?? outages.at(-1), 'lastIncident'],
  ] as const);
  return [...labels]
    .flatMap(([outage, label]) => (outage ? { ...outage, label } : []))
    .sort((a, b) => Number(b.goes_on) - Number(a.goes_on) || byHarm(a, b));
}
