/**
 * Finds out why the cluster had no leader for a while. Pure, so it runs on nodes and in browsers.
 *
 * The lost leader's own history is the best evidence. While that node is unreachable, we only have what its peers saw. They
 * cannot distinguish a dead process from a dead network, so this file does not try to.
 */
import type { NodeId } from '../../actors/protocol/epoch.ts';
import { isHeard, overlap, pastOf, type Span, votersAt } from './leaderTerms.ts';
import type { Cause, NodePast, PastEvent } from './view.ts';

/** Tolerance for clock differences and the heartbeat interval. */
export const slackMs = 300;
/** A stopping leader first transfers leadership. A stop request explains a loss of leadership for at most this long. */
const stoppingMs = 10_000;
/** An election takes less than this, so a longer gap may mean that too few voters were up. */
const longMs = 3000;

export const unknown: Cause = { kind: 'unknown' };

/** The periods in which the node had no connection to `peer`. A period that is still open ends at `until`. */
export function cutsOf({ events, id }: NodePast, peer: NodeId, until: number): readonly Span[] {
  if (id === peer) return [];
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
  if (since !== null && since < until) cuts.push({ from: since, to: until });
  return cuts;
}

const within = ({ at, until, ms = 0 }: PastEvent): Span => ({ from: at, to: Math.max(until ?? at, at + ms) });
export const lasting = (node: NodePast, kind: PastEvent['kind'], during: Span): PastEvent | undefined =>
  node.events
    .filter((event) => event.kind === kind && overlap(within(event), during) >= 0)
    .sort((a, b) => (b.ms ?? 0) - (a.ms ?? 0))[0];

/** Why the leader `lost` stopped leading at `during.from`, and why there was no leader until `during.to`. */
export function leaderlessCause(nodes: readonly NodePast[], lost: NodeId, next: NodeId | null, during: Span): Cause {
  const cause = whyLost(nodes, lost, next, during);
  if (during.to - during.from < longMs) return cause;
  const voters = votersAt(nodes, during.from);
  const middle = (during.from + during.to) / 2;
  const away = voters.filter((id) => isAway(nodes, id, { from: middle, to: middle }));
  return away.length > 1 && 2 * away.length > voters.length ? { kind: 'no_majority', away } : cause;
}

/**
 * Whether the node was down, according to its own history. Without that history, a majority must have answered and none of them
 * may have been connected to it: a minority could itself be the side that is cut off.
 */
export function isAway(nodes: readonly NodePast[], id: NodeId, during: Span): boolean {
  const own = pastOf(nodes, id);
  const isIn = (span: Span): boolean => span.from <= during.from && span.to >= during.to;
  if (isHeard(own)) return own.absences.some(isIn);
  const others = nodes.filter((node) => node.id !== id && isHeard(node));
  return (
    2 * others.length > nodes.length && others.every((node) => cutsOf(node, id, Number.POSITIVE_INFINITY).some(isIn))
  );
}

function whyLost(nodes: readonly NodePast[], lost: NodeId, next: NodeId | null, during: Span): Cause {
  const around = { from: during.from - slackMs, to: Math.min(during.to, during.from + slackMs) };
  const own = pastOf(nodes, lost);
  if (!isHeard(own)) return notHeard(nodes, lost, around);
  const absence = own.absences.find((one) => overlap(one, around) > 0 && one.to > during.from);
  const left = own.events.find(
    ({ kind, at }) =>
      (kind === 'steps_down' || kind === 'lost_leader') && at >= around.from && at <= during.to + slackMs,
  );
  // A stop explains nothing once the node has restarted.
  const ending = own.events.findLast(({ kind, at }) => (kind === 'stopping' || kind === 'started') && at <= around.to);
  if (ending?.kind === 'stopping' && ending.at >= during.from - stoppingMs) return { kind: 'stopped', node: lost };
  if (absence?.kind === 'paused') return { kind: 'paused', node: lost, ms: Math.round(absence.to - absence.from) };
  if (absence) return { kind: absence.kind, node: lost };
  if (left?.why === 'renewed') return { kind: 'renewed', node: lost };
  if (left?.why === 'handed_over') return whyHandedOver(nodes, own, next, during);
  const slow = lasting(own, 'disk_slow', { from: during.from - 2000, to: during.to });
  if (left?.why === 'stuck' && slow) return { kind: 'disk_slow', node: lost, ms: slow.ms ?? 0 };
  const others = nodes.filter(({ id }) => id !== lost);
  const cutFrom = others.filter(
    (other) =>
      cutsOf(own, other.id, during.to).some((cut) => overlap(cut, around) >= 0) ||
      (isHeard(other) && cutsOf(other, lost, during.to).some((cut) => overlap(cut, around) >= 0)),
  );
  return cutFrom.length > 0 ? { kind: 'cut_off', node: lost, peers: cutFrom.map(({ id }) => id) } : unknown;
}

function whyHandedOver(nodes: readonly NodePast[], own: NodePast, next: NodeId | null, during: Span): Cause {
  const voters = votersAt(nodes, during.to + slackMs);
  if (!voters.includes(own.id)) return { kind: 'voters_changed', voters };
  const room = own.events.findLast(
    ({ kind, at }) => at <= during.from && (kind === 'disk_full' || kind === 'disk_has_room'),
  );
  if (room?.kind === 'disk_full') return { kind: 'disk_full', nodes: [own.id] };
  return next === null ? unknown : { kind: 'handed_over', node: own.id, to: next };
}

function notHeard(nodes: readonly NodePast[], lost: NodeId, around: Span): Cause {
  const by = nodes.filter(
    (node) =>
      node.id !== lost &&
      (node.events.some(
        ({ kind, leader, at, ms = 0 }) =>
          kind === 'lost_leader' && leader === lost && overlap({ from: at - ms, to: at }, around) >= 0,
      ) ||
        cutsOf(node, lost, Number.POSITIVE_INFINITY).some((cut) => overlap(cut, around) >= 0)),
  );
  return by.length > 0 ? { kind: 'not_heard', node: lost, by: by.map(({ id }) => id) } : unknown;
}
