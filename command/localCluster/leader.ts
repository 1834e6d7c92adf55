/** Determines the leader of a local cluster from its nodes' reports, and decides when a change is worth printing. */

/** How long the cluster may be without a leader before we print a message. */
const leaderlessMs = 1_000;

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(ms < 995 ? 2 : 1)} s`;

import type { NodeReport } from '../../server/chaos/messages.ts';

/**
 * The current leader according to the reports. A node that we started counts only if it says itself that it leads, because the
 * others may not have noticed yet that it exited. The newest epoch wins.
 */
export function leaderOf(reports: readonly NodeReport[], ours: ReadonlySet<number>): number | null {
  let newest: NodeReport | undefined;
  for (const report of reports) {
    const { leaderId, nodeId, role } = report;
    if (leaderId === null || (ours.has(leaderId) && !(leaderId === nodeId && role === 'leading'))) continue;
    if (newest === undefined || report.epoch > newest.epoch) newest = report;
  }
  return newest?.leaderId ?? null;
}

/** The leader of the newest epoch, even if it is not leading yet or any more. Shows whether a node that exited was the leader. */
export function lastLeaderOf(reports: readonly NodeReport[]): number | null {
  const named = reports.filter(({ leaderId }) => leaderId !== null);
  return named.sort((one, other) => other.epoch - one.epoch)[0]?.leaderId ?? null;
}

/** Describes what a lone node is waiting for. `absent` lists the nodes that are not running, and `all` the whole cluster. */
export function waitingFor(report: NodeReport, absent: readonly number[], all: readonly number[]): string {
  const { nodeId, formed } = report;
  const others = `${absent.join(', ')} ${absent.length === 1 ? 'is' : 'are'} not running`;
  return formed
    ? `${nodeId} is waiting for a leader: ${Math.floor(all.length / 2) + 1} of ${all.length} nodes must see each other, and ${others}`
    : `${nodeId} is waiting for the others: the cluster forms once ${all.join(', ')} have all connected, and ${others}`;
}

/** Decides which leader changes to print. All times are milliseconds on the same clock. */
export class LeaderNews {
  #leader: number | null;
  #leaderlessSince: number | null = null;
  #hasReportedGap = false;

  constructor(leader: number | null) {
    this.#leader = leader;
  }

  /** Records the current leader. Returns a line to print if it has changed, or if it is back after a gap that we reported. */
  note(leader: number | null, now: number): string | null {
    if (leader === null) {
      this.#leaderlessSince ??= now;
      return null;
    }
    const gapMs = this.#leaderlessSince === null ? 0 : now - this.#leaderlessSince;
    const isNews = leader !== this.#leader || this.#hasReportedGap;
    const line = `${leader} leads${leader === this.#leader ? ' again' : ' now'}${gapMs > 0 ? `, after ${seconds(gapMs)}` : ''}`;
    this.#leaderlessSince = null;
    this.#hasReportedGap = false;
    this.#leader = leader;
    return isNews ? line : null;
  }

  /** Returns a line, once, when a cluster of `nodes` nodes has been without a leader for too long. */
  leaderless(nodes: number, now: number): string | null {
    if (this.#leaderlessSince === null || this.#hasReportedGap || now - this.#leaderlessSince <= leaderlessMs)
      return null;
    this.#hasReportedGap = true;
    return `no leader: writes are refused until ${Math.floor(nodes / 2) + 1} of ${nodes} nodes can reach each other`;
  }
}
