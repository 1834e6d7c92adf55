/**
 * Finds out why the cluster had no leader for a while. Pure, so it runs on nodes and in browsers.
 *
 * The evidence is weighed in a fixed order:
 *
 *   1. too few voters were running    2. too many disks hung           3. the leader was not running
 *   4. its reason for stepping down   5. its peers were not running    6. a history is missing         7. its links failed
 *
 * Peers cannot distinguish a dead process from a dead network, so without a node's own history we only say that it was silent.
 */

import type { Cause } from '../../api/incidentKinds.ts';
import type { Absence, NodePast, PastEvent } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { covers, eventsOf, overlap, pastOf, type Span, votersAt } from './leaderTerms.ts';
import { cutsBetween, cutsOf, isAccountedFor, lengthOf, linkFailures, slackMs, sum, withoutMajority } from './reach.ts';
import { type SickSpell, sickSpellsIn, tooFewDisks } from './sickSpells.ts';

/** A stopping leader first transfers leadership. A stop request explains a loss of leadership for at most this long. */
const stoppingMs = 10_000;
/** When a change of voters removes the leader, the next leader completes the change within this time (R30). */
const changingMs = 5000;
/** A shorter pause cannot make a node miss enough heartbeats to lose a connection or its leadership. */
const harmlessMs = 150;

export const unknown: Cause = { kind: 'unknown' };

const within = ({ at, until, ms = 0 }: PastEvent): Span => ({ from: at, to: Math.max(until ?? at, at + ms) });
export const lasting = (node: NodePast, kind: PastEvent['kind'], during: Span): PastEvent | undefined =>
  eventsOf(node, kind)
    .filter((event) => overlap(within(event), during) >= 0)
    .sort((a, b) => (b.ms ?? 0) - (a.ms ?? 0))[0];

/** Why the leader `lost` stopped leading at `during.from`, and why there was no leader until `during.to`. */
export function leaderlessCause(nodes: readonly NodePast[], lost: NodeId, next: NodeId | null, during: Span): Cause {
  const { cause, ms } = tooFewRunning(nodes, during);
  if (ms > slackMs && 2 * ms >= lengthOf(during)) return cause;
  const hung = tooFewDisks(nodes, during);
  return hung && 2 * hung.ms >= lengthOf(during) ? hung.cause : whyLost(nodes, lost, next, during);
}

/** For how much of the period at least half of the voters were down, and which ones. */
export function tooFewRunning(
  nodes: readonly NodePast[],
  during: Span,
): { readonly cause: Cause; readonly ms: number } {
  const voters = votersAt(nodes, during.from);
  const parts = withoutMajority(nodes, during).filter(({ down }) => 2 * down.length >= voters.length);
  const [longest] = parts.sort((a, b) => lengthOf(b) - lengthOf(a));
  return { cause: longest ? noMajority(nodes, longest.down, longest) : unknown, ms: sum(parts.map(lengthOf)) };
}

function noMajority(nodes: readonly NodePast[], away: readonly NodeId[], during: Span): Cause {
  const [state, ...others] = away.map((id) => absenceOf(pastOf(nodes, id), during)?.kind);
  const isAlike = state && others.every((other) => other === state);
  const all = nodes.every((node) => away.includes(node.id) && absenceOf(node, during));
  return { kind: 'no_majority', away, ...(isAlike && { state }), ...(all && { all }) };
}

/** The node's longest absence in the period. */
const absenceOf = (node: NodePast | undefined, during: Span): Absence | undefined =>
  node?.absences
    .filter((one) => overlap(one, during) > 0 && (one.kind !== 'paused' || lengthOf(one) >= harmlessMs))
    .sort((a, b) => lengthOf(b) - lengthOf(a))[0];

/** Why a running node could not reach the other voters. If they were lost one after another, the last loss is the cause. */
export function whyIsolated(nodes: readonly NodePast[], node: NodePast, during: Span): Cause {
  const voters = votersAt(nodes, during.from);
  const isDuring = (span: Span): boolean => overlap(span, during) >= 0;
  const losses = nodes
    .filter(({ id }) => id !== node.id && voters.includes(id))
    .flatMap((peer) => {
      const failure = linkFailures(nodes, node, peer).find(isDuring);
      const absence = absenceOf(peer, during);
      const cut = cutsBetween(node, peer).find(isDuring);
      if (absence && !(failure && failure.from < absence.from)) return { id: peer.id, why: 'down', ...absence };
      if (failure) return { id: peer.id, why: 'link', ...failure };
      return cut && !isAccountedFor(nodes, peer, cut) ? { id: peer.id, why: 'unknown', ...cut } : [];
    });
  const last = Math.max(...losses.map(({ from }) => from));
  const isLast = (why: string): boolean => losses.some((one) => one.why === why && one.from >= last - slackMs);
  const lostBy = (why: string): readonly NodeId[] => losses.filter((one) => one.why === why).map(({ id }) => id);
  if (isLast('down') && 2 * losses.length >= voters.length) return noMajority(nodes, lostBy('down'), during);
  if (isLast('unknown')) return unheard(lostBy('unknown'), [node.id]);
  return isLast('link') ? { kind: 'cut_off', node: node.id, peers: lostBy('link') } : unknown;
}

export function unheard(nodes: readonly NodeId[], by: readonly NodeId[]): Cause {
  const [node] = nodes;
  return node === undefined ? unknown : { kind: 'not_heard', node, by, ...(nodes.length > 1 && { nodes }) };
}

function whyLost(nodes: readonly NodePast[], lost: NodeId, next: NodeId | null, during: Span): Cause {
  const around = { from: during.from - slackMs, to: Math.min(during.to, during.from + slackMs) };
  const own = pastOf(nodes, lost);
  if (!covers(own, during.from)) return notHeard(nodes, lost, around);
  const absence = absenceOf(own, { from: during.from, to: around.to });
  const left = own.events.find(
    ({ kind, at }) =>
      (kind === 'steps_down' || kind === 'lost_leader') && at >= around.from && at <= during.to + slackMs,
  );
  // A stop explains nothing once the node has restarted.
  const ending = own.events.findLast(({ kind, at }) => (kind === 'stopping' || kind === 'started') && at <= around.to);
  if (ending?.kind === 'stopping' && ending.at >= during.from - stoppingMs) return { kind: 'stopped', node: lost };
  if (left?.why === 'handed_over' && (!absence || absence.kind === 'paused')) {
    const forced = whyUnfit(nodes, own, next, during);
    if (forced) return forced;
    // A transfer of leadership is deliberate. A stall during it is the cause only if it took up most of the gap.
    if (!absence || 2 * overlap(absence, during) < lengthOf(during))
      return next === null ? unknown : { kind: 'handed_over', node: lost, to: next };
  }
  // A brief stall does not explain links that stayed down long after it.
  const isolation = whyIsolated(nodes, own, around);
  if (absence?.kind === 'paused' && lengthOf(absence) < slackMs && isolation.kind === 'cut_off') return isolation;
  if (absence?.kind === 'paused') return { kind: 'paused', node: lost, ms: Math.round(absence.to - absence.from) };
  if (absence) return { kind: absence.kind, node: lost };
  if (left?.why === 'renewed') return { kind: 'renewed', node: lost };
  const slow = lasting(own, 'disk_slow', { from: during.from - 2000, to: during.to });
  if (left?.why === 'stuck' && slow) return { kind: 'disk_slow', node: lost, ms: slow.ms ?? 0 };
  return (left?.why === 'stuck' && sicknessAt(nodes, lost, during)) || isolation;
}

/** Why a leader had to transfer its leadership, or null if it only made way for the preferred leader. */
function whyUnfit(nodes: readonly NodePast[], own: NodePast, next: NodeId | null, during: Span): Cause | null {
  // A lower id is preferred only if priorities are set, so after a transfer to one, even a slow change is the likely cause.
  const voters = votersAt(nodes, during.to + (next !== null && next < own.id ? changingMs : slackMs));
  if (!voters.includes(own.id)) return { kind: 'voters_changed', voters };
  const room = own.events.findLast(
    ({ kind, at }) => at <= during.from && (kind === 'disk_full' || kind === 'disk_has_room'),
  );
  if (room?.kind === 'disk_full') return { kind: 'disk_full', nodes: [own.id] };
  const sickness = sicknessAt(nodes, own.id, during);
  return sickness && { ...sickness, ...(next !== null && { to: next }) };
}

const sicknessAt = (nodes: readonly NodePast[], id: NodeId, during: Span): SickSpell['cause'] | null =>
  sickSpellsIn(nodes).find((spell) => spell.cause.node === id && overlap(spell, during) >= 0)?.cause ?? null;

function notHeard(nodes: readonly NodePast[], lost: NodeId, around: Span): Cause {
  const by = nodes.filter(
    (node) =>
      node.id !== lost &&
      (node.events.some(
        ({ kind, leader, at, ms = 0 }) =>
          kind === 'lost_leader' && leader === lost && overlap({ from: at - ms, to: at }, around) >= 0,
      ) ||
        cutsOf(node, lost).some((cut) => overlap(cut, around) >= 0)),
  );
  return by.length > 0 ? { kind: 'not_heard', node: lost, by: by.map(({ id }) => id) } : unknown;
}
