/** Preallocates the next segment when the current one is half full, so that no write has to wait for it. */
import type { Disk, DiskError, DiskFile, DiskOutcome } from '../../ports.ts';
import { segmentName } from './segmentFiles.ts';

export class NextSegment {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  /** Null until the file has been created. */
  file: DiskFile | null = null;
  /** False while the disk has no room for the file. */
  hasRoom = true;
  /** Called when `hasRoom` changes. */
  onRoomChanged: () => void = () => undefined;
  isUnderWay = false;
  #whenMade: ((error: DiskError | null) => void) | null = null;

  constructor(disk: Disk, segmentBytes: number) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
  }

  /** Creates the file. Calls `done` with null on success, or with the error. */
  make(segment: number, done: ((error: DiskError | null) => void) | null = null): void {
    if (this.file) return done?.(null);
    if (done) this.#whenMade = done;
    if (this.isUnderWay) return;
    this.isUnderWay = true;
    const name = segmentName(segment);
    const finish = (outcome: DiskOutcome<DiskFile>): void => {
      this.isUnderWay = false;
      const waiting = this.#whenMade;
      this.#whenMade = null;
      if (outcome.ok) this.file = outcome.value;
      this.#noteRoom(outcome.ok || outcome.error.kind !== 'full');
      waiting?.(outcome.ok ? null : outcome.error);
    };
    const create = (): void =>
      this.#disk.create(name, this.#segmentBytes, (outcome) => {
        // An existing file is safe to use: recovery leaves only blank segments after the one that it opens.
        if (!outcome.ok && outcome.error.kind === 'exists') this.#disk.open(name, finish);
        else finish(outcome);
      });
    if (this.hasRoom) return create();
    // A failed attempt briefly fills the disk, which hurts other writers. So after the first failure, check the free space first.
    this.#disk.space((outcome) => {
      const isFull = outcome.ok && outcome.value.totalBytes > 0 && outcome.value.freeBytes < this.#segmentBytes;
      if (isFull) finish({ ok: false, error: { kind: 'full', message: `${name}: there is still no room for it` } });
      else create();
    });
  }

  #noteRoom(hasRoom: boolean): void {
    if (hasRoom === this.hasRoom) return;
    this.hasRoom = hasRoom;
    this.onRoomChanged();
  }
}
