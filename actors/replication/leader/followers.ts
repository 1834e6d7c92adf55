/**
 * The leader's view of its followers: it tracks the progress of each, and sends them batches and the commit index (R8, R9).
 *
 *   the log grows --feed--> APPENDs, up to each window --ACK--> match advances --REJECT--> resend from further back
 *
 * - All followers are sent the same encoded bytes from memory. Older entries are read back from the leader's disk.
 * - While writes follow each other closely, batches and commit notices that nobody is waiting for are held back (pacing.ts).
 * - Each follower is sent the index that will be committed once that follower has it on disk (R8a). After its own fsync it then
 *   knows of the commit before the leader does, which saves its clients a round trip.
 */

import type { Epoch, Index, NodeId } from '../../../protocol/epoch.ts';
import { type Batch, compactedAfter } from '../../../protocol/formats/batch.ts';
import type { Ack, FrameOf } from '../../../protocol/formats/frames.ts';
import type { Voter } from '../../../protocol/membership/configuration.ts';
import { Progress, windowBytes } from '../../../protocol/progress.ts';
import { tell } from '../../runtime/system.ts';
import { Wake } from '../../runtime/wake.ts';
import type { Core } from '../core.ts';
import { FollowerLag, type Lag } from './followerLag.ts';
import { LearnerPacing } from './learnerPacing.ts';
import { Pacing } from './pacing.ts';
import type { ReadRounds } from './readRounds.ts';

export class Followers {
  readonly #lag = new FollowerLag();
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #reads: ReadRounds;
  readonly #progress = new Map<NodeId, Progress>();
  readonly #learnerPacing = new LearnerPacing(windowBytes);
  readonly #pacing: Pacing;
  /** The last index on the leader's own disk. */
  #durable: Index = 0;
  /** The highest index that any follower may have exposed as committed. A read index must cover it (R6a). */
  highestEarlyCommit: Index = 0;
  /** Fires when what has been held back may be due. */
  readonly #timer: Wake;

  constructor(core: Core, epoch: Epoch, reads: ReadRounds) {
    this.#core = core;
    this.#epoch = epoch;
    this.#reads = reads;
    this.#pacing = new Pacing(core, this.#progress);
    this.#timer = new Wake(core.clock, () => tell(core.scope, 'pipeline', { type: 'commit.untold' }));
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

  /** How far the follower is behind. Batches that are being held for it do not count. */
  lagOf(peer: NodeId, now: number): Lag | null {
    const progress = this.#progress.get(peer);
    return this.#lag.of(peer, progress?.heldBytes ? progress.next - 1 : this.#core.log.last.index, now);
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
    this.#timer.cancel();
  }

  // -------------------------------------------------------------------------------------------------- sending

  /** Sends a newly appended batch to the followers, or holds it where pacing allows. Its writes were received by the nodes in `origins`. */
  feedAll(batch: Batch, origins: readonly NodeId[]): void {
    const now = this.#core.clock.now();
    this.#learnerPacing.appended(batch.bytes.length, now);
    this.#lag.appended(batch.endIndex, now);
    this.#pacing.appended(batch, origins, now);
    let isHeld = false;
    for (const [peer, progress] of this.#progress) {
      if (this.#pacing.mayHold(progress, batch, origins)) {
        progress.heldBytes += batch.bytes.length;
        isHeld = true;
      } else if (progress.heldBytes > 0) this.#release(peer, progress);
      else this.feed(peer);
    }
    if (!isHeld) return this.#pacing.released();
    this.#pacing.held(batch, now);
    this.#timer.by(this.#pacing.findDueTime());
  }

  /** Sends all held batches. This must precede a ping, or its commit index would make those followers think that they are behind. */
  releaseAll(): void {
    this.#pacing.released();
    for (const [peer, progress] of this.#progress) this.#release(peer, progress);
  }
  #release(peer: NodeId, progress: Progress): void {
    if (progress.heldBytes === 0) return;
    this.#sendMissing(peer, progress);
    progress.heldBytes = 0;
  }

  /** Sends the follower what it is missing, unless its batches are being held. */
  feed(peer: NodeId): void {
    const progress = this.#progress.get(peer);
    if (progress?.heldBytes === 0) this.#sendMissing(peer, progress);
  }

  #sendMissing(peer: NodeId, progress: Progress): void {
    const { log } = this.#core;
    // The follower needs entries that have been trimmed, so it is sent the whole retained log (R34).
    if (progress.next <= log.beginning.index) progress.restart(this.#startBefore + 1, this.#core.clock.now());
    while (!progress.reading && progress.room > 0 && progress.next <= log.last.index) {
      const batches = log.batchesAfter(progress.next - 1, progress.room);
      if (batches === 'cold') return this.#readBack(peer, progress);
      this.#sendBatches(peer, progress, batches);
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
    if (progress) this.#release(peer, progress);
    if (!progress?.canNotify) return;
    // While probing, `next` is only a guess and may not be on a batch boundary.
    if (progress.probing && progress.next <= log.last.index) return this.feed(peer);
    this.#append(peer, progress, progress.next - 1, null);
  }

  #append(peer: NodeId, progress: Progress, previousIndex: Index, batch: Batch | null, quiet = false): void {
    const { log, clock } = this.#core;
    if (!quiet) progress.sent(batch?.endIndex ?? previousIndex, batch?.bytes.length ?? 0, clock.now());
    const commit = this.#commitFor(peer, progress);
    // A follower takes a commit index beyond its log to mean that it is behind, which a held one is not.
    progress.told = batch && progress.heldBytes > 0 ? Math.min(commit, batch.endIndex) : commit;
    const begins = batch !== null && progress.probing && previousIndex > 0 && previousIndex === this.#startBefore;
    this.#core.send(peer, {
      kind: 'append',
      epoch: this.#epoch,
      previous: log.positionAt(previousIndex),
      commit: progress.told,
      readRound: this.#reads.round,
      quiet,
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

  #sendBatches(peer: NodeId, progress: Progress, batches: readonly Batch[]): void {
    for (const stored of batches) {
      if (progress.room === 0) return;
      // The log's start may lie inside a compacted batch, and only a batch that begins there can replace a log (R34, R136).
      const isAfterStart = stored.type === 'compacted' && progress.next > this.#startBefore;
      const batch = isAfterStart ? compactedAfter(stored, this.#startBefore) : stored;
      this.#append(peer, progress, batch.baseIndex - 1, batch);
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

  /**
   * Sends the commit index (R8, R8a) to the followers, or leaves it to the next batch where pacing allows. `writers` are the
   * followers whose clients are waiting for it.
   */
  tellCommit(writers: ReadonlySet<NodeId>): void {
    this.#pacing.moved(this.#core.clock.now());
    for (const [peer, progress] of this.#progress) {
      if (writers.has(peer) || !this.#pacing.mayDelayNotice(progress)) this.#notify(peer, progress);
      else this.#timer.by(this.#pacing.findDueTime());
    }
  }
  /** Called by the timer. Sends the held batches and the delayed notices, if they are due. */
  commitUntold(): void {
    const dueAt = this.#pacing.findDueTime();
    if (this.#core.clock.now() < dueAt) return this.#timer.by(dueAt);
    this.releaseAll();
    for (const [peer, progress] of this.#progress) this.#notify(peer, progress);
  }
  /** Stops pacing this follower for a while. */
  hasReaders(peer: NodeId): void {
    const progress = this.#progress.get(peer);
    if (!progress) return;
    progress.readAt = this.#core.clock.now();
    this.#notify(peer, progress);
  }
  /** Sends the held batches, and a commit notice unless the follower already knows. It does not acknowledge the notice (R8). */
  #notify(peer: NodeId, progress: Progress): void {
    this.#release(peer, progress);
    if (progress.canNotify && this.#commitFor(peer, progress) > progress.told)
      this.#append(peer, progress, progress.next - 1, null, true);
  }

  // ------------------------------------------------------------------------------------------------- replies

  /** Returns false if the ACK came over a connection that has since closed. */
  acknowledged(peer: NodeId, { match, learner }: Ack): boolean {
    const progress = this.#progress.get(peer);
    if (!progress) return false;
    const now = this.#core.clock.now();
    const sentAt = progress.acknowledged(match, learner, now);
    this.#lag.acknowledged(peer, match);
    if (sentAt !== undefined) tell(this.#core.scope, 'metrics', { type: 'batch.acknowledged', peer, ms: now - sentAt });
    return true;
  }

  rejected(peer: NodeId, { hint }: FrameOf<'reject'>): void {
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
