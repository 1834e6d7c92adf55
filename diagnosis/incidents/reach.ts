/**
 * Works out which nodes were running and which could reach each other, from the histories of all nodes. Pure, so browsers run it too.
 *
 * A node records a lost connection in the same way whether its peer died, the peer stalled, it stalled itself, or the network
 * failed. So a link is blamed only for the time in which both of its ends are known to have been running.
 */

import type { NodePast, PastEvent } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { covers, isHeard, overlap, pastOf, type Span, votersAt } from './leaderTerms.ts';

/** Tolerance for clock differences and the heartbeat interval. */
export const slackMs = 300;
/** The longest that a node which is running again may take to reconnect. */
const reconnectMs = 2000;
/** A connection that is restored within this time was not lost. */
const shortMs = 100;
const lastingMs = 1000;

export const lengthOf = ({ from, to }: Span): number => to - from;
export const sum = (all: readonly number[]): number => all.reduce((total, one) => total + one, 0);

/** Sorts the histories, and corrects what each node recorded with what the others know. */
export function reconciled(nodes: readonly NodePast[]): readonly NodePast[] {
  /** A single slow round trip says nothing about the link's speed if the peer stalled or may have, or if the link was cut. */
  const isOfLink = (node: NodePast, { at, until = at, peer = 0, ms = 0 }: PastEvent): boolean => {
    const other = pastOf(nodes, peer);
    const msOf = (spans: readonly Span[]): number =>
      sum(spans.map((one) => Math.max(0, overlap(one, { from: at, to: until }))));
    return until - at >= 2 * Math.max(covers(other, at) ? msOf(other.absences) : ms, msOf(cutsOf(node, peer)));
  };
  return [...nodes]
    .sort((a, b) => a.id - b.id)
    .map((node) => ({
      ...node,
      events: node.events.filter((event) => event.kind !== 'link_slow' || isOfLink(node, event)),
      absences: node.absences.map((one) => (one.kind === 'died' ? { ...one, from: diedAt(nodes, node.id, one) } : one)),
    }));
}

/** A node may have died well after its last history entry. Its peers saw more exactly when their connections to it ended. */
function diedAt(nodes: readonly NodePast[], id: NodeId, { from, to }: Span): number {
  const seen = nodes.flatMap((other) =>
    other.events.filter(({ kind, peer, at }) => kind === 'link_down' && peer === id && at >= from && at <= to),
  );
  return seen.length === 0 ? from : Math.max(from, Math.min(...seen.map(({ at, ms = 0 }) => at - ms)));
}

/** Caches a result for each history and peer. Every delay asks for these, and a week may have thousands of delays. */
function cached(): (node: NodePast, peer: NodeId, until: number, find: () => readonly Span[]) => readonly Span[] {
  const results = new WeakMap<NodePast, Map<NodeId, readonly Span[]>>();
  return (node, peer, until, find) => {
    const known = results.get(node) ?? new Map<NodeId, readonly Span[]>();
    const spans = known.get(peer) ?? find();
    results.set(node, known.set(peer, spans));
    if (until === Infinity) return spans;
    return spans
      .filter(({ from }) => from < until)
      .map((span) => (span.to === Infinity ? { ...span, to: until } : span));
  };
}
const [knownCuts, knownFailures] = [cached(), cached()];

/** The periods in which the node had no connection to `peer`, for whatever reason. A period that is still open ends at `until`. */
export const cutsOf = (node: NodePast, peer: NodeId, until = Infinity): readonly Span[] =>
  knownCuts(node, peer, until, () => findCuts(node, peer));

function findCuts({ events }: NodePast, peer: NodeId): readonly Span[] {
  const cuts: Span[] = [];
  let since: number | null = null;
  for (const { kind, peer: of, at, ms = 0 } of events) {
    const isBack = kind === 'link_up' && of === peer;
    // A restart resets what the node had recorded about its links.
    if (since !== null && (isBack || kind === 'started')) {
      cuts.push({ from: since, to: at });
      since = null;
    } else if (kind === 'link_down' && of === peer) since ??= at - ms;
  }
  if (since !== null) cuts.push({ from: since, to: Infinity });
  return cuts;
}

/** The same, as recorded by either end. */
export function cutsBetween(a: NodePast, b: NodePast): readonly Span[] {
  const all: Span[] = [];
  for (const cut of [...cutsOf(a, b.id), ...cutsOf(b, a.id)].sort((x, y) => x.from - y.from)) {
    const last = all.at(-1);
    if (last && cut.from - last.to <= slackMs) all[all.length - 1] = { ...last, to: Math.max(last.to, cut.to) };
    else all.push(cut);
  }
  return all;
}

/** The periods in which the link itself was at fault. */
export const linkFailures = (nodes: readonly NodePast[], a: NodePast, b: NodePast, until = Infinity): readonly Span[] =>
  knownFailures(a, b.id, until, () => findFailures(nodes, a, b));

function findFailures(nodes: readonly NodePast[], a: NodePast, b: NodePast): readonly Span[] {
  const absences = [...a.absences, ...b.absences].sort((x, y) => x.from - y.from);
  return cutsBetween(a, b).flatMap((cut) => {
    const parts: Span[] = [];
    let { from } = cut;
    const near = absences.filter((one) => overlap(one, cut) > -reconnectMs && one.from < cut.to);
    for (const absence of near) {
      const isAtStart = absence.from <= from + slackMs;
      if (!isAtStart && lengthOf(absence) < slackMs) continue; // A brief stall does not interrupt a failure.
      if (!isAtStart) parts.push({ from, to: absence.from });
      const graceMs = absence.kind === 'paused' ? Math.min(reconnectMs, 2 * lengthOf(absence)) : reconnectMs;
      from = Math.max(from, absence.to + graceMs);
    }
    // Brief stalls at its start do not explain a failure that lasts long after them.
    if (cut.to - from > lastingMs && near.every((one) => lengthOf(one) < slackMs)) from = cut.from;
    return [...parts, { from, to: cut.to }].filter(
      (part) => lengthOf(part) >= shortMs && [a, b].every((end) => isAccountedFor(nodes, end, part)),
    );
  });
}

/** Whether we know if the node was running: it has a history of that time, or another node was connected to it throughout. */
export function isAccountedFor(nodes: readonly NodePast[], node: NodePast, during: Span): boolean {
  const isWitness = (other: NodePast): boolean =>
    other.events.some(({ kind, peer, at }) => kind === 'link_up' && peer === node.id && at <= during.from) &&
    ![...cutsOf(other, node.id), ...other.absences].some(
      (gap) => overlap(gap, during) > Math.min(reconnectMs, lengthOf(during) / 2),
    );
  return covers(node, during.from) || nodes.some(isWitness);
}

/**
 * Whether the node was down, according to its own history. Without that history, a majority must have answered and none of them
 * may have been connected to it: a minority could itself be the side that is cut off.
 */
function isDown(nodes: readonly NodePast[], id: NodeId, at: number): boolean {
  const own = pastOf(nodes, id);
  const isIn = ({ from, to }: Span): boolean => from <= at && at < to;
  if (covers(own, at)) return own.absences.some(isIn);
  const others = nodes.filter((node) => node.id !== id && isHeard(node));
  return 2 * others.length > nodes.length && others.every((node) => [...cutsOf(node, id), ...node.absences].some(isIn));
}

/** The parts of a period in which no running voter was connected to a majority, each with the voters that were down. */
export function withoutMajority(
  nodes: readonly NodePast[],
  during: Span,
): readonly (Span & { readonly down: readonly NodeId[] })[] {
  const voters = votersAt(nodes, during.from);
  const isDuring = (span: Span): boolean => overlap(span, during) > 0;
  const cuts = nodes.flatMap((node) =>
    voters.flatMap((id) =>
      cutsOf(node, id)
        .filter(isDuring)
        .map((cut) => ({ ...cut, ends: [node.id, id] })),
    ),
  );
  const times = [...cuts, ...nodes.flatMap(({ absences }) => absences.filter(isDuring))].flatMap(({ from, to }) => [
    from,
    to,
  ]);
  const edges = [...new Set(times.filter((at) => at > during.from && at < during.to))].sort((a, b) => a - b);
  return [during.from, ...edges].flatMap((from, i) => {
    const down = voters.filter((id) => isDown(nodes, id, from));
    const running = voters.filter((id) => !down.includes(id));
    const open = cuts.filter((cut) => cut.from <= from && from < cut.to);
    const reachedBy = (a: NodeId): readonly NodeId[] =>
      running.filter((b) => a === b || !open.some(({ ends }) => ends.includes(a) && ends.includes(b)));
    const hasMajority = running.some((id) => 2 * reachedBy(id).length > voters.length);
    return hasMajority ? [] : [{ from, to: edges[i] ?? during.to, down }];
  });
}
