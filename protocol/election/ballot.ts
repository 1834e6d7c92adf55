/**
 * A voter's knowledge of the leadership, and the election decisions that follow from it: pre-vote, voting and check quorum
 * (R2-R4, R12-R18, R20, R23). It reads no clock and sends nothing; the election actor drives it. schedule.ts decides when
 * this node may run for leader.
 *
 * - `promised` never decreases (R1).
 * - While this voter hears from a leader, it votes only for that leader or for the target of its leadership transfer (R12, R17).
 */

import { type Epoch, type NodeId, nextEpoch, ownerOf, type Position } from '../epoch.ts';
import type { FrameOf, HandoverToken, Ping, Prepare, Unelectable } from '../formats/frames.ts';
import { invariant } from '../logicalLog.ts';
import { type Configuration, formedWith, type Incarnation, type Roster } from '../membership/configuration.ts';
import { Checkup } from './checkup.ts';
import { fit, isFitter } from './fitness.ts';
import { Handover } from './handover.ts';
import { Measures } from './measures.ts';
import { PeerTable, type PeerTableInput } from './peerTable.ts';
import { type PromiseGiven, winnerAmong } from './promises.ts';
import { Schedule } from './schedule.ts';
import { type Measured, suspectMsMax, type Timing, type TimingConfig, timingFrom } from './timing.ts';

export interface BallotInput extends PeerTableInput {
  readonly timing: TimingConfig;
  readonly promised: Epoch;
  readonly promisedTo: Incarnation | null;
  readonly position: Position;
  readonly bound: boolean;
  readonly damaged: boolean;
  readonly now: number;
}

export interface Leadership {
  readonly id: NodeId;
  readonly epoch: Epoch;
}

/** The parts of this node's role that affect how it answers a request for a vote. */
export interface Standing {
  /** True while the node is establishing, leading or draining. */
  readonly leads: boolean;
  /** The target of the leadership transfer in progress, if any. */
  readonly drainingFor: NodeId | null;
}

const bulliesMax = 4;
const greyDoublingsMax = 6;
/** A peer that has been silent for less than this many TS may be restarting, so it still counts when we look for disk space. */
const missedSuspicions = 4;

export class Ballot {
  readonly self: NodeId;
  readonly table: PeerTable;
  readonly checkup: Checkup;
  readonly #config: TimingConfig;
  readonly #measures = new Measures();
  #pauseMs = 0;
  timing: Timing;
  /** Whether `timing` is based on round trips to a majority. Without them, a candidate would give up on answers too early. */
  #isTimed: boolean;

  #promised: Epoch;
  #promisedTo: Incarnation | null;
  /** The newest promise that is on disk. */
  durable: Epoch;
  /** Highest epoch seen anywhere. */
  seen: Epoch;
  position: Position;
  bound: boolean;
  damaged: boolean;
  diskFull = false;
  leaving = false;

  leader: Leadership | null = null;
  leaderHeardAt = Number.NEGATIVE_INFINITY;
  /** The last leader that this node has had, unless that has handed over. */
  lastLeader: NodeId | null = null;
  /** Whether the leader's last ping said that it no longer leads. */
  #hasResigned = false;
  readonly schedule: Schedule;
  #bullied = 0;
  graceUntil = Number.NEGATIVE_INFINITY;
  #greyUntil = Number.NEGATIVE_INFINITY;
  #greys = 0;

  nonce = 0;
  readonly oks = new Set<NodeId>();
  readonly promises = new Map<NodeId, PromiseGiven>();
  token: HandoverToken | null = null;

  ledAt = Number.POSITIVE_INFINITY;
  readonly handover: Handover = new Handover(this);

  constructor(input: BallotInput) {
    this.self = input.self;
    this.table = new PeerTable(input, input.now);
    this.checkup = new Checkup(this.table, input.timing.stableMs);
    this.#config = input.timing;
    this.timing = timingFrom(input.timing, this.measured);
    this.#isTimed = this.#knowsRoundTrips();
    this.#promised = input.promised;
    this.#promisedTo = input.promisedTo;
    this.durable = input.promised;
    this.seen = input.promised;
    this.position = input.position;
    this.bound = input.bound;
    this.damaged = input.damaged;
    this.schedule = new Schedule(this, input.now);
  }

  /** Called when the cluster is formed. */
  bind(roster: Roster, now: number): void {
    if (this.bound) return;
    this.bound = true;
    this.table.configuration = formedWith(roster);
    this.schedule.noteFormed(now);
  }

  get promised(): Epoch {
    return this.#promised;
  }
  get promisedTo(): Incarnation | null {
    return this.#promisedTo;
  }
  /** Whether the promise went to this peer on its current disk. An earlier node may have had the same id (R31). */
  hasPromisedTo(peer: NodeId): boolean {
    const disk = this.table.diskOf(peer);
    return this.#promisedTo === null ? this.table.configuration.hasVoter(peer, disk) : this.#promisedTo === disk;
  }
  get #voterCount(): number {
    return this.table.configuration.ids.length;
  }

  // ------------------------------------------------------------------------------------------------ measuring

  get measured(): Measured {
    return { ...this.#measures.all, pauseMs: this.#pauseMs, paceMs: this.checkup.paceMs };
  }
  /** Ignores samples taken right after this process was paused: they measure the pause, not the network (R20). */
  noteRtt(peer: NodeId, rttMs: number, now: number): void {
    if (this.inGrace(now)) return;
    this.#measures.roundTrip(peer, rttMs);
  }
  forgetRtt(peer: NodeId): void {
    this.#measures.forget(peer);
  }
  noteFsync(ms: number): void {
    this.#measures.fsyncs.add(ms);
  }
  /** Records how long a promise took to reach the disk. Retimes at once, as the next round may start before a heartbeat. */
  notePromised(epoch: Epoch, ms: number): void {
    this.durable = Math.max(this.durable, epoch);
    this.#measures.promises.add(ms);
    this.retime();
  }

  /** A late timer means that this process was paused, so it must read its sockets before it suspects any peer (R20). */
  noteTimer(dueAt: number, now: number): void {
    const lateMs = Math.max(0, now - dueAt);
    if (lateMs > this.timing.suspectMs / 3) this.graceUntil = now + this.timing.heartbeatMs + this.measured.rttP99Ms;
    else this.#measures.lags.add(lateMs);
  }
  /** Runs at each heartbeat. A pause that no timeout could cover is a failure, and lengthens nothing (R102). */
  noteHeartbeat(dueAt: number, now: number): void {
    const lateMs = now - dueAt;
    const { checkup, leader } = this;
    if (lateMs > this.#config.suspectMs / 3 && lateMs < suspectMsMax) checkup.pauses.add(lateMs, now);
    this.#pauseMs = Math.max(checkup.own.pauseMs, (leader && checkup.vitalsOf(leader.id, now)?.pauseMs) ?? 0);
    this.noteTimer(dueAt, now);
  }
  inGrace(now: number): boolean {
    return now < this.graceUntil;
  }
  retime(): void {
    this.timing = timingFrom(this.#config, this.measured);
    this.#isTimed = this.#knowsRoundTrips();
  }
  #knowsRoundTrips(): boolean {
    return this.table.decides((id) => id === this.self || this.#measures.knows(id));
  }

  // ----------------------------------------------------------------------------------------- failure detection

  quorumConnected(now: number, times = 1): boolean {
    return this.table.quorumConnected(now, times * this.timing.suspectMs);
  }
  leaderAlive(now: number): boolean {
    return this.leader !== null && (now <= this.suspectsLeaderAt || this.inGrace(now));
  }
  /** The time after which the leader has been silent for too long. */
  get suspectsLeaderAt(): number {
    return this.table.rest.silentSince(this.leaderHeardAt) + this.timing.suspectMs;
  }
  /** Whether nothing is amiss that the heartbeats must watch over. Otherwise this node counts as busy (R104). */
  isSettled(now: number): boolean {
    const isWell = !this.leaving && !this.diskFull && !this.damaged;
    return isWell && this.leaderAlive(now) && this.table.areAllLevel(this.position, now, this.timing.suspectMs);
  }
  get #isVoter(): boolean {
    const { self, configuration } = this.table;
    return configuration.hasVoter(self, this.table.diskOf(self));
  }
  /** Whether this node votes only until the current membership change ends. If so, another node should lead (R30). */
  get isOutgoing(): boolean {
    const { self, configuration } = this.table;
    return this.#isVoter && !configuration.isNow(self, this.table.diskOf(self));
  }
  get mayVote(): boolean {
    return this.bound && !this.damaged;
  }
  /** Whether no majority has disk space. No write could be committed then, and a different leader would not help. */
  lacksRoom(now: number): boolean {
    return this.table.lacksRoom(this.diskFull, now, missedSuspicions * this.timing.suspectMs);
  }
  /** Whether this node should let every other voter run for leader before it does. */
  runsLast(now: number): boolean {
    return this.#isGrey(now) || this.diskFull || this.isOutgoing;
  }
  /** Whether this node was stuck as a leader (R23), or a fitter voter can lead (R100). */
  #isGrey(now: number): boolean {
    if (now < this.#greyUntil) return true;
    const { checkup, table, position, timing } = this;
    const own = checkup.fitnessOf(this.self, now);
    if (own === fit) return false;
    const others = table.successors(position, now, timing.suspectMs);
    return others.some((peer) => isFitter(checkup.fitnessOf(peer, now), own));
  }
  /** The reason why this node should not lead, or 'none'. */
  unelectable(now: number): Unelectable {
    if (!this.bound || !this.#isVoter) return 'unbound';
    if (this.damaged) return 'damaged';
    if (this.leaving || this.isOutgoing) return 'leaving';
    if (this.diskFull) return 'disk';
    if (this.#isGrey(now)) return 'grey';
    return this.quorumConnected(now) ? 'none' : 'disconnected';
  }

  see(epoch: Epoch): void {
    if (epoch > this.seen) this.seen = epoch;
  }

  pinged(peer: NodeId, ping: Ping, roundTripSentAt: number, now: number): void {
    this.table.pinged(peer, ping, roundTripSentAt, now, this.timing.suspectMs);
    if (this.leader?.id === peer) this.#hasResigned = ping.leading === 0;
    this.see(ping.seenEpoch);
    this.see(ping.promised);
  }
  /**
   * Records that data is arriving from the peer while its pings are queued behind that data. This proves that the link works in
   * both directions, because a stream continues only while its acknowledgements get back. If the peer is the leader and has not
   * resigned, this also counts as hearing from the leader (R12).
   */
  receiving(peer: NodeId, now: number): void {
    this.table.receiving(peer, now);
    if (this.leader?.id === peer && !this.#hasResigned && this.leaderAlive(now)) this.leaderHeardAt = now;
  }
  /** Whether the ping comes from another node that leads in the promised epoch or a later one. */
  namesLeader(ping: Ping): boolean {
    return ping.leading > 0 && ping.leading >= this.#promised && ownerOf(ping.leading) !== this.self;
  }
  /** Records a sign of life from the leader of `epoch`. Returns whether this is a new leader term. */
  hearLeader(epoch: Epoch, now: number): boolean {
    const news = this.leader?.epoch !== epoch;
    this.leader = { id: ownerOf(epoch), epoch };
    this.leaderHeardAt = now;
    this.#hasResigned = false;
    this.#bullied = 0;
    this.schedule.noteLeader();
    this.lastLeader = ownerOf(epoch);
    if (news) this.handover.noteTerm(ownerOf(epoch));
    return news;
  }
  loseLeader(now: number): void {
    this.leader = null;
    this.leaderHeardAt = Number.NEGATIVE_INFINITY;
    this.schedule.noLeaderSince = now;
    this.#bullied = 0;
  }

  // --------------------------------------------------------------------------------------------------- voting

  /** Sets the promise in memory immediately (R3). The caller must make it durable before telling any peer. */
  promise(epoch: Epoch): void {
    invariant(epoch > this.#promised, 'R1', `cannot promise epoch ${epoch} after epoch ${this.#promised}`);
    this.#promised = epoch;
    this.#promisedTo = this.table.diskOf(ownerOf(epoch)) ?? null;
    this.see(epoch);
  }

  /**
   * Whether this node may start a pre-vote now. On a full disk, a promise can be stuck behind a write that does not fit
   * (writer.ts). The node cannot win then, and each further promise in memory would make the leader renew its epoch (R18).
   */
  mayProbe(now: number): boolean {
    const isDue = !this.leaderAlive(now) && now >= this.schedule.probeAt(now);
    const isWaiting = this.diskFull && this.durable < this.#promised;
    const canWin = this.mayVote && this.#isVoter && !this.leaving && !isWaiting;
    return canWin && isDue && this.quorumConnected(now) && this.#isTimed;
  }

  /** Answers a pre-vote: refuses while a leader is alive (R12) or to run instead (R14). Compares no epochs and no logs (R13). */
  judgeProbe(from: NodeId, standing: Standing, now: number): 'ok' | FrameOf<'probeNo'>['reason'] {
    if (!this.mayVote) return 'abstain';
    if (standing.leads || (this.leaderAlive(now) && this.leader?.id !== from)) return 'leader';
    const deferenceMs = (this.#voterCount + 2) * this.timing.staggerMs;
    if (
      this.table.outranks(this.self, from) &&
      this.unelectable(now) === 'none' &&
      this.table.ownLogIsNear(this.position, now) &&
      now - this.schedule.noLeaderSince < deferenceMs &&
      this.#bullied < bulliesMax
    ) {
      this.#bullied++;
      return 'bully';
    }
    return 'ok';
  }

  judgePrepare(
    { epoch, handover }: Prepare,
    from: NodeId,
    standing: Standing,
    now: number,
  ): 'promise' | 'again' | 'nack' {
    if (!this.mayVote || ownerOf(epoch) !== from || epoch < this.#promised) return 'nack';
    if (epoch === this.#promised) return this.hasPromisedTo(from) ? 'again' : 'nack';
    const handedOver =
      handover !== null &&
      handover.epoch === this.#promised &&
      (handover.by === this.self ? standing.drainingFor === from : this.leader?.epoch === handover.epoch);
    if (handedOver) return 'promise';
    if (standing.leads) return 'nack';
    return this.leaderAlive(now) && this.leader?.id !== from ? 'nack' : 'promise';
  }

  nack(refused: Epoch, standing: Standing, now: number): FrameOf<'nack'> {
    const leaderEpoch = standing.leads ? this.#promised : this.leaderAlive(now) ? (this.leader?.epoch ?? 0) : 0;
    return { kind: 'nack', refused, seenEpoch: this.seen, leaderEpoch };
  }

  /** Opens an epoch of this node's own, above every epoch it has seen, and promises that epoch to itself (R2). */
  openEpoch(): Epoch {
    const epoch = nextEpoch(this.self, Math.max(this.#promised, this.seen));
    this.promise(epoch);
    this.promises.clear();
    return epoch;
  }
  get won(): boolean {
    return winnerAmong(this.promises, this.self) !== undefined;
  }
  /** Whether a majority has granted the pre-vote (R13). */
  get hasPreVoteMajority(): boolean {
    return this.table.decides((id) => this.oks.has(id));
  }
  notePromise(id: NodeId, position: Position, configuration: Configuration = this.table.configuration): void {
    const disk = this.table.diskOf(id);
    if (disk === undefined) return;
    this.promises.set(id, { disk, position, configuration });
  }
  /** The most complete log among the nodes that promised. This node's own log wins a tie (R4). */
  best(): { readonly id: NodeId; readonly position: Position } {
    return (
      winnerAmong(this.promises, this.self) ?? {
        id: this.self,
        position: this.promises.get(this.self)?.position ?? this.position,
      }
    );
  }

  // -------------------------------------------------------------------------------------------------- leading

  /** The winner of an election records that the last leader has failed, unless that left on purpose (R100). */
  beginLeading(now: number): void {
    const { lastLeader } = this;
    if (lastLeader !== null && lastLeader !== this.self && !this.table.isLeaving(lastLeader))
      this.checkup.lapses.noteFailure(lastLeader, now);
    this.hearLeader(this.#promised, now);
    this.ledAt = now;
    this.handover.forgetWhoIsNear();
    this.table.takeDropouts(now, this.timing.suspectMs);
  }
  /**
   * Runs at a leader's heartbeats, and counts a failure against each follower that has lost its connection (R100). A short silence
   * is common on a busy machine, so it counts only against a node that is still cooling down.
   */
  noteDropouts(now: number): void {
    if (this.inGrace(now)) return;
    const { table } = this;
    const { lapses } = this.checkup;
    for (const peer of table.takeDropouts(now, this.timing.suspectMs)) {
      const hasFailed = table.isDisconnected(peer) || lapses.isCoolingDown(peer, now);
      if (hasFailed && !table.isLeaving(peer) && this.quorumConnected(now)) lapses.noteFailure(peer, now);
    }
  }
  /** Check quorum: true when no majority has completed a round trip for 2 TS (R16). */
  lostQuorum(now: number): boolean {
    return !this.inGrace(now) && now - this.ledAt > this.timing.suspectMs && !this.quorumConnected(now, 2);
  }
  /** Whether the leader needs a higher epoch, because a node promised a failed campaign and now rejects this epoch (R18). */
  mustRenew(theirs: Epoch, theirLeader: Epoch, now: number): boolean {
    return (
      theirs > this.#promised &&
      theirLeader === 0 &&
      now - this.ledAt >= this.timing.suspectMs &&
      this.quorumConnected(now)
    );
  }
  /**
   * Marks a grey failure: the node may follow and vote, but should not lead for a while (R23). The period doubles each time,
   * and resets once the node has been healthy for the longest such period.
   */
  turnGrey(now: number): void {
    const greyMs = 10 * this.timing.suspectMs;
    if (now - this.#greyUntil > greyMs * 2 ** greyDoublingsMax) this.#greys = 0;
    this.#greyUntil = now + greyMs * 2 ** Math.min(greyDoublingsMax, this.#greys++);
  }

  /** The peer to transfer leadership to now: a steady higher node (R17), or any caught-up one if we must not lead (R17b). */
  successor(now: number): NodeId | null {
    const mustLeave = this.leaving || this.diskFull || this.isOutgoing;
    return mustLeave ? this.handover.anySuccessor(now) : this.handover.betterLeader(now);
  }
}
