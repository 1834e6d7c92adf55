/**
 * The slots of all queues: a compact form in which the committed table holds the records of plain jobs (R96). It is much cheaper to
 * change than a packed row. Nodes may differ in which jobs are slots, because nothing that they answer depends on it.
 *
 * Invariant: `#queues` and `#byName` have the same queues, and none of those is empty.
 */
import { invariant } from '../../../protocol/logicalLog.ts';
import { prefixOf, queueNameOf } from '../../schema/jobNames.ts';
import { isSlotKey, type PackedJob, type PackedState, packedJobOf } from '../../schema/packedJob.ts';
import type { Stream } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import { PackedQueue, type PackedQueueImage, type SlotSizes } from './packedQueue.ts';

export class PackedJobs {
  readonly #sizes: SlotSizes;
  readonly #byName = new Map<string | undefined, PackedQueue>();
  /** An id does not say which queue has it. So the queues that were used last come first here. */
  readonly #queues: PackedQueue[] = [];

  constructor(sizes: SlotSizes) {
    this.#sizes = sizes;
  }

  /** The slots as they are now. Call `release` on it afterwards. */
  snapshot(): PackedJobs {
    const copy = new PackedJobs(this.#sizes);
    for (const queue of this.#queues) copy.#adopt(queue.snapshot());
    return copy;
  }
  release(): void {
    for (const queue of this.#queues) queue.release();
  }
  image(): PackedQueueImage[] {
    return this.#queues.map((queue) => queue.image());
  }
  load(images: readonly PackedQueueImage[]): void {
    for (const image of images) this.#adopt(new PackedQueue(image.prefix, this.#sizes)).load(image);
  }
  #adopt(queue: PackedQueue): PackedQueue {
    this.#byName.set(queueNameOf(queue.prefix), queue);
    this.#queues.push(queue);
    return queue;
  }

  check(): void {
    const isNamed = (queue: PackedQueue): boolean => this.queueOf(queue.prefix) === queue;
    const agree = this.#byName.size === this.#queues.length && this.#queues.every(isNamed);
    invariant(agree, 'R96', 'the packed queues differ from their index by name');
    for (const queue of this.#queues) {
      invariant(queue.size > 0, 'R96', 'the table has kept a packed queue that is empty');
      queue.check();
    }
  }

  get queues(): readonly PackedQueue[] {
    return this.#queues;
  }
  /** The slots of the queue that a name, or a prefix, belongs to. */
  queueOf(name: string): PackedQueue | undefined {
    return this.#byName.get(queueNameOf(name));
  }
  /** The slots of the queue that has a slot with this id. */
  queueWith(id: StreamId): PackedQueue | undefined {
    const queues = this.#queues;
    for (let at = 0; at < queues.length; at++) {
      const queue = queues[at] as PackedQueue;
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
    const slot = isSlotKey(key) && packedJobOf(prefix, stream);
    return !!slot && this.add(key, slot);
  }
  packedJobOf({ row }: Stream): PackedJob | undefined {
    return this.queueOf(row.name)?.slot(row.id);
  }

  /** The slot's prefix must be that of a queue. */
  add(key: string, slot: PackedJob): boolean {
    if (this.#sizes.slotsInBlock === 0) return false;
    return (this.#queueWithPrefix(slot.prefix) ?? this.#adopt(new PackedQueue(slot.prefix, this.#sizes))).add(
      key,
      slot,
    );
  }
  put(before: PackedJob, after: PackedJob): boolean {
    return (this.#queueWithPrefix(before.prefix) as PackedQueue).put(before, after);
  }
  remove(slot: PackedJob): void {
    const queue = this.#queueWithPrefix(slot.prefix) as PackedQueue;
    queue.remove(slot);
    if (queue.size > 0) return;
    this.#byName.delete(queueNameOf(queue.prefix));
    this.#queues.splice(this.#queues.indexOf(queue), 1);
  }
  #queueWithPrefix(prefix: string): PackedQueue | undefined {
    const last = this.#queues[0];
    return last?.prefix === prefix ? last : this.queueOf(prefix);
  }

  /** Puts the slots from the name `low` on between rows that are sorted by name. With a state, it takes only the slots that have it. */
  *among(rows: Iterable<Stream>, low: string, state?: PackedState): Iterable<Stream> {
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
