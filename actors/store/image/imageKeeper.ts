/**
 * Decides when a running node writes an image of its stream table, and when it deletes one (R79).
 *
 *   due --> take a snapshot --> look at the free space --> measure it --> write it --> delete the previous image --> pause
 *
 * - It encodes one block at a time, so the node never pauses for long. The table goes on changing meanwhile.
 * - It has at most one finished image, and one that is being written.
 * - An image is deleted when the log's start passes its batch. Whatever it holds was deleted after that batch, if at all, so nothing
 *   stays in it for longer than in the log (R78).
 * - It is also deleted when the horizon passes its batch, because the log can no longer confirm it once that is compacted.
 * - It is also deleted when the table is discarded (R34, R134), and when the disk runs short of space.
 * - Nothing here can stop the node. After a disk error there is just no new image.
 *
 * The file's name is `index-` followed by 20 digits. Without it, a node only takes longer to start. If a node decides not to use the
 * file, the log line `image_dropped` says why.
 */

import type { StreamSizes } from '../../../database/schema/limits.ts';
import type { CommittedStreams } from '../../../database/table/committed.ts';
import { encodeImage } from '../../../database/table/image.ts';
import type { TableImage } from '../../../database/table/table.ts';
import type { Index } from '../../../protocol/epoch.ts';
import { run, type Task, wait } from '../../../protocol/task.ts';
import type { Clock, Disk, DiskOutcome, LogLines } from '../../ports.ts';
import type { TableReport } from '../../runtime/events.ts';
import { blockHeaderBytes, ImageFile, type ImageHeader, imageHeaderBytes, imageName, type Owner } from './imageFile.ts';

export interface ImageKeeperInput {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: LogLines;
  readonly segmentBytes: number;
  readonly sizes: StreamSizes;
  /** The index that the image on disk names, or null if there is none. */
  readonly stored: Index | null;
}

/** An image is deleted when fewer than this many segments fit on the disk, and is written only if twice as many will still fit. */
const spareSegments = 4;
/** A new image must also leave this share of the disk free, so that it never causes the warning of a nearly full disk. */
const minFreeShare = 0.2;
/** After each image, the keeper pauses this many times as long as that took. */
const restShare = 3;
const restAfterFailureMs = 60_000;

/** A row takes about 64 bytes, so a busy node writes at most about two bytes of images for each byte of stream writes. */
const bytesBetweenPerRow = 32;
/** A quiet node has time to spare, so it does not wait for as much log. It is quiet if the log has hardly grown between two reports. */
const quiet = { gapShare: 1 / 8, growthShare: 1 / 256 };

/** `growth` is the size of the stream writes since the previous report. */
export function isImageDue({ table, bytesSinceImage }: CommittedStreams, growth: number, minGapBytes: number): boolean {
  const gapBytes = Math.max(minGapBytes, (table.size + table.timers.size) * bytesBetweenPerRow);
  const isQuiet = growth <= minGapBytes * quiet.growthShare;
  return bytesSinceImage >= gapBytes * (isQuiet ? quiet.gapShare : 1);
}

interface Attempt {
  readonly header: ImageHeader;
  isCancelled: boolean;
}

export class ImageKeeper {
  readonly #input: ImageKeeperInput;
  #stored: Index | null;
  #attempt: Attempt | null = null;
  #restsUntil = 0;
  /** Images leave the log's reserve alone (R38). */
  #reserve = 0;
  /** `bytesSinceImage` at the previous report. */
  #reportedBytes = 0;
  /** The files that could not be deleted. Each report tries again. */
  readonly #undeleted: string[] = [];

  constructor(input: ImageKeeperInput) {
    this.#input = input;
    this.#stored = input.stored;
  }

  /** `owner` is null while this node must not write an image. */
  report(
    { streams, isComplete, start, horizon }: Pick<TableReport, 'streams' | 'isComplete' | 'start' | 'horizon'>,
    owner: Owner | null,
  ): void {
    for (const name of this.#undeleted.splice(0)) this.#remove(name);
    const oldest = Math.max(start, horizon, streams.knownFrom);
    this.dropBefore(oldest);
    const { lastBatch: batch, bytesSinceImage, bytesSinceCheckpoint } = streams;
    const growth = bytesSinceImage - this.#reportedBytes;
    this.#reportedBytes = bytesSinceImage;
    if (!owner || !isComplete || !batch || batch.index < oldest) return;
    if (this.#attempt || this.#input.clock.now() < this.#restsUntil) return;
    if (!isImageDue(streams, growth, this.#input.sizes.imageGapBytes)) return;
    this.#attempt = { header: { ...owner, batch, bytesSinceCheckpoint }, isCancelled: false };
    run(this.#replace(streams, this.#attempt));
  }

  noteSpace(freeBytes: number, reserve: number): void {
    this.#reserve = reserve;
    if (freeBytes - reserve < spareSegments * this.#input.segmentBytes) this.dropAll();
  }
  dropAll(): void {
    this.dropBefore(Number.POSITIVE_INFINITY);
  }
  dropBefore(start: Index): void {
    if (this.#attempt && this.#attempt.header.batch.index < start) this.#attempt.isCancelled = true;
    if (this.#stored === null || this.#stored >= start) return;
    this.#remove(imageName(this.#stored));
    this.#stored = null;
  }
  /** Gives up the image that is being written. The finished one stays for the next start. */
  stop(): void {
    this.#restsUntil = Number.POSITIVE_INFINITY;
    if (this.#attempt) this.#attempt.isCancelled = true;
  }

  *#replace(streams: CommittedStreams, attempt: Attempt): Task {
    const { clock, log } = this.#input;
    const { index } = attempt.header.batch;
    const begunAt = clock.now();
    const coveredBytes = streams.bytesSinceImage;
    const { image, release } = streams.table.image();
    const bytes = yield* this.#measure(image, attempt);
    const isWritten = bytes !== null && (yield* this.#write(image, bytes, attempt));
    release();
    const ms = clock.now() - begunAt;
    this.#attempt = null;
    const restMs = isWritten || attempt.isCancelled ? ms * restShare : restAfterFailureMs;
    this.#restsUntil = Math.max(this.#restsUntil, clock.now() + restMs);
    if (!isWritten) return;
    this.dropAll();
    this.#stored = index;
    streams.bytesSinceImage -= coveredBytes;
    this.#reportedBytes -= coveredBytes;
    log.write('debug', 'image_written', 'wrote an image of the stream table', { index, bytes, ms: Math.round(ms) });
  }

  /**
   * A file's size is fixed when it is created, and keeping the blocks until then would double the table's memory. So they are encoded
   * twice. Returns the size, or null if the disk has no space for it.
   */
  *#measure(image: TableImage, attempt: Attempt): Task<number | null> {
    const { disk, clock, sizes, segmentBytes } = this.#input;
    const space = yield* wait<DiskOutcome<{ freeBytes: number; totalBytes: number }>>((done) => disk.space(done));
    if (!space.ok) return null;
    const { freeBytes, totalBytes } = space.value;
    const availableBytes =
      freeBytes -
      this.#reserve -
      Math.max(2 * spareSegments * segmentBytes, minFreeShare * (Number.isFinite(totalBytes) ? totalBytes : 0));
    let bytes = imageHeaderBytes;
    for (const block of encodeImage(image, sizes.partBytes)) {
      bytes += blockHeaderBytes + block.length;
      yield* wait((done) => clock.setTimeout(done, 0));
      if (attempt.isCancelled || bytes > availableBytes) return null;
    }
    return bytes;
  }

  *#write(image: TableImage, bytes: number, attempt: Attempt): Task<boolean> {
    const { disk, sizes } = this.#input;
    const name = imageName(attempt.header.batch.index);
    const file = yield* ImageFile.create(disk, name, bytes);
    const blocks = encodeImage(image, sizes.partBytes);
    const isWritten = !!file && (yield* file.writeTable(attempt.header, blocks, () => attempt.isCancelled));
    file?.close();
    if (isWritten && !attempt.isCancelled) return true;
    this.#remove(name);
    return false;
  }

  #remove(name: string): void {
    this.#input.disk.remove(name, (outcome) => {
      if (!outcome.ok && outcome.error.kind !== 'missing') this.#undeleted.push(name);
    });
  }
}
