/**
 * Records which leader this node lost, why, and when. This is used only for log lines and the dashboard, never for decisions.
 * Elections are rare, so it is recorded even when the node is not being watched.
 */

import type { Ballot } from '../../protocol/election/ballot.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Loss } from '../observation.ts';

export interface Vacancy {
  readonly lost: NodeId;
  readonly why: Loss;
  /** Monotonic time. For a leader that went silent, this is when it was last heard from. */
  readonly since: number;
}

export const sayLoss: Readonly<Record<Loss, (leader: NodeId) => string>> = {
  closed: (leader) => `the connection to the leader, node ${leader}, was closed`,
  silent: (leader) => `the leader, node ${leader}, has stopped responding`,
  'handed over': (leader) => `node ${leader} is transferring leadership`,
  'stepped down': () => 'this node is no longer the leader',
  renewed: (leader) => `node ${leader} started a new election`,
};

/** Why a leader stepped down, from its own point of view. */
export type End = 'no majority' | 'newer leader' | 'stuck' | 'handed over';
export const sayEnd: Readonly<Record<End, string>> = {
  'no majority': 'heartbeats are no longer answered by a majority',
  'newer leader': 'there is a leader with a newer epoch',
  stuck: 'replication is making no progress',
  'handed over': 'transferred leadership',
};

/** The log fields with which a new leader describes its election. */
export const electionFields = ({ promises }: Ballot, vacancy: Vacancy | null, now: number) => ({
  promisedBy: [...promises.keys()].sort((a, b) => a - b),
  lost: vacancy?.lost ?? null,
  why: vacancy?.why ?? null,
  leaderlessMs: vacancy === null ? null : Math.round(now - vacancy.since),
});
