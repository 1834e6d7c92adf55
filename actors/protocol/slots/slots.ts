/**
 * The slots of all queues: a compact form in which the committed table holds the records of plain jobs (R96). It is much cheaper to
 * change than a packed row. Nodes may differ in which jobs are slots, because nothing that they answer depends on it.
 *
 * Invariant: `#queues` and `#byName` have the same queues, and none of those is empty.
 */
import { prefixOf, queueNameOf } from '../jobs/names.ts';
import type { Stream } from '../streams/packing.ts';
import type { StreamId } from '../streams/rows.ts';
import { QueueSlots, type QueueSlotsImage, type SlotSizes } from './queueSlots.ts';
import { isSlotKey, type SlotState, slotOf } from './shape.ts';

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
  add(stream: Stream): boolean {
    const { name, job } = stream.row;
    const queueName = job?.state === 'waiting' && this.#sizes.slotsInBlock > 0 ? queueNameOf(name) : undefined;
    if (queueName === undefined) return false;
    const known = this.#byName.get(queueName);
    const prefix = known?.prefix ?? prefixOf(queueName);
    const key = name.slice(prefix.length);
    const slot = isSlotKey(key) && slotOf(stream);
    return !!slot && (known ?? this.#adopt(new QueueSlots(prefix, this.#sizes))).add(key, slot);
  }
  has({ row }: Stream): boolean {
    return this.queueOf(row.name)?.has(row.id) ?? false;
  }
  /** Changes a stream's slot. If the stream no longer fits, this removes the slot instead, and returns false. */
  replace(stream: Stream): boolean {
    const slot = slotOf(stream);
    if (slot && this.queueOf(stream.row.name)?.put(slot)) return true;
    this.remove(stream);
    return false;
  }
  remove({ row }: Stream): void {
    this.removeFrom(this.queueOf(row.name) as QueueSlots, row.id);
  }
  removeFrom(queue: QueueSlots, id: StreamId): void {
    queue.remove(id);
    if (queue.size > 0) return;
    this.#byName.delete(queueNameOf(queue.prefix));
    this.#queues.splice(this.#queues.indexOf(queue), 1);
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
