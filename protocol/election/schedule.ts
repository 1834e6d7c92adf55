/**
 * The election schedule: when a node without a leader may start a pre-vote, and how long a campaign may take (R14, R15, R21).
 * Nodes start in the order of their rank, and back off after a failed round so that they do not keep disrupting each other.
 *
 * Each failed campaign doubles the timeout, up to 64 times its first value, because the voters' disks may be slow. Starting with a long
 * timeout instead would delay every failover.
 */
import { comparePositions, type NodeId, ownerOf, type Position } from '../epoch.ts';
import type { HandoverToken, Prepare } from '../formats/frames.ts';
import type { PeerTable } from './peerTable.ts';
import type { PromiseGiven } from './promises.ts';
import type { Timing } from './timing.ts';

/** What the schedule depends on. The ballot provides it. */
export interface VoterState {
  readonly self: NodeId;
  readonly table: PeerTable;
  readonly timing: Timing;
  readonly position: Position;
  readonly promises: ReadonlyMap<NodeId, PromiseGiven>;
  readonly token: HandoverToken | null;
  readonly graceUntil: number;
  runsLast(now: number): boolean;
}

const timeoutDoublingsMax = 6;
/** A higher node may preempt the candidate that it voted for (R14), but only until this many votes have produced no leader. */
const fruitlessVotesMax = 3;
/** How long a new cluster's first candidate waits for higher nodes that it has not seen yet, in multiples of TS. */
const firstSuspicions = 3;

export class Schedule {
  readonly #voter: VoterState;
  noLeaderSince: number;
  nextTryAt: number;
  /** Whether the cluster was formed during this boot and has not had a leader yet. */
  #isFirst = false;
  #backoffMs = 0;
  /** The number of consecutive campaigns that produced no leader: our own that timed out, and others that we voted for. */
  #failedCampaigns = 0;
  /** After several fruitless votes, we do not preempt the candidate that we voted for before this time, even if it is lower. */
  #awaitsUntil = Number.NEGATIVE_INFINITY;

  constructor(voter: VoterState, now: number) {
    this.#voter = voter;
    // Wait TS after booting: before it crashed, this node may have heard from a leader that relies on it not to vote (R21).
    this.noLeaderSince = now + voter.timing.suspectMs;
    this.nextTryAt = this.noLeaderSince;
  }

  /** Restarts the boot grace period when the cluster is formed, or the first node to be notified would always win. */
  noteFormed(now: number): void {
    this.#isFirst = true;
    this.noLeaderSince = now + this.#voter.timing.suspectMs;
    this.nextTryAt = this.noLeaderSince;
  }
  /** Resets the backoffs, because there is a leader. */
  noteLeader(): void {
    this.#isFirst = false;
    this.#failedCampaigns = 0;
    this.#backoffMs = 0;
  }

  /**
   * The time at which a node without a leader may start a pre-vote (R15, R21). Each failed round postpones it.
   *
   * A newly formed cluster waits longer, because a higher node may still be on its way: nodes do not start at the same moment,
   * and a distant node learns late that it has a majority. If a lower node wins the first race, that costs a leadership
   * transfer. Later boots do not add this wait, since a node that waits longer than others defer to it (R14) loses the race.
   */
  probeAt(now: number): number {
    const { table, timing, position, graceUntil } = this.#voter;
    const bootMs = this.#isFirst && this.#awaitsHigher(now) ? firstSuspicions * timing.suspectMs : 0;
    const rank = table.rank(position, now, timing.suspectMs);
    const greyMs = this.#voter.runsLast(now) ? table.configuration.ids.length * timing.staggerMs : 0;
    const stagger = rank * timing.staggerMs + greyMs + bootMs;
    return Math.max(this.nextTryAt, this.noLeaderSince + stagger, graceUntil);
  }
  #awaitsHigher(now: number): boolean {
    const { self, table, timing, position } = this.#voter;
    return table.peers.some(
      (peer) => table.outranks(peer, self) && !table.electable(peer, position, now, timing.suspectMs),
    );
  }
  /** Having answered "bully" (R14), probe as soon as the boot grace period and any wait for a candidate we voted for are over. */
  takeOver(now: number): void {
    this.nextTryAt = Math.min(this.nextTryAt, Math.max(now, this.noLeaderSince, this.#awaitsUntil));
  }
  /** Backs off for a random time after a failed round (R15). A node that cannot win waits longer, to let one that can win run. */
  retryAfterFailure(now: number, random: number): void {
    const restMs = this.#isOutvoted ? this.campaignMs : 0;
    this.nextTryAt = now + restMs + this.#voter.timing.staggerMs * (0.5 + 2.5 * random);
  }
  /** Whether a more complete log than ours says that this node is no longer a voter (R29). */
  get #isOutvoted(): boolean {
    const { self, table, promises, position: own } = this.#voter;
    const disk = table.diskOf(self);
    return [...promises.values()].some(
      ({ position, configuration }) => comparePositions(position, own) > 0 && !configuration.hasVoter(self, disk),
    );
  }
  /** A voter refused because it still hears from a leader (R14). Backs off exponentially, up to TS. */
  retryAfterRefusal(now: number, random: number): void {
    const { suspectMs, staggerMs } = this.#voter.timing;
    this.#backoffMs = Math.min(suspectMs, Math.max(staggerMs / 4, this.#backoffMs * 2));
    this.nextTryAt = now + this.#backoffMs * (0.5 + random);
  }

  /** Records that a campaign timed out because votes came too late or not at all. */
  noteFailedCampaign(): void {
    this.#failedCampaigns++;
  }
  /**
   * The campaign timeout. It doubles after each failed campaign, because the majority may include disks of unknown slowness.
   *
   * In a leadership transfer it is at least twice the transfer timeout: once for as long as the leader waits, and once more for
   * the votes. No other node competes, and a disk that was idle so far may be slow without having been measured. Giving up
   * earlier would leave promises to an epoch that has no leader (R17).
   */
  get campaignMs(): number {
    const { candidateMs, handoverMs } = this.#voter.timing;
    const timeoutMs = candidateMs * 2 ** Math.min(timeoutDoublingsMax, this.#failedCampaigns);
    return this.#voter.token === null ? timeoutMs : Math.max(timeoutMs, 2 * handoverMs);
  }
  /**
   * Gives the candidate that we voted for time to win, since our own pre-vote would disrupt it (R15). The time doubles after each
   * vote that produced no leader. Otherwise two candidates could keep interrupting each other when a majority has slow disks.
   */
  awaitCandidate(now: number, { epoch, handover }: Prepare): void {
    if (this.#wasRemoved(ownerOf(epoch))) return;
    const { candidateMs, handoverMs } = this.#voter.timing;
    const timeoutMs = candidateMs * 2 ** Math.min(timeoutDoublingsMax, this.#failedCampaigns++);
    const until = now + (handover === null ? timeoutMs : Math.max(timeoutMs, handoverMs));
    if (this.#failedCampaigns > fruitlessVotesMax) this.#awaitsUntil = until;
    this.nextTryAt = Math.max(this.nextTryAt, until);
  }
  /**
   * Whether our log is more complete than the candidate's, and says that it is no longer a voter (R29). It does not know that, so
   * it runs again and again. If we waited for it each time, we might never get our own turn.
   */
  #wasRemoved(candidate: NodeId): boolean {
    const { table, position: own } = this.#voter;
    const position = table.positionOf(candidate);
    return !table.voters.includes(candidate) && (position === null || comparePositions(own, position) > 0);
  }
}
