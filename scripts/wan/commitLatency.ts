/**
 * Computes the commit latency for each choice of leader, to help pick one when the nodes are far apart. Pure.
 *
 * A write is committed when a majority has it. The leader is part of that majority, so it waits for the (quorum − 1)-th nearest
 * other node. One round trip to that node is the lower bound for any single-leader protocol. Disks and queues add to it.
 */

/** Round trip times in ms as each node measured them: `rtts.get(from)?.get(to)`. Unmeasured links are absent. */
export type RoundTrips = ReadonlyMap<number, ReadonlyMap<number, number>>;

export interface CommitLatency {
  readonly leader: number;
  /** Null while too few of its links have been measured. */
  readonly ms: number | null;
}

/** Either end may have measured a link. If both have, the measurement of `from` is used. */
const between = (rtts: RoundTrips, from: number, to: number): number | undefined =>
  rtts.get(from)?.get(to) ?? rtts.get(to)?.get(from);

/** The time until `count` of `others` have responded to the leader, or null if too few links have been measured. */
function untilResponded(others: readonly number[], leader: number, count: number, rtts: RoundTrips): number | null {
  const measured = others.flatMap((node) => between(rtts, leader, node) ?? []).sort((a, b) => a - b);
  return count <= 0 ? 0 : (measured[count - 1] ?? null);
}

/** The commit latency with each node as the leader, in the order given. */
export function commitLatencies(nodes: readonly number[], rtts: RoundTrips): readonly CommitLatency[] {
  return nodes.map((leader) => ({ leader, ms: writeLatency(nodes, rtts, leader, leader) }));
}

/**
 * The latency of a write that arrives at `node`. A follower is itself part of the majority and knows that it has the write (R8a),
 * so it waits for the leader and for one fewer of the others.
 */
export function writeLatency(nodes: readonly number[], rtts: RoundTrips, leader: number, node: number): number | null {
  const needed = Math.floor(nodes.length / 2); // Not counting the leader.
  const others = nodes.filter((other) => other !== leader && other !== node);
  if (node === leader) return untilResponded(others, leader, needed, rtts);
  const wayMs = between(rtts, node, leader);
  const restMs = untilResponded(others, leader, needed - 1, rtts);
  return wayMs === undefined || restMs === null ? null : wayMs + restMs;
}
