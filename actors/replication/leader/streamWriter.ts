/**
 * The leader's side of named streams. It decides each write against the table at the end of its log (R43), and makes the writes
 * that no client asks for: it fires timers (R71), ends leases and back-offs (R55), deletes expired streams (R47), and forgets
 * producers when there are too many.
 *
 * That table is a copy of the committed one, to which every write is applied as it is appended. The copy is made after the
 * barrier is committed, when the two are equal. A leader never truncates its own log, so nothing has to be undone.
 */
import type { Lamport } from '../../protocol/epoch.ts';
import { ByteReader } from '../../protocol/formats/bytes.ts';
import { type EncodedWrite, encodeWrite, readWrite, streamsMark, type Write } from '../../protocol/formats/write.ts';
import { Deadlines } from '../../protocol/groups/deadlines.ts';
import { afterDeadline } from '../../protocol/groups/leases.ts';
import type { Position } from '../../protocol/groups/rows.ts';
import type { Group } from '../../protocol/groups/table.ts';
import type { Heap } from '../../protocol/heap.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import { decide, deletionOf, firingOf } from '../../protocol/streams/decide.ts';
import { canExpire, Expiry } from '../../protocol/streams/expiry.ts';
import { formatOfStreams, formatOfTimers, streamLimits } from '../../protocol/streams/limits.ts';
import { type Operation, operationCodec } from '../../protocol/streams/operations.ts';
import { producersToForget } from '../../protocol/streams/producers.ts';
import { requestCodec } from '../../protocol/streams/requests.ts';
import type { StreamId } from '../../protocol/streams/rows.ts';
import type { Step } from '../../protocol/streams/steps.ts';
import type { StreamTable } from '../../protocol/streams/table.ts';
import { queueOf, type Timer } from '../../protocol/streams/timers.ts';
import type { Core } from '../core.ts';
import type { InternalEntry } from './internalEntry.ts';

const ownWrite = { tag: { origin: 0, boot: 0, n: 0 }, seen: 0, physicalSeconds: 0 };
const maxOwnWrites = 1_000;

/** A write of the leader's own. Its operation is computed once its time is known and the previous one has been applied. */
export interface OwnWrite {
  readonly head: (at: Lamport, now: number) => Operation;
  readonly messages?: readonly Buffer[];
}

export class StreamWriter {
  readonly #core: Core;
  #table: StreamTable | undefined;
  #timers: Heap<Timer> | undefined;
  readonly #expiry = new Expiry();
  readonly #deadlines = new Deadlines(() => this.#core.wallClock.now());
  #wasDiskFull = false;
  /** The streams to which a producer has written since we last checked the number of producers. */
  readonly #produced = new Set<StreamId>();

  constructor(core: Core) {
    this.#core = core;
  }

  /** Do not use this before the barrier is committed. */
  get table(): StreamTable {
    if (this.#table) return this.#table;
    const { streams, hasAllStreams, clock, wallClock } = this.#core;
    invariant(hasAllStreams, 'R49', 'the leader does not have the whole stream table');
    this.#table = streams.table.copy();
    for (const row of this.#table.rows) this.#expiry.used(row, clock.now(), wallClock.now());
    this.#deadlines.startAll(this.#table.groups, clock.now());
    this.#timers = queueOf(this.#table.timers);
    return this.#table;
  }

  /** The version of the batches that hold this writer's writes. */
  get version(): number {
    return this.#core.configuration.format >= formatOfTimers ? formatOfTimers : formatOfStreams;
  }
  /** The wall time to store, or 0 while the log format has no place for it. */
  get #now(): number {
    return this.version === formatOfTimers ? Math.max(1, Math.floor(this.#core.wallClock.now())) : 0;
  }

  /** Returns the write to log for a client's write. A refusal has no key, so that a retry is decided again (R45). */
  decide(submitted: EncodedWrite, at: Lamport): EncodedWrite {
    const write = readWrite(new ByteReader(submitted.bytes));
    const requests = requestCodec.decode(write.contents);
    invariant(requests !== 'malformed', 'R43', 'a malformed request was accepted');
    const now = this.#now;
    const steps = decide(this.table, requests, { at, now });
    return this.#log(steps[0]?.head.kind === 'refused' ? { ...write, key: undefined } : write, steps, at, now);
  }

  entryOf(own: readonly OwnWrite[]): InternalEntry {
    const writes = (first: Lamport): EncodedWrite[] => {
      const now = this.#now;
      let at = first;
      return own.map(({ head, messages = [] }) => {
        const write = this.#log(ownWrite, [{ head: head(at, now), messages }], at, now);
        at += write.count;
        return write;
      });
    };
    return { type: 'streams', count: own.reduce((sum, { messages = [] }) => sum + 1 + messages.length, 0), writes };
  }

  isDue(now: number): boolean {
    return this.#expiry.isDue(now) || this.idleMs <= 0;
  }
  /** How long it is until the next timer is due, or the next lease or back-off ends. */
  get idleMs(): number {
    const { clock, wallClock } = this.#core;
    const dueAt = this.#timers?.first?.dueAt ?? Number.POSITIVE_INFINITY;
    return Math.min(dueAt - wallClock.now(), this.#deadlines.nextAt - clock.now());
  }

  /** Returns the next entry of the leader's own, if one is due. */
  next(): InternalEntry | null {
    const { clock, wallClock, configuration, diskFull } = this.#core;
    this.#wasDiskFull ||= diskFull;
    if (configuration.tableFrom === 0 || diskFull) return null;
    const { table } = this;
    // Workers could not renew their leases while the disks were full, so they get their time again (R58).
    if (this.#wasDiskFull) this.#deadlines.startAll(table.groups, clock.now());
    this.#wasDiskFull = false;
    const due = this.#deadlines.takeDue(table.groups, clock.now(), maxOwnWrites);
    const own = [...due.map((position) => this.#endOf(position)), ...this.#firings()];
    if (own.length > 0) return this.entryOf(own);
    const expired = this.#expiry.takeExpired(table, clock.now(), wallClock.now(), maxOwnWrites);
    if (expired.length > 0) return this.entryOf(expired.map((row) => ({ head: () => deletionOf(table, row) })));
    for (const id of this.#produced) {
      const forgets = producersToForget(table, id, streamLimits).slice(0, maxOwnWrites);
      if (forgets.length > 0) return this.entryOf(forgets.map((forget) => ({ head: () => forget })));
      this.#produced.delete(id);
    }
    return null;
  }

  #endOf(position: Position): OwnWrite {
    const { row } = this.table.groups.get(position.group) as Group;
    return { head: (at, now) => ({ kind: 'position', position: afterDeadline(row, position, { at, now }) }) };
  }

  #firings(): OwnWrite[] {
    const own: OwnWrite[] = [];
    const wallNow = this.#core.wallClock.now();
    for (let bytes = 0; own.length < maxOwnWrites && bytes < this.#core.streamSizes.partBytes; ) {
      const timer = this.#timers?.first;
      if (!timer || timer.dueAt > wallNow) break;
      this.#timers?.takeFirst();
      own.push({ head: (_, now) => firingOf(this.table, timer, now), messages: [Buffer.from(timer.value)] });
      bytes += Buffer.byteLength(timer.value);
    }
    return own;
  }

  #log(
    write: Omit<Write, 'stream' | 'contents'>,
    steps: readonly Step<Operation>[],
    at: Lamport,
    now: number,
  ): EncodedWrite {
    const { clock, wallClock } = this.#core;
    this.table.apply(steps, at);
    for (const { head } of steps) {
      const group = head.kind === 'position' && this.table.groups.get(head.position.group);
      if (group) this.#deadlines.replace(group.row, head.position, clock.now());
      if (head.kind !== 'append' && head.kind !== 'touch') continue;
      for (const { name } of head.kind === 'append' ? head.timers : []) {
        const timer = this.table.timers.get(head.id, name);
        if (timer) this.#timers?.add(timer);
      }
      const row = this.table.get(head.id);
      if (row && canExpire(row)) this.#expiry.used(row, clock.now(), wallClock.now());
      if (head.kind === 'append' && head.producer) this.#produced.add(head.id);
    }
    const { tag, key, seen } = write;
    const physicalSeconds = now > 0 ? now / 1000 : write.physicalSeconds; // A search by time compares these (R75).
    const contents = operationCodec.encode(steps);
    const bytes = encodeWrite({ tag, stream: streamsMark, seen, physicalSeconds, contents, key, run: undefined });
    return { bytes, tag, count: contents.length, key };
  }
}
