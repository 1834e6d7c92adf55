/**
 * Derives the cluster's state from the nodes' views: which nodes are reachable, which one leads, and whether they agree. Pure.
 *
 * Everything is from the serving node's perspective. A node that it cannot reach may still be running and even leading, and other
 * nodes may report that they reach it. An observer can never be sure that a node is dead.
 */

import type { EventView } from '../actors/observation.ts';
import type { Role } from '../actors/status.ts';
import type { LiveView } from '../api/live/protocol.ts';
import type { Fitness } from '../protocol/election/fitness.ts';
import type { Epoch, NodeId } from '../protocol/epoch.ts';
import { oldViewMs, type SeenNode } from './state.ts';

/**
 * Peers notice a stalled node at different times, and redial a restarted one after up to 1.5 s. Only if one link stays down and
 * another stays up for longer than this is the link at fault, and not the node.
 */
const provenMs = 2500;
/** After a long pause, stale connections have to time out first, so one peer can get through long before another. */
const provenAfterReturnMs = 15_000;
const idsInEpoch = 65_536;

/**
 * `unheard`: the serving node has lost contact with it. `unknown`: the serving node has not heard from it yet. `unconfirmed`: its
 * last view says that it leads, but that is no longer or not yet what the serving node knows.
 */
export type Standing = Role | 'copying' | 'unheard' | 'unknown' | 'unconfirmed';

export interface Facts {
  readonly self: NodeId;
  /** The voters that the serving node started with. They are used until its first view arrives. */
  readonly voters: readonly NodeId[];
  readonly nodes: ReadonlyMap<NodeId, SeenNode>;
  /** When the feed last delivered a message. Views do not age while the feed is silent. */
  readonly asOfMs: number;
  /** Since when the feed has run without a gap. A node does not count as silent for time in which we were not listening. */
  readonly sinceMs: number;
}
export interface Member {
  readonly node: NodeId;
  readonly standing: Standing;
  /** The latest view. For an unreachable node it is out of date. */
  readonly view: LiveView | null;
  readonly madeAtMs: number | null;
  /** The nodes that have kept reaching it while the serving node could not. They prove that a link is at fault. */
  readonly heardBy: readonly NodeId[];
  /** Whether it is fit to lead, according to the serving node. */
  readonly fitness: Fitness;
}

/** The round, counted from 1, is what the dashboard shows as the epoch. The id of the epoch's owner is shown separately. */
export const roundOf = (epoch: Epoch): number => Math.floor(epoch / idsInEpoch);
export const ownerOf = (epoch: Epoch): NodeId => epoch % idsInEpoch;

/** A follower that does not vote is shown as a learner (`copying`). */
export const standingOf = ({ role, trouble }: LiveView['status']): Standing =>
  role === 'follower' && (trouble === 'NOT_A_VOTER' || trouble === 'IDENTITY_LOST') ? 'copying' : role;

/** All nodes that the serving node knows: first the voters, then the learners. */
export function membersOf(facts: Facts): readonly Member[] {
  const all = allOf(facts);
  const heard = all.filter(isHeard);
  const leader = leaderOf(all, facts.self);
  const known = all.map((member): Member => {
    const { node, standing } = member;
    const heardBy = heard.map((other) => other.node).filter((other) => isWitness(facts, other, node));
    const fitness = fitnessIn(facts.nodes.get(facts.self)?.view, node);
    return {
      ...member,
      heardBy,
      fitness,
      standing: standing === 'leading' && node !== leader ? 'unconfirmed' : standing,
    };
  });
  return [...known.filter(votes), ...known.filter((member) => !votes(member))];
}
type Known = Omit<Member, 'heardBy' | 'fitness'>;
export const votes = ({ standing }: Known): boolean => standing !== 'copying';

export const reaches = (view: LiveView | null | undefined, node: NodeId): boolean =>
  view?.node === node || view?.links.some(({ peer, up }) => up && peer === node) === true;

/** A node that is down is not recovering, even if its rest is still being counted. */
function fitnessIn(view: LiveView | undefined, node: NodeId): Fitness {
  const { fitness } = (view?.node === node ? view.status : view?.links.find(({ peer }) => peer === node)) ?? {};
  return fitness && (fitness.state === 'sick' || reaches(view, node)) ? fitness : { state: 'fit' };
}

/** Whether `other` kept reaching `node` during a period in which the serving node was running and could not. */
function isWitness({ self, nodes }: Facts, other: NodeId, node: NodeId): boolean {
  const [own, theirs] = [nodes.get(self), nodes.get(other)];
  if (!own || !theirs || reaches(own.view, node) || !reaches(theirs.view, node)) return false;
  const lostAt = own.linkSinceMs.get(node) ?? own.madeAtMs;
  const reachedAt = theirs.linkSinceMs.get(node) ?? theirs.madeAtMs;
  const neededMs = reachedAt - lostAt > 1000 ? provenAfterReturnMs : provenMs;
  return Math.min(own.madeAtMs, theirs.madeAtMs) - Math.max(lostAt, reachedAt) > neededMs;
}

/**
 * The only node that any page may show as the leader: the one that the serving node names, unless that is evidently out of date.
 * Null if there is none, and undefined if the serving node has no recent view.
 */
export function leaderOf(members: readonly Known[], self: NodeId): NodeId | null | undefined {
  const view = members.find((member) => member.node === self && isHeard(member))?.view;
  if (!view) return undefined;
  const { leader, epoch } = view.status;
  const other = leaderByOthers(members, self);
  const isReplaced = other !== undefined && other.epoch > epoch && other.leader !== leader;
  // A node that has just been resumed still names its old leader, although it has lost contact with every other voter.
  const peers = members.filter((member) => member.node !== self && votes(member));
  const isAlone = peers.length > 0 && !peers.some(({ node }) => reaches(view, node));
  return isReplaced || isAlone ? null : leader;
}

function allOf({ self, voters, nodes, asOfMs, sinceMs }: Facts): readonly Known[] {
  const own = nodes.get(self)?.view;
  const links = own?.links ?? [];
  return (own === undefined ? [...voters] : [self, ...links.map(({ peer }) => peer)])
    .sort((a, b) => a - b)
    .map((node) => {
      const seen = nodes.get(node);
      const link = links.find(({ peer }) => peer === node);
      const isFresh = seen !== undefined && asOfMs - seen.madeAtMs <= oldViewMs;
      const isCut = node !== self && link !== undefined && !link.up;
      const base = { node, view: seen?.view ?? null, madeAtMs: seen?.madeAtMs ?? null };
      if (isFresh && !(isCut && asOfMs - seen.madeAtMs > 1000))
        return { ...base, standing: standingOf(seen.view.status) };
      const isSilent = seen !== undefined && asOfMs - Math.max(seen.madeAtMs, sinceMs) > oldViewMs;
      return { ...base, standing: isCut || isSilent ? 'unheard' : 'unknown' };
    });
}

export const isHeard = ({ standing }: Known): boolean => standing !== 'unheard' && standing !== 'unknown';

export interface Opinion {
  readonly node: NodeId;
  readonly leader: NodeId | null;
  readonly epoch: Epoch;
}
const opinionOf = (node: NodeId, { status: { leader, epoch } }: LiveView): Opinion => ({ node, leader, epoch });
/**
 * The opinions of all reachable nodes, if they name different leaders; otherwise empty. Knowing no leader is not a conflict.
 * Views that were made before `fromMs` are left out.
 */
export function disagreement(members: readonly Member[], fromMs = 0): readonly Opinion[] {
  const opinions = members.flatMap((member) =>
    isHeard(member) && member.view !== null && (member.madeAtMs ?? 0) >= fromMs
      ? [opinionOf(member.node, member.view)]
      : [],
  );
  const named = new Set(opinions.flatMap(({ leader }) => (leader === null ? [] : [leader])));
  return named.size > 1 ? opinions : [];
}

/**
 * Since when a node has been without a leader, by its own clock: since it lost the last one, or else since it started. Null while
 * it has a leader.
 */
export function leaderlessSince(events: readonly EventView[], { wallMs, status }: LiveView): number | null {
  if (status.leader !== null) return null;
  const lost = events.findLast(({ event }) => event === 'lost the leader');
  return Math.max(lost?.wallMs ?? 0, wallMs - status.uptimeSeconds * 1000);
}

/** The leader with the highest epoch that other nodes report, for when the serving node knows of none. */
export function leaderByOthers(members: readonly Known[], self: NodeId): Opinion | undefined {
  return members
    .flatMap((member) =>
      member.node !== self && isHeard(member) && member.view !== null ? [opinionOf(member.node, member.view)] : [],
    )
    .filter(({ leader }) => leader !== null && leader !== self)
    .sort((a, b) => b.epoch - a.epoch)[0];
}
