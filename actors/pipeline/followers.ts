/**
 * The followers of a leader: what is known of their logs, and what each is sent (R8, R9).
 *
 *   the log grows --feed--> as much as each has room for --ACK--> match --REJECT--> from further back
 *
 * A1. All are sent the same bytes, out of memory; what has left memory comes from this node's own disk.
 * A2. While writes follow on each other, a commit is told by the next batch: a frame of its own would wake every follower.
 *     After a pause it goes at once. So do the next ones after a wait in vain, twice as many each time: whoever writes may
 *     wait for this very news.
 * A3. Each is told what is committed once it has that itself (R8a): with its own fsync it then knows more than the leader does,
 *     and whoever writes or reads at it need not wait for the way to the leader and back.
 */
import type { Batch } from '../protocol/batch.ts';
import type { Voter } from '../protocol/configuration.ts';
import type { Epoch, Index, NodeId } from '../protocol/epoch.ts';
import type { Ack, Reject } from '../protocol/frames.ts';
import { Progress, windowBytes } from '../protocol/progress.ts';
import { tell } from '../system.ts';
import { Wake } from '../wake.ts';
import { Copying } from './copying.ts';
import type { Core } from './core.ts';
import { FollowerLag } from './followerLag.ts';
import { Haste } from './haste.ts';
import type { ReadRounds } from './readRounds.ts';

/** A2: how soon the next batch must come, and how long a commit waits for it. */
const newsWaitMs = 1;
const newsInStreamMs = 3;
/** A2: so many commits at most go at once after one that waited. */
const atOnceMax = 64;

export class Followers {
  readonly lag = new FollowerLag();
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #reads: ReadRounds;
  readonly #progress = new Map<NodeId, Progress>();
  readonly #copying = new Copying(windowBytes);
  readonly haste: Haste;
  /** The newest commit that they were told. */
  #toldCommit: Index = 0;
  /** What the leader has on its own disk. */
  #durable: Index = 0;
  /** The greatest commit that any of them may have shown (R6a). */
  toldAhead: Index = 0;
  /** Whether writes follow on each other. */
  #isBusy = false;
  /** Waits in vain, in a row, and how many commits go at once for that. */
  #inVain = 0;
  #atOnce = 0;
  #committedAt = Number.NEGATIVE_INFINITY;
  readonly #news: Wake;

  constructor(core: Core, epoch: Epoch, reads: ReadRounds) {
    this.#core = core;
    this.#epoch = epoch;
    this.#reads = reads;
    this.haste = new Haste(core, this.#progress);
    this.#news = new Wake(core.clock, () => tell(core.scope, 'pipeline', { type: 'commit.untold' }));
  }

  /** Of those with a greeted connection. */
  get progress(): ReadonlyMap<NodeId, Progress> {
    return this.#progress;
  }

  /** The first entry that one of them still has to be sent; infinity for none. */
  get sendingFrom(): Index {
    return Math.min(...[...this.#progress.values()].map(({ next }) => next));
  }

  /** How far the log is known to be on this voter's disk (R9). */
  matchOf(voter: Voter): Index {
    if (this.#core.isVoter(this.#core.self, voter)) return this.#durable;
    return this.#core.isVoter(voter.id, voter) ? (this.#progress.get(voter.id)?.match ?? 0) : 0;
  }

  /** What is known of its log begins anew (R9). */
  connected(peer: NodeId): void {
    const { log, clock } = this.#core;
    this.#progress.set(peer, new Progress(log.last.index + 1, clock.now()));
  }
  disconnected(peer: NodeId): void {
    this.#progress.delete(peer);
    this.#copying.disconnected(peer);
  }
  /** The office ends. */
  end(): void {
    this.#news.cancel();
  }

  // -------------------------------------------------------------------------------------------------- sending

  /** The log has grown by this, with so many writes that came at these nodes. */
  feedAll({ bytes, baseIndex }: Batch, origins: readonly NodeId[], writes: number): void {
    const { log, clock } = this.#core;
    const now = clock.now();
    this.#copying.appended(bytes.length, now);
    this.lag.appended(log.last.index, now);
    this.#isBusy = now - this.#committedAt < newsWaitMs + this.haste.slackMs;
    this.haste.appended(now, this.#isBusy || log.commit < baseIndex - 1, writes);
    for (const peer of this.#progress.keys()) this.feed(peer, this.haste.holdMsFor(peer, origins));
    if (log.commit > this.#toldCommit) this.#inVain = 0;
    this.#toldCommit = log.commit;
  }

  feed(peer: NodeId, holdMs = 0): void {
    const progress = this.#progress.get(peer);
    const { log } = this.#core;
    if (!progress) return;
    // R34: it lacks what is gone here.
    if (progress.next <= log.beginning.index) progress.restart(this.#startBefore + 1, this.#core.clock.now());
    while (!progress.reading && progress.room > 0 && progress.next <= log.last.index) {
      const batches = log.batchesAfter(progress.next - 1, progress.room);
      if (batches === 'cold') return this.#readBack(peer, progress);
      this.#sendBatches(peer, progress, batches, holdMs);
    }
  }

  /** The place before the first entry that everybody needs and this node still has. */
  get #startBefore(): Index {
    const { beginning, configurations, commit } = this.#core.log;
    return Math.max(beginning.index, configurations.committedAt(commit).start.index - 1);
  }

  /** An empty APPEND at the end of what was sent: the first probe, or a read round. */
  probe(peer: NodeId): void {
    const progress = this.#progress.get(peer);
    const { log } = this.#core;
    if (!progress?.canHear) return;
    // While probing, what precedes `next` is a guess that need not be the end of a batch.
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
   * R8a. Who has not acknowledged anything yet may be damaged: it gets the plain commit, as learners do. So does everybody before
   * the barrier is committed: on its way to what it is told a follower commits all that it has, and entries of older epochs may
   * still be overwritten while no majority has the barrier (figure 8 of Raft).
   */
  #commitFor(peer: NodeId, { probing, learner }: Progress): Index {
    const { log, configuration } = this.#core;
    if (probing || learner || log.epochAt(log.commit) !== this.#epoch) return log.commit;
    const reached = configuration.reached((voter) =>
      this.#core.isVoter(peer, voter) ? Number.POSITIVE_INFINITY : this.matchOf(voter),
    );
    const ahead = Math.min(reached, this.#durable);
    if (ahead <= log.commit) return log.commit;
    this.toldAhead = Math.max(this.toldAhead, ahead);
    return ahead;
  }

  /** The leader has so much on its own disk. */
  durable(index: Index): void {
    this.#durable = index;
  }
  /** It has this on disk: once it is told that it is committed, it finds it in its own log. */
  needsNoAnswer(peer: NodeId, index: Index): boolean {
    const progress = this.#progress.get(peer);
    return progress !== undefined && progress.match >= index && (progress.told >= index || progress.canHear);
  }
  /** A3: to all, for their readers; only to those where somebody wrote while the next batch is about to tell the others (A2). */
  tellDurable(writers: ReadonlySet<NodeId>): void {
    const isSoon = this.haste.isStreaming || (this.#isBusy && this.#atOnce === 0 && this.haste.isNear);
    this.tellAhead(isSoon ? writers : this.#progress.keys());
  }
  /** A3: to those who wait for it, once. */
  tellAhead(peers: Iterable<NodeId>): void {
    for (const peer of peers) {
      const progress = this.#progress.get(peer);
      if (!progress?.canHear) continue;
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
    if (!this.#core.votes(peer) && !this.#copying.begins(peer, progress, clock.now())) return;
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
    // A late ACK may have moved `next` meanwhile: then it is of no use any more.
    if (progress.next - 1 === after) this.#sendBatches(peer, progress, batches);
    this.feed(peer);
  }

  // --------------------------------------------------------------------------------------- news of the commit

  noteCommit(): void {
    this.#committedAt = this.#core.clock.now();
  }
  /** Now or soon (A2). */
  tellCommit(): void {
    const waits = this.haste.isStreaming || (this.#isBusy && this.#atOnce === 0);
    if (this.#atOnce > 0) this.#atOnce--;
    if (waits) this.#news.by(this.#newsDueAt);
    else this.#tellCommit();
  }
  get #newsDueAt(): number {
    return this.#committedAt + (this.haste.isStreaming ? newsInStreamMs : newsWaitMs) + this.haste.slackMs;
  }
  /** No batch has taken the news along, or the commit is younger than the timer. */
  commitUntold(): void {
    if (this.#toldCommit >= this.#core.log.commit) return;
    const dueAt = this.#newsDueAt;
    if (this.#core.clock.now() < dueAt) return this.#news.by(dueAt);
    this.haste.paused();
    this.#atOnce = Math.min(atOnceMax, 2 ** ++this.#inVain);
    this.#tellCommit();
  }
  /** Whoever has been sent everything hears of the commit, and need not answer (R8). */
  #tellCommit(): void {
    const { last, commit } = this.#core.log;
    if (this.#toldCommit >= commit) return;
    this.#toldCommit = commit;
    for (const [peer, progress] of this.#progress)
      if (progress.told < commit && !progress.probing && progress.canHear && progress.next > last.index)
        this.#append(peer, progress, last.index, null, true);
  }

  // ------------------------------------------------------------------------------------------------- answers

  /** False when it came over a connection that has ended. */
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

  /** What it was sent is still coming in there, on a thin link; false when it was sent nothing. */
  receiving(peer: NodeId): boolean {
    const progress = this.#progress.get(peer);
    if (!progress || progress.idle) return false;
    progress.movedAt = this.#core.clock.now();
    return true;
  }

  /** Every heartbeat: a follower whose answers stay away on an open connection is probed anew, and one that has rested goes on. */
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
