/**
 * PlatterAudit: reads the log on one node's platter as it grows, without asking the node.
 *
 * It follows the chain of frames through the segments, and accepts each frame once it would survive a power cut. The result is
 * the log that the node would recover after a crash.
 *
 * Each frame is read once, in the order of the files; after damage everything is read again. So the audit meets a compacted file only
 * then, and otherwise keeps the batches that the file stands for.
 *
 * A starting node skips the full segments that have a summary (R-D3), so it cannot see rot in them and rightly goes on as if they were
 * intact. The audit therefore reads such a segment as it was written. Rot in any other segment ends the audited log, so a node that
 * overlooks it violates an invariant.
 */

import { isDeepStrictEqual } from 'node:util';
import { decodeSummary } from '../../actors/store/segments/summary.ts';
import type { Epoch, Index } from '../../protocol/epoch.ts';
import { decodeBatch } from '../../protocol/formats/batch.ts';
import { decodeSlot, type Slot, slotBytes } from '../../protocol/formats/identityRecord.ts';
import {
  compactedHeaderBytes,
  decodeFrameHeader,
  decodeSegmentHeader,
  frameHeaderBytes,
  framesOffsetOf,
  nextSegmentOf,
  type SegmentHeader,
  segmentHeaderBytes,
  versionCrcOf,
} from '../../protocol/formats/record.ts';
import type { Incarnation } from '../../protocol/membership/configuration.ts';
import type { CrashDisk } from './crashDisk.ts';
import type { Written } from './invariants.ts';

const segmentName = (segment: number): string => `segment-${String(segment).padStart(10, '0')}`;
const summaryName = (segment: number): string => `segment-${String(segment).padStart(20, '0')}`;
const isSegment = (name: string): boolean => /^segment-\d{10}$/.test(name);
const numberOf = (name: string): number => Number(name.slice(8));

export interface AuditListener {
  wrote(batch: Written): void;
  /** The files begin after this entry. */
  began(index: Index): void;
  /** What was reported so far no longer counts: the audit reads the log again from its first file. */
  lost(): void;
}

export class PlatterAudit {
  /** The disk that holds the segments. */
  readonly #disk: CrashDisk;
  readonly #identity: CrashDisk;
  readonly #listener: AuditListener;
  #segment = 0;
  /** The current segment as it was written, if a summary hides its rot. */
  #beforeRot: Buffer | null = null;
  #offset = 0;
  #chain = 0;
  /** The log's first segment according to the platter, and the index after which each segment begins. */
  #first = 0;
  #begins: Index[] = [];
  #isCompacted = false;
  /** The latest start of the log that has been reported. */
  #start: Index = 0;

  constructor(disk: CrashDisk, identity: CrashDisk, listener: AuditListener) {
    this.#disk = disk;
    this.#identity = identity;
    this.#listener = listener;
  }

  startAnew(): void {
    this.#segment = 0;
    this.#offset = 0;
    this.#chain = 0;
    this.#first = 0;
    this.#begins = [];
    this.#isCompacted = false;
    this.#start = 0;
  }

  /** Whether a node that starts from this platter would look for this file. It does not look for one that the log has yet to reach. */
  needs(name: string): boolean {
    const segment = numberOf(name);
    const isReached = isSegment(name) && segment >= this.#first && segment <= Math.max(1, this.#segment);
    return isReached && !this.#isCovered(segment);
  }
  /** Whether a compacted file that would survive a power cut stands for this segment. */
  #isCovered(segment: number): boolean {
    return this.#disk.names.some((name) => {
      if (!isSegment(name) || numberOf(name) >= segment) return false;
      const bytes = this.#disk.beforeRot(name) ?? this.#disk.durable(name, 0, compactedHeaderBytes);
      const header = bytes && decodeSegmentHeader(bytes, numberOf(name));
      return !!header && typeof header === 'object' && nextSegmentOf(header) > segment;
    });
  }

  /** Whether any segment of the log is rotten, hidden by a summary or not. */
  get hasRot(): boolean {
    return this.#disk.names.some((name) => isSegment(name) && this.#disk.beforeRot(name) !== null);
  }

  /** Reads whatever has become durable since the last call. */
  look(): void {
    while (this.#takeFrame() || this.#enterNext());
  }

  #takeFrame(): boolean {
    if (this.#segment === 0) return false;
    const head = this.#read(this.#offset, frameHeaderBytes);
    const header = head && decodeFrameHeader(head, 0, { segment: this.#segment, offset: this.#offset });
    if (!header || typeof header === 'string' || header.previousCrc !== this.#chain) return false;
    const bytes = this.#read(this.#offset + frameHeaderBytes, header.batchBytes);
    if (!bytes) return false;
    if (header.batchBytes > 0) {
      const batch = decodeBatch(bytes, false);
      if (batch === 'malformed' || batch.crc !== header.batchCrc) return false;
      this.#listener.wrote({
        type: batch.type,
        previousIndex: header.previous.index,
        previousEpoch: header.previous.epoch,
        baseIndex: batch.baseIndex,
        endIndex: batch.endIndex,
        epoch: batch.epoch,
        crc: batch.crc,
        baseLamport: batch.baseLamport,
        endLamport: batch.endLamport,
        firstId: batch.firstId,
        nextId: batch.nextId,
        configuration: batch.configuration,
        begins: header.begins,
      });
      if (header.begins) {
        this.#first = this.#segment;
        this.#start = header.previous.index;
      }
      // A compacted file repeats the start that the log had when the file was written.
    } else if (header.begins && !(this.#isCompacted && header.previous.index <= this.#start)) {
      const { index } = header.previous;
      this.#first = this.#begins.findLastIndex((begin) => begin <= index);
      this.#began(index);
    }
    this.#chain = header.crc;
    this.#offset += header.bytes;
    return true;
  }

  #began(index: Index): void {
    this.#start = index;
    this.#listener.began(index);
  }

  #read(offset: number, length: number): Buffer | null {
    const bytes = this.#disk.durable(segmentName(this.#segment), offset, length);
    return bytes && (this.#beforeRot?.subarray(offset, offset + length) ?? bytes);
  }

  #header(segment: number): SegmentHeader | null {
    const name = segmentName(segment);
    const head = this.#disk.durable(name, 0, compactedHeaderBytes) ?? this.#disk.durable(name, 0, segmentHeaderBytes);
    const header = head && decodeSegmentHeader(head, segment);
    return typeof header === 'string' ? null : header;
  }

  #enterNext(): boolean {
    // The node has found damage in an earlier segment, and has put this one aside.
    if (this.#lowest < this.#segment && !this.#disk.has(segmentName(this.#segment))) {
      this.#listener.lost();
      this.startAnew();
    }
    const isFirst = this.#segment === 0;
    // The header is read again, because a quarantine replaces a compacted file with its good part.
    const left = this.#isCompacted ? this.#header(this.#segment)?.compacted : undefined;
    if (this.#isCompacted && (left?.bytes !== this.#offset || left.lastCrc !== this.#chain)) return false;
    const next = isFirst ? this.#lowest : (left?.next ?? this.#segment + 1);
    const header = this.#header(next);
    if (!header) return false;
    if (isFirst && (next > 1 || header.begin.position.index > 0)) {
      this.#chain = header.previousCrc;
      this.#began(header.begin.position.index);
    }
    if (isFirst) this.#first = next;
    this.#begins[next] = header.begin.position.index;
    if (header.previousCrc !== (left?.nextCrc ?? this.#chain)) return false;
    this.#segment = next;
    this.#chain = header.previousCrc;
    this.#isCompacted = header.compacted !== undefined;
    this.#beforeRot = this.#hasSummary(header) ? this.#disk.beforeRot(segmentName(next)) : null;
    this.#offset = framesOffsetOf(header);
    return true;
  }

  /** A summary is only valid together with the header of the following segment, and for one version of its own. */
  #hasSummary(header: SegmentHeader): boolean {
    const name = summaryName(header.number);
    if (!this.#disk.has(name) || this.#header(nextSegmentOf(header)) === null) return false;
    if (!header.compacted) return true;
    const summary = decodeSummary(this.#disk.content(name));
    return summary !== 'malformed' && summary.bounds.header === versionCrcOf(header);
  }

  /** The lowest segment number on the disk. Older segments were trimmed. */
  get #lowest(): number {
    const names = this.#disk.names.filter(isSegment);
    return names.length === 0 ? 1 : Math.min(...names.map(numberOf));
  }

  /** The lower promise of the two identity slots on the platter, or 0 if either slot is unreadable. */
  get promised(): Epoch {
    return Math.min(...this.slots.map((slot) => slot?.identity.promised ?? 0));
  }

  /** The disk's incarnation, or undefined if it has no identity yet. */
  get disk(): Incarnation | undefined {
    return this.slots.find((slot) => slot !== null)?.identity.incarnation;
  }
  /** Whether both slots are readable and differ at most in the extent, which may be saved in one slot only. */
  get slotsAgree(): boolean {
    const [first, second] = this.slots.map((slot) => slot && { ...slot.identity, extent: null });
    return first !== null && isDeepStrictEqual(first, second);
  }
  /** The contents of each identity slot, or null for a slot that cannot be read. */
  get slots(): readonly (Slot | null)[] {
    return [0, 1].map((place) => {
      const bytes = this.#identity.onPlatter('identity', place * slotBytes, slotBytes);
      const slot = bytes ? decodeSlot(bytes) : 'blank';
      return typeof slot === 'string' ? null : slot;
    });
  }
}
