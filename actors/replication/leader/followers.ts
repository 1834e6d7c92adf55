/**
 * The leader's view of its followers: it tracks the progress of each, and sends them batches and the commit index (R8, R9).
 *
 *   the log grows --feed--> APPENDs, up to each window --ACK--> match advances --REJECT--> resend from further back
 *
 * - All followers are sent the same encoded bytes from memory. Older entries are read back from the leader's disk.
 * - Under load, the commit index is piggybacked on the next batch, because a separate notice would wake every follower. After a
 *   pause it is sent immediately. If we waited and no batch came, the writer may have been waiting for that very notice, so the
 *   next few are also sent immediately, twice as many each time.
 * - Each follower is sent the index that will be committed once that follower has it on disk (R8a). After its own fsync it then
 *   knows of the commit before the leader does, which saves its clients a round trip.
 */

import type { Epoch, Index, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { Ack, Reject } from '../../protocol/formats/frames.ts';
import type { Voter } from '../../protocol/membership/configuration.ts';
import { Progress, windowBytes } from '../../protocol/progress.ts';
import { tell } from '../../runtime/system.ts';
import { Wake } from '../../runtime/wake.ts';
import type { Core } from '../core.ts';
import { FollowerLag } from './followerLag.ts';
import { LearnerPacing } from './learnerPacing.ts';
import { Pacing } from './pacing.ts';
import type { ReadRounds } from './readRounds.ts';

/** How soon after a commit a batch must follow to count as load, and how long a commit notice waits for the next batch. */
const noticeWaitMs = 1;
const noticeWaitInStreamMs = 3;
/** The most commit notices that are sent immediately after a wasted wait. */
const atOnceMax = 64;

export class Followers {
  readonly lag = new FollowerLag();
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #reads: ReadRounds;
  readonly #progress = new Map<NodeId, Progress>();
  readonly #learnerPacing = new LearnerPacing(windowBytes);
  readonly pacing: Pacing;
  /** The highest commit index that was sent to the followers. */
  #toldCommit: Index = 0;
  /** The last index on the leader's own disk. */
  #durable: Index = 0;
  /** The highest index that any follower may have exposed as committed. A read index must cover it (R6a). */
  highestEarlyCommit: Index = 0;
  /** Whether the last batch closely followed a commit. */
  #isBusy = false;
  /** The number of consecutive wasted waits, and how many commit notices are still to be sent immediately as a result. */
  #wastedWaits = 0;
  #atOnce = 0;
  #committedAt = Number.NEGATIVE_INFINITY;
  readonly #noticeTimer: Wake;

  constructor(core: Core, epoch: Epoch, reads: ReadRounds) {
    this.#core = core;
    this.#epoch = epoch;
    this.#reads = reads;
    this.pacing = new Pacing(core, this.#progress);
    this.#noticeTimer = new Wake(core.clock, () => tell(core.scope, 'pipeline', { type: 'commit.untold' }));
  }

  /** The progress of each connected follower. */
  get progress(): ReadonlyMap<NodeId, Progress> {
    return this.#progress;
  }

  /** The lowest index that some follower still has to be sent, or Infinity if there are no followers. */
  get sendingFrom(): Index {
    return Math.min(...[...this.#progress.values()].map(({ next }) => next));
  }

  /** The highest index that is known to be on this voter's disk (R9). */
  matchOf(voter: Voter): Index {
    if (this.#core.isVoter(this.#core.self, voter)) return this.#durable;
    return this.#core.isVoter(voter.id, voter) ? (this.#progress.get(voter.id)?.match ?? 0) : 0;
  }

  /** A new connection resets what we know about the follower's log (R9). */
  connected(peer: NodeId): void {
    const { log, clock } = this.#core;
    this.#progress.set(peer, new Progress(log.last.index + 1, clock.now()));
  }
  disconnected(peer: NodeId): void {
    this.#progress.delete(peer);
    this.#learnerPacing.disconnected(peer);
  }
  /** Called when leadership ends. */
  end(): void {
    this.#noticeTimer.cancel();
  }

  // -------------------------------------------------------------------------------------------------- sending

  /** Sends a newly appended batch to all followers. It holds `writes` writes, which were received by the nodes in `origins`. */
  feedAll({ bytes, baseIndex }: Batch, origins: readonly NodeId[], writes: number): void {
    const { log, clock } = this.#core;
    const now = clock.now();
    this.#learnerPacing.appended(bytes.length, now);
    this.lag.appended(log.last.index, now);
    this.#isBusy = now - this.#committedAt < noticeWaitMs + this.pacing.slackMs;
    this.pacing.appended(now, this.#isBusy || log.commit < baseIndex - 1, writes);
    for (const peer of this.#progress.keys()) this.feed(peer, this.pacing.holdMsFor(peer, origins));
    if (log.commit > this.#toldCommit) this.#wastedWaits = 0;
    this.#toldCommit = log.commit;
  }

  feed(peer: NodeId, holdMs = 0): void {
    const progress = this.#progress.get(peer);
    const { log } = this.#core;
    if (!progress) return;
    // The follower needs entries that have been trimmed, so it is sent the whole retained log (R34).
    if (progress.next <= log.beginning.index) progress.restart(this.#startBefore + 1, this.#core.clock.now());
    while (!progress.reading && progress.room > 0 && progress.next <= log.last.index) {
      const batches = log.batchesAfter(progress.next - 1, progress.room);
      if (batches === 'cold') return this.#readBack(peer, progress);
      this.#sendBatches(peer, progress, batches, holdMs);
    }
  }

  /** The index just before the first entry that is both retained and still stored on this node. */
  get #startBefore(): Index {
    const { beginning, configurations, commit } = this.#core.log;
    return Math.max(beginning.index, configurations.committedAt(commit).start.index - 1);
  }

  /** Sends an empty APPEND after the last entry sent, either to find the follower's match index or to start a read round. */
  probe(peer: NodeId): void {
    const progress = this.#progress.get(peer);
    const { log } = this.#core;
    if (!progress?.canNotify) return;
    // While probing, `next` is only a guess and may not be on a batch boundary.
    if (progress.probing && progress.next <= log.last.index) return this.feed(peer);
    this.#append(peer, progress, progress.next - 1, null);
  }

  #append(
    peer: NodeId,
    progress: Progress,
    previousIndex: Index,
    batch: Batch | null,
    quiet = false,
    holdMs = 0,
  ): void {
    const { log, clock } = this.#core;
    if (!quiet) progress.sent(batch?.endIndex ?? previousIndex, batch?.bytes.length ?? 0, clock.now());
    progress.told = this.#commitFor(peer, progress);
    const begins = batch !== null && progress.probing && previousIndex > 0 && previousIndex === this.#startBefore;
    this.#core.send(peer, {
      kind: 'append',
      epoch: this.#epoch,
      previous: log.positionAt(previousIndex),
      commit: progress.told,
      readRound: this.#reads.round,
      quiet,
      holdMs,
      batch,
      ...(begins && { begins }),
    });
  }

  /**
   * Returns the commit index to send to a follower, counting that follower's own disk in advance (R8a).
   *
   * Learners get the plain commit index, and so do followers that have not acknowledged anything yet, since they may be
   * damaged. Until the barrier is committed, every follower does. A follower commits whatever it has up to the index that it
   * was sent, and entries of older epochs can still be overwritten until a majority has the barrier (figure 8 of the Raft
   * paper).
   */
  #commitFor(peer: NodeId, { probing, learner }: Progress): Index {
    const { log, configuration } = this.#core;
    if (probing || learner || log.epochAt(log.commit) !== this.#epoch) return log.commit;
    const reached = configuration.reached((voter) =>
      this.#core.isVoter(peer, voter) ? Number.POSITIVE_INFINITY : this.matchOf(voter),
    );
    const ahead = Math.min(reached, this.#durable);
    if (ahead <= log.commit) return log.commit;
    this.highestEarlyCommit = Math.max(this.highestEarlyCommit, ahead);
    return ahead;
  }

  /** Records that the leader's own log is durable up to this index. */
  durable(index: Index): void {
    this.#durable = index;
  }
  /** Whether the follower has this index on disk and will learn of its commit. Then it finds its writes in its own log. */
  needsNoAnswer(peer: NodeId, index: Index): boolean {
    const progress = this.#progress.get(peer);
    return progress !== undefined && progress.match >= index && (progress.told >= index || progress.canNotify);
  }
  /**
   * After the leader's fsync, sends the early commit index (R8a) to all followers, for the sake of their readers. If the next
   * batch is about to carry it, only the followers with waiting writers get a separate notice.
   */
  tellDurable(writers: ReadonlySet<NodeId>): void {
    const isSoon = this.pacing.isStreaming || (this.#isBusy && this.#atOnce === 0 && this.pacing.isNear);
    this.tellAhead(isSoon ? writers : this.#progress.keys());
  }
  /** Sends the early commit index (R8a) to each of these followers that does not have it yet. */
  tellAhead(peers: Iterable<NodeId>): void {
    for (const peer of peers) {
      const progress = this.#progress.get(peer);
      if (!progress?.canNotify) continue;
      const isNews = this.#commitFor(peer, progress) > progress.told;
      if (isNews) this.#append(peer, progress, progress.next - 1, null, true);
    }
  }

  #sendBatches(peer: NodeId, progress: Progress, batches: readonly Batch[], holdMs = 0): void {
    for (const batch of batches) {
      if (progress.room === 0) return;
      this.#append(peer, progress, batch.baseIndex - 1, batch, false, holdMs);
    }
  }

  #readBack(peer: NodeId, progress: Progress): void {
    const { scope, clock } = this.#core;
    if (!this.#core.votes(peer) && !this.#learnerPacing.begins(peer, progress, clock.now())) return;
    progress.reading = true;
    const after = progress.next - 1;
    progress.readingAfter = after;
    const epoch = this.#epoch;
    tell(scope, 'writer', {
      type: 'log.read',
      after,
      maxBytes: Math.min(windowBytes, progress.room),
      reply: (batches) =>
        tell(scope, 'pipeline', { type: 'log.read-back', peer, purpose: 'append', epoch, after, batches }),
    });
  }
  readBack(peer: NodeId, after: Index, batches: readonly Batch[]): void {
    const progress = this.#progress.get(peer);
    if (!progress?.reading || progress.readingAfter !== after) return;
    progress.reading = false;
    // A late ACK may have moved `next` during the read, which makes these batches useless.
    if (progress.next - 1 === after) this.#sendBatches(peer, progress, batches);
    this.feed(peer);
  }

  // ------------------------------------------------------------------------------------------- commit notices

  noteCommit(): void {
    this.#committedAt = this.#core.clock.now();
  }
  /** Sends the commit index now or, under load, gives the next batch a moment to carry it. */
  tellCommit(): void {
    const waits = this.pacing.isStreaming || (this.#isBusy && this.#atOnce === 0);
    if (this.#atOnce > 0) this.#atOnce--;
    if (waits) this.#noticeTimer.by(this.#newsDueAt);
    else this.#tellCommit();
  }
  get #newsDueAt(): number {
    return this.#committedAt + (this.pacing.isStreaming ? noticeWaitInStreamMs : noticeWaitMs) + this.pacing.slackMs;
  }
  /** Called by the timer. Sends the commit index unless a batch has carried it, or a newer commit has extended the wait. */
  commitUntold(): void {
    if (this.#toldCommit >= this.#core.log.commit) return;
    const dueAt = this.#newsDueAt;
    if (this.#core.clock.now() < dueAt) return this.#noticeTimer.by(dueAt);
    this.pacing.paused();
    this.#atOnce = Math.min(atOnceMax, 2 ** ++this.#wastedWaits);
    this.#tellCommit();
  }
  /** Sends the commit index to the followers that have been sent the whole log. They do not acknowledge it (R8). */
  #tellCommit(): void {
    const { last, commit } = this.#core.log;
    if (this.#toldCommit >= commit) return;
    this.#toldCommit = commit;
    for (const [peer, progress] of this.#progress)
      if (progress.told < commit && !progress.probing && progress.canNotify && progress.next > last.index)
        this.#append(peer, progress, last.index, null, true);
  }

  // ------------------------------------------------------------------------------------------------- replies

  /** Returns false if the ACK came over a connection that has since closed. */
  acknowledged(peer: NodeId, { match, learner }: Ack): boolean {
    const progress = this.#progress.get(peer);
    if (!progress) return false;
    const now = this.#core.clock.now();
    const sentAt = progress.acknowledged(match, learner, now);
    this.lag.acknowledged(peer, match);
    if (sentAt !== undefined) tell(this.#core.scope, 'metrics', { type: 'batch.acknowledged', peer, ms: now - sentAt });
    return true;
  }

  rejected(peer: NodeId, { hint }: Reject): void {
    const { log, clock } = this.#core;
    const common = log.holds(hint) ? hint : log.hintBelow(hint);
    if (this.#progress.get(peer)?.rejected(common.index, clock.now())) this.feed(peer);
  }

  /**
   * The follower is still receiving our data over a slow link, which counts as progress. Returns false if nothing is in flight.
   */
  receiving(peer: NodeId): boolean {
    const progress = this.#progress.get(peer);
    if (!progress || progress.idle) return false;
    progress.movedAt = this.#core.clock.now();
    return true;
  }

  /** Runs on each heartbeat. Probes a follower again if its ACKs are overdue, and resumes a learner whose pause is over. */
  tick(answerMs: number): void {
    const now = this.#core.clock.now();
    for (const [peer, progress] of this.#progress) {
      if (!progress.idle && now - progress.movedAt > answerMs) {
        progress.restart(progress.match + 1, now);
        this.feed(peer);
      } else if (progress.idle) this.feed(peer);
    }
  }
}
