/**
 * The slots of all queues: a compact form in which the committed table holds the records of plain jobs (R96). It is much cheaper to
 * change than a packed row. Nodes may differ in which jobs are slots, because nothing that they answer depends on it.
 *
 * Invariant: `#queues` and `#byName` have the same queues, and none of those is empty.
 */
import { prefixOf, queueNameOf } from '../../schema/jobNames.ts';
import type { Stream } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import { isSlotKey, type Slot, type SlotState, slotOf } from '../../schema/slotShape.ts';
import { QueueSlots, type QueueSlotsImage, type SlotSizes } from './queueSlots.ts';

export class Slots {
  readonly #sizes: SlotSizes;
  readonly #byName = new Map<string | undefined, QueueSlots>();
  /** An id does not say which queue has it. So the queues that were used last come first here. */
  readonly #queues: QueueSlots[] = [];

  constructor(sizes: SlotSizes) {
    this.#sizes = sizes;
  }

  /** The slots as they are now. Call `release` on it afterwards. */
  snapshot(): Slots {
    const copy = new Slots(this.#sizes);
    for (const queue of this.#queues) copy.#adopt(queue.snapshot());
    return copy;
  }
  release(): void {
    for (const queue of this.#queues) queue.release();
  }
  image(): QueueSlotsImage[] {
    return this.#queues.map((queue) => queue.image());
  }
  load(images: readonly QueueSlotsImage[]): void {
    for (const image of images) this.#adopt(new QueueSlots(image.prefix, this.#sizes)).load(image);
  }
  #adopt(queue: QueueSlots): QueueSlots {
    this.#byName.set(queueNameOf(queue.prefix), queue);
    this.#queues.push(queue);
    return queue;
  }

  get queues(): readonly QueueSlots[] {
    return this.#queues;
  }
  /** The slots of the queue that a name, or a prefix, belongs to. */
  queueOf(name: string): QueueSlots | undefined {
    return this.#byName.get(queueNameOf(name));
  }
  /** The slots of the queue that has a slot with this id. */
  queueWith(id: StreamId): QueueSlots | undefined {
    const queues = this.#queues;
    for (let at = 0; at < queues.length; at++) {
      const queue = queues[at] as QueueSlots;
      if (!queue.has(id)) continue;
      if (at > 0) queues.copyWithin(1, 0, at)[0] = queue;
      return queue;
    }
    return undefined;
  }

  /** Makes a new stream a slot. Returns false if it cannot be one. */
  addStream(stream: Stream): boolean {
    const { name, job } = stream.row;
    const queue = job?.state === 'waiting' ? queueNameOf(name) : undefined;
    if (queue === undefined) return false;
    const prefix = prefixOf(queue);
    const key = name.slice(prefix.length);
    const slot = isSlotKey(key) && slotOf(prefix, stream);
    return !!slot && this.add(key, slot);
  }
  slotOf({ row }: Stream): Slot | undefined {
    return this.queueOf(row.name)?.slot(row.id);
  }

  /** The slot's prefix must be that of a queue. */
  add(key: string, slot: Slot): boolean {
    if (this.#sizes.slotsInBlock === 0) return false;
    return (this.#queueWithPrefix(slot.prefix) ?? this.#adopt(new QueueSlots(slot.prefix, this.#sizes))).add(key, slot);
  }
  put(before: Slot, after: Slot): boolean {
    return (this.#queueWithPrefix(before.prefix) as QueueSlots).put(before, after);
  }
  remove(slot: Slot): void {
    const queue = this.#queueWithPrefix(slot.prefix) as QueueSlots;
    queue.remove(slot);
    if (queue.size > 0) return;
    this.#byName.delete(queueNameOf(queue.prefix));
    this.#queues.splice(this.#queues.indexOf(queue), 1);
  }
  #queueWithPrefix(prefix: string): QueueSlots | undefined {
    const last = this.#queues[0];
    return last?.prefix === prefix ? last : this.queueOf(prefix);
  }

  /** Puts the slots from the name `low` on between rows that are sorted by name. With a state, it takes only the slots that have it. */
  *among(rows: Iterable<Stream>, low: string, state?: SlotState): Iterable<Stream> {
    const queues = this.#queues.filter(({ prefix }) => prefix >= low || low.startsWith(prefix));
    const unread = rows[Symbol.iterator]();
    let next: Stream | undefined = unread.next().value;
    for (const queue of queues.sort((a, b) => (a.prefix < b.prefix ? -1 : 1))) {
      // A reader may stop before it reaches this queue, and starting to read that takes a look at each of its blocks.
      for (; next && next.row.name < queue.prefix; next = unread.next().value) yield next;
      for (const slot of queue.from(low, state)) {
        for (; next && next.row.name < slot.row.name; next = unread.next().value) yield next;
        yield slot;
      }
    }
    for (; next; next = unread.next().value) yield next;
  }
}
