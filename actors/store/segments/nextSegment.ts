/** Preallocates the next segment when the current one is half full, so that no write has to wait for it. */
import type { Disk, DiskError, DiskFile, DiskOutcome } from '../../ports.ts';
import { segmentName } from './segmentFiles.ts';
import { createSegment, type SegmentSizes } from './segmentSizes.ts';

type Done = (error: DiskError | null) => void;

export class NextSegment {
  readonly #disk: Disk;
  readonly #sizes: SegmentSizes;
  /** Null until the file has been created. */
  file: DiskFile | null = null;
  /** False while the disk has no space for the file. */
  hasRoom = true;
  /** Called when `hasRoom` changes. */
  onRoomChanged: () => void = () => undefined;
  /** The space that new segments have taken since startup. */
  createdBytes = 0;
  isUnderWay = false;
  #whenMade: Done | null = null;

  constructor(disk: Disk, sizes: SegmentSizes) {
    this.#disk = disk;
    this.#sizes = sizes;
  }

  /** Calls back once the file exists and holds `neededBytes`. */
  makeToHold(neededBytes: number, segment: number, bytes: number, done: Done): void {
    this.#makeSuitable((file) => file.bytes >= neededBytes, segment, bytes, done);
  }
  /** Calls back once the file exists and has this size, unless the disk has too little space for a small one. */
  makeExactly(segment: number, bytes: number, done: Done): void {
    this.#makeSuitable((file) => file.bytes === bytes, segment, bytes, done);
  }
  /** A file of the wrong size is still blank, so it is replaced. */
  #makeSuitable(suits: (file: DiskFile) => boolean, segment: number, bytes: number, done: Done): void {
    this.make(segment, bytes, (error) => {
      const { file } = this;
      if (!file || suits(file)) return done(error);
      file.close();
      this.file = null;
      this.isUnderWay = true;
      this.#disk.remove(file.name, (removed) => {
        this.isUnderWay = false;
        if (!removed.ok) return done(removed.error);
        this.createdBytes -= file.bytes;
        this.make(segment, bytes, done);
      });
    });
  }

  /** Creates the file, unless it exists. Calls `done` with null on success, or with the error. */
  make(segment: number, bytes: number, done: Done | null = null): void {
    if (this.file) return done?.(null);
    if (done) this.#whenMade = done;
    if (this.isUnderWay) return;
    this.isUnderWay = true;
    const name = segmentName(segment);
    const finish = (outcome: DiskOutcome<DiskFile>): void => {
      this.isUnderWay = false;
      const waiting = this.#whenMade;
      this.#whenMade = null;
      if (outcome.ok) {
        this.file = outcome.value;
        this.createdBytes += this.file.bytes;
      }
      this.#noteSpace(outcome.ok || outcome.error.kind !== 'full');
      waiting?.(outcome.ok ? null : outcome.error);
    };
    const create = (): void =>
      createSegment(this.#disk, segment, bytes, this.#sizes, (outcome) => {
        // An existing file is safe to use: recovery leaves only blank segments after the one that it opens.
        if (!outcome.ok && outcome.error.kind === 'exists') this.#disk.open(name, finish);
        else finish(outcome);
      });
    if (this.hasRoom) return create();
    // A failed attempt briefly fills the disk, which hurts other writers. So after the first failure, check the free space first.
    this.#disk.space((outcome) => {
      const isFull = outcome.ok && outcome.value.totalBytes > 0 && outcome.value.freeBytes < this.#sizes.segmentBytes;
      if (isFull) finish({ ok: false, error: { kind: 'full', message: `${name}: there is still no room for it` } });
      else create();
    });
  }

  #noteSpace(hasRoom: boolean): void {
    if (hasRoom === this.hasRoom) return;
    this.hasRoom = hasRoom;
    this.onRoomChanged();
  }
}
