/**
 * Finds out why clients waited. Of everything that happened at the time, it picks what explains most of the longest wait. Pure,
 * so it runs on nodes and in browsers.
 *
 * If the known reasons together explain less than half of the wait, the cause is unknown.
 */

import type { Cause, Incident } from '../../api/incidentKinds.ts';
import type { Calls, Delay, LeaderTerm, NodePast, Slice, Waits } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { lasting, tooFewRunning, unknown, whyIsolated } from './causes.ts';
import { eventsOf, overlap, pastOf, type Span, votersAt } from './leaderTerms.ts';
import { cutsOf, linkFailures } from './reach.ts';
import { sickSpellsIn, tooFewDisks } from './sickSpells.ts';
import type { Steps } from './steps.ts';

export type { Calls };

/** A wait of up to `longMs` is never an incident. A wait above `tooLongMs` always is. */
export const longMs = 100;
const tooLongMs = 1000;
const timesUsual = 3;
/** A history this short may consist of a single incident, so a long wait with a known cause counts even if it looks usual. */
export const fewSlices = 300;
const enough = 0.5;
/** A write waits for the disk writes ahead of it as well as for its own. */
const writesInTurn = 3;
const stoppingMs = 3000;
/** How often a node records its latencies. */
export const tickMs = 1000;

/** The causes that make a node refuse requests at once instead of holding them. */
const refuses: ReadonlySet<Cause['kind']> = new Set<Cause['kind']>([
  ...(['started', 'stopped', 'disk_full', 'no_leader', 'cut_off', 'no_majority', 'not_heard'] as const),
]);

interface Reason {
  readonly cause: Cause;
  /** How much of the longest wait it explains. */
  readonly explainsMs: number;
}

/** The node's usual p99, or 0 without requests. It is the lower quartile, so that a long incident does not pass for usual. */
export function usualOf(waits: readonly Waits[]): number {
  const all = waits.flatMap(({ p99_ms }) => p99_ms ?? []).sort((a, b) => a - b);
  return all[Math.floor(all.length / 4)] ?? 0;
}
export const isUnusual = ({ max_ms, failed }: Pick<Waits, 'max_ms' | 'failed'>, usualMs: number): boolean =>
  failed > 0 || (max_ms ?? 0) > Math.max(longMs, Math.min(tooLongMs, timesUsual * usualMs));

/** The nodes' histories, and the conclusions drawn from them so far. */
export interface Known {
  readonly nodes: readonly NodePast[];
  readonly leaders: readonly LeaderTerm[];
  readonly vacancies: readonly Extract<Incident, { kind: 'no_leader' }>[];
}

export function whyWaited(known: Known, node: NodePast, { from, to, max_ms: longestMs, failed }: Delay): Cause {
  const during = { from: from - longestMs, to };
  const isRefused = failed > 0 && longestMs < longMs;
  const reasons = reasonsFor(known, node, during).filter(({ cause }) => !isRefused || refuses.has(cause.kind));
  const best = reasons.sort((a, b) => b.explainsMs - a.explainsMs)[0];
  if (!best) return unknown;
  // One problem may have led to the next. Then they explain the wait together, and the largest is reported.
  const allMs = reasons.reduce((sum, { explainsMs }) => sum + explainsMs, 0);
  const isExplained = allMs >= enough * longestMs && best.explainsMs >= (enough / 2) * longestMs;
  return isRefused || isExplained ? best.cause : unknown;
}

function reasonsFor({ nodes, leaders, vacancies }: Known, node: NodePast, during: Span): Reason[] {
  const reasons: Reason[] = [];
  const add = (cause: Cause, explainsMs: number): void => {
    if (explainsMs > 0) reasons.push({ cause, explainsMs });
  };
  for (const absence of node.absences.filter((one) => overlap(one, during) > 0)) {
    const ms = Math.round(absence.to - absence.from);
    if (absence.kind === 'paused') add({ kind: 'paused', node: node.id, ms }, overlap(absence, during));
    // A starting node already accepts requests while it is still reading its log.
    else add({ kind: 'started', node: node.id }, overlap(absence, during));
  }
  for (const { at, kind } of eventsOf(node, 'started', 'stopping')) {
    if (kind === 'started')
      add({ kind: 'started', node: node.id }, overlap({ from: at, to: metLeader(node, at) }, during));
    if (kind === 'stopping')
      add({ kind: 'stopped', node: node.id }, overlap({ from: at, to: stoppedBy(node, at) }, during));
  }
  for (const { from, to, cause } of vacancies.filter((one) => overlap(one, during) > 0)) {
    const own = cause.kind === 'paused' && cause.node === node.id; // The node's own pause was already added above.
    if (!own) add({ kind: 'no_leader', ms: Math.round(to - from), because: cause }, overlap({ from, to }, during));
  }
  for (const term of leaders) {
    const time = { from: Math.max(term.from, during.from), to: Math.min(term.to, during.to) };
    if (time.to > time.from && term.leader !== null)
      for (const { cause, explainsMs } of underLeader(nodes, node, term.leader, time)) add(cause, explainsMs);
  }
  // The reason for a period without a leader has already been weighed against all the evidence.
  const alone = isolationOf(nodes, node, during);
  if (alone && !vacancies.some((gap) => 2 * overlap(gap, alone) > alone.to - alone.from)) {
    const cause = whyIsolated(nodes, node, alone);
    if (cause.kind !== 'unknown') add(cause, alone.to - alone.from);
  }
  const full = nodes.filter((one) => isFull(one, during)).map(({ id }) => id);
  if (full.length > 0) add({ kind: 'disk_full', nodes: full }, during.to - during.from);
  return reasons;
}

/** When the node could not reach most other voters. It then has no leader, even if they have one. */
function isolationOf(nodes: readonly NodePast[], node: NodePast, during: Span): Span | null {
  const voters = votersAt(nodes, during.from).filter((id) => id !== node.id);
  const cuts = voters.flatMap((id) => {
    const [longest] = cutsOf(node, id)
      .filter((cut) => overlap(cut, during) > 0)
      .sort((a, b) => overlap(b, during) - overlap(a, during));
    return longest ?? [];
  });
  // The cuts must overlap. One cut after another is just a rolling restart.
  const from = Math.max(during.from, ...cuts.map((cut) => cut.from));
  const to = Math.min(during.to, ...cuts.map((cut) => cut.to));
  return 2 * cuts.length > voters.length && to > from ? { from, to } : null;
}

/** A stop explains nothing once the node has started again. */
const stoppedBy = ({ events }: NodePast, askedAt: number): number =>
  Math.min(askedAt + stoppingMs, events.find(({ kind, at }) => kind === 'started' && at > askedAt)?.at ?? Infinity);

/** When the node first knew a leader after its start. Until then it is still connecting to its peers. */
const metLeader = ({ events }: NodePast, startedAt: number): number =>
  events.find(({ kind, at }) => at >= startedAt && (kind === 'follows' || kind === 'leads'))?.at ?? startedAt;

/** The reasons for a wait while there was a leader. They lie on the write's path: to the leader, onto the disks, and back. */
function underLeader(nodes: readonly NodePast[], node: NodePast, leader: NodeId, time: Span): Reason[] {
  const reasons: Reason[] = [];
  const leading = pastOf(nodes, leader);
  const { cause, ms: explainsMs } = tooFewRunning(nodes, time);
  reasons.push({ cause, explainsMs });
  for (const whole of leading ? linkFailures(nodes, node, leading) : []) {
    if (overlap(whole, time) <= 0) continue;
    const cut = { from: whole.from, to: Math.min(whole.to, time.to) };
    const isCut = (peer: NodePast): boolean =>
      linkFailures(nodes, node, peer).some((other) => overlap(other, cut) > (cut.to - cut.from) / 2);
    const peers = nodes.filter(isCut).map(({ id }) => id);
    reasons.push({ cause: { kind: 'cut_off', node: node.id, peers }, explainsMs: overlap(cut, time) });
  }
  if (leader !== node.id)
    for (const absence of leading?.absences.filter((one) => overlap(one, time) > 0) ?? []) {
      const ms = Math.round(absence.to - absence.from);
      if (absence.kind === 'paused')
        reasons.push({ cause: { kind: 'paused', node: leader, ms }, explainsMs: overlap(absence, time) });
    }
  for (const one of leader === node.id ? [node] : [node, ...(leading ? [leading] : [])]) {
    const slow = lasting(one, 'disk_slow', time);
    const ms = slow?.ms ?? 0;
    reasons.push({ cause: { kind: 'disk_slow', node: one.id, ms }, explainsMs: writesInTurn * ms });
  }
  // A write that never ends is not recorded as a slow one.
  const hung = tooFewDisks(nodes, time);
  if (hung) reasons.push({ cause: hung.cause, explainsMs: hung.ms });
  for (const spell of sickSpellsIn(nodes))
    if (spell.cause.sickness === 'hung_disk' && [node.id, leader].includes(spell.cause.node))
      reasons.push({ cause: spell.cause, explainsMs: overlap(spell, time) });
  const { peer, ms } = slowLink(nodes, node, leader, time);
  // Frames that were stuck in a broken connection arrive late once it recovers. That is not a slow link.
  if (!cutsOf(node, peer).some((cut) => overlap(cut, time) > 0))
    reasons.push({ cause: { kind: 'link_slow', node: node.id, peer, ms }, explainsMs: writesInTurn * ms });
  return reasons;
}

/**
 * The link that delays a write. For a follower it leads to the leader, and for a leader to the peer that completes a majority.
 */
function slowLink(
  nodes: readonly NodePast[],
  node: NodePast,
  leader: NodeId,
  time: Span,
): { readonly peer: NodeId; readonly ms: number } {
  const slowTo = (peer: NodeId): number =>
    eventsOf(node, 'link_slow').reduce(
      (most, { peer: of, at, until = at, ms = 0 }) =>
        of === peer && overlap({ from: at - ms, to: until }, time) >= 0 ? Math.max(most, ms) : most,
      0,
    );
  if (node.id !== leader) return { peer: leader, ms: slowTo(leader) };
  const voters = votersAt(nodes, time.from);
  const links = voters.filter((id) => id !== leader).map((peer) => ({ peer, ms: slowTo(peer) }));
  return links.sort((a, b) => a.ms - b.ms)[Math.floor(voters.length / 2) - 1] ?? { peer: leader, ms: 0 };
}

function isFull(node: NodePast, during: Span): boolean {
  const events = eventsOf(node, 'disk_full', 'disk_has_room');
  const then = events.findLast(({ at }) => at <= during.from);
  return (
    then?.kind === 'disk_full' ||
    events.some(({ kind, at }) => kind === 'disk_full' && at > during.from && at <= during.to)
  );
}

export function delayOf({ from, ms, ...slice }: Slice, calls: Calls, usualMs = 0): Delay {
  const { max_ms, failed, waiting } = slice[calls];
  return {
    calls,
    from,
    to: from + ms,
    max_ms: max_ms ?? 0,
    failed,
    waiting,
    is_usual: !isUnusual(slice[calls], usualMs),
  };
}

function delaysOf({ delays, slices }: NodePast, calls: Calls): readonly Delay[] {
  if (delays) return delays.filter((delay) => delay.calls === calls);
  const usualMs = usualOf(slices.map((slice) => slice[calls]));
  const slow = slices.filter((slice) => isUnusual(slice[calls], slices.length <= fewSlices ? 0 : usualMs));
  return slow.map((slice) => delayOf(slice, calls, usualMs));
}

/** The periods in which a node's clients waited longer than usual. Consecutive delays with the same cause are merged. */
export function* waitsAt(known: Known, node: NodePast, calls: Calls, until: number): Steps<readonly Incident[]> {
  const found: Incident[] = [];
  for (const delay of delaysOf(node, calls)) {
    if (delay.from >= until) continue;
    yield;
    const { max_ms, failed, waited } = delay;
    const cause = whyWaited(known, node, delay);
    if (cause.kind === 'unknown' && delay.is_usual) continue;
    const last = found.at(-1);
    const isMore = last?.kind === calls && delay.from - last.to <= tickMs && isSame(last.cause, cause);
    const before = isMore ? last : null;
    if (before) found.pop();
    found.push({
      kind: calls,
      node: node.id,
      from: before?.from ?? delay.from,
      to: Math.min(until, delay.to),
      goes_on: until - delay.to < tickMs && delay.waiting > 0,
      max_ms: Math.max(before?.max_ms ?? 0, max_ms),
      failed: (before?.failed ?? 0) + failed,
      ...(waited !== undefined && { waited: (before?.waited ?? 0) + waited }),
      cause: before && sizeOf(before.cause) > sizeOf(cause) ? before.cause : cause,
      seen_by: [node.id],
    });
  }
  return found;
}

const sizeOf = (cause: Cause): number => ('ms' in cause ? (cause.ms ?? 0) : 0);
/** Whether two causes have the same kind and concern the same nodes. */
function isSame(a: Cause, b: Cause): boolean {
  if (a.kind !== b.kind) return false;
  if (a.kind === 'no_leader' && b.kind === 'no_leader') return a.ms === b.ms;
  if (a.kind === 'no_majority' && b.kind === 'no_majority') return `${a.away}` === `${b.away}`;
  return ('node' in a ? a.node : null) === ('node' in b ? b.node : null);
}
