/** The cluster's health in one statement: a verdict and its reasons, as far as the serving node can know them. Pure. */

import type { ClusterStatus } from '../actors/status.ts';
import type { GroupStall } from '../api/groupStatus.ts';
import type { Application } from '../api/live/protocol.ts';
import type { NodeId } from '../protocol/epoch.ts';
import { isHeard, leaderByOthers, leaderOf, type Member, type Opinion, reaches, roundOf, votes } from './cluster.ts';
import type { Formats } from './format.ts';
import type { Words } from './words.ts';

export interface Evidence {
  readonly self: NodeId;
  readonly members: readonly Member[];
  readonly cluster: ClusterStatus | null;
  /** The nodes' opinions, if they have disagreed about the leader for a while. */
  readonly split: readonly Opinion[];
  readonly application?: Pick<Application, 'stalls' | 'dead' | 'failing'>;
  readonly leaderlessMs: number;
  readonly heardAtMs: number;
  /** How long the feed has run without a gap, or null if it is down. */
  readonly listenedMs: number | null;
}
type Reason = (w: Words, f: Formats) => string;
export interface Health {
  /**
   * `attention`: the cluster is well, but some work is failing, dead or paused. `silent`: the serving node does not respond. `waiting`: it
   * does, but has not said enough yet.
   */
  readonly kind: 'healthy' | 'attention' | 'degraded' | 'electing' | 'noMajority' | 'split' | 'silent' | 'waiting';
  /** These are about the nodes. fitness/parts.tsx adds the sick ones, and consumers/troubles.tsx the stalls and dead letters. */
  readonly reasons: readonly Reason[];
}

/** Views are a little out of step, so a state has to last this long before we draw conclusions from it. */
export const settleMs = 1000;
/** The peers of a restarted node reconnect within this time. */
const connectSeconds = 3;
const laggingMs = 3000;

/** A pause is intended, and work that fails or hangs is tried again. Only missing workers need someone now. */
export const isUrgent = ({ cause }: GroupStall): boolean => cause === 'unclaimed';
export const hasTroubles = ({ stalls, dead, failing }: NonNullable<Evidence['application']>): boolean =>
  !!(stalls.length || dead || failing.length);

export function healthOf(evidence: Evidence): Health {
  const { self, members, cluster, split, leaderlessMs, heardAtMs, listenedMs, application } = evidence;
  if (listenedMs === null) return { kind: 'silent', reasons: [(w, f) => w.asOf(self, f.clock(heardAtMs))] };
  const leader = leaderOf(members, self);
  const own = members.find(({ node }) => node === self)?.view;
  if (leader === undefined || !own || cluster === null) return { kind: 'waiting', reasons: [] };

  const problems = members.flatMap((member) => problemsOf(member, evidence));
  if (split.length > 0) return { kind: 'split', reasons: [...split.map(opinion), ...problems] };
  const other = leader === null ? leaderByOthers(members, self) : undefined;
  const shortfall = other || (leader !== null && leader !== self) ? undefined : shortfallOf(cluster, evidence);
  if (leader !== null && !shortfall) {
    const hasSickness = !!own.status.clocksApartMs || members.some(({ fitness }) => fitness.state === 'sick');
    if (problems.length > 0 || hasSickness || application?.stalls.some(isUrgent))
      return { kind: 'degraded', reasons: problems };
    return { kind: application && hasTroubles(application) ? 'attention' : 'healthy', reasons: [(w) => w.allWell] };
  }

  const leaderless: Reason = (w, f) => {
    const but = other?.leader && leaderlessMs >= settleMs ? `, ${w.saysAnother(other.node, other.leader)}` : '';
    return `${w.noLeader(self, f.span(leaderlessMs))}${but}. ${w.noLeaderLong}`;
  };
  if (other) return { kind: 'degraded', reasons: [leaderless, ...problems] };
  // A node that was just started or resumed has not heard from the others yet, and they may be doing well.
  if (listenedMs < settleMs || own.status.uptimeSeconds < connectSeconds) return { kind: 'waiting', reasons: [] };
  if (!shortfall) return { kind: 'electing', reasons: [leaderless, ...problems] };
  const others = members.filter(({ node }) => reaches(own, node)).flatMap((member) => problemsOf(member, evidence));
  return { kind: 'noMajority', reasons: [shortfall, (w) => w.noMajorityLong, ...others] };
}

const opinion =
  ({ node, leader, epoch }: Opinion): Reason =>
  (w, f) =>
    `${w.opinion(node, String(leader ?? w.none), f.count(roundOf(epoch)))}.`;

/** Names the missing voters if the rest are no majority. During a change, both the old and the new set need one. */
function shortfallOf({ nodes }: ClusterStatus, { self, members }: Evidence): Reason | undefined {
  const own = members.find(({ node }) => node === self)?.view;
  const canVote = (id: NodeId): boolean => reaches(own, id) && members.some((one) => one.node === id && votes(one));
  for (const moving of ['joins', 'leaves']) {
    const voters = nodes.filter(({ role }) => role === 'votes' || role === moving);
    const missing = voters.map(({ id }) => id).filter((id) => !canVote(id));
    if (voters.length > 0 && 2 * missing.length >= voters.length)
      return (w) => w.tooFew(self, missing.join(', '), voters.length);
  }
  return undefined;
}

function problemsOf(member: Member, { self, members }: Evidence): readonly Reason[] {
  const { node, standing, view, madeAtMs, heardBy } = member;
  const own = members.find((one) => one.node === self)?.view;
  const found: Reason[] = [];
  if (standing === 'unheard' || !reaches(own, node)) {
    found.push((w, f) => {
      const last = standing === 'unheard' && madeAtMs !== null ? `, ${w.lastHeard(f.clock(madeAtMs))}` : '';
      return `${w.unheard(self, node)}${last}${heardBy.length > 0 ? `, ${w.heardByOthers(heardBy.join(', '))}` : ''}`;
    });
  } else if (view !== null && isHeard(member)) {
    const { trouble, diskFull, archive } = view.status;
    if (trouble === 'IDENTITY_LOST') found.push((w) => w.newDiskOf(node));
    else if (trouble && trouble !== 'NOT_A_VOTER') found.push((w) => w.problemOf(node, trouble));
    if (diskFull) found.push((w) => w.diskFullOf(node));
    if (standing === 'leading' && archive?.error) found.push((w) => w.archiveFails);
    for (const { peer, up, lagMs } of view.links) {
      // A peer that the serving node cannot reach has a reason of its own, and a learner is expected to lag.
      if (peer !== self && !reaches(own, peer)) continue;
      const isVoter = members.some((one) => one.node === peer && votes(one));
      if (!up && node !== self) found.push((w) => w.unheard(node, peer));
      else if (isVoter && lagMs && lagMs >= laggingMs) found.push((w, f) => w.lagging(peer, f.span(lagMs)));
    }
  }
  return found.map((reason) => (w, f) => `${reason(w, f)}.`);
}
