/**
 * The packed jobs of all queues. A *packed job* is a compact form in which the committed table holds the record of a plain job (R96). It is
 * much cheaper to change than an encoded row. Nodes may differ in which jobs they pack, because nothing that they answer depends on it.
 *
 * Invariant: `#queues` and `#byName` have the same queues, and none of those is empty.
 *
 * Each queue keeps its jobs in blocks of up to 1,024. A hash table finds a job by its name, and each block is sorted for listings.
 *
 *                 bulk operations                              reads by id, by name and in order
 *    the log ------------------> the committed table ------------------------------------------> everything else
 *       |                    packed jobs --promotion--> rows
 *       +--expansion--> prefix reads, backups, live readers and the responses to writes
 *
 * Only the table and the log's readers know of this form, and test/imports.test.ts keeps it so. Packed jobs and rows wait in the same
 * tenant queues, so there is one order of delivery and one count for `keepFinished`. The simulations compare every node with a second
 * table, which packs nothing (test/simulation/slots/expansion.ts).
 *
 * An image (R79) holds the blocks as they are. A checkpoint (R49) holds rows, so a node that starts from one has the older jobs as rows.
 * A copy (R51) promotes its job too.
 */
import { invariant } from '../../../protocol/logicalLog.ts';
import { prefixOf, queueNameOf } from '../../schema/jobNames.ts';
import { isPackableKey, type PackedJob, type PackedState, packedJobOf } from '../../schema/packedJob.ts';
import type { Stream } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import { PackedQueue, type PackedQueueImage, type PackedSizes } from './packedQueue.ts';

export class PackedJobs {
  readonly #sizes: PackedSizes;
  readonly #byName = new Map<string | undefined, PackedQueue>();
  /** An id does not say which queue has it. So the queues that were used last come first here. */
  readonly #queues: PackedQueue[] = [];

  constructor(sizes: PackedSizes) {
    this.#sizes = sizes;
  }

  /** The packed jobs as they are now. Call `release` on it afterwards. */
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
  /** The packed jobs of the queue that a name, or a prefix, belongs to. */
  queueOf(name: string): PackedQueue | undefined {
    return this.#byName.get(queueNameOf(name));
  }
  /** The packed jobs of the queue that has a job with this id. */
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

  /** Packs a new stream. Returns false if it is no plain job, or cannot be packed. */
  addStream(stream: Stream): boolean {
    const { name, job } = stream.row;
    const queue = job?.state === 'waiting' ? queueNameOf(name) : undefined;
    if (queue === undefined) return false;
    const prefix = prefixOf(queue);
    const key = name.slice(prefix.length);
    const packed = isPackableKey(key) && packedJobOf(prefix, stream);
    return !!packed && this.add(key, packed);
  }
  packedJobOf({ row }: Stream): PackedJob | undefined {
    return this.queueOf(row.name)?.packedJob(row.id);
  }

  /** The job's prefix must be that of a queue. */
  add(key: string, packed: PackedJob): boolean {
    if (this.#sizes.slotsInBlock === 0) return false;
    return (this.#queueWithPrefix(packed.prefix) ?? this.#adopt(new PackedQueue(packed.prefix, this.#sizes))).add(
      key,
      packed,
    );
  }
  put(before: PackedJob, after: PackedJob): boolean {
    return (this.#queueWithPrefix(before.prefix) as PackedQueue).put(before, after);
  }
  remove(packed: PackedJob): void {
    const queue = this.#queueWithPrefix(packed.prefix) as PackedQueue;
    queue.remove(packed);
    if (queue.size > 0) return;
    this.#byName.delete(queueNameOf(queue.prefix));
    this.#queues.splice(this.#queues.indexOf(queue), 1);
  }
  #queueWithPrefix(prefix: string): PackedQueue | undefined {
    const last = this.#queues[0];
    return last?.prefix === prefix ? last : this.queueOf(prefix);
  }

  /** Puts the packed jobs from the name `low` on between rows that are sorted by name. With a state, it takes only the jobs that have it. */
  *among(rows: Iterable<Stream>, low: string, state?: PackedState): Iterable<Stream> {
    const queues = this.#queues.filter(({ prefix }) => prefix >= low || low.startsWith(prefix));
    const unread = rows[Symbol.iterator]();
    let next: Stream | undefined = unread.next().value;
    for (const queue of queues.sort((a, b) => (a.prefix < b.prefix ? -1 : 1))) {
      // A reader may stop before it reaches this queue, and starting to read that takes a look at each of its blocks.
      for (; next && next.row.name < queue.prefix; next = unread.next().value) yield next;
      for (const stream of queue.from(low, state)) {
        for (; next && next.row.name < stream.row.name; next = unread.next().value) yield next;
        yield stream;
      }
    }
    for (; next; next = unread.next().value) yield next;
  }
}
