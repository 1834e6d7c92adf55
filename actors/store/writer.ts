/**
 * The writer saves the log and the identity to disk, one operation at a time and in the order requested (R-D1, R-D1a).
 *
 *   idle --a request-> busy --done--> the next one, or idle --quiet for a while--> a marker
 *                      |  ^
 *          no space    v  |  some time later
 *                    refusing
 *
 * Group commit: everything that arrives during a write goes into the next one, and batches that a peer sent together are written
 * together. The writer gets an event for every batch, so it is a plain service. Its parent, the store, is the statechart.
 *
 * - `log.persisted` and `promise.persisted` are sent only after the disk has confirmed the write.
 * - After a failed write or fsync, nothing more is written and the node stops (R-D2). The page cache may have dropped data that
 *   a retry would report as written.
 * - A full disk is not a failure: pending writes are retried, and the store announces the condition. It does so early, while the
 *   last segment still has space for batches in flight and for a new leader's barrier (no-op entry). With streams, it also
 *   leaves a reserve for the trim that frees space again (R38).
 * - Files before the agreed start are deleted as soon as the log says so. A full disk may have no space for the entries that say
 *   so. It then trusts the start in the leader's pings, up to its own commit index (R35). That frees space to continue the log or
 *   to replace it.
 * - It passes the reports of the stream table on to the image keeper and the compactor, which work beside it.
 */

import type { TableSize } from '../../database/table/space.ts';
import type { Index, Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { extentVersion } from '../../protocol/formats/encodingVersions.ts';
import type { Clock, Failpoints, LogLines } from '../ports.ts';
import type { ReadReply, TableReport, WriterEvent, WriterProgress } from '../runtime/events.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import { Wake } from '../runtime/wake.ts';
import type { CompactionStatus } from '../status.ts';
import type { Compactor } from './compaction/compactor.ts';
import type { QuietClosing } from './compaction/quietClosing.ts';
import { ExtentSaver } from './extentSaver.ts';
import type { ImageKeeper } from './image/imageKeeper.ts';
import { RoomGauge } from './roomGauge.ts';
import type { ReadOutcome, WriteOutcome } from './segments/segments.ts';
import type { ChunksOutcome } from './streams/chunkReader.ts';
import type { WriteQueue } from './writeQueue.ts';

export interface WriterInput {
  readonly queue: WriteQueue;
  /** Null if the log is kept in memory. */
  readonly images: ImageKeeper | null;
  readonly compactor: Compactor;
  /** Null if this node does not compact. */
  readonly quietClosing: QuietClosing | null;
  /** The stream table as it was recovered. */
  readonly table: TableSize;
  readonly clock: Clock;
  readonly failpoints: Failpoints;
  readonly log: LogLines;
}

/** A commit marker costs an fsync, so it is written only after the log has been idle for this long. */
const quietMs = 200;
const retryFullMs = 500;

type StreamRead = Extract<WriterEvent, { type: 'stream.read' }>;

export class Writer {
  readonly #input: WriterInput;
  readonly #scope: Scope;
  readonly #group: Wake;
  readonly #quiet: Wake;
  readonly #retry: Wake;
  readonly #extent: ExtentSaver;
  /** Null if the log is kept in memory. */
  readonly #gauge: RoomGauge | null;
  #state: 'idle' | 'busy' | 'refusing' | 'finished' = 'idle';
  /** Whether the last write was refused for lack of space. */
  #isRefused = false;
  #isFull = false;
  #isFinishing = false;
  /** The free space at the last measurement. */
  #freeBytes = 0;
  /** A queued batch that is to begin a new segment (R150). */
  #opening: Batch | null = null;
  /** Whether the store has been notified of a need for space since its last measurement. */
  #hasReportedNeed = false;
  /** The files before this index are waiting to be deleted (R35). 0 if there are none. */
  #dropBefore = 0;
  /** `#announcedStart` is the log start that a leader announced. The files before `#droppedBefore` have been deleted. */
  #announcedStart = 0;
  #droppedBefore = 0;
  /** A leader may commit before its own disk has the entries. These reads are waiting for that disk. */
  readonly #earlyReads: StreamRead[] = [];

  constructor(input: WriterInput, scope: Scope) {
    this.#input = input;
    this.#scope = scope;
    this.#group = new Wake(input.clock, () => this.#tellSelf({ type: 'group.due' }));
    this.#quiet = new Wake(input.clock, () => this.#tellSelf({ type: 'quiet.due' }));
    this.#retry = new Wake(input.clock, () => this.#tellSelf({ type: 'retry.due' }));
    this.#extent = new ExtentSaver(input.queue, input.clock, ({ message }) => this.#fail(message));
    const { segments } = input.queue;
    this.#gauge = input.images && new RoomGauge(segments, input.table);
    segments.onRoomChanged = () => this.#tellSelf({ type: 'room.changed' });
    // Recovery may have found the disk full before there was a listener to notify.
    if (!segments.hasRoom) this.#retry.by(input.clock.now());
  }

  /** The size of the log on disk. */
  get bytes(): number {
    return this.#input.queue.segments.bytes;
  }
  /** The Lamport time at which the files begin. */
  get lowestLamport(): Lamport {
    return this.#input.queue.segments.lowestLamport;
  }
  get keepsDamage(): boolean {
    return this.#input.queue.segments.surveys.keepsDamage;
  }
  get damageFound(): boolean {
    return this.#input.queue.segments.surveys.damageFound;
  }
  get compaction(): CompactionStatus {
    return this.#input.compactor.status;
  }
  get metrics() {
    const { queue } = this.#input;
    return { waiting: queue.length, written: queue.segments.last.index };
  }

  receive(event: WriterEvent): void {
    const { queue, images, clock } = this.#input;
    switch (event.type) {
      case 'log.write':
        if (event.begins) images?.dropAll();
        this.#noteBatch(event.batch);
        queue.addBatch(event.ticket, event.epoch, {
          previous: event.previous,
          batch: event.batch,
          ...(event.begins && { begins: true as const }),
        });
        queue.commit = Math.max(queue.commit, event.commit);
        return event.isReceived && this.#state === 'idle' ? this.#group.by(clock.now()) : this.#next();
      case 'promise.persist':
        queue.addSave({ kind: 'promise', epoch: event.epoch, to: event.to, orderedAt: clock.now() });
        return this.#next();
      case 'roster.persist':
        queue.addSave({ kind: 'roster', founding: event });
        return this.#next();
      case 'voice.lost':
        // A node that has not joined a cluster yet has no state that could be wrong.
        if (queue.identity.clusterId === null || queue.identity.damaged) return;
        queue.addSave({ kind: 'damage' });
        return this.#next();
      case 'disks.sighted':
        queue.noteSightings(event.sightings);
        return this.#extent.saveSoon();
      case 'copy.found':
        queue.addSave({ kind: 'olderCopy', witness: event.witness, boot: event.boot });
        return this.#next();
      case 'damage.clear':
        queue.addSave({ kind: 'heal' });
        return this.#next();
      case 'log.drop':
        queue.commit = Math.max(queue.commit, event.commit);
        return this.#dropUpTo(event.before);
      case 'start.heard':
        this.#announcedStart = event.index;
        return;
      case 'segment.close':
        return queue.segments.closeAfter(event.after, event.freeBytes);
      case 'commit.noted':
        queue.commit = event.commit;
        return this.#scheduleMarker();
      case 'table.reported':
        return this.#reportTable(event);
      case 'space.measured':
        return this.#noteSpace(event.freeBytes);
      case 'segments.list':
        return event.reply(queue.segments.startsIn(event.after, event.upTo));
      case 'log.read':
        return queue.segments.read(event.after, event.maxBytes, (outcome) => this.#answer(event.reply, outcome));
      case 'log.measure':
        return event.reply(queue.segments.firstWithin(event.bytes));
      case 'messages.read':
        return this.#readMessages(event, queue.segments.locateId(event.afterId + 1));
      case 'stream.read':
        return this.#readStream(event);
      case 'writer.finish':
        this.#isFinishing = true;
        images?.stop();
        this.#input.compactor.stop();
        return this.#state === 'refusing' ? this.#giveUp() : this.#next();
      default:
        this.#progress(event);
    }
  }

  #progress(event: WriterProgress): void {
    const { queue } = this.#input;
    switch (event.type) {
      case 'group.written':
        queue.done(event.count);
        queue.markedCommit = Math.max(queue.markedCommit, event.commit);
        this.#isRefused = false;
        this.#extent.noteWrite(event.ms);
        this.#tellNeed();
        this.#checkFullness();
        tell(this.#scope, 'pipeline', { type: 'log.persisted', ticket: event.ticket, ms: event.ms });
        tell(this.#scope, 'metrics', { type: 'fsync.measured', ms: event.ms });
        for (const read of this.#earlyReads.splice(0)) this.#readStream(read);
        return this.#goOn();
      case 'group.refused':
        this.#isRefused = true;
        this.#checkFullness();
        if (this.#isFinishing) return this.#giveUp();
        this.#state = 'refusing';
        return;
      case 'files.dropped':
        return this.#noteDropped(event);
      case 'order.saved':
        this.#tellSaved();
        return this.#goOn();
      case 'commit.marked':
        queue.markedCommit = event.commit;
        return this.#goOn();
      case 'end.saved':
        return this.#finish();
      case 'room.changed':
        return this.#checkFullness();
      case 'retry.due':
        this.#dropToAnnouncedStart();
        if (this.#state === 'refusing') this.#writeAgain();
        else queue.segments.seekRoom();
        return this.#checkFullness();
      case 'group.due':
        return this.#next();
      case 'quiet.due':
        if (this.#state === 'idle' && queue.next === null && queue.commit > queue.markedCommit) this.#mark();
    }
  }

  #noteSpace(free: number): void {
    this.#hasReportedNeed = false;
    this.#freeBytes = free;
    this.#gauge?.measured(free);
    const gauged = this.#gauge?.room;
    // What is left is of no use if the next write does not fit into it.
    const room = gauged && this.#isRefused ? { ...gauged, bytes: 0 } : gauged;
    this.#input.images?.noteSpace(free, room?.reserve ?? 0);
    tell(this.#scope, 'pipeline', { type: 'space.measured', space: { log: this.bytes, free, ...(room && { room }) } });
    this.#checkFullness();
  }

  #tellNeed(): void {
    if (!this.#hasReportedNeed) tell(this.#scope, 'store', { type: 'room.needed' });
    this.#hasReportedNeed = true;
  }

  #reportTable(report: TableReport): void {
    if (this.#gauge) this.#gauge.table = report.streams.table;
    const { clusterId, incarnation, boot, damaged } = this.#input.queue.identity;
    const mayWrite = clusterId !== null && !damaged && !this.#isFull;
    this.#input.images?.report(report, mayWrite ? { clusterId, incarnation, boot } : null);
    this.#input.compactor.report(report, { isDamaged: damaged, isSpaceShort: this.#isFull || !!this.#gauge?.isLow });
  }

  #noteBatch(batch: Batch): void {
    const { quietClosing, clock } = this.#input;
    if (quietClosing?.note(batch, this.bytes, clock.now())) this.#opening = batch;
  }

  /** Notifies the store when the disk becomes full or has space again. Keeps retrying while it is full. */
  #checkFullness(): void {
    if (this.#state === 'finished') return;
    const isFull = this.#isRefused || !this.#input.queue.segments.hasRoom || !!this.#gauge?.isFull(this.#isFull);
    if (this.#gauge?.isLow) tell(this.#scope, 'store', { type: 'room.low' });
    if (isFull) this.#tellNeed();
    if (isFull) this.#input.images?.dropAll();
    if (isFull) this.#retry.by(this.#input.clock.now() + retryFullMs);
    if (isFull !== this.#isFull) tell(this.#scope, 'store', { type: isFull ? 'disk.filled' : 'disk.freed' });
    this.#isFull = isFull;
  }

  #goOn(): void {
    this.#state = 'idle';
    this.#next();
  }
  #next(): void {
    if (this.#state !== 'idle') return;
    const { queue } = this.#input;
    if (this.#dropBefore > 0) return this.#drop();
    if (queue.next === 'batch') this.#write();
    else if (queue.next !== null) this.#save();
    else if (!this.#isFinishing) this.#scheduleMarker();
    // A final marker records the commit index for the next startup.
    else if (queue.commit > queue.markedCommit) this.#mark();
    else this.#saveEnd();
  }

  /** Schedules a marker if the commit index is not yet recorded on disk. */
  #scheduleMarker(): void {
    const { queue, clock } = this.#input;
    if (queue.commit > queue.markedCommit) this.#quiet.by(clock.now() + quietMs);
  }

  /** The node is stopping and the disk is full. Discarding the queue is safe, because nothing in it was acknowledged. */
  #giveUp(): void {
    const { queue } = this.#input;
    queue.done(queue.length);
    this.#goOn();
  }
  #finish(): void {
    this.#state = 'finished';
    for (const { reply } of this.#earlyReads.splice(0)) reply([]);
    this.#group.cancel();
    this.#quiet.cancel();
    this.#retry.cancel();
    this.#input.queue.identityFile.close();
    tell(this.#scope, 'store', { type: 'writer.finished' });
  }

  #tellSelf(event: WriterEvent): void {
    tell(this.#scope, 'writer', event);
  }
  /** The writer stays busy forever, so nothing is written after a failure (R-D2). */
  #fail(reason: string): void {
    tell(this.#scope, 'store', { type: 'disk.failed', reason });
  }

  // ------------------------------------------------------------------------------------------------------ writing

  #write(): void {
    this.#state = 'busy';
    const { queue, clock } = this.#input;
    const { items, ticket } = queue.group();
    if (this.#opening && items.some(({ batch }) => batch === this.#opening)) {
      this.#opening = null;
      return queue.segments.closeBefore(items, this.#freeBytes - (this.#gauge?.room.reserve ?? 0), () => this.#write());
    }
    const { commit } = queue;
    const begunAt = clock.now();
    queue.segments.write(items, commit, (outcome) => {
      if (outcome.kind === 'failed') return this.#fail(outcome.error.message);
      if (outcome.kind === 'full') return this.#tellSelf({ type: 'group.refused' });
      this.#tellSelf({ type: 'group.written', count: items.length, ticket, commit, ms: clock.now() - begunAt });
    });
  }

  /** A refused write cannot record the commit index that a rewrite waits for. But a marker may still fit. */
  #writeAgain(): void {
    const { queue, compactor } = this.#input;
    const { segments, commit } = queue;
    const { awaitedCommit } = compactor;
    if (awaitedCommit <= segments.recordedCommit || awaitedCommit > Math.min(commit, segments.last.index))
      return this.#write();
    this.#state = 'busy';
    segments.mark(commit, (outcome) => (outcome.kind === 'failed' ? this.#fail(outcome.error.message) : this.#write()));
  }

  #mark(): void {
    this.#state = 'busy';
    const { segments, commit } = this.#input.queue;
    segments.mark(commit, (outcome) => {
      if (outcome.kind === 'failed') return this.#fail(outcome.error.message);
      this.#tellSelf({ type: 'commit.marked', commit }); // Even if the disk was full: the marker is only a hint for startup.
    });
  }

  /** After a clean stop no write can be torn, so the next start must find all that was written (R-D3). */
  #saveEnd(): void {
    this.#state = 'busy';
    this.#extent.stop();
    this.#input.queue.segments.saveEnd((outcome) =>
      outcome.kind === 'failed' ? this.#fail(outcome.error.message) : this.#tellSelf({ type: 'end.saved' }),
    );
  }

  #dropUpTo(before: Index): void {
    this.#dropBefore = before;
    if (this.#state === 'refusing') this.#drop();
    else this.#next();
  }
  /** On a full disk, deletes files up to the start that the leader announced, as far as this node has committed (R35). */
  #dropToAnnouncedStart(): void {
    const { commit, segments } = this.#input.queue;
    const before = Math.min(this.#announcedStart, commit + 1, segments.last.index + 1);
    if (before > this.#droppedBefore) this.#dropUpTo(before);
  }

  /** Takes priority over other work, because it frees space. The commit index must be on disk before any file is deleted. */
  #drop(): void {
    this.#state = 'busy';
    const { queue } = this.#input;
    const { segments, commit, markedCommit } = queue;
    const before = this.#dropBefore;
    const finish = (outcome: WriteOutcome): void => {
      if (outcome.kind === 'failed') return this.#fail(outcome.error.message);
      this.#tellSelf({ type: 'files.dropped', before, isDone: outcome.kind === 'written' });
    };
    if (!segments.hasFileBefore(before)) return this.#tellSelf({ type: 'files.dropped', before, isDone: true });
    const drop = (): void => segments.drop(before, commit, finish);
    const mark = (): void => {
      if (commit === markedCommit) return drop();
      segments.mark(commit, (outcome) => (outcome.kind === 'written' ? drop() : finish(outcome)));
    };
    if (!queue.agreeOn(extentVersion)) return mark();
    queue.identityFile.save(queue.identity, (outcome) =>
      outcome.kind === 'saved' ? mark() : this.#fail(outcome.error.message),
    );
  }
  /** If not even a marker fitted on the disk, the deletion is retried with the next log start that the writer is given. */
  #noteDropped({ before, isDone }: Extract<WriterProgress, { type: 'files.dropped' }>): void {
    if (this.#dropBefore === before) this.#dropBefore = 0;
    const { beginning, lowestId } = this.#input.queue.segments;
    if (isDone) {
      this.#droppedBefore = Math.max(this.#droppedBefore, before);
      tell(this.#scope, 'pipeline', { type: 'log.shortened', beginning, lowestId });
    }
    this.#goOn();
  }

  #save(): void {
    this.#state = 'busy';
    const { queue } = this.#input;
    if (!queue.applyFirstSave()) return this.#tellSelf({ type: 'order.saved' });
    queue.identityFile.save(queue.identity, (outcome) =>
      outcome.kind === 'saved' ? this.#tellSelf({ type: 'order.saved' }) : this.#fail(outcome.error.message),
    );
  }

  #tellSaved(): void {
    const { queue, clock, failpoints, log } = this.#input;
    const order = queue.firstSave();
    queue.done(1);
    switch (order.kind) {
      case 'promise':
        return tell(this.#scope, 'election', {
          type: 'promise.persisted',
          epoch: order.epoch,
          position: queue.segments.last,
          ms: clock.now() - order.orderedAt,
        });
      case 'roster':
        failpoints.reach('roster.persisted');
        return tell(this.#scope, 'formation', { type: 'roster.persisted' });
      case 'format':
      case 'voters':
        return;
      case 'olderCopy':
        return this.#fail(
          `OLDER_COPY: node ${order.witness} has met this node in a later state, so its folder is an older copy, and may lack ` +
            'acknowledged writes. Start the node again: it then catches up, and votes only once it has',
        );
      case 'damage':
        return; // The node has no connection on which it could vote. The flag is for its next startup.
      case 'heal':
        log.write('info', 'log_healed', 'the log matches the leader again: this node may vote');
        for (const name of ['pipeline', 'election', 'formation'] as const)
          tell(this.#scope, name, { type: 'damage.cleared' });
    }
  }

  // ------------------------------------------------------------------------------------------------------ reading

  #readStream(read: StreamRead): void {
    const { streams, last } = this.#input.queue.segments;
    if (last.index < read.commit) return void this.#earlyReads.push(read);
    streams.index.commitTo(read.commit);
    streams.read(read.range, (outcome) =>
      outcome.kind === 'chunks' ? read.reply(outcome.chunks) : this.#answerNothing(read.reply, outcome),
    );
  }

  #answer(reply: ReadReply, outcome: ReadOutcome): void {
    if (outcome.kind === 'batches') reply(outcome.batches);
    else this.#answerNothing(reply, outcome);
  }
  #answerNothing(
    reply: (none: []) => void,
    outcome: Exclude<ReadOutcome | ChunksOutcome, { kind: 'batches' | 'chunks' }>,
  ): void {
    if (outcome.kind === 'gone') return reply([]);
    // The node stops without a reply, because an empty one would tell the reader that the entries are gone.
    const fail = (why: string): void => this.#fail(`the log cannot be read: ${why}`);
    if (outcome.kind === 'failed') return fail(outcome.error.message);
    const why = `${outcome.why}; restart the node, and it will fetch that part from its peers. A node without peers needs a backup or "rescue"`;
    this.#input.queue.segments.surveys.distrust(outcome.at.segment, () => fail(why));
  }

  /** The sparse index may point a few batches before the message. Skips those, and reads on if nothing else was returned. */
  #readMessages(event: Extract<WriterEvent, { type: 'messages.read' }>, after: number): void {
    const { afterId, maxBytes, reply } = event;
    this.#input.queue.segments.read(after, maxBytes, (outcome) => {
      if (outcome.kind !== 'batches') return this.#answer(reply, outcome);
      const wanted = outcome.batches.filter(({ nextId }) => nextId > afterId + 1);
      const newest = outcome.batches.at(-1);
      if (wanted.length > 0 || !newest) return reply(wanted);
      this.#readMessages(event, newest.endIndex);
    });
  }
}

export const writer: ServiceLogic<WriterEvent, WriterInput> = service(
  (input: WriterInput, scope) => new Writer(input, scope),
);
