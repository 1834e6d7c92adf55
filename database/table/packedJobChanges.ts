/**
 * Applies the operations for plain jobs straight to their packed form, with the same effect as the rest of the table would have (R97). That
 * saves building and looking up each job's name and row.
 *
 * It applies only while the queue's own group is the only one that reads the job, and has no limits.
 */
import type { Lamport } from '../../protocol/epoch.ts';
import type { AddSlots, BulkOperation, EndSlots } from '../schema/bulkOperations.ts';
import { kindFor, leasedPositionOf } from '../schema/folding.ts';
import type { Position } from '../schema/groupRows.ts';
import type { Operation } from '../schema/operations.ts';
import { isPackableKey, type PackedJob, type PackedJobStore, rowOf } from '../schema/packedJob.ts';
import type { StreamId, StreamRow } from '../schema/rows.ts';
import type { GroupTable } from './groups/table.ts';
import type { Activity } from './jobs/activity.ts';
import type { JobTable } from './jobs/table.ts';

/** What a table has besides its streams. */
export interface PackedJobOwner {
  readonly groups: GroupTable;
  readonly jobs: JobTable;
  /** A draft notes none. */
  readonly activity: Activity | undefined;
  /** Adds a row to the table's sums, or subtracts it. Its name does not matter. */
  count(row: StreamRow, sign: 1 | -1): void;
}

type Ending = Pick<EndSlots, 'state' | 'time' | 'keep'>;

export class PackedJobChanges {
  readonly #store: PackedJobStore;
  readonly #owner: PackedJobOwner;

  constructor(store: PackedJobStore, owner: PackedJobOwner) {
    this.#store = store;
    this.#owner = owner;
  }

  /** Applies one job of the bulk operation at the time `at`. Returns false, and changes nothing, if that job needs its expansion. */
  applyJob(head: BulkOperation, contents: readonly Buffer[], at: Lamport, job: number): boolean {
    switch (head.kind) {
      case 'addSlots':
        return this.#add(head, head.keys[job] as string, contents[2 * job] as Buffer, at + 2 * job);
      case 'leaseSlots':
        return this.#lease(leasedPositionOf(head, at, job));
      case 'endSlots':
        return this.#end(head.ids[job] as StreamId, head, contents[2 * job] as Buffer, at + 2 * job + 1);
      case 'dropSlots':
        return this.#drop(head.ids[job] as StreamId);
    }
  }

  /** The same for an operation that the leader has yet to fold. */
  applyOperation(head: Operation, messages: readonly Buffer[], at: Lamport): boolean {
    const kind = kindFor(head, messages, at);
    if (!kind) return false;
    if (head.kind === 'position') return this.#lease(head.position);
    if (head.kind === 'delete') return this.#drop(head.id);
    if (head.kind !== 'append' || !head.finish) return false;
    const ending = { state: head.job?.state as Ending['state'], time: head.time, keep: head.finish };
    return this.#end(head.id, ending, messages[0] as Buffer, at + 1);
  }

  #add({ prefix, time }: AddSlots, key: string, message: Buffer, id: StreamId): boolean {
    const group = this.#owner.groups.soleReaderOf(prefix);
    const packed: PackedJob = {
      prefix,
      id,
      state: 'waiting',
      time,
      bytes: message.length,
      tail: id + 1,
      position: undefined,
      keep: undefined,
    };
    if (!group || !isPackableKey(key) || !this.#store.addPacked(key, packed)) return false;
    const row = rowOf(prefix, packed);
    this.#owner.activity?.note(row, message, row);
    this.#owner.count(row, 1);
    this.#owner.jobs.moved(group.row.name, undefined, 'waiting');
    group.jobAdded(id);
    return true;
  }

  #lease(position: Position): boolean {
    const packed = this.#store.packedJob(position.stream);
    if (packed?.state !== 'waiting') return false;
    const { prefix, id, time, bytes, tail } = packed;
    const group = this.#owner.groups.soleReaderOf(prefix);
    if (group?.row.id !== position.group || group.letters.countWaitingIn(id) > 0) return false;
    this.#store.putPacked(packed, { prefix, id, state: 'running', time, bytes, tail, position, keep: undefined });
    this.#owner.jobs.moved(group.row.name, 'waiting', 'running');
    group.jobLeased(position);
    return true;
  }

  #end(id: StreamId, { state, time, keep }: Ending, outcome: Buffer, tail: Lamport): boolean {
    const packed = this.#store.packedJob(id);
    if (!packed || packed.keep) return false;
    const { prefix, position } = packed;
    const group = this.#owner.groups.soleReaderOf(prefix);
    if (!group || group.letters.countWaitingIn(id) > 0) return false;
    if (position && (position.group !== group.row.id || position.count > 0 || position.isPaused)) return false;
    const ended: PackedJob = {
      prefix,
      id,
      state,
      time,
      bytes: packed.bytes + outcome.length,
      tail,
      position: undefined,
      keep,
    };
    if (!this.#store.putPacked(packed, ended)) return false;
    const before = rowOf(prefix, packed);
    const after = rowOf(prefix, ended);
    this.#owner.activity?.note(after, outcome, before);
    this.#owner.count(before, -1);
    this.#owner.count(after, 1);
    this.#owner.jobs.moved(group.row.name, packed.state, state);
    group.noteOutcome(after);
    group.jobEnded(id);
    return true;
  }

  #drop(id: StreamId): boolean {
    const packed = this.#store.packedJob(id);
    const group = packed?.keep && this.#owner.groups.soleReaderOf(packed.prefix);
    if (!group || group.letters.countWaitingIn(id) > 0) return false;
    this.#store.removePacked(packed);
    this.#owner.count(rowOf(packed.prefix, packed), -1);
    this.#owner.jobs.moved(group.row.name, packed.state, undefined);
    return true;
  }
}
