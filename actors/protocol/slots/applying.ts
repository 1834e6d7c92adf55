/**
 * Applies shorthand (R97) straight to the slots, with the same effect as its expansion. That saves building and looking up each job's name.
 *
 * The streams that this shows to the rest of the table have only their queue's prefix as their name. So it applies only while every
 * group treats all names with that prefix alike, and has no limits.
 */
import type { Lamport } from '../epoch.ts';
import type { GroupTable } from '../groups/table.ts';
import type { Activity } from '../jobs/activity.ts';
import type { Stream } from '../streams/packing.ts';
import type { StreamId } from '../streams/rows.ts';
import type { AddSlots, EndSlots, LeaseSlots, Shorthand } from './operations.ts';
import type { QueueSlots } from './queueSlots.ts';
import { isSlotKey, type Slot, streamOf } from './shape.ts';
import { leasedPositionOf } from './shorthand.ts';
import type { Slots } from './slots.ts';

/** What the committed table offers besides its slots. */
export interface SlotOwner {
  readonly groups: GroupTable;
  readonly activity: Activity;
  /** Updates all that follows from the streams. */
  recount(before: Stream | undefined, after: Stream | undefined): void;
  /** Removes the timers and producers of a stream that is being deleted. */
  forget(id: StreamId): void;
}

export class SlotChanges {
  readonly #slots: Slots;
  readonly #owner: SlotOwner;

  constructor(slots: Slots, owner: SlotOwner) {
    this.#slots = slots;
    this.#owner = owner;
  }

  /** Applies one job of the shorthand at the time `at`. Returns false, and changes nothing, if that job needs its expansion. */
  apply(head: Shorthand, contents: readonly Buffer[], at: Lamport, job: number): boolean {
    if (head.kind === 'addSlots') return this.#add(head, contents[2 * job] as Buffer, at + 2 * job, job);
    const id = head.ids[job] as StreamId;
    const queue = this.#slots.queueWith(id);
    if (!queue || !this.#owner.groups.treatAlike(queue.prefix)) return false;
    const slot = queue.slot(id) as Slot;
    if (head.kind === 'leaseSlots') return this.#lease(queue, slot, head, at, job);
    if (head.kind === 'endSlots') return this.#end(queue, slot, head, contents[2 * job] as Buffer, at + 2 * job + 1);
    return this.#drop(queue, slot);
  }

  #add({ prefix, keys, time }: AddSlots, message: Buffer, id: StreamId, job: number): boolean {
    const key = keys[job] as string;
    const queue = this.#slots.queueOf(prefix);
    if (queue?.prefix !== prefix || !isSlotKey(key) || !this.#owner.groups.treatAlike(queue.prefix)) return false;
    const slot: Slot = {
      id,
      state: 'waiting',
      time,
      bytes: message.length,
      tail: id + 1,
      position: undefined,
      keep: undefined,
    };
    if (!queue.add(key, slot)) return false;
    const added = streamOf(queue.prefix, slot);
    this.#owner.activity.note(added.row, message, added.row);
    this.#owner.recount(undefined, added);
    return true;
  }

  #lease(queue: QueueSlots, slot: Slot, head: LeaseSlots, at: Lamport, job: number): boolean {
    const { id, state, time, bytes, tail } = slot;
    const group = this.#owner.groups.covering(queue.prefix).find(({ row }) => row.id === head.group);
    if (state !== 'waiting' || !group?.row.queue) return false;
    const position = leasedPositionOf(head, at, job);
    const leased: Slot = { id, state: 'running', time, bytes, tail, position, keep: undefined };
    queue.put(leased);
    this.#owner.recount(streamOf(queue.prefix, slot), streamOf(queue.prefix, leased));
    return true;
  }

  #end(queue: QueueSlots, slot: Slot, head: EndSlots, outcome: Buffer, tail: Lamport): boolean {
    const { groups, activity } = this.#owner;
    const { state, time, keep } = head;
    const ended: Slot = {
      id: slot.id,
      state,
      time,
      bytes: slot.bytes + outcome.length,
      tail,
      position: undefined,
      keep,
    };
    if (slot.keep || slot.position?.isPaused || !queue.put(ended)) return false;
    const before = streamOf(queue.prefix, slot);
    const after = streamOf(queue.prefix, ended);
    activity.note(after.row, outcome, before.row);
    for (const group of groups.covering(queue.prefix)) group.noteOutcome(after.row);
    this.#owner.recount(before, after);
    return true;
  }

  #drop(queue: QueueSlots, slot: Slot): boolean {
    if (!slot.keep || this.#owner.groups.covering(queue.prefix).some(({ letters }) => letters.replaying > 0))
      return false;
    this.#owner.forget(slot.id);
    this.#slots.removeFrom(queue, slot.id);
    this.#owner.recount(streamOf(queue.prefix, slot), undefined);
    return true;
  }
}
