/**
 * The leader role: it appends the barrier (no-op entry, R6), batches and replicates writes, advances the commit index (R8, R9),
 * answers the writers (R10), and serves read index requests.
 *
 * Waiting writes are put into one batch as soon as the writer is idle (group commit). A single message therefore goes out
 * immediately, and batches grow naturally under load. A batch is encoded once, and the same bytes go to the writer and to every
 * peer. Writes to named streams are first turned into operations by the decider (streams/decider.ts), which may also hold one back
 * until it is due, and has writes of its own.
 *
 * - A write is appended only in the epoch that its sender addressed (R24).
 * - The leader counts itself only after its own fsync, and commits by counting replicas only for entries of its own epoch (R9).
 * - During a leadership transfer nothing is appended, and new writes wait in a bounded queue.
 * - When a run is split, its parts take its place in the queue (R10e). They are a lot of work, so the leader first yields to
 *   peers and timers.
 */

import type { Epoch, Index, Lamport, NodeId } from '../../../protocol/epoch.ts';
import { type Batch, type BatchType, encodeBatch } from '../../../protocol/formats/batch.ts';
import {
  type ForwardedWrite,
  type ForwardResult,
  type FrameOf,
  readersNonce,
} from '../../../protocol/formats/frames.ts';
import { type EncodedWrite, partsOfRun } from '../../../protocol/formats/write.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import type { FrameReceived, LogReadBack } from '../../runtime/events.ts';
import { tell } from '../../runtime/system.ts';
import { Wake } from '../../runtime/wake.ts';
import type { Core } from '../core.ts';
import { Answers } from './answers.ts';
import { Changes } from './changes.ts';
import { Deduplicator, type KeyJudgement } from './deduplicator.ts';
import { DuplicateLookup } from './duplicateLookup.ts';
import { Followers } from './followers.ts';
import type { InternalEntry } from './internalEntry.ts';
import { ReadRounds } from './readRounds.ts';
import { Reads } from './reads.ts';
import { Decider, needsRoom, weightOf } from './streams/decider.ts';
import { countOf, originsOf, type Submission, WriteQueues } from './submissions.ts';
import { Uncommitted } from './uncommitted.ts';

/** The limits of one batch. Appending, committing and answering it each block the event loop, which must not starve the peers. */
const batchLimits = { maxBytes: 1024 * 1024, maxMessages: 10_000, maxWrites: 1_000, weightOf };
/** The limit on writes waiting to be appended. Further writes are refused as not done. */
const maxWaitingBytes = 32 * 1024 * 1024;

interface Forming {
  readonly writes: readonly Submission[];
  readonly count: number;
  /** Set for an internal entry, which has no client writes. */
  readonly entry: 'barrier' | InternalEntry | null;
  /** Whether the held writes that are due are decided at its end. */
  readonly decidesHeld: boolean;
  /** Whether it belongs to a change of the configuration, such as a trim. */
  readonly isChange?: boolean;
}

/** What the leading role has found out about the followers. */
export interface FollowerHealth {
  /** Those that are caught up. */
  readonly near: ReadonlySet<NodeId>;
  /** Those of them that have been heard from lately. */
  readonly responsive: ReadonlySet<NodeId>;
}

/** An alarm for a later time is set in steps, because the wall clock may drift meanwhile. */
const maxAlarmMs = 60_000;

export class Leader {
  readonly epoch: Epoch;
  readonly #core: Core;
  readonly reads: Reads;
  readonly followers: Followers;
  readonly #submissions = new WriteQueues();
  readonly decider: Decider;
  readonly #answers: Answers;
  /** Resumes batching on the next turn of the event loop after a run was split. */
  readonly #nextTurn: Wake;
  /** Fires when the decider may have a write that is due. */
  readonly #nextDue: Wake;
  /** The leader's own stream writes take turns with those of clients, so that a burst of them does not hold clients up. */
  #wasOwnTurn = false;
  #wasChangesTurn = false;
  readonly #uncommitted = new Uncommitted();
  #durable: Index = 0;
  #forming: Forming | null = null;
  #barrierIndex = 0;
  established = false;
  #drainingFor: NodeId | null = null;
  #drained = false;
  readonly #keys: Deduplicator;
  readonly #recall: DuplicateLookup;
  /**
   * The uncommitted log holds a key checkpoint or a compacted batch. The key table may lack their keys until they are committed, so
   * writes wait (R33, R138).
   */
  readonly #mayLackKeys: boolean;
  readonly changes: Changes;
  /** The highest send number appended in this epoch, for each origin and its boot (R24). */
  readonly #appended = new Map<NodeId, { readonly boot: number; readonly n: number }>();
  /**
   * Whether a commit, a timer or another event has come since the last look for the leader's own work that found none. A client's write
   * needs no look of its own, because its commit brings one.
   */
  #mayHaveOwnWork = true;
  /** When replication last made progress. Used to detect a stuck leader (R23). */
  movedAt: number;

  constructor(core: Core, epoch: Epoch, connected: ReadonlySet<NodeId>, { near, responsive }: FollowerHealth) {
    this.#core = core;
    this.epoch = epoch;
    this.#answers = new Answers(core);
    this.#nextTurn = new Wake(core.clock, () => tell(core.scope, 'pipeline', { type: 'writes.due' }));
    this.#nextDue = new Wake(core.clock, () => tell(core.scope, 'pipeline', { type: 'writes.due' }));
    const rounds = new ReadRounds(core);
    this.followers = new Followers(core, epoch, rounds);
    this.reads = new Reads(core, epoch, rounds, this.followers, () => this.changes.confirmed());
    this.movedAt = core.clock.now();
    for (const peer of connected) this.followers.connected(peer);
    const uncommitted = core.log.batchesAfter(core.log.commit, Number.POSITIVE_INFINITY);
    this.#keys = new Deduplicator(core, uncommitted === 'cold' ? [] : uncommitted);
    this.#mayLackKeys =
      uncommitted !== 'cold' && uncommitted.some(({ type }) => type === 'keys' || type === 'compacted');
    this.#recall = new DuplicateLookup(core, epoch, (submission, earlier) =>
      this.#answers.repeated(submission, earlier),
    );
    this.decider = new Decider(core, this.#answers, (node) => node === core.self || responsive.has(node));
    this.changes = new Changes(core, epoch, this.decider, {
      connected: () => core.candidates(this.followers.progress.keys(), near),
      confirm: () => this.reads.askForAdmin(),
    });
    this.#form({ writes: [], count: 1, entry: 'barrier', decidesHeld: false });
  }

  get uncommitted(): boolean {
    return this.#uncommitted.batches.length > 0;
  }

  // ---------------------------------------------------------------------------------------- accepting writes

  forwarded(origin: NodeId, epoch: Epoch, all: readonly ForwardedWrite[]): void {
    if (epoch !== this.epoch) return this.#answers.refuse(origin, all, 'notLeader');
    const writes = this.#core.diskFull ? all.filter((each) => !needsRoom(each)) : all;
    if (writes.length < all.length) this.#answers.refuse(origin, all.filter(needsRoom), 'diskFull');
    if (this.#submissions.bytes > maxWaitingBytes) return this.#answers.refuse(origin, writes, 'overloaded');
    for (const { write, firstTry } of writes) {
      const submission = { origin, write, firstTry };
      if (this.decider.hold(submission)) this.#mayHaveOwnWork = true;
      else this.#submissions.add(submission);
    }
    this.#startBatch();
  }
  withdrawn(origin: NodeId, n: number): void {
    this.decider.withdraw(origin, n);
  }

  /** Refuses the queued writes, except removals, because too few voters have disk space. They are in no log and never will be. */
  refuseWaiting(): void {
    const waiting = [...this.#submissions.takeAll(), ...this.decider.takeAll()];
    this.#submissions.putBack(waiting.filter((each) => !needsRoom(each)));
    this.#answers.refuseAll(waiting.filter(needsRoom), 'diskFull');
  }

  /** Looks for work of the leader's own, and starts the next batch, unless something blocks it. */
  flush(): void {
    this.#mayHaveOwnWork = true;
    this.#startBatch();
  }

  #startBatch(): void {
    const core = this.#core;
    const isBlocked = (): boolean => this.#forming !== null || this.#drainingFor !== null || !core.storeIdle;
    const hasTable = core.configuration.tableFrom > 0;
    if (core.diskFull && this.#submissions.hasStreamWrites && !this.decider.hasRoomForRemovals)
      this.#answers.refuseAll(this.#submissions.takeAll(), 'diskFull');
    if (this.#submissions.hasStreamWrites && !hasTable) this.changes.checkpointer.want();
    const mayForm = this.established && !isBlocked() && (this.#mayHaveOwnWork || !hasTable);
    const change = mayForm ? this.#nextChange(hasTable) : null;
    const { isRaising } = this.changes;
    const entry = change ?? (mayForm && !isRaising ? this.#ownWrites(hasTable) : null);
    if (mayForm) this.#mayHaveOwnWork = entry !== null;
    if (entry)
      return this.#form({
        writes: [],
        count: entry.type === 'streams' ? entry.count : 1,
        entry,
        decidesHeld: !change,
        isChange: change !== null,
      });
    if (isRaising) return;
    const decidesStreams = this.established && hasTable; // Stream writes need the table at the end of the log (R43).
    while (this.#submissions.hasWrites(decidesStreams)) {
      if (isBlocked() || this.#nextTurn.isSet || this.changes.trimmer.isClosing) return;
      if (this.#mayLackKeys && !this.established) return;
      if (this.#barrierIndex === 0 || this.#uncommitted.isFull) return;
      const writes = this.#newOf(this.#submissions.take(batchLimits, decidesStreams));
      const decidesHeld = writes[0]?.write.isStreams === true;
      if (writes.length > 0) this.#form({ writes, count: countOf(writes), entry: null, decidesHeld });
      // The held writes were to share a batch with these, which have all turned out to be duplicates or been refused.
      else if (this.#nextHeld(decidesStreams)) return this.flush();
    }
  }

  /** A node without peers commits at once, so a long checkpoint or copy would leave no turn to other writes. */
  #nextChange(hasTable: boolean): InternalEntry | null {
    const yields = this.#wasChangesTurn && (this.#submissions.hasWrites(hasTable) || this.decider.isDue);
    const entry = yields ? null : this.changes.next();
    this.#wasChangesTurn = entry?.type === 'streams';
    if (yields) this.#nextDue.by(this.#core.clock.now());
    return entry;
  }

  #ownWrites(hasTable: boolean): InternalEntry | null {
    const isClientsTurn = this.#wasOwnTurn && this.#submissions.hasWrites(hasTable);
    const entry = isClientsTurn || this.#uncommitted.isFull ? null : (this.decider.next() ?? this.#nextHeld(hasTable));
    this.#wasOwnTurn = entry !== null;
    // Heartbeats look too, and so notice when the wall clock has jumped.
    const { alarmMs } = this.decider;
    if (Number.isFinite(alarmMs)) this.#nextDue.by(this.#core.clock.now() + Math.min(Math.ceil(alarmMs), maxAlarmMs));
    return entry;
  }

  /** While stream writes are queued, the held ones are decided with those. */
  #nextHeld(hasTable: boolean): InternalEntry | null {
    return hasTable && !this.#submissions.hasStreamWrites ? this.decider.nextHeld() : null;
  }

  /** Returns the writes that should be appended, stopping at the first run that must be split. */
  #newOf(taken: readonly Submission[]): readonly Submission[] {
    const writes: Submission[] = [];
    for (const submission of taken) {
      const kind = this.#judge(submission);
      if (kind === 'new') writes.push(submission);
      if (kind !== 'divide') continue;
      const parts = partsOfRun(submission.write).map((write) => ({ ...submission, write }));
      this.#submissions.putBack([...parts, ...taken.slice(taken.indexOf(submission) + 1)]);
      this.#nextTurn.by(this.#core.clock.now());
      break;
    }
    return writes;
  }

  /** Checks a write's idempotency key. A duplicate is answered, attached to its original, or refused. */
  #judge(submission: Submission): KeyJudgement['kind'] {
    const { origin } = submission;
    const judgement = this.#keys.judge(submission);
    if (judgement.kind === 'known') this.#recall.ask(submission, judgement.batch);
    if (judgement.kind === 'reused') this.#answers.refuse(origin, [submission], 'keyReused');
    if (judgement.kind === 'expired') this.#answers.refuse(origin, [submission], 'keyExpired', false);
    if (judgement.kind === 'full') this.#answers.refuse(origin, [submission], 'keysFull');
    return judgement.kind;
  }

  readBack({ purpose, peer, after, batches }: LogReadBack): void {
    if (purpose === 'key') this.#recall.readBack(after + 1, batches);
    else if (purpose === 'trim') {
      this.changes.trimmer.readBack(batches);
      this.flush();
    } else this.followers.readBack(peer, after, batches);
  }

  #form(forming: Forming): void {
    this.#forming = forming;
    const { scope, log } = this.#core;
    const { entry, count } = forming;
    const wanted = entry !== 'barrier' && entry?.type === 'config' ? entry.floor : undefined;
    tell(scope, 'clock', {
      type: 'batch.stamp',
      epoch: this.epoch,
      count,
      floor: Math.max(log.lastLamport, wanted ?? 0),
    });
  }

  /** The clock has assigned the Lamport times. Encodes the batch, and sends it to the followers and the writer. */
  stamped(firstLamport: Lamport): void {
    const forming = this.#forming;
    if (!forming) return;
    this.#forming = null;
    if (forming.count === 0) return this.flush();
    const core = this.#core;
    const { log } = core;
    const previous = log.last;
    const { entry } = forming;
    const baseIndex = previous.index + 1;
    const own = entry === 'barrier' ? null : entry;
    const content = own && own.type !== 'streams' ? own.content(baseIndex) : null;
    const isStreams = forming.writes[0]?.write.isStreams === true;
    const type: BatchType = own?.type ?? (entry === 'barrier' ? entry : isStreams ? 'streams' : 'data');
    const { submissions, writes } = this.#writesOf(forming, firstLamport);
    const count = type === 'streams' ? writes.reduce((sum, write) => sum + write.count, 0) : forming.count;
    if (count === 0) return this.flush();
    if (count > forming.count)
      tell(core.scope, 'clock', { type: 'batch.extended', lastLamport: firstLamport + count - 1 });
    const firstId = content instanceof Configuration ? content.nextIdFrom(log.nextId) : log.nextId;
    const header = { epoch: this.epoch, type, baseIndex, baseLamport: firstLamport, firstId, count };
    const batch = encodeBatch(header, writes, content, core.configuration.format);
    core.failpoints.reach(entry === 'barrier' ? 'barrier.appended' : 'batch.encoded');
    core.append(previous, batch);
    if (entry === 'barrier') this.#barrierIndex = batch.endIndex;
    const origins = originsOf(submissions);
    this.#note(batch, submissions, origins);
    if (!forming.isChange) this.decider.appended(batch);
    // Send to the followers first, because the path to their disks is longer than the path to ours.
    this.followers.feedAll(batch, origins);
    core.persist(this.epoch, previous, batch);
    core.failpoints.reach('batch.sent');
  }

  /** Returns the writes to log, and the submissions that they stand for. */
  #writesOf(
    { writes: submissions, entry, decidesHeld }: Forming,
    firstLamport: Lamport,
  ): { readonly submissions: readonly Submission[]; readonly writes: readonly EncodedWrite[] } {
    const isOwn = entry !== 'barrier' && entry?.type === 'streams';
    const writes = isOwn ? entry.writes(firstLamport) : this.#decided(submissions, firstLamport);
    if (!decidesHeld) return { submissions, writes };
    const held = this.decider.decideHeld(writes.reduce((at, { count }) => at + count, firstLamport));
    return { submissions: submissions.concat(held.submissions), writes: writes.concat(held.logged) };
  }

  /** A refusal takes fewer Lamport times than were stamped for its write. The rest are skipped. */
  #decided(submissions: readonly Submission[], firstLamport: Lamport): readonly EncodedWrite[] {
    let at = firstLamport;
    if (!submissions[0]?.write.isStreams) return submissions.map(({ write }) => write);
    const writes: EncodedWrite[] = [];
    for (const submission of submissions) {
      const logged = this.decider.decide(submission.write, at);
      for (const write of logged) {
        writes.push(write);
        at += write.count;
      }
      if (submission.write.key && !logged[0].key) this.#submissions.putBack(this.#keys.free(submission));
    }
    return writes;
  }

  #note(batch: Batch, writes: readonly Submission[], origins: readonly NodeId[]): void {
    for (const { origin, write } of writes) {
      const { boot, n } = write.tag;
      // A write that was held, or a duplicate that took its original's place, can be appended after a newer write from the same origin.
      this.#appended.set(origin, { boot, n: Math.max(n, this.appendedFrom(origin, boot)) });
    }
    this.#keys.appended(batch);
    const at = this.#core.clock.now();
    // An idle leader is not stuck, so the progress timeout starts now (R23).
    if (!this.uncommitted) this.movedAt = at;
    this.#uncommitted.add(batch, writes, { ticket: this.#core.lastTicket, at, origins });
  }

  // --------------------------------------------------------------------------------------------- replicating

  /** A peer has completed its handshake. */
  connected(peer: NodeId): void {
    this.followers.connected(peer);
    if (this.#barrierIndex > 0) this.followers.probe(peer);
    this.flush();
  }
  /** Drops the peer's forwarded writes that are not appended yet, including those in the batch that is being stamped (R24). */
  disconnected(peer: NodeId): void {
    this.followers.disconnected(peer);
    this.reads.rounds.disconnected(peer);
    this.#submissions.dropFrom(peer);
    this.decider.dropFrom(peer);
    this.#keys.dropFrom(peer);
    if (!this.#forming || this.#forming.entry !== null) return;
    // A duplicate of a dropped write takes that write's place, so it stays ahead of later writes from its own client.
    const writes = this.#forming.writes.flatMap((one) =>
      one.origin === peer ? this.#newOf(this.#keys.free(one)) : one,
    );
    this.#forming = { ...this.#forming, writes, count: countOf(writes) };
  }
  appendedFrom(origin: NodeId, boot: number): number {
    const appended = this.#appended.get(origin);
    return appended?.boot === boot ? appended.n : 0;
  }

  acknowledged({ peer, frame }: FrameReceived<'ack'>): void {
    if (frame.epoch !== this.epoch || !this.followers.acknowledged(peer, frame)) return;
    this.movedAt = this.#core.clock.now();
    if (!frame.learner) this.reads.confirmed(peer, frame.readRound);
    this.#advance();
    this.followers.feed(peer);
  }
  rejected({ peer, frame }: FrameReceived<'reject'>): void {
    if (frame.epoch === this.epoch) this.followers.rejected(peer, frame);
  }
  /** The peer is still receiving our data, so replication is slow but not stuck (R23). */
  receiving(peer: NodeId): void {
    if (this.followers.receiving(peer)) this.movedAt = this.#core.clock.now();
  }
  /** Called when one of the leader's own timers fires. */
  woken(why: 'writes.due' | 'commit.untold'): void {
    if (why === 'writes.due') this.flush();
    else this.followers.commitUntold();
  }

  /** The leader's own fsync has completed, so it now counts towards the quorum for those entries (R9). */
  persisted(): void {
    const { durableTicket, self } = this.#core;
    const writers = new Set<NodeId>();
    for (const { ticket, end, origins } of this.#uncommitted.batches) {
      if (ticket > durableTicket) break;
      if (end <= this.#durable) continue;
      this.#durable = end;
      for (const origin of origins) if (origin !== self) writers.add(origin);
    }
    this.followers.durable(this.#durable);
    this.#advance();
    this.#startBatch();
    // A batch that is about to be sent will carry the commit index anyway.
    if (!this.#forming) this.followers.tellCommit(writers);
  }

  #advance(): void {
    const core = this.#core;
    const { log } = core;
    const reached = core.configuration.reached((voter) => this.followers.matchOf(voter));
    if (reached > log.commit && log.epochAt(reached) === this.epoch) {
      core.commitTo(reached);
      this.movedAt = core.clock.now();
      const writers = this.#settle(reached);
      if (!this.established && reached >= this.#barrierIndex) {
        this.established = true;
        tell(core.scope, 'replicator', { type: 'barrier.committed', epoch: this.epoch });
      }
      this.flush();
      if (!this.#forming) this.followers.tellCommit(writers);
    }
    this.#noteDrained();
  }

  /**
   * Answers the writes that are now committed (R10), except for followers that will find them in their own log (R8a). Returns
   * the nodes that received any of these writes.
   */
  #settle(commit: Index): ReadonlySet<NodeId> {
    const now = this.#core.clock.now();
    const results = new Map<NodeId, ForwardResult[]>();
    const writers = new Set<NodeId>();
    for (const led of this.#uncommitted.takeUpTo(commit)) {
      for (const origin of led.origins) writers.add(origin);
      for (const { origin, boot, result } of led.answers) {
        if (!this.#answers.isListening(origin, boot)) continue;
        if (this.followers.needsNoAnswer(origin, led.end)) continue;
        const list = results.get(origin);
        if (list) list.push(result);
        else results.set(origin, [result]);
      }
      tell(this.#core.scope, 'metrics', { type: 'batch.led', messages: led.messages, ms: now - led.at });
    }
    for (const [origin, list] of results) this.#answers.done(origin, list);
    for (const { submission, batch } of this.#keys.committedTo(commit)) this.#recall.ask(submission, batch);
    return writers;
  }

  // ------------------------------------------------------------------------------------------------- reading

  /** Handles a read index request, which requires a committed barrier (R6). The reader is to find the log raised, too (R40). */
  readIndex(peer: NodeId, { nonce, epoch }: Pick<FrameOf<'readIndex'>, 'nonce' | 'epoch'>): void {
    this.followers.hasReaders(peer);
    if (nonce === readersNonce) return;
    if (this.established && !this.changes.isRaising) this.reads.ask(peer, nonce, epoch);
    else this.reads.refuse(peer, nonce);
  }

  // ------------------------------------------------------------------------------------ leadership transfer

  drainFor(peer: NodeId): void {
    this.#drainingFor = peer;
    this.#drained = false;
    this.#noteDrained();
  }
  resume(): void {
    this.#drainingFor = null;
    this.flush();
  }

  #noteDrained(): void {
    const { log, scope } = this.#core;
    const peer = this.#drainingFor;
    if (peer === null || this.#drained || this.#forming || log.commit !== log.last.index) return;
    if (this.followers.progress.get(peer)?.match !== log.last.index) return;
    this.#drained = true;
    tell(scope, 'election', { type: 'office.drained', epoch: this.epoch, peer });
  }

  /** Called when leadership ends. Queued writes are refused as not done, and the outcome of appended ones stays unknown (R10). */
  end(): void {
    this.followers.end();
    this.changes.end();
    this.cancelTimers();
    const forming = this.#forming?.writes ?? [];
    this.#forming = null;
    const queued = [...this.#submissions.takeAll(), ...this.decider.takeAll()];
    this.#answers.refuseAll([...forming, ...queued, ...this.#keys.waiting, ...this.#recall.waiting], 'notLeader');
    this.reads.end();
  }

  cancelTimers(): void {
    this.#nextTurn.cancel();
    this.#nextDue.cancel();
  }
}
