/**
 * Remembers how much of each full file is live, and says which file to sample next (R150).
 *
 * The table does not know in which files a stream's messages are, so a node samples its files. It samples a file again only if
 * something has been deleted or has expired since, and less often while that changes nothing. So an idle node samples nothing.
 */

export interface SampledFile {
  readonly segment: number;
  readonly bytes: number;
}

interface Estimate {
  readonly liveBytes: number;
  /** Whether the last sample found much less than the one before. */
  readonly isShrinking: boolean;
  /** The number of rewrites that were given up, because the file held more than its sample had shown. */
  readonly misjudged: number;
  /** Whether that has happened since the last sample. */
  readonly isDoubted: boolean;
  /** The value of `Estimates.version` when the sample began. */
  readonly version: string;
  readonly restMs: number;
  readonly dueAt: number;
}

const restMs = { min: 2_000, max: 16_000 };
/** Less than this share of a file is too little to matter. */
const smallShare = 1 / 16;
const samplesInFile = 8;
/** A file that was misjudged gets twice the samples and twice the rest, up to this many times. */
const maxDoublings = 4;

export class Estimates {
  /** It changes whenever messages may have died. */
  version = '';
  readonly #bySegment = new Map<number, Estimate>();

  /** A file that has not been sampled counts as live. */
  liveBytesOf({ segment, bytes }: SampledFile): number {
    return this.#bySegment.get(segment)?.liveBytes ?? bytes;
  }

  /** A queue that is being drained empties one file after another. Rewriting one halfway would copy messages that are about to die. */
  isReady({ segment, bytes }: SampledFile, isUrgent: boolean): boolean {
    const estimate = this.#bySegment.get(segment);
    if (!estimate || estimate.isDoubted) return false;
    const mayShrinkFurther = estimate.isShrinking && estimate.version !== this.version;
    return isUrgent || !mayShrinkFurther || estimate.liveBytes <= smallShare * bytes;
  }

  samplesFor({ segment }: SampledFile): number {
    return samplesInFile * 2 ** Math.min(this.#bySegment.get(segment)?.misjudged ?? 0, maxDoublings);
  }

  /** The newest goes first, so that fresh garbage need not wait for the samples of a large old log. */
  nextUnsampled<File extends SampledFile>(files: readonly File[]): File | undefined {
    return files.findLast(({ segment }) => !this.#bySegment.has(segment));
  }

  /** The file that has been due for another sample the longest. */
  nextOutdated<File extends SampledFile>(files: readonly File[], now: number): File | undefined {
    let found: File | undefined;
    let earliest = now;
    for (const file of files) {
      const estimate = this.#bySegment.get(file.segment);
      if (!estimate || !this.#isOutdated(estimate) || estimate.dueAt > earliest) continue;
      found = file;
      earliest = estimate.dueAt;
    }
    return found;
  }
  /** Whether no sample is left to take, now or later, unless the log changes. */
  isUpToDate(files: readonly SampledFile[]): boolean {
    return files.every(({ segment }) => {
      const estimate = this.#bySegment.get(segment);
      return estimate !== undefined && !this.#isOutdated(estimate);
    });
  }
  #isOutdated({ version, isDoubted, misjudged }: Estimate): boolean {
    return version !== this.version || (isDoubted && misjudged <= maxDoublings);
  }

  /** Notes a sample that began at this version. Returns whether it found new garbage. */
  noteSample(file: SampledFile, liveBytes: number, version: string, now: number): boolean {
    const previous = this.#bySegment.get(file.segment);
    const misjudged = previous?.misjudged ?? 0;
    const isShrinking = liveBytes < this.liveBytesOf(file) - smallShare * file.bytes;
    const rest = isShrinking || !previous ? restMs.min : Math.min(2 * previous.restMs, restMs.max);
    const dueAt = now + rest * 2 ** Math.min(misjudged, maxDoublings);
    const estimate = { liveBytes, isShrinking, misjudged, isDoubted: false, version, restMs: rest, dueAt };
    this.#bySegment.set(file.segment, estimate);
    return isShrinking;
  }

  noteMisjudged({ segment }: SampledFile): void {
    const estimate = this.#bySegment.get(segment);
    if (estimate) this.#bySegment.set(segment, { ...estimate, misjudged: estimate.misjudged + 1, isDoubted: true });
  }

  /** A rewrite that began at this version has made this file, so all of it was live. */
  noteRewritten(file: SampledFile, version: string, now: number): void {
    this.#bySegment.delete(file.segment);
    this.noteSample(file, file.bytes, version, now);
  }

  /** Forgets the files that have been merged or trimmed. */
  keepOnly(files: readonly SampledFile[]): void {
    const kept = new Set(files.map(({ segment }) => segment));
    for (const segment of this.#bySegment.keys()) if (!kept.has(segment)) this.#bySegment.delete(segment);
  }
}
