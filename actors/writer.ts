/**
 * Writer: puts the log and the identity on the disk, one thing at a time, in the order in which it was asked (R-D1, R-D1a).
 *
 *   idle --an order--> busy --done--> the next one, or idle --quiet for a while--> a marker
 *                      |  ^
 *          no room     v  |  some time later
 *                    refusing
 *
 * Group commit: whatever came while a write was under way goes with the next one, and what a peer sent in one piece goes
 * together. It hears of every batch, so it is a service; the store, its parent, is the statechart.
 *
 * A1. `log.persisted` and `promise.persisted` are sent when the disk has confirmed, never before.
 * A2. After a failed write or fsync nothing is written any more, and the node ends (R-D2): the page cache may have dropped
 *     what a retry would call written.
 * A3. A full disk is no failure: what waits is tried again, and the store tells everybody. It is told of before anything has
 *     to wait: while the last segment still has room for what others sent, and for a new leader's barrier.
 * A4. Files of before the agreed start go at once when the log says so. A full disk may lack the room for the entries up to
 *     there: it takes a leader's word, as far as it has committed (R35). So it has room for what follows, or to begin anew.
 */
import type { ReadReply, WriterEvent, WriterProgress } from './events.ts';
import { beginningFormat, type Desk } from './log/desk.ts';
import type { ReadOutcome, WriteOutcome } from './log/segments.ts';
import type { Clock, Failpoints, LogLines } from './ports.ts';
import type { Index } from './protocol/epoch.ts';
import { type Scope, type ServiceLogic, service, tell } from './system.ts';
import { Wake } from './wake.ts';

export interface WriterInput {
  readonly desk: Desk;
  readonly clock: Clock;
  readonly failpoints: Failpoints;
  readonly log: LogLines;
}

/** A marker costs an fsync: it is written once it has been quiet for a while. */
const quietMs = 200;
const retryFullMs = 500;

export class Writer {
  readonly #input: WriterInput;
  readonly #scope: Scope;
  readonly #group: Wake;
  readonly #quiet: Wake;
  readonly #retry: Wake;
  #state: 'idle' | 'busy' | 'refusing' | 'finished' = 'idle';
  /** Of what waits nothing could be written the last time. */
  #isRefused = false;
  #isFull = false;
  #isFinishing = false;
  /** R35: what still has to go; 0 for nothing. */
  #dropBefore = 0;
  /** A4: the start that a leader named, and up to where files have gone. */
  #heardStart = 0;
  #droppedBefore = 0;

  constructor(input: WriterInput, scope: Scope) {
    this.#input = input;
    this.#scope = scope;
    this.#group = new Wake(input.clock, () => this.#tellSelf({ type: 'group.due' }));
    this.#quiet = new Wake(input.clock, () => this.#tellSelf({ type: 'quiet.due' }));
    this.#retry = new Wake(input.clock, () => this.#tellSelf({ type: 'retry.due' }));
    const { segments } = input.desk;
    segments.onRoomChanged = () => this.#tellSelf({ type: 'room.changed' });
    // Found out while the log was read, when there was nobody to be told.
    if (!segments.hasRoom) this.#retry.by(input.clock.now());
  }

  /** Of the log on disk. */
  get bytes(): number {
    return this.#input.desk.segments.bytes;
  }
  get damageFound(): boolean {
    return this.#input.desk.segments.damageFound;
  }
  get figures() {
    const { desk } = this.#input;
    return { waiting: desk.length, written: desk.segments.last.index };
  }

  receive(event: WriterEvent): void {
    const { desk, clock } = this.#input;
    switch (event.type) {
      case 'log.write':
        desk.addBatch(event.ticket, event.epoch, {
          previous: event.previous,
          batch: event.batch,
          ...(event.begins && { begins: true as const }),
        });
        desk.commit = Math.max(desk.commit, event.commit);
        return event.isReceived && this.#state === 'idle' ? this.#group.by(clock.now()) : this.#next();
      case 'promise.persist':
        desk.addSave({ kind: 'promise', epoch: event.epoch, to: event.to, orderedAt: clock.now() });
        return this.#next();
      case 'roster.persist':
        desk.addSave({ kind: 'roster', clusterId: event.clusterId, roster: event.roster });
        return this.#next();
      case 'voice.lost':
        // Who belongs to no cluster yet has nothing that could be wrong.
        if (desk.identity.clusterId === null || desk.identity.damaged) return;
        desk.addSave({ kind: 'damage' });
        return this.#next();
      case 'damage.clear':
        desk.addSave({ kind: 'heal' });
        return this.#next();
      case 'log.drop':
        desk.commit = Math.max(desk.commit, event.commit);
        return this.#dropUpTo(event.before);
      case 'start.heard':
        this.#heardStart = event.index;
        return;
      case 'commit.noted':
        desk.commit = event.commit;
        return this.#beQuiet();
      case 'space.measured':
        return tell(this.#scope, 'pipeline', {
          type: 'space.measured',
          space: { log: this.bytes, free: event.freeBytes },
        });
      case 'log.read':
        return desk.segments.read(event.after, event.maxBytes, (outcome) => this.#answer(event.reply, outcome));
      case 'log.measure':
        return event.reply(desk.segments.firstWithin(event.bytes));
      case 'messages.read':
        return this.#readMessages(event, desk.segments.locateId(event.afterId + 1));
      case 'writer.finish':
        this.#isFinishing = true;
        return this.#state === 'refusing' ? this.#giveUp() : this.#next();
      default:
        this.#progress(event);
    }
  }

  #progress(event: WriterProgress): void {
    const { desk } = this.#input;
    switch (event.type) {
      case 'group.written':
        desk.done(event.count);
        desk.markedCommit = Math.max(desk.markedCommit, event.commit);
        this.#isRefused = false;
        this.#noteRoom();
        tell(this.#scope, 'pipeline', { type: 'log.persisted', ticket: event.ticket, ms: event.ms });
        tell(this.#scope, 'metrics', { type: 'fsync.measured', ms: event.ms });
        return this.#goOn();
      case 'group.refused':
        this.#isRefused = true;
        this.#noteRoom();
        if (this.#isFinishing) return this.#giveUp();
        this.#state = 'refusing';
        return;
      case 'files.dropped':
        return this.#noteDropped(event);
      case 'order.saved':
        this.#tellSaved();
        return this.#goOn();
      case 'commit.marked':
        desk.markedCommit = event.commit;
        return this.#goOn();
      case 'room.changed':
        return this.#noteRoom();
      case 'retry.due':
        this.#dropHeard();
        if (this.#state === 'refusing') this.#write();
        else desk.segments.seekRoom();
        return this.#noteRoom();
      case 'group.due':
        return this.#next();
      case 'quiet.due':
        if (this.#state === 'idle' && desk.next === null && desk.commit > desk.markedCommit) this.#mark();
    }
  }

  /** A3. While the disk is full it is asked again and again. */
  #noteRoom(): void {
    if (this.#state === 'finished') return;
    const isFull = this.#isRefused || !this.#input.desk.segments.hasRoom;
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
    const { desk } = this.#input;
    if (this.#dropBefore > 0) return this.#drop();
    if (desk.next === 'batch') this.#write();
    else if (desk.next !== null) this.#save();
    else if (!this.#isFinishing) this.#beQuiet();
    // The last marker tells the next start what was committed.
    else if (desk.commit > desk.markedCommit) this.#mark();
    else this.#finish();
  }

  /** A marker is due once the log has stood still for a while with a commit that no frame on disk names. */
  #beQuiet(): void {
    const { desk, clock } = this.#input;
    if (desk.commit > desk.markedCommit) this.#quiet.by(clock.now() + quietMs);
  }

  /** The node stops, and there is no room: what waits was never acknowledged. */
  #giveUp(): void {
    const { desk } = this.#input;
    desk.done(desk.length);
    this.#goOn();
  }
  #finish(): void {
    this.#state = 'finished';
    this.#group.cancel();
    this.#quiet.cancel();
    this.#retry.cancel();
    this.#input.desk.identityFile.close();
    tell(this.#scope, 'store', { type: 'writer.finished' });
  }

  #tellSelf(event: WriterEvent): void {
    tell(this.#scope, 'writer', event);
  }
  /** A2: it stays busy for ever. */
  #fail(reason: string): void {
    tell(this.#scope, 'store', { type: 'disk.failed', reason });
  }

  // ------------------------------------------------------------------------------------------------------ writing

  #write(): void {
    this.#state = 'busy';
    const { desk, clock } = this.#input;
    const { items, ticket } = desk.group();
    const { commit } = desk;
    const begunAt = clock.now();
    desk.segments.write(items, commit, (outcome) => {
      if (outcome.kind === 'failed') return this.#fail(outcome.error.message);
      if (outcome.kind === 'full') return this.#tellSelf({ type: 'group.refused' });
      this.#tellSelf({ type: 'group.written', count: items.length, ticket, commit, ms: clock.now() - begunAt });
    });
  }

  #mark(): void {
    this.#state = 'busy';
    const { segments, commit } = this.#input.desk;
    segments.mark(commit, (outcome) => {
      if (outcome.kind === 'failed') return this.#fail(outcome.error.message);
      this.#tellSelf({ type: 'commit.marked', commit }); // Also when the disk is full: it is only a help for the next start.
    });
  }

  #dropUpTo(before: Index): void {
    this.#dropBefore = before;
    if (this.#state === 'refusing') this.#drop();
    else this.#next();
  }
  /** A4. */
  #dropHeard(): void {
    const { commit, segments } = this.#input.desk;
    const before = Math.min(this.#heardStart, commit + 1, segments.last.index + 1);
    if (before > this.#droppedBefore) this.#dropUpTo(before);
  }

  /** Before anything else: it makes room. The disk must know first that what goes is committed. */
  #drop(): void {
    this.#state = 'busy';
    const { desk } = this.#input;
    const { segments, commit, markedCommit } = desk;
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
    if (!desk.agreeOn(beginningFormat)) return mark();
    desk.identityFile.save(desk.identity, (outcome) =>
      outcome.kind === 'saved' ? mark() : this.#fail(outcome.error.message),
    );
  }
  /** Where not even a marker has had room, it is tried again with the next start. */
  #noteDropped({ before, isDone }: Extract<WriterProgress, { type: 'files.dropped' }>): void {
    if (this.#dropBefore === before) this.#dropBefore = 0;
    const { beginning, lowestId } = this.#input.desk.segments;
    if (isDone) {
      this.#droppedBefore = Math.max(this.#droppedBefore, before);
      tell(this.#scope, 'pipeline', { type: 'log.shortened', beginning, lowestId });
    }
    this.#goOn();
  }

  #save(): void {
    this.#state = 'busy';
    const { desk } = this.#input;
    const order = desk.firstSave();
    const { identity } = desk;
    if (order.kind === 'promise') {
      if (order.epoch <= identity.promised) return this.#tellSelf({ type: 'order.saved' });
      const { epoch, to } = desk.newestPromise();
      desk.identity = { ...identity, promised: epoch, promisedTo: to };
    } else if (order.kind === 'roster') {
      desk.identity = { ...identity, clusterId: order.clusterId, roster: order.roster };
    } else if (order.kind === 'format') {
      desk.agreeOn(order.format);
    } else {
      desk.identity = { ...identity, damaged: order.kind === 'damage' };
    }
    desk.identityFile.save(desk.identity, (outcome) =>
      outcome.kind === 'saved' ? this.#tellSelf({ type: 'order.saved' }) : this.#fail(outcome.error.message),
    );
  }

  #tellSaved(): void {
    const { desk, clock, failpoints, log } = this.#input;
    const order = desk.firstSave();
    desk.done(1);
    switch (order.kind) {
      case 'promise':
        return tell(this.#scope, 'election', {
          type: 'promise.persisted',
          epoch: order.epoch,
          position: desk.segments.last,
          ms: clock.now() - order.orderedAt,
        });
      case 'roster':
        failpoints.reach('roster.persisted');
        return tell(this.#scope, 'formation', { type: 'roster.persisted' });
      case 'format':
        return;
      case 'damage':
        return; // It has no connection on which it could vote: this is for its next start.
      case 'heal':
        log.write('info', 'log_healed', 'the log agrees with the leader again: this node may vote');
        for (const name of ['pipeline', 'election', 'formation'] as const)
          tell(this.#scope, name, { type: 'damage.cleared' });
    }
  }

  // ------------------------------------------------------------------------------------------------------ reading

  #answer(reply: ReadReply, outcome: ReadOutcome): void {
    if (outcome.kind === 'batches') return reply(outcome.batches);
    if (outcome.kind === 'gone') return reply([]);
    // Nobody takes it for the log's end: the node ends with this answer.
    const fail = (why: string): void => {
      reply([]);
      this.#fail(`the log cannot be read: ${why}`);
    };
    if (outcome.kind === 'failed') return fail(outcome.error.message);
    const why = `${outcome.why}; start the node again, it repairs itself`;
    this.#input.desk.segments.distrust(outcome.at.segment, () => fail(why));
  }

  /** A mark may lie some batches before the message: what precedes it is left out, and the rest read on. */
  #readMessages(event: Extract<WriterEvent, { type: 'messages.read' }>, after: number): void {
    const { afterId, maxBytes, reply } = event;
    this.#input.desk.segments.read(after, maxBytes, (outcome) => {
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
