/**
 * Segments are deleted before the record of the log's new start is durable (R35). After a power cut the log has no beginning, and
 * is considered damaged.
 */

import type { Disk, DiskCallback, DiskFile } from '../../../actors/ports.ts';
import * as real from '../../../actors/store/segments/segments.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../actors/store/segments/segments.ts';

/** Wraps a disk. When switched on, it reports the next write as complete without waiting for it. */
class EarlyCompletion {
  isOn = false;

  disk(disk: Disk): Disk {
    const opened =
      (done: DiskCallback<DiskFile>): DiskCallback<DiskFile> =>
      (outcome) =>
        done(outcome.ok ? { ok: true, value: this.#file(outcome.value) } : outcome);
    return {
      ...disk,
      create: (name, bytes, done) => disk.create(name, bytes, opened(done)),
      open: (name, done) => disk.open(name, opened(done)),
    };
  }
  #file(file: DiskFile): DiskFile {
    const write: DiskFile['write'] = (offset, parts, done) => {
      if (!this.isOn) return file.write(offset, parts, done);
      this.isOn = false;
      file.write(offset, parts, () => undefined);
      done({ ok: true, value: undefined });
    };
    return { ...file, write };
  }
}

export class SegmentedLog extends real.SegmentedLog {
  readonly #haste: EarlyCompletion;

  constructor(disk: Disk, options?: Partial<real.SegmentedLogOptions>) {
    const haste = new EarlyCompletion();
    super(haste.disk(disk), options);
    this.#haste = haste;
  }

  override drop(first: Index, commit: Index, done: (outcome: real.WriteOutcome) => void): void {
    this.#haste.isOn = true;
    super.drop(first, commit, done);
    this.#haste.isOn = false;
  }
}
