/**
 * The write queue: the pending disk writes, and the two destinations that they go to (the segments and the identity file).
 *
 * - Everything is written in the order in which it was queued. Consecutive batches share one write (group commit).
 * - Once a promise is queued, no batch of an older epoch may follow it (R3). Batches queued before the promise are flushed, not
 *   dropped. That is equivalent to the PREPARE arriving one fsync later, so the PROMISE can simply report the end of the log.
 * - The identity records a newer format before the first entry that agrees on it or needs it. An older release, which would
 *   truncate the log at that entry, then refuses to start on this data directory (R41).
 * - If the log is kept in memory, the identity records its voters before the entry that names them (R113). A node that is still
 *   copying a lost log passes through outdated voters, so it keeps the ones that it knew until it has healed.
 */

import type { Epoch, Index, NodeId } from '../../protocol/epoch.ts';
import { extentVersion } from '../../protocol/formats/encodingVersions.ts';
import type { Extent, Identity, Sighting } from '../../protocol/formats/identityRecord.ts';
import { frameBytes } from '../../protocol/formats/record.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import type { Founding, Incarnation, Roster } from '../../protocol/membership/configuration.ts';
import { disksOf, sameDisks } from '../../protocol/membership/lostLog.ts';
import type { DiskError } from '../ports.ts';
import type { IdentityFile } from './identityFile.ts';
import type { ExtentKeeper, LogItem, SegmentedLog } from './segments/segments.ts';

type QueuedWrite =
  | { readonly kind: 'batch'; readonly ticket: number; readonly item: LogItem }
  | { readonly kind: 'promise'; readonly epoch: Epoch; readonly to: Incarnation | null; readonly orderedAt: number }
  | { readonly kind: 'roster'; readonly founding: Founding }
  | { readonly kind: 'voters'; readonly voters: Roster }
  | { readonly kind: 'damage' }
  | { readonly kind: 'olderCopy'; readonly witness: NodeId; readonly boot: number }
  | { readonly kind: 'format'; readonly format: number }
  | { readonly kind: 'heal' };
export type IdentityUpdate = Exclude<QueuedWrite, { kind: 'batch' }>;

const maxGroupBytes = 4 * 1024 * 1024;
/** An older copy skips this many boot numbers, which are hundreds of restarts. So no other peer's sighting can accuse it a second time. */
const skippedBoots = 2 ** 24;

export class WriteQueue implements ExtentKeeper {
  readonly segments: SegmentedLog;
  readonly identityFile: IdentityFile;
  identity: Identity;
  /** `commit` is the latest known commit index. `markedCommit` is the latest one recorded in a frame or marker on disk. */
  commit: Index;
  markedCommit: Index;
  /** Whether the identity has sightings of other disks that have not been saved with an extent yet. */
  hasNewSightings = false;
  readonly #queue: QueuedWrite[] = [];
  #promised: Epoch;
  #format: number;
  readonly #isInMemory: boolean;
  /** The voters in the newest configuration that has been queued, and in the newest one that has reached the front. */
  #queuedVoters: Roster | undefined;
  #voters: Roster | undefined;

  constructor(
    segments: SegmentedLog,
    identityFile: IdentityFile,
    identity: Identity,
    commit: Index,
    isInMemory: boolean,
  ) {
    this.#isInMemory = isInMemory;
    this.segments = segments;
    this.identityFile = identityFile;
    this.identity = identity;
    this.commit = commit;
    this.markedCommit = commit;
    this.#promised = identity.promised;
    this.#format = identity.format ?? 1;
  }

  get next(): QueuedWrite['kind'] | null {
    return this.#queue[0]?.kind ?? null;
  }
  get length(): number {
    return this.#queue.length;
  }

  addBatch(ticket: number, epoch: Epoch, item: LogItem): void {
    invariant(epoch >= this.#promised, 'R3', `a batch of epoch ${epoch} after a promise to ${this.#promised}`);
    // A release that does not know this version would take a log without its first segment for a damaged one.
    const format = item.begins ? Math.max(extentVersion, item.batch.format) : item.batch.format;
    if (format > this.#format) {
      this.#format = format;
      this.#queue.push({ kind: 'format', format });
    }
    const configuration = this.#isInMemory && item.batch.configuration;
    const voters = configuration && disksOf(configuration);
    if (voters && !sameDisks(voters, this.#queuedVoters)) {
      this.#queuedVoters = voters;
      this.#queue.push({ kind: 'voters', voters });
    }
    this.#queue.push({ kind: 'batch', ticket, item });
  }
  addSave(order: IdentityUpdate): void {
    if (order.kind === 'promise') this.#promised = Math.max(this.#promised, order.epoch);
    this.#queue.push(order);
  }

  /** Raises the identity's format. Returns whether it changed and must be saved (R41). */
  agreeOn(format: number): boolean {
    if (format <= (this.identity.format ?? 1)) return false;
    this.identity = { ...this.identity, format };
    return true;
  }

  noteSightings(sightings: readonly Sighting[]): void {
    this.identity = { ...this.identity, sightings };
    this.hasNewSightings = true;
  }

  get extent(): Extent | undefined {
    return this.identity.extent;
  }
  /** Whether this extent lies beyond the saved one, in the same segment. The segments save that of a new segment themselves. */
  extendsSaved({ segment, offset }: Extent): boolean {
    const saved = this.identity.extent;
    return saved?.segment === segment && saved.offset < offset;
  }
  /** Saves the sightings in the background, in one slot, and this extent if it is newer. No save may be in flight. */
  amend(extent: Extent, failed: (error: DiskError) => void): void {
    if (this.extendsSaved(extent)) this.identity = { ...this.identity, extent };
    this.hasNewSightings = false;
    this.identityFile.amend(this.identity, failed);
  }
  saveExtent(extent: Extent, done: (error: DiskError | null) => void): void {
    this.identity = { ...this.identity, extent };
    this.hasNewSightings = false;
    this.identityFile.save(this.identity, (outcome) => done(outcome.kind === 'failed' ? outcome.error : null));
  }

  /** The batches at the front of the queue, as many as fit into one write. They stay queued until `done`. */
  group(): { readonly items: readonly LogItem[]; readonly ticket: number } {
    const items: LogItem[] = [];
    let bytes = 0;
    let ticket = 0;
    for (const order of this.#queue) {
      if (order.kind !== 'batch') break;
      bytes += frameBytes(order.item.batch.bytes.length);
      if (items.length > 0 && bytes > Math.min(maxGroupBytes, this.segments.maxGroupBytes)) break;
      items.push(order.item);
      ticket = order.ticket;
    }
    return { items, ticket };
  }
  firstSave(): IdentityUpdate {
    const order = this.#queue[0];
    invariant(order !== undefined && order.kind !== 'batch', 'write queue', 'nothing to save');
    return order;
  }

  /** Applies the update at the front of the queue to the identity. Returns whether that must now be saved. */
  applyFirstSave(): boolean {
    const order = this.firstSave();
    const { identity } = this;
    switch (order.kind) {
      case 'promise': {
        if (order.epoch <= identity.promised) return false;
        const { epoch, to } = this.#newestPromise();
        this.identity = { ...identity, promised: epoch, promisedTo: to };
        return true;
      }
      case 'roster': {
        const { clusterId, roster, foundersFormat } = order.founding;
        this.identity = { ...identity, clusterId, roster, foundersFormat };
        return true;
      }
      case 'format':
        return this.agreeOn(order.format);
      case 'voters':
        this.#voters = order.voters;
        if (!identity.damaged) this.identity = { ...identity, voters: order.voters };
        return !identity.damaged;
      case 'damage':
        this.identity = { ...identity, damaged: true };
        return true;
      case 'olderCopy': {
        const boot = Math.max(identity.boot, order.boot) + skippedBoots;
        this.identity = { ...identity, damaged: true, boot, earlierBoots: [] };
        return true;
      }
      case 'heal': {
        const isDiskOutdated = this.#isInMemory && this.segments.last.index > 0;
        this.identity = {
          ...identity,
          damaged: false,
          voters: this.#voters,
          ...(this.#isInMemory && { isDiskOutdated }),
        };
        return true;
      }
    }
  }

  /** The highest of the promises at the front of the queue. Saving it covers the others too. */
  #newestPromise(): { readonly epoch: Epoch; readonly to: Incarnation | null } {
    let newest: { readonly epoch: Epoch; readonly to: Incarnation | null } = { epoch: 0, to: null };
    for (const order of this.#queue) {
      if (order.kind !== 'promise') break;
      if (order.epoch > newest.epoch) newest = order;
    }
    return newest;
  }

  done(count: number): void {
    this.#queue.splice(0, count);
  }
}
