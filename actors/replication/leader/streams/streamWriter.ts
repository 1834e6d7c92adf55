/**
 * The leader's side of named streams. It decides each write against the table at the end of its log (R43), and makes the writes
 * that no client asks for: it fires timers (R71), ends leases and back-offs (R55), deletes expired streams (R47), and forgets
 * producers when there are too many. After each write, it logs what follows from that for the jobs of a queue (R89).
 *
 * That table is a draft of the committed one, to which every write is applied as it is appended. The draft is made after the
 * barrier is committed, when the two are equal. A leader never truncates its own log, so nothing has to be undone.
 */

import { Deadlines } from '../../../../database/decide/groups/deadlines.ts';
import { decideForGroup } from '../../../../database/decide/groups/decide.ts';
import { claimBytes, expectedBytesIn } from '../../../../database/decide/groups/delivery.ts';
import { charged } from '../../../../database/decide/groups/leases.ts';
import { decideWithJobs } from '../../../../database/decide/jobs/decide.ts';
import { DueTimers } from '../../../../database/decide/jobs/dueTimers.ts';
import { consequencesOf, type FollowUp, logWithFollowUps } from '../../../../database/decide/jobs/followUps.ts';
import { encodedWriteOf, FollowUps } from '../../../../database/decide/jobs/followUpWrites.ts';
import { markAppends } from '../../../../database/decide/jobs/marking.ts';
import { type Transition, transitionsIn } from '../../../../database/decide/jobs/relatives.ts';
import { decideShortcut } from '../../../../database/decide/jobs/shortcuts.ts';
import { firingOf } from '../../../../database/decide/streams/decide.ts';
import { type DecisionContext, deletionOf, momentAt } from '../../../../database/decide/streams/lifetime.ts';
import { producersToForget } from '../../../../database/decide/streams/producers.ts';
import {
  type ClaimRequest,
  countBeforeShortcuts,
  type ShortcutRequest,
} from '../../../../database/schema/groupRequests.ts';
import { type GroupId, isUnsweptQueue, type Position } from '../../../../database/schema/groupRows.ts';
import type { StreamLimits } from '../../../../database/schema/limits.ts';
import type { Operation } from '../../../../database/schema/operations.ts';
import type { StreamRequest } from '../../../../database/schema/requests.ts';
import type { StreamId, StreamRow } from '../../../../database/schema/rows.ts';
import type { Step } from '../../../../database/schema/steps.ts';
import { afterDeadline } from '../../../../database/table/groups/failures.ts';
import type { Group } from '../../../../database/table/groups/group.ts';
import type { StreamTable } from '../../../../database/table/table.ts';
import type { Index, Lamport } from '../../../../protocol/epoch.ts';
import { floorFormat } from '../../../../protocol/formats/logFormats.ts';
import type { EncodedWrite } from '../../../../protocol/formats/write.ts';
import { invariant } from '../../../../protocol/logicalLog.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import { BackgroundTasks } from './backgroundTasks.ts';
import { Expirer } from './expirer.ts';
import { Garbage } from './garbage.ts';
import { RemovalRoom } from './removalRoom.ts';

const ownWrite = { tag: { origin: 0, boot: 0, n: 0 }, seen: 0 };
const wholeMs = (time: number): number => Math.max(1, Math.floor(time));
const maxOwnWrites = 1_000;
/** A node applies all that one commit covers at once. With thousands of timers in flight, its peers would take it for dead. */
const maxFirings = 250;
const maxBurstsInFlight = 2;

/** A write of the leader's own. Its operation is computed once its time is known and the previous one has been applied. */
export interface OwnWrite {
  readonly head: (moment: DecisionContext) => Operation;
  readonly messages?: readonly Buffer[];
  /** Whether the follow-ups of an earlier write in the same entry have made this one needless. */
  readonly isOutdated?: () => boolean;
}

export class StreamWriter {
  readonly #core: Core;
  readonly removalRoom: RemovalRoom;
  readonly garbage: Garbage;
  #table: StreamTable | undefined;
  #expirer: Expirer | undefined;
  #dueTimers: DueTimers | undefined;
  readonly #deadlines = new Deadlines(
    () => this.#core.wallClock.now(),
    (lease) => this.#core.applier.leaseHolders?.graceMsOf(lease) ?? 0,
  );
  #backgroundTasks: BackgroundTasks | undefined;
  /** The follow-ups of the last write, which have yet to be logged. */
  #followUps: FollowUp[] = [];
  /** What the last write has done to jobs whose parents or children have yet to be told (R164). */
  readonly #transitions: Transition[] = [];
  #wasTasksTurn = false;
  #wasDiskFull = false;
  /** The streams to which a producer has written since we last checked the number of producers. */
  readonly #produced = new Set<StreamId>();
  #sweeps = 0;
  /** Where the uncommitted entries that are full of timers begin. */
  #bursts: Index[] = [];
  /** The start that a trim is preparing, or 0. The trimmer sets this. */
  plannedStart = (): Lamport => 0;
  /** Whether a write of this worker must not take a lease, because of the claims that wait (R122). The decider sets this. */
  mustYield: (group: Group, worker: string) => boolean = () => false;

  constructor(core: Core) {
    this.#core = core;
    this.removalRoom = new RemovalRoom(core);
    this.garbage = new Garbage(core);
  }

  /** Do not use this before the barrier is committed. */
  get table(): StreamTable {
    if (this.#table) return this.#table;
    const { applier, clock } = this.#core;
    invariant(applier.hasAllStreams, 'R49', 'the leader does not have the whole stream table');
    this.#table = applier.table.draft();
    this.#deadlines.startAll(applier.table.groups, clock.now(), applier.leaseAges);
    return this.#table;
  }

  get #expiry(): Expirer {
    this.#expirer ??= new Expirer(this.#core, this.table);
    return this.#expirer;
  }
  /** The stream clock (R47). */
  get clock(): number {
    return this.#expiry.clock;
  }
  #contextAt(at: Lamport): DecisionContext {
    const { wallClock, configuration } = this.#core;
    invariant(configuration.format >= floorFormat, 'R40', 'a decision was made before the log was raised');
    const { clock } = this.#expiry;
    const start = Math.max(configuration.startLamport, this.plannedStart());
    // A time in the future would stop schedules for good. But a clock that is before the log's first write cannot be right.
    const earliest = wallClock.now();
    const latest = wallClock.isAgreed ? earliest : wallClock.latest();
    const now = wholeMs(earliest < this.table.firstTime ? latest : earliest);
    return { at, now, clock, start, latest: wholeMs(latest), format: configuration.format };
  }

  /**
   * Returns the write to log for a client's write. A refusal has no key, so that a retry is decided again (R45). Call `followUps`
   * before the next write. A claim gets up to `leases` leases.
   */
  decide({ decoded }: EncodedWrite, at: Lamport, leases = 1): EncodedWrite {
    invariant(decoded !== undefined, 'R43', 'a write to streams was accepted without its requests');
    invariant(this.#followUps.length === 0, 'R89', 'the consequences of a write were not logged');
    const { write } = decoded;
    const count = countBeforeShortcuts(decoded.requests);
    const requests = decoded.requests.slice(0, count);
    const moment = this.#contextAt(at);
    const limits = this.#core.applier.streamLimits;
    const { steps, afterwards } = decideWithJobs(this.table, requests, moment, limits);
    const request = requests[0]?.head;
    this.#applyWrite(steps, at, request);
    if (afterwards) this.#followUps.push(afterwards);
    if (request?.kind === 'claim') this.#grantMore(request, leases, steps, moment);
    if (steps[0]?.head.kind === 'refused') return encodedWriteOf(write, undefined, steps, moment);
    for (const { head } of decoded.requests.slice(count))
      this.#addShortcut(head as ShortcutRequest, steps, moment, limits);
    return encodedWriteOf(write, write.key, steps, moment);
  }

  /** Returns the writes that must follow the last one in its batch. The first of them gets the Lamport time `at`. */
  followUps(at: Lamport): readonly EncodedWrite[] {
    return this.#followUps.length + this.#transitions.length === 0 ? [] : this.#writesOf(this.#followUps.splice(0), at);
  }
  #writesOf(followUps: readonly FollowUp[], at: Lamport): EncodedWrite[] {
    const journal = new FollowUps(this.table, this.#core.applier.streamLimits, this.#contextAt(at), this.#apply);
    for (const followUp of followUps) followUp(journal);
    return journal.finish(this.#transitions.splice(0));
  }

  /** Adds further leases to the first step of a claim. Each is applied at once, so that the next one goes to another stream. */
  #grantMore(claim: ClaimRequest, leases: number, steps: Step<Operation>[], moment: DecisionContext): void {
    const { table } = this;
    const first = steps[0]?.head;
    if (first?.kind !== 'position') return;
    let bytes = expectedBytesIn(table.streams, first.position);
    while (steps.length < leases) {
      const at = moment.at + steps.length;
      const head = decideForGroup(table, claim, momentAt(moment, at));
      if (typeof head === 'string' || head.kind !== 'position') return;
      bytes += expectedBytesIn(table.streams, head.position);
      if (bytes > claimBytes) return;
      const step = { head, messages: [] };
      this.#applyWrite([step], at, claim);
      steps.push(step);
    }
  }

  #addShortcut(request: ShortcutRequest, steps: Step<Operation>[], first: DecisionContext, limits: StreamLimits): void {
    const { table, mustYield } = this;
    const moment = momentAt(first, table.appliedTo + 1);
    const { head, afterwards } = decideShortcut({ table, moment, limits, mustYield }, request, steps);
    const step = { head, messages: [] };
    this.#applyWrite([step], moment.at, request);
    steps.push(step);
    if (afterwards) this.#followUps.push(afterwards);
  }

  entryOf(own: readonly OwnWrite[]): InternalEntry {
    const writes = (first: Lamport): EncodedWrite[] => {
      let moment = this.#contextAt(first);
      return own.flatMap(({ head, messages = [], isOutdated }) => {
        if (isOutdated?.()) return [];
        const steps = [{ head: head(moment), messages }];
        markAppends(this.table, steps, moment.at);
        this.#applyWrite(steps, moment.at);
        const write = encodedWriteOf(ownWrite, undefined, steps, moment);
        const all = [write, ...this.followUps(moment.at + write.count)];
        moment = { ...moment, at: all.reduce((at, { count }) => at + count, moment.at) };
        return all;
      });
    };
    return { type: 'streams', count: own.reduce((sum, { messages = [] }) => sum + 1 + messages.length, 0), writes };
  }

  get isDue(): boolean {
    return this.#backgroundTasks?.isDue === true || this.#expirer?.isDue === true || this.idleMs <= 0;
  }
  /** How long it is until the next timer is due, the next lease or back-off ends, or a sweep takes its next step. */
  get idleMs(): number {
    const { clock, wallClock } = this.#core;
    const [timer] = this.#table?.timers.size ? this.#table.timers.inTurn() : [];
    const timerMs = (timer?.dueAt ?? Number.POSITIVE_INFINITY) - wallClock.now();
    const sweepMs = this.#unswept.length > 0 ? 1 : Number.POSITIVE_INFINITY;
    return Math.min(timerMs, sweepMs, this.#deadlines.nextAt - clock.now());
  }
  /** How long it is until the streams that can expire need another look. It is always more than 0. */
  get expiryIdleMs(): number {
    return this.#expirer?.idleMs ?? Number.POSITIVE_INFINITY;
  }
  get #unswept(): readonly Group[] {
    return [...(this.#table?.groups.shortlists.get('unswept') ?? [])];
  }

  /** Whether a group's sweep may still find another tenant or priority, or a queue's may find jobs. */
  isSweeping(id: GroupId): boolean {
    const table = this.#table ?? this.#core.applier.table;
    const group = table.groups.get(id);
    return group !== undefined && (group.needsSweep || isUnsweptQueue(group.row));
  }

  /** Returns the next entry of the leader's own, if one is due. */
  next(): InternalEntry | null {
    const { clock, configuration, diskFull } = this.#core;
    this.#wasDiskFull ||= diskFull;
    const unswept = this.#unswept;
    unswept[this.#sweeps++ % unswept.length]?.sweep();
    if (configuration.tableFrom === 0) return null;
    const { table } = this;
    this.#backgroundTasks ??= new BackgroundTasks(this.#core, table);
    // Jobs can be cancelled or discarded only once background tasks have marked them or written their letters.
    if (diskFull) return this.removalRoom.allows('leader') ? (this.#nextExpired() ?? this.#nextOfTasks()) : null;
    // Workers could not renew their leases while the disks were full, so they get their time again (R58).
    if (this.#wasDiskFull) this.#deadlines.startAll(table.groups, clock.now());
    this.#wasDiskFull = false;
    // Background tasks take turns with timers and deadlines, because either can have work for a long time.
    const goesFirst = !this.#wasTasksTurn;
    this.#wasTasksTurn = false;
    return goesFirst ? (this.#nextOfTasks() ?? this.#nextTimed()) : (this.#nextTimed() ?? this.#nextOfTasks());
  }

  #nextOfTasks(): InternalEntry | null {
    const write = this.#backgroundTasks?.next();
    this.#wasTasksTurn = write !== undefined;
    return write ? { type: 'streams', count: 1, writes: (at) => this.#writesOf([write], at) } : null;
  }

  #nextTimed(): InternalEntry | null {
    const { clock, applier } = this.#core;
    const { table } = this;
    const due = this.#deadlines.takeDue(table.groups, clock.now(), maxOwnWrites);
    const own = [...due.map((position) => this.#endOf(position)), ...this.#firings()];
    if (own.length > 0) return this.entryOf(own);
    const deletions = this.#nextExpired();
    if (deletions) return deletions;
    if (this.#expiry.needsTick)
      return this.entryOf([{ head: ({ clock }) => ({ kind: 'touch', id: 0, usedAt: clock }) }]);
    for (const id of this.#produced) {
      const forgets = producersToForget(table, id, applier.streamLimits).slice(0, maxOwnWrites);
      if (forgets.length > 0) return this.entryOf(forgets.map((forget) => ({ head: () => forget })));
      this.#produced.delete(id);
    }
    return null;
  }

  /** The deletions share one write. */
  #nextExpired(): InternalEntry | null {
    const { table } = this;
    const expired = this.#expiry.takeExpired(maxOwnWrites);
    if (expired.length === 0) return null;
    const remove: FollowUp = (journal) => {
      const time = journal.moment.now;
      for (const id of expired) {
        if (table.streams.plainJob(id)?.keep && table.forkCountOf(id) === 0) {
          journal.log({ kind: 'delete', id, removed: [id], time });
          continue;
        }
        // A job takes its progress and its attempts with it, and those may have expired too.
        const row = table.get(id);
        if (row) logWithFollowUps(journal, [{ head: deletionOf(table, row, time), messages: [] }]);
      }
    };
    return { type: 'streams', count: expired.length, writes: (at) => this.#writesOf([remove], at) };
  }

  #endOf(position: Position): OwnWrite {
    const group = this.table.groups.get(position.group) as Group;
    const stream = this.table.get(position.stream) as StreamRow;
    const head = (moment: DecisionContext): Operation => {
      const ended = { kind: 'position', position: afterDeadline(group.row, position, moment) } as const;
      return charged(group, stream, position, ended, position.lease?.size ?? 0, moment);
    };
    return {
      head,
      isOutdated: () => !group.held.has(position.stream) || group.positionIn(position.stream).count !== position.count,
    };
  }

  #firings(): OwnWrite[] {
    const { log, wallClock, applier } = this.#core;
    this.#bursts = this.#bursts.filter((index) => index > log.commit);
    if (this.#bursts.length >= maxBurstsInFlight) return [];
    this.#dueTimers ??= new DueTimers(this.table);
    const limits = { firings: maxFirings, bytes: applier.streamSizes.partBytes };
    const { timers, isFull } = this.#dueTimers.take(wallClock.now(), limits);
    if (isFull) this.#bursts.push(log.last.index + 1);
    return timers.map((timer) => ({
      head: (moment) => firingOf(this.table, timer, moment),
      messages: [Buffer.from(timer.value)],
    }));
  }

  #applyWrite(steps: readonly Step<Operation>[], at: Lamport, request?: StreamRequest): void {
    this.#followUps.push(...consequencesOf({ table: this.table, steps, request }, at));
    this.#transitions.push(...transitionsIn(this.table, steps));
    this.#apply(steps, at);
  }

  readonly #apply = (steps: readonly Step<Operation>[], at: Lamport): void => {
    const { clock } = this.#core;
    this.table.apply(steps, at);
    for (const { head } of steps) {
      const group = head.kind === 'position' && this.table.groups.get(head.position.group);
      if (group) this.#deadlines.replace(group.row, head.position, clock.now());
      if (head.kind === 'append' && head.finish) this.#restartRevoked(head.id, head.name);
      this.#expiry.logged(head);
      if (head.kind === 'append') for (const { name } of head.timers) this.#dueTimers?.noteSet(head.id, name);
      if (head.kind === 'append' && head.producer) this.#produced.add(head.id);
    }
  };

  /** A lease that a finish has revoked keeps its place for a whole lease time (R88). Any other has ended. */
  #restartRevoked(id: StreamId, name: string): void {
    for (const { row, held } of this.table.groups.covering(name)) {
      const position = held.get(id);
      if (position?.lease) this.#deadlines.replace(row, position, this.#core.clock.now());
      else this.#deadlines.forget({ group: row.id, stream: id });
    }
  }
}
