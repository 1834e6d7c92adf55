/** How much the log can still grow on a majority of the voters, and how much of that is reserved (R38, database/table/space.ts). */

import { lastRoomOf, reserveOf, type TableSize, workingRoomOf } from '../../database/table/space.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { DiskSpace } from '../../protocol/formats/frames.ts';
import { minRetainedBytesOf, minRetention } from '../../protocol/membership/changes.ts';
import type { Configuration } from '../../protocol/membership/configuration.ts';

const smallDiskBytes = 2 ** 30;
/** The size of a checkpoint is only an estimate. */
const checkpointMargin = 1.25;

interface Node {
  readonly self: NodeId;
  readonly configuration: Configuration;
  readonly applier: { readonly table: TableSize };
}

export class ClusterRoom {
  /** The size of all batches that this node has written. A report gets older by as much as this grows. */
  writtenBytes = 0;
  readonly #node: Node;
  /** The newest report of this node and of each connected peer. */
  readonly #reports = new Map<NodeId, { readonly space: DiskSpace | null; readonly writtenBytes: number }>();

  constructor(node: Node) {
    this.#node = node;
    this.note(node.self, null);
  }

  note(id: NodeId, space: DiskSpace | null): void {
    this.#reports.set(id, { space, writtenBytes: this.writtenBytes });
  }
  forget(peer: NodeId): void {
    this.#reports.delete(peer);
  }

  /** This node's disk space, or null if unknown. */
  get own(): DiskSpace | null {
    const { self } = this.#node;
    const space = this.#reports.get(self)?.space ?? null;
    return space?.room ? { ...space, room: { ...space.room, bytes: this.#capacityAt(self) } } : space;
  }
  get segmentBytes(): number {
    return this.#reports.get(this.#node.self)?.space?.room?.segmentBytes ?? 0;
  }

  get isKnown(): boolean {
    return this.#node.configuration.decides(({ id }) => this.#reports.has(id));
  }
  /** The leader must be among the majority, because it appends nothing while its own disk refuses a write. */
  get bytes(): number {
    const { self, configuration } = this.#node;
    const atMajority = configuration.reached(({ id }) => this.#capacityAt(id));
    return Math.min(atMajority, this.#capacityAt(self));
  }
  #capacityAt(id: NodeId): number {
    const report = this.#reports.get(id);
    if (!report) return 0;
    const { space, writtenBytes } = report;
    const { segmentBytes } = this;
    if (!space || segmentBytes === 0) return Number.POSITIVE_INFINITY;
    // A node that keeps its log in memory has no gauge, and reports a full disk when half a segment is left.
    const reported = space.room?.bytes ?? (Math.floor(space.free / segmentBytes) + 1 / 3) * segmentBytes;
    return Math.max(0, reported - (this.writtenBytes - writtenBytes));
  }

  get reserve(): number {
    return reserveOf(this.#node.applier.table, this.segmentBytes);
  }
  get working(): number {
    return workingRoomOf(this.#node.applier.table, this.segmentBytes);
  }
  get last(): number {
    return lastRoomOf(this.segmentBytes);
  }
  /** It takes two checkpoints to move the horizon past the newest writes (R151). They may use the reserve, because they free space. */
  get fitsTwoCheckpoints(): boolean {
    return this.bytes > this.last + 2 * checkpointMargin * this.#node.applier.table.checkpointBytes;
  }
  /** Whether the disk of any voter could fill up before retention has looked twice more. */
  get isShort(): boolean {
    const wanted = this.reserve + 2 * this.segmentBytes + (this.own?.log ?? 0) / 8;
    return this.#node.configuration.ids.some((id) => this.#reports.has(id) && this.#capacityAt(id) < wanted);
  }

  /** The free space to add, so that a step of this size fits, and so do all later ones. The log can use only whole segments. */
  missingFor(stepBytes: number): number {
    const { segmentBytes } = this;
    return Math.ceil((Math.max(stepBytes, this.working) - this.bytes) / segmentBytes) * segmentBytes;
  }

  /** The lowest size limit that retention accepts. */
  get minRetainedBytes(): number {
    const isSmall = [...this.#reports.values()].some(({ space }) => space && space.log + space.free < smallDiskBytes);
    return isSmall && this.segmentBytes > 0 ? minRetainedBytesOf(this.segmentBytes) : minRetention.bytes;
  }
}
