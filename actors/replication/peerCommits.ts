/**
 * How far each peer has committed, according to its pings. Every node keeps this in every role, so a new leader knows at once which
 * followers the horizon should wait for, and for how long they have been away (R131).
 */
import type { Index, NodeId } from '../../protocol/epoch.ts';

export interface PeerCommit {
  readonly node: NodeId;
  readonly commit: Index;
  /** When the peer last advanced, or was level with this node. One that answers pings but is stuck does neither. */
  readonly keptUpAt: number;
}

export class PeerCommits {
  readonly #peers = new Map<NodeId, PeerCommit>();

  note(node: NodeId, commit: Index, ownCommit: Index, now: number): void {
    if (commit >= ownCommit || commit !== this.#peers.get(node)?.commit)
      this.#peers.set(node, { node, commit, keptUpAt: now });
  }

  /** The peer that is furthest behind, among those that have kept up `since` then, and need no entry before `from`. */
  slowest(from: Index, since: number): PeerCommit | undefined {
    const awaited = [...this.#peers.values()].filter(({ commit, keptUpAt }) => commit + 1 >= from && keptUpAt >= since);
    return awaited.sort((a, b) => a.commit - b.commit)[0];
  }
}
