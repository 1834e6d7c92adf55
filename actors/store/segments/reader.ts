/**
 * Reads batches from the segments, in large blocks rather than frame by frame.
 *
 * - It returns only durable, live, complete batches. It verifies every checksum and that the batches are contiguous. Anything
 *   else is reported as 'damaged' and never skipped silently.
 * - The end locations of recent reads are cached, so a reader that continues where it stopped needs no new search.
 * - Only a few blocks are read at a time and only a few files are open, however many readers there are. The others wait in FIFO
 *   order. Without this limit, the log's own writes would queue behind all the reads.
 * - A read that the exchange of a file overtakes starts again, so it uses one version of each file (R140). So does one that a
 *   truncation overtakes, which would otherwise run into dead batches.
 */

import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import {
  decodeFrameBatch,
  decodeFrameHeader,
  frameHeaderBytes,
  isBefore,
  type Place,
  samePlace,
} from '../../../protocol/formats/record.ts';
import type { Disk, DiskCallback, DiskError, DiskFile } from '../../ports.ts';
import type { Exchanges } from './exchanges.ts';
import type { Jump, Locations } from './locations.ts';
import { firstFrameOf, type LogFiles } from './logFiles.ts';
import { segmentName } from './segmentFiles.ts';

/** Bounds for the size of one disk read, which covers the requested bytes plus the distance from the sparse index mark. */
const blockBytesMin = 64 * 1024;
const blockBytesMax = 2 * 1024 * 1024;
/** Enough for all the peers and several live tails to catch up at the same time. */
const rememberedPlaces = 32;
const openFiles = 8;
const readsAtOnce = 4;

export type ReadOutcome =
  | { readonly kind: 'batches'; readonly batches: readonly Batch[] }
  /** The requested entries are trimmed, possibly since the read began (R35). */
  | { readonly kind: 'gone' }
  | { readonly kind: 'damaged'; readonly at: Place; readonly why: string }
  | { readonly kind: 'failed'; readonly error: DiskError };

export interface ReadRequest {
  readonly locations: Locations;
  readonly after: Index;
  readonly maxBytes: number;
  readonly done: (outcome: ReadOutcome) => void;
}

/** A read in progress. */
interface Walk extends ReadRequest {
  /** The numbers of exchanges and truncations at its start. */
  readonly since: number;
  readonly truncations: number;
  readonly batches: Batch[];
  bytes: number;
  /** The end of the newest batch found, or `after`. */
  upTo: Index;
  place: Place;
  jump: Jump | null;
}

export class SegmentReader {
  readonly #disk: Disk;
  readonly #logFiles: LogFiles;
  readonly #exchanges: Exchanges;
  /** Least recently used first. */
  readonly #files = new Map<number, DiskFile>();
  readonly #places = new Map<Index, Place>();
  #truncations = 0;
  #reads = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(disk: Disk, files: LogFiles, exchanges: Exchanges) {
    this.#disk = disk;
    this.#logFiles = files;
    this.#exchanges = exchanges;
  }

  read(request: ReadRequest): void {
    const { after, locations, done } = request;
    if (after < locations.beginning.index) {
      done({ kind: 'gone' });
      return;
    }
    const place = this.#places.get(after) ?? locations.placeFor(after);
    if (!place || after >= locations.last.index) {
      done({ kind: 'batches', batches: [] });
      return;
    }
    this.#places.delete(after);
    const counts = { since: this.#exchanges.count, truncations: this.#truncations };
    this.#go({ ...request, ...counts, batches: [], bytes: 0, upTo: after, place, jump: locations.jumpFrom(place) });
  }

  /** Clears the cached locations, which may point to dead batches after a truncation, or into a replaced file. */
  forget(): void {
    this.#places.clear();
  }
  noteTruncation(): void {
    this.#truncations++;
    this.forget();
  }
  /** Closes files before they are deleted or replaced. An open file would keep its disk space. */
  close(isLeaving: (segment: number) => boolean): void {
    for (const [segment, file] of this.#files) {
      if (!isLeaving(segment)) continue;
      this.#files.delete(segment);
      file.close();
    }
  }

  /** Reads blocks until there is enough data. */
  #go(walk: Walk): void {
    this.#skip(walk);
    const { place } = walk;
    const left = this.#logFiles.endOf(place.segment) - place.offset;
    if (left <= 0) {
      this.#finish(walk);
      return;
    }
    const wanted = Math.min(Math.max(walk.maxBytes - walk.bytes + blockBytesMin / 2, blockBytesMin), blockBytesMax);
    this.#block(walk, Math.min(wanted, left), left);
  }

  #block(walk: Walk, bytes: number, left: number): void {
    const { place } = walk;
    this.readBytes(place, bytes, (read) => {
      if (this.#exchanges.hasSpoiled(walk.since, !read.ok))
        return this.#exchanges.repeat(walk.since, () => this.read(walk));
      if (walk.truncations !== this.#truncations) return this.read(walk);
      if (!read.ok) return this.#failed(walk, read.error);
      const outcome = this.#take(walk, read.value, place);
      if (typeof outcome === 'string') return this.#damaged(walk, outcome);
      if (outcome > left) return this.#damaged(walk, 'a frame extends beyond the end of its segment');
      if (outcome > 0 && samePlace(walk.place, place)) return this.#block(walk, outcome, left); // The frame needs a bigger block.
      if (walk.batches.length > 0 && walk.bytes >= walk.maxBytes) return this.#finish(walk);
      this.#go(walk);
    });
  }

  /** Reads from the disk, with at most `readsAtOnce` reads in flight. */
  readBytes(place: Place, bytes: number, done: DiskCallback<Buffer>): void {
    if (this.#reads >= readsAtOnce) {
      this.#waiting.push(() => this.readBytes(place, bytes, done));
      return;
    }
    this.#reads++;
    const finish: DiskCallback<Buffer> = (outcome) => {
      this.#reads--;
      this.#waiting.shift()?.();
      done(outcome);
    };
    this.#open(place.segment, (opened) => {
      if (opened.ok) opened.value.read(place.offset, bytes, finish);
      else finish(opened);
    });
  }

  /** Takes the complete frames from a block that starts at `start`. Returns the size that the next frame needs, or an error. */
  #take(walk: Walk, block: Buffer, start: Place): number | string {
    const end = start.offset + block.length;
    while (walk.batches.length === 0 || walk.bytes < walk.maxBytes) {
      this.#skip(walk);
      const { place } = walk;
      if (place.segment !== start.segment || place.offset >= end) return 0;
      const at = place.offset - start.offset;
      if (block.length - at < frameHeaderBytes) return frameHeaderBytes;
      const header = decodeFrameHeader(block, at, place);
      if (typeof header === 'string') return `the frame is ${header}`;
      if (header.bytes > block.length - at) return header.bytes;
      const batch = decodeFrameBatch(block, at, header);
      if (typeof batch === 'string') return `the batch is ${batch}`;
      if (batch && batch.endIndex > walk.upTo) {
        const follows = walk.batches.length > 0 ? batch.baseIndex === walk.upTo + 1 : batch.baseIndex <= walk.upTo + 1;
        if (!follows) return `found entry ${batch.baseIndex} after ${walk.upTo}`;
        walk.batches.push(batch);
        walk.bytes += batch.bytes.length;
        walk.upTo = batch.endIndex;
      }
      walk.place = { segment: place.segment, offset: place.offset + header.bytes };
    }
    return 0;
  }

  /** Skips dead batches, and moves from the end of a segment to the next one. */
  #skip(walk: Walk): void {
    for (;;) {
      const { place, jump, locations } = walk;
      if (jump && !isBefore(place, jump.from)) {
        walk.place = jump.to;
        walk.jump = locations.jumpFrom(jump.to);
        continue;
      }
      const next = place.offset >= this.#logFiles.endOf(place.segment) && this.#logFiles.after(place.segment);
      if (!next) return;
      walk.place = firstFrameOf(next);
    }
  }

  #finish(walk: Walk): void {
    if (walk.batches.length > 0) {
      this.#places.set(walk.upTo, walk.place);
      for (const oldest of this.#places.keys()) {
        if (this.#places.size <= rememberedPlaces) break;
        this.#places.delete(oldest);
      }
    }
    walk.done({ kind: 'batches', batches: walk.batches });
  }

  #failed(walk: Walk, error: DiskError): void {
    if (error.kind === 'missing') this.#damaged(walk, error.message);
    else walk.done({ kind: 'failed', error });
  }
  #damaged({ upTo, locations, place, done }: Walk, why: string): void {
    done(upTo < locations.beginning.index ? { kind: 'gone' } : { kind: 'damaged', at: place, why });
  }

  #open(segment: number, done: DiskCallback<DiskFile>): void {
    const known = this.#files.get(segment);
    if (known) {
      this.#files.delete(segment);
      this.#files.set(segment, known);
      done({ ok: true, value: known });
      return;
    }
    const version = this.#logFiles.get(segment);
    this.#disk.open(segmentName(segment), (outcome) => {
      if (!version || version !== this.#logFiles.get(segment) || this.#exchanges.includes(segment)) {
        if (outcome.ok) outcome.value.close();
        return done({ ok: false, error: { kind: 'missing', message: `${segmentName(segment)} has left the log` } });
      }
      if (outcome.ok) {
        this.#files.get(segment)?.close(); // Another reader opened it at the same time.
        this.#files.set(segment, outcome.value);
        for (const [oldest, file] of this.#files) {
          if (this.#files.size <= openFiles) break;
          this.#files.delete(oldest);
          file.close();
        }
      }
      done(outcome);
    });
  }
}
