/** Keeps the outages of the last hour up to date. After the first request, it asks only about what can still change. Pure. */
import type { IncidentsView, Outage } from '../../http/incidents/view.ts';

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

export const nextQuery = (known: Recent | null): string =>
  known === null || known.until - known.settledAt >= hourMs || Date.now() - known.until >= hourMs
    ? 'since=1h'
    : `from=${Math.floor(known.settledAt)}`;

export function merged(
  known: Recent | null,
  { from, known_until: until, nodes, outages: fresh }: IncidentsView,
): Recent {
  const recordedSince = Math.min(...nodes.map(({ since }) => since ?? until));
  const since = Math.max(until - hourMs, known?.since ?? recordedSince);
  const outages = [...(known?.outages.filter(({ to }) => to < from && to >= since) ?? []), ...fresh];
  // A node that is unreachable now may explain an outage once it is back.
  const isAwaited = (id: number): boolean => nodes.some((node) => node.id === id && node.heard === 'unreachable');
  // Each request must cover an outage whole or not at all, so that it replaces what we knew of it.
  const settledAt = outages.reduceRight(
    (at, one) => (one.to + settlingMs >= at || one.missing.some(isAwaited) ? Math.min(at, one.from - 2000) : at),
    until - settlingMs,
  );
  return { outages, since, until, settledAt };
}
