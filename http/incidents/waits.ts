/**
 * Why clients waited: of all that happened meanwhile, what explains most of the longest wait. Pure, for nodes and browsers.
 *
 * What explains less than half of it explains nothing: then the cause is unknown.
 */
import type { NodeId } from '../../actors/protocol/epoch.ts';
import { cutsOf, lasting, unknown } from './causes.ts';
import { overlap, pastOf, type Span, votersAt } from './reigns.ts';
import type { Cause, Incident, NodePast, Reign, Slice, Waits } from './view.ts';

export type Calls = 'writes' | 'reads';

/** Shorter waits nobody asks about; longer than the other ones always. */
const longMs = 100;
const tooLongMs = 1000;
const timesUsual = 3;
/** So few may all be of one trouble: there a long wait with a known cause counts, however usual it seems. */
const fewSlices = 300;
const enough = 0.5;
/** A write waits for the one before it, and for its own. */
const writesInTurn = 3;
const stoppingMs = 3000;

/** What makes a node refuse at once, rather than wait. */
const refuses: ReadonlySet<Cause['kind']> = new Set<Cause['kind']>([
  ...(['started', 'stopped', 'disk_full', 'no_leader', 'cut_off'] as const),
]);

interface Reason {
  readonly cause: Cause;
  /** Of the longest wait. */
  readonly explainsMs: number;
}

/** The p99 of this node's better times: a long trouble must not pass for usual. 0 while it had no requests. */
function usualOf(slices: readonly Slice[], calls: Calls): number {
  const all = slices.flatMap((slice) => slice[calls].p99_ms ?? []).sort((a, b) => a - b);
  return all[Math.floor(all.length / 4)] ?? 0;
}
const isUnusual = ({ max_ms, failed }: Waits, usualMs: number): boolean =>
  failed > 0 || (max_ms ?? 0) > Math.max(longMs, Math.min(tooLongMs, timesUsual * usualMs));

/** What the nodes say, and what follows from it already. */
export interface Known {
  readonly nodes: readonly NodePast[];
  readonly leaders: readonly Reign[];
  readonly vacancies: readonly Extract<Incident, { kind: 'no_leader' }>[];
}

export function whyWaited(known: Known, node: NodePast, slice: Slice, calls: Calls): Cause {
  const { max_ms, failed } = slice[calls];
  const longestMs = max_ms ?? 0;
  const during = { from: slice.from - longestMs, to: slice.from + slice.ms };
  const isRefused = failed > 0 && longestMs < longMs;
  const reasons = reasonsFor(known, node, during).filter(({ cause }) => !isRefused || refuses.has(cause.kind));
  const best = reasons.sort((a, b) => b.explainsMs - a.explainsMs)[0];
  if (!best) return unknown;
  // One trouble may have brought the next: then all of them explain it, and the greatest is named.
  const allMs = reasons.reduce((sum, { explainsMs }) => sum + explainsMs, 0);
  const isExplained = allMs >= enough * longestMs && best.explainsMs >= (enough / 2) * longestMs;
  return isRefused || isExplained ? best.cause : unknown;
}

function reasonsFor({ nodes, leaders, vacancies }: Known, node: NodePast, during: Span): Reason[] {
  const reasons: Reason[] = [];
  const add = (cause: Cause, explainsMs: number): void => {
    if (explainsMs > 0) reasons.push({ cause, explainsMs });
  };
  for (const absence of node.absences) {
    const ms = Math.round(absence.to - absence.from);
    if (absence.kind === 'paused') add({ kind: 'paused', node: node.id, ms }, overlap(absence, during));
    // It answers already, while it still reads its log.
    else add({ kind: 'started', node: node.id }, overlap(absence, during));
  }
  for (const { at, kind } of node.events) {
    if (kind === 'started')
      add({ kind: 'started', node: node.id }, overlap({ from: at, to: metLeader(node, at) }, during));
    if (kind === 'stopping')
      add({ kind: 'stopped', node: node.id }, overlap({ from: at, to: stoppedBy(node, at) }, during));
  }
  for (const { from, to, cause } of vacancies) {
    const own = cause.kind === 'paused' && cause.node === node.id; // It stood still itself, and says so above.
    if (!own) add({ kind: 'no_leader', ms: Math.round(to - from), because: cause }, overlap({ from, to }, during));
  }
  for (const reign of leaders) {
    const time = { from: Math.max(reign.from, during.from), to: Math.min(reign.to, during.to) };
    if (time.to > time.from && reign.leader !== null)
      for (const { cause, explainsMs } of underLeader(nodes, node, reign.leader, time)) add(cause, explainsMs);
  }
  const { peers, ms } = isolationOf(nodes, node, during);
  add({ kind: 'cut_off', node: node.id, peers }, ms);
  const full = nodes.filter((one) => isFull(one, during)).map(({ id }) => id);
  if (full.length > 0) add({ kind: 'disk_full', nodes: full }, during.to - during.from);
  return reasons;
}

/** Whoever is cut off from so many has no leader, whether others have one or not. */
function isolationOf(
  nodes: readonly NodePast[],
  node: NodePast,
  during: Span,
): { readonly peers: readonly NodeId[]; readonly ms: number } {
  const voters = votersAt(nodes, during.from).filter((id) => id !== node.id);
  const cuts = voters.flatMap((id) => {
    const [longest] = [...cutsOf(node, id, during.to)].sort((a, b) => overlap(b, during) - overlap(a, during));
    return longest && overlap(longest, during) > 0 ? [{ id, ...longest }] : [];
  });
  // At the same time: one after the other is a rolling restart.
  const from = Math.max(during.from, ...cuts.map((cut) => cut.from));
  const to = Math.min(during.to, ...cuts.map((cut) => cut.to));
  return { peers: cuts.map(({ id }) => id), ms: 2 * cuts.length > voters.length ? to - from : 0 };
}

/** A stop explains nothing once the node has started again. */
const stoppedBy = ({ events }: NodePast, askedAt: number): number =>
  Math.min(askedAt + stoppingMs, events.find(({ kind, at }) => kind === 'started' && at > askedAt)?.at ?? Infinity);

/** After a start a node meets its peers first, and who leads them. */
const metLeader = ({ events }: NodePast, startedAt: number): number =>
  events.find(({ kind, at }) => at >= startedAt && (kind === 'follows' || kind === 'leads'))?.at ?? startedAt;

/** A write goes to the leader, onto disks, and back. */
function underLeader(nodes: readonly NodePast[], node: NodePast, leader: NodeId, time: Span): Reason[] {
  const reasons: Reason[] = [];
  const leading = pastOf(nodes, leader);
  for (const cut of cutsOf(node, leader, time.to)) {
    const isCut = ({ id }: NodePast): boolean =>
      cutsOf(node, id, time.to).some((other) => overlap(other, cut) > (cut.to - cut.from) / 2);
    const peers = nodes.filter(isCut).map(({ id }) => id);
    reasons.push({ cause: { kind: 'cut_off', node: node.id, peers }, explainsMs: overlap(cut, time) });
  }
  if (leader !== node.id)
    for (const absence of leading?.absences ?? []) {
      const ms = Math.round(absence.to - absence.from);
      if (absence.kind === 'paused')
        reasons.push({ cause: { kind: 'paused', node: leader, ms }, explainsMs: overlap(absence, time) });
    }
  for (const one of leader === node.id ? [node] : [node, ...(leading ? [leading] : [])]) {
    const slow = lasting(one, 'disk_slow', time);
    const ms = slow?.ms ?? 0;
    reasons.push({ cause: { kind: 'disk_slow', node: one.id, ms }, explainsMs: writesInTurn * ms });
  }
  const { peer, ms } = slowLink(nodes, node, leader, time);
  // What waited in a broken connection comes late when it is whole again: that is no slow link.
  if (!cutsOf(node, peer, time.to).some((cut) => overlap(cut, time) > 0))
    reasons.push({ cause: { kind: 'link_slow', node: node.id, peer, ms }, explainsMs: writesInTurn * ms });
  return reasons;
}

/** To its leader; a leader waits for the quickest peers that make a majority with it. */
function slowLink(
  nodes: readonly NodePast[],
  node: NodePast,
  leader: NodeId,
  time: Span,
): { readonly peer: NodeId; readonly ms: number } {
  const slowTo = (peer: NodeId): number =>
    node.events.reduce(
      (most, { kind, peer: of, at, until = at, ms = 0 }) =>
        kind === 'link_slow' && of === peer && overlap({ from: at - ms, to: until }, time) >= 0
          ? Math.max(most, ms)
          : most,
      0,
    );
  if (node.id !== leader) return { peer: leader, ms: slowTo(leader) };
  const voters = votersAt(nodes, time.from);
  const links = voters.filter((id) => id !== leader).map((peer) => ({ peer, ms: slowTo(peer) }));
  return links.sort((a, b) => a.ms - b.ms)[Math.floor(voters.length / 2) - 1] ?? { peer: leader, ms: 0 };
}

function isFull({ events }: NodePast, during: Span): boolean {
  const then = events.findLast(
    ({ kind, at }) => at <= during.from && (kind === 'disk_full' || kind === 'disk_has_room'),
  );
  return (
    then?.kind === 'disk_full' ||
    events.some(({ kind, at }) => kind === 'disk_full' && at > during.from && at <= during.to)
  );
}

/** Times in which clients of a node waited longer than usual; what follows on each other for one cause is one. */
export function waitsAt(known: Known, node: NodePast, calls: Calls, until: number): readonly Incident[] {
  const usualMs = usualOf(node.slices, calls);
  const leastMs = node.slices.length <= fewSlices ? 0 : usualMs;
  const found: Incident[] = [];
  for (const slice of node.slices) {
    if (slice.from >= until || !isUnusual(slice[calls], leastMs)) continue;
    const to = Math.min(until, slice.from + slice.ms);
    const { max_ms, failed } = slice[calls];
    const cause = whyWaited(known, node, slice, calls);
    if (cause.kind === 'unknown' && !isUnusual(slice[calls], usualMs)) continue;
    const last = found.at(-1);
    const isMore = last?.kind === calls && slice.from - last.to <= slice.ms && isSame(last.cause, cause);
    const before = isMore ? last : null;
    if (before) found.pop();
    found.push({
      kind: calls,
      node: node.id,
      from: before?.from ?? slice.from,
      to,
      goes_on: (to === until || (slice === node.slices.at(-1) && until - to < slice.ms)) && slice[calls].waiting > 0,
      max_ms: Math.max(before?.max_ms ?? 0, max_ms ?? 0),
      failed: (before?.failed ?? 0) + failed,
      cause: before && sizeOf(before.cause) > sizeOf(cause) ? before.cause : cause,
      seen_by: [node.id],
    });
  }
  return found;
}

const sizeOf = (cause: Cause): number => ('ms' in cause ? cause.ms : 0);
/** Of one kind, about the same nodes. */
function isSame(a: Cause, b: Cause): boolean {
  if (a.kind !== b.kind) return false;
  if (a.kind === 'no_leader' && b.kind === 'no_leader') return a.ms === b.ms;
  return ('node' in a ? a.node : null) === ('node' in b ? b.node : null);
}
