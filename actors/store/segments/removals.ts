/**
 * Deletes the files that have left the log, one at a time. If one cannot be deleted, the next call tries again.
 *
 * - Trimmed files go oldest first, so that a crash leaves no gap (R35).
 * - Covered files go before those. Only the file that covers them says that they are not part of the log (R139).
 * - Nothing is deleted during an exchange, because its rename would bring a trimmed file back.
 */
import type { Disk } from '../../ports.ts';
import type { Exchanges } from './exchanges.ts';
import type { LogFiles } from './logFiles.ts';
import type { SegmentReader } from './reader.ts';
import { segmentName } from './segmentFiles.ts';

export interface ShrinkingLog {
  readonly reader: SegmentReader;
  readonly exchanges: Exchanges;
  readonly files: LogFiles;
  isTrimmed(segment: number): boolean;
  /** Deletes the summary and the stream index of a segment. */
  forget(segment: number): void;
}

export class Removals {
  readonly #disk: Disk;
  readonly #log: ShrinkingLog;
  readonly #covered: number[] = [];
  #isRemoving = false;
  #isStopped = false;
  readonly #waiting: (() => void)[] = [];

  constructor(disk: Disk, log: ShrinkingLog) {
    this.#disk = disk;
    this.#log = log;
  }

  /** Call this once the file that covers these is durable. It calls back when they are gone, or one could not be deleted. */
  removeCovered(segments: readonly number[], done: () => void): void {
    for (const segment of segments) this.#covered.push(segment);
    this.#waiting.push(done);
    this.goOn();
  }

  /** Leaves all further deletions to the next process. */
  stop(): void {
    this.#isStopped = true;
  }

  goOn(): void {
    const log = this.#log;
    if (this.#isStopped) return this.#answer();
    if (this.#isRemoving || log.exchanges.current) return;
    const [covered] = this.#covered;
    if (covered !== undefined) {
      log.forget(covered);
      return this.#remove(covered, () => this.#covered.shift());
    }
    const oldest = log.files.all[0]?.segment;
    if (oldest !== undefined && log.isTrimmed(oldest)) {
      log.reader.close(log.isTrimmed);
      this.#remove(oldest, () => {
        log.forget(oldest);
        log.files.replace(oldest, oldest + 1);
      });
    }
    this.#answer();
  }

  #remove(segment: number, note: () => void): void {
    this.#isRemoving = true;
    this.#disk.remove(segmentName(segment), (outcome) => {
      this.#isRemoving = false;
      if (!outcome.ok && outcome.error.kind !== 'missing') return this.#answer();
      note();
      this.goOn();
    });
  }

  #answer(): void {
    for (const done of this.#waiting.splice(0)) done();
  }
}
