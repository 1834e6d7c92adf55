/** Chooses the full segments that the scrubber verifies, and writes their summaries and stream indexes (survey.ts). */

import type { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import type { Disk } from '../../ports.ts';
import type { StreamStore } from '../streams/streamStore.ts';
import { isInRange, type SegmentRange } from './exchanges.ts';
import type { Locations } from './locations.ts';
import type { Summaries } from './summaries.ts';
import { type FullSegment, type Pace, survey } from './survey.ts';

/** What the surveys need to know about the log, which goes on changing while they run. */
export interface SurveyedLog {
  /** Null unless the log is open. */
  locations(): Locations | null;
  /** Undefined if there is no such file any more. */
  describe(segment: number): Omit<FullSegment, 'isCrossed'> | undefined;
  isFull(segment: number): boolean;
  isTrimmed(segment: number): boolean;
}

export class Surveys {
  /** The newest segment in which damage was found after the start, or 0. */
  #damaged = 0;
  readonly #disk: Disk;
  readonly #summaries: Summaries | null;
  readonly #streams: StreamStore;
  readonly #log: SurveyedLog;
  /** These segments have a summary, or cannot get one. */
  readonly #summarized = new Set<number>();
  /** Only the summaries of these segments have been read so far. */
  #unread = new Set<number>();
  /** These segments are being rewritten. */
  #excluded: SegmentRange | null = null;
  #running: { readonly segment: number; onEnd?: () => void } | null = null;

  constructor(disk: Disk, summaries: Summaries | null, streams: StreamStore, log: SurveyedLog) {
    this.#disk = disk;
    this.#summaries = summaries;
    this.#streams = streams;
    this.#log = log;
  }

  get damageFound(): boolean {
    return this.#damaged > 0;
  }
  /** Whether the next start would find that damage, and set aside everything after it. */
  get keepsDamage(): boolean {
    return this.#damaged > 0 && !this.#log.isTrimmed(this.#damaged);
  }

  /** Notes the segments whose summaries startup has read in their place. */
  adopted(segments: Iterable<number>): void {
    this.#unread = new Set(segments);
    for (const segment of this.#unread) this.#summarized.add(segment);
  }

  /** Deletes the summary of a segment that has been deleted or replaced. */
  forget(segment: number, done: () => void = () => {}): void {
    this.#summarized.delete(segment);
    this.#unread.delete(segment);
    if (this.#summaries) this.#summaries.remove(segment, done);
    else done();
  }

  /** Keeps the surveys away from these segments until the next call. One that is running stops at its next step. */
  exclude(range: SegmentRange | null): void {
    this.#excluded = range;
  }
  /** Calls back once no survey reads an excluded segment, or writes its caches. */
  afterExcluded(done: () => void): void {
    if (this.#running && this.#isExcluded(this.#running.segment)) this.#running.onEnd = done;
    else done();
  }
  #isExcluded(segment: number): boolean {
    return this.#excluded !== null && isInRange(segment, this.#excluded);
  }

  /** Whether the stream indexes of several full segments are waiting in memory for the scrubber. */
  get hasIndexBacklog(): boolean {
    const isWaiting = (segment: number): boolean =>
      this.#log.isFull(segment) && !this.#summarized.has(segment) && !this.#isExcluded(segment);
    return this.#streams.index.segmentsInMemory.filter(isWaiting).length > 1;
  }

  /** The next segment to scrub: a full one without a summary, or else one that startup did not read. Null if there is none. */
  next(): FullSegment | null {
    const locations = this.#log.locations();
    if (!this.#summaries || !locations) return null;
    const settled = locations.firstSettled((segment) => !this.#summarized.has(segment) && !this.#isExcluded(segment));
    const found = settled ?? this.#firstUnread();
    const file = found && this.#log.describe(found.segment);
    return found && file ? { ...file, isCrossed: found.isCrossed } : null;
  }
  #firstUnread(): { readonly segment: number; readonly isCrossed: false } | null {
    for (const segment of this.#unread) if (!this.#isExcluded(segment)) return { segment, isCrossed: false };
    return null;
  }

  /** Verifies the segment and writes its summary if it has none. Calls back with a description of any damage, or null. */
  run(full: FullSegment, keys: KeyTable, pace: Pace, done: (why: string | null) => void): void {
    const { segment } = full;
    const isExcluded = (): boolean => this.#isExcluded(segment);
    // The exclusion may end before this survey does.
    let wasExcluded = false;
    const ownPace: Pace = {
      rest: (goOn) => pace.rest(goOn),
      get isStopped() {
        wasExcluded ||= isExcluded();
        return pace.isStopped || wasExcluded;
      },
    };
    this.#running = { segment };
    this.#survey(full, keys, ownPace, (why) => {
      if (!wasExcluded && this.#log.describe(segment)) this.#summarized.add(segment);
      if (!wasExcluded) this.#unread.delete(segment);
      const onEnd = this.#running?.onEnd;
      this.#running = null;
      onEnd?.();
      done(why);
    });
  }

  #survey(full: FullSegment, keys: KeyTable, pace: Pace, done: (why: string | null) => void): void {
    const summaries = this.#summaries as Summaries;
    const { segment } = full;
    const isKnown = this.#summarized.has(segment);
    const index = this.#streams.index.inMemory(segment);
    survey({ ...full, disk: this.#disk, summaries, keys, index, pace, isUrgent: this.hasIndexBacklog }, (found) => {
      if (this.#log.isTrimmed(segment) || found.kind === 'failed') done(null);
      else if (found.kind === 'damaged') this.distrust(segment, () => done(`segment ${segment}: ${found.why}`));
      else if (isKnown || !found.summary) done(null);
      else {
        const { summary, streams } = found;
        const summarize = (): void =>
          this.#log.isTrimmed(segment) ? done(null) : summaries.write(segment, summary, () => done(null));
        const rest = (goOn: () => void): void => pace.rest(() => (pace.isStopped ? done(null) : goOn()));
        if (streams) this.#streams.file(segment, streams, rest, summarize);
        else summarize();
      }
    });
  }

  /** Deletes the summary of a damaged segment, so that the next startup reads the segment itself. */
  distrust(segment: number, done: () => void): void {
    this.#damaged = Math.max(this.#damaged, segment);
    if (this.#summaries) this.#summaries.remove(segment, done);
    else done();
  }
}
