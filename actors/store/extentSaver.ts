/**
 * Saves the log's extent a few seconds after a write, so that a lost end counts as damage after a crash too (R-D3). The sightings of
 * other nodes' disks are saved with it (R25a).
 *
 * - It writes one slot of the identity file, beside the writer. No batch waits for it, unless that batch begins a segment.
 * - Its timer runs on the pulse, and only until the extent is saved. So it never wakes an idle process.
 * - It saves the extent that it noted a round earlier. So a quick copy of a running node's folder is whole, in whichever order its
 *   files were copied, unless a trim or a rewrite deletes one meanwhile.
 * - On a slow disk it skips rounds while the log is busy, because the disk may do only one write at a time.
 */

import type { Extent } from '../../protocol/formats/identityRecord.ts';
import { samePlace } from '../../protocol/formats/record.ts';
import { msUntilPulse, pulseMs } from '../../protocol/pulse.ts';
import type { Clock, DiskError } from '../ports.ts';
import { Wake } from '../runtime/wake.ts';
import type { WriteQueue } from './writeQueue.ts';

/** While the log is busy, the extent is saved at most once in the time that this many writes take. */
const writesPerSave = 100;

export class ExtentSaver {
  readonly #queue: WriteQueue;
  readonly #clock: Clock;
  readonly #failed: (error: DiskError) => void;
  readonly #round: Wake;
  /** The extent at the start of this round. */
  #noted: Extent | null = null;
  #savedAt: number;
  #writeMs = 0;
  #isStopped = false;

  constructor(queue: WriteQueue, clock: Clock, failed: (error: DiskError) => void) {
    this.#queue = queue;
    this.#clock = clock;
    this.#failed = failed;
    this.#round = new Wake(clock, () => this.#endRound());
    this.#savedAt = clock.now();
  }

  /** Notes that a write to the log has ended, and how long it took. */
  noteWrite(ms: number): void {
    this.#writeMs = ms;
    this.saveSoon();
  }

  saveSoon(): void {
    if (!this.#round.isSet && !this.#isStopped) this.#beginRound();
  }

  stop(): void {
    this.#isStopped = true;
    this.#round.cancel();
  }

  #hasNews(extent: Extent): boolean {
    return this.#queue.hasNewSightings || this.#queue.extendsSaved(extent);
  }

  #beginRound(): void {
    const { extent } = this.#queue.segments;
    if (!this.#hasNews(extent)) return;
    this.#noted = extent;
    const now = this.#clock.now();
    this.#round.by(now + msUntilPulse(now) + pulseMs);
  }

  #endRound(): void {
    const queue = this.#queue;
    const noted = this.#noted as Extent;
    const now = this.#clock.now();
    const isIdle = queue.length === 0 && samePlace(noted, queue.segments.extent);
    const isDue = isIdle || now - this.#savedAt >= writesPerSave * this.#writeMs;
    if (isDue && this.#hasNews(noted) && !queue.identityFile.isSaving) {
      this.#savedAt = now;
      queue.amend(noted, this.#failed);
    }
    this.#beginRound();
  }
}
