/**
 * Crash recovery: reads the segments at startup and decides whether the log is clean, torn or damaged (R-D3).
 *
 *   list > enter segment > frames ... > end of segment --next one chains--> enter segment
 *                                            `--else--> judge > clean or torn: settle > done
 *                                                             > damaged: done; later quarantine > settle
 *
 * - The bad place is the first one at which the checksum chain breaks. It is damage if something was written after it
 *   had been fsynced. The proof is a valid frame whose write began after it (`writeStart` in record.ts), or any valid record
 *   in a later segment. Otherwise it is a torn tail: a power cut can keep any subset of the sectors of the write in flight, so
 *   valid frames of that write prove nothing.
 * - It is also damage if the newest segment was removed or cut, which no crash does (shortfall.ts).
 * - A damaged log is not changed until `quarantine` is called. That copies or renames first and truncates last, so a crash in the
 *   middle leaves either the damage or a cleanly truncated log.
 * - A torn tail is discarded for good (settling.ts).
 * - The lowest existing file need not be segment 1 (R35). In that case a later record, possibly beyond any damage, must say that
 *   the log starts there or later (`begins` in record.ts). Without such a record, a file of unknown content is missing, and the
 *   whole log is quarantined.
 * - For a full segment that has a summary (summary.ts), only the summary is read, except for the newest segments. Damage in such
 *   a segment is not found here. A reader or the scrubber (scrubber.ts) finds it later and deletes the summary, so that the next
 *   startup reads the segment.
 * - A compacted file names the segment that follows it, and any files in between are ignored (R139). It was durable before it got
 *   its name, so any fault in it is damage. Nothing is ever appended to it: a log that ends with it goes on in that next segment.
 * - Memory use does not grow with the log: it holds one block at a time, plus the log's tail (replay.ts).
 */

import type { LogPlace } from '../../../protocol/dedup/keyedWrites.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Extent } from '../../../protocol/formats/identityRecord.ts';
import {
  type CompactedFile,
  compactedHeaderBytes,
  decodeFrameHeader,
  decodeSegmentHeader,
  type FrameHeader,
  findFrames,
  framesOffsetOf,
  type Place,
  type SegmentHeader,
  segmentHeaderBytes,
} from '../../../protocol/formats/record.ts';
import type { Disk, DiskError, DiskFile } from '../../ports.ts';
import { type EndOfFrames, walkFrames } from './frames.ts';
import { compactedLogFile, type LogFile } from './logFiles.ts';
import { OpenSegments } from './openSegments.ts';
import type { Replay } from './replay.ts';
import { segmentName } from './segmentFiles.ts';
import type { SegmentSizes } from './segmentSizes.ts';
import { settle } from './settling.ts';
import { findShortfall } from './shortfall.ts';
import { KeysAhead, type KnownSegment, type Summaries } from './summaries.ts';

const blockBytes = 2 * 1024 * 1024;

export type Verdict =
  | { readonly kind: 'clean' }
  | { readonly kind: 'torn'; readonly at: Place }
  | { readonly kind: 'damaged'; readonly at: Place; readonly why: string };

/** The state from which the writer continues. */
export interface WriterState {
  readonly segment: number;
  readonly file: DiskFile;
  /** The offset of the next write, or 0 if the segment is blank. */
  readonly end: number;
  /** The next segment, if it already exists. */
  readonly next: DiskFile | null;
  /** The files before this segment, oldest first. */
  readonly earlier: readonly LogFile[];
  /** The segments for which only the summary was read, in ascending order. */
  readonly adopted: readonly number[];
  readonly chain: number;
  /** The highest write number ever found. */
  readonly write: number;
}

export type ScanOutcome =
  | { readonly kind: 'open'; readonly verdict: Verdict; readonly writer: WriterState; readonly fresh: boolean }
  | { readonly kind: 'damaged'; readonly verdict: Verdict & { readonly kind: 'damaged' } }
  | { readonly kind: 'failed'; readonly error: DiskError };

type LastFrame = Extract<EndOfFrames, { kind: 'end' | 'refused' }>;

const newestFloor = (known: ReadonlyMap<number, KnownSegment>): LogPlace => {
  let newest: LogPlace = { index: 0, lamport: 0 };
  for (const { summary } of known.values()) if (summary.floor.index > newest.index) newest = summary.floor;
  return newest;
};

const newestTable = (known: ReadonlyMap<number, KnownSegment>): Index =>
  [...known.values()].reduce(
    (newest, { summary }) => Math.max(newest, summary.configurations.at(-1)?.configuration?.tableFrom ?? 0),
    0,
  );

export class Recovery {
  readonly #segments: OpenSegments;
  readonly #replay: Replay;
  #done: (outcome: ScanOutcome) => void = () => {};
  #again: () => void = () => {};
  /** The files that have been read to their end. */
  #files: LogFile[] = [];
  /** The header of the good part of a damaged compacted file. */
  #cut: (SegmentHeader & { readonly compacted: CompactedFile }) | null = null;
  #lowest = 1;
  /** The files lack the entries up to `#missingTo`. That is fine if a record says that they were trimmed (`#droppedTo`). */
  #missingTo: Index = 0;
  #droppedTo: Index = 0;
  #chain = 0;
  /** Where the write of the newest good frame began. */
  #writeStart: Place = { segment: 1, offset: 0 };
  #highestWrite = 0;
  #fresh = false;
  readonly #summaries: Summaries | null;
  #known: ReadonlyMap<number, KnownSegment> = new Map();
  #keys: KeysAhead | null = null;
  /** The key table's floor: keys up to here have been evicted for good. */
  #keyFloor: LogPlace = { index: 0, lamport: 0 };
  readonly #adopted: number[] = [];
  readonly #extent: Extent | undefined;

  constructor(
    disk: Disk,
    sizes: SegmentSizes,
    replay: Replay,
    summaries: Summaries | null,
    extent: Extent | undefined,
  ) {
    this.#extent = extent;
    this.#segments = new OpenSegments(disk, sizes, (error) => this.#done({ kind: 'failed', error }));
    this.#summaries = summaries;
    this.#replay = replay;
  }

  /** Reads the log and reports the verdict. If the reader does not confirm what it has received, this calls `again` instead. */
  run(done: (outcome: ScanOutcome) => void, again: () => void): void {
    this.#done = done;
    this.#again = again;
    const { reader } = this.#replay;
    this.#segments.list(() =>
      reader.onFiles ? reader.onFiles(this.#segments.names, () => this.#begin()) : this.#begin(),
    );
  }

  #begin(): void {
    const { numbers, names } = this.#segments;
    const { reader } = this.#replay;
    const [lowest] = numbers;
    this.#fresh = lowest === undefined;
    if (lowest === undefined) return this.#conclude({ segment: 1, offset: 0 }, { kind: 'clean' });
    this.#lowest = lowest;
    const summaries = this.#summaries;
    if (!summaries) return this.#enter(lowest);
    summaries.read(numbers, names, (known) => {
      this.#known = known;
      this.#keyFloor = newestFloor(known);
      // The stream table is rebuilt from its checkpoint or its image, so later segments with streams must be read (R49, R79).
      const checkpoint = newestTable(known);
      const tableFrom = reader.onTable?.(checkpoint) ?? checkpoint;
      for (const [segment, { summary, next }] of known)
        if (summary.streamsFrom > 0 && next.begin.position.index >= tableFrom) known.delete(segment);
      const keyed = [...known].filter(([, each]) => this.#hasKeys(each)).sort(([a], [b]) => a - b);
      this.#keys = new KeysAhead(summaries, keyed);
      reader.onFloor?.(this.#keyFloor, this.#keys.marks);
      this.#enter(lowest);
    });
  }

  #conclude(end: Place, verdict: Verdict): void {
    const { reader, locations } = this.#replay;
    if (reader.confirm?.(locations.commit, verdict.kind === 'damaged') === false) {
      this.#segments.close(() => false);
      reader.onBeginning?.();
      this.#again();
    } else if (verdict.kind === 'damaged') this.#done({ kind: 'damaged', verdict });
    else this.#segments.removeLeftovers(() => this.#settle(end, verdict));
  }

  // ------------------------------------------------------------------------------------------------------ reading

  #enter(first: number): void {
    for (let segment = first; ;) {
      const known = this.#known.get(segment);
      if (!known) return this.#readHeader(segment);
      if (!this.#continues(segment, known.header)) return;
      if (this.#hasKeys(known)) return this.#adoptWithKeys(segment, known);
      this.#adopt(segment, known, null);
      segment = known.next.number;
    }
  }

  /** Whether the segment holds keys that the key table still needs. */
  #hasKeys({ next, summary }: KnownSegment): boolean {
    return summary.keysBytes > 0 && (summary.tellsKeys || next.begin.position.index > this.#keyFloor.index);
  }

  #readHeader(segment: number): void {
    this.#segments.read(segment, 0, compactedHeaderBytes, (bytes) => {
      const header = decodeSegmentHeader(bytes, segment);
      if (header === 'unsupported') this.#unsupported({ segment, offset: 0 });
      else if (header === 'malformed')
        this.#judge(segment === this.#lowest ? { segment, offset: 0 } : this.#endBefore(segment));
      else if (this.#continues(segment, header)) this.#frames(segment, header);
    });
  }
  /** Where the log goes on if nothing in this segment counts. */
  #endBefore(segment: number): Place {
    const previous = this.#files.findLast((each) => each.segment < segment) as LogFile;
    return previous.compacted ? { segment, offset: 0 } : { segment: previous.segment, offset: previous.end };
  }

  /** Whether the segment with this header continues the log. If not, reports the damage. */
  #continues(segment: number, { previousCrc, begin, compacted }: SegmentHeader): boolean {
    const isLowest = segment === this.#lowest;
    // A rewrite leaves out a log that was replaced (R34), so even segment 1 may begin later.
    if (isLowest && (segment > 1 || (compacted && begin.position.index > 0))) {
      this.#chain = previousCrc;
      this.#missingTo = Math.max(1, begin.position.index); // The missing files may have held only a marker.
      this.#replay.beginWith(begin);
    }
    const fits = previousCrc === this.#chain && begin.position.index === this.#replay.end.position.index;
    if (fits) {
      this.#segments.close((each) => each >= segment - 1);
      this.#writeStart = { segment, offset: 0 };
    } else if (isLowest) this.#damaged({ segment, offset: 0 }, 'the log does not begin with this segment');
    else this.#damaged(this.#endBefore(segment), `segment ${segment} does not continue it`);
    return fits;
  }

  /** Takes a segment from its summary, without reading its frames. */
  #adopt(segment: number, { header, fileBytes, summary, next }: KnownSegment, keys: Uint32Array | null): void {
    this.#replay.adopt(segment, summary, next.begin, keys);
    this.#droppedTo = Math.max(this.#droppedTo, summary.droppedTo);
    this.#chain = next.previousCrc;
    this.#highestWrite = Math.max(this.#highestWrite, next.firstWrite - 1);
    if (header.compacted) this.#addCompacted(segment, header.compacted);
    else this.#files.push({ segment, end: summary.end, bytes: fileBytes });
    this.#adopted.push(segment);
  }
  #adoptWithKeys(segment: number, known: KnownSegment): void {
    this.#keys?.take(segment, (keys) => {
      if (!keys) return this.#frames(segment, known.header);
      this.#adopt(segment, known, keys);
      this.#enter(known.next.number);
    });
  }

  #frames(segment: number, header: SegmentHeader): void {
    this.#replay.reader.onSegment?.(segment, this.#segments.numbers.at(-1) as number);
    this.#segments.open(segment, (file) =>
      walkFrames({
        file,
        from: { segment, offset: framesOffsetOf(header) },
        chain: this.#chain,
        blockBytes,
        take: (frame, batch, place) => {
          const why = batch && this.#apply(frame, batch, place);
          if (why) return why;
          if (frame.begins) this.#droppedTo = Math.max(this.#droppedTo, frame.previous.index);
          this.#replay.commitTo(frame.commit);
          this.#chain = frame.crc;
          this.#highestWrite = Math.max(this.#highestWrite, frame.write);
          this.#writeStart = { segment, offset: frame.writeStart };
          return null;
        },
        done: (end) => {
          if (end.kind === 'failed') this.#done(end);
          else if (end.kind === 'unsupported') this.#unsupported(end.at);
          else if (header.compacted) this.#endOfCompacted(header, header.compacted, end);
          else this.#endOfFrames(end, file.bytes);
        },
      }),
    );
  }

  /**
   * Replays a frame's batch. Returns null, or the reason why it does not fit. The lowest file may start inside an uncommitted tail.
   * If a frame replaces that tail from an earlier point, the log starts with that frame.
   */
  #apply({ previous, begins }: FrameHeader, batch: Batch, place: Place): string | null {
    const replay = this.#replay;
    const mayBeReplaced = this.#missingTo > 0 && replay.locations.commit === this.#missingTo;
    if (mayBeReplaced && previous.index < this.#missingTo + (begins ? 1 : 0)) {
      this.#missingTo = Math.max(1, previous.index); // Even if no entry is missing, the missing files need a record.
      return replay.restart(previous, batch, place);
    }
    return begins ? replay.beginAnew(previous, batch, place) : replay.add(previous, batch, place);
  }

  #endOfFrames(end: LastFrame, fileBytes: number): void {
    const { segment, offset } = end.at;
    this.#files.push({ segment, end: offset, bytes: fileBytes });
    if (end.kind === 'refused') this.#damaged(end.at, end.why);
    else if (this.#segments.has(segment + 1)) this.#enter(segment + 1);
    else this.#judge(end.at);
  }

  #endOfCompacted(header: SegmentHeader, compacted: CompactedFile, end: LastFrame): void {
    const { segment, offset } = end.at;
    const chain = this.#chain;
    if (end.kind === 'refused' || offset !== compacted.bytes || chain !== compacted.lastCrc) {
      this.#cut = { ...header, compacted: { ...compacted, bytes: offset, lastCrc: chain, nextCrc: chain } };
      this.#files.push(compactedLogFile(segment, this.#cut.compacted));
      const why = end.kind === 'refused' ? end.why : `the file ${segmentName(segment)} lacks entries that it once held`;
      return this.#damaged(end.at, why);
    }
    const { next } = compacted;
    this.#addCompacted(segment, compacted);
    if (this.#segments.has(next)) this.#enter(next);
    else this.#damaged({ segment: next, offset: 0 }, `segment ${next} is missing`);
  }

  #addCompacted(segment: number, compacted: CompactedFile): void {
    this.#files.push(compactedLogFile(segment, compacted));
    this.#segments.cover(segment, compacted.next);
    this.#chain = compacted.nextCrc;
  }

  // ------------------------------------------------------------------------------------------------------ judging

  /** Decides between clean, torn and damaged when the chain continues neither at `bad` nor in the next segment. */
  #judge(bad: Place): void {
    this.#segments.dataAfter(bad, (data) => {
      for (const frame of findFrames(data, bad)) {
        this.#highestWrite = Math.max(this.#highestWrite, frame.write);
        if (frame.writeStart > bad.offset) return this.#damaged(bad, `write ${frame.write} follows it`);
      }
      this.#evidence(bad.segment + 1, false, (isProof, hasData) => {
        // Zeros can be the normal end of a segment, but the writer never skips a whole one.
        const mayBeEnd = data.length === 0 && bad.offset > 0;
        if (isProof && !mayBeEnd) return this.#damaged(bad, 'a later segment was written');
        if (isProof) return this.#judgeNext(bad);
        const missing = this.#segments.missingAfter(bad.segment);
        if (missing) return this.#damaged(bad, `segment ${missing} is missing`);
        findShortfall(this.#segments, bad, data, this.#extent, (why) => {
          if (why) return this.#damaged(bad, why);
          if (!this.#beginsWell()) return this.#damaged(bad, `segment ${this.#lowest - 1} is missing`);
          const torn = data.length > 0 || hasData;
          this.#conclude(bad, torn ? { kind: 'torn', at: bad } : { kind: 'clean' });
        });
      });
    });
  }

  /**
   * There are only zeros at `bad`, as at the normal end of a segment, but the next segment starts badly. Usually its first write
   * was torn or damaged. If its first frame chains to a frame that we do not have, though, the zeros have replaced data.
   */
  #judgeNext(bad: Place): void {
    const next = { segment: bad.segment + 1, offset: 0 };
    this.#segments.dataAfter(next, (data) => {
      const first = decodeFrameHeader(data, segmentHeaderBytes, { ...next, offset: segmentHeaderBytes });
      const followsOther = typeof first === 'object' && first.previousCrc !== this.#chain;
      if (followsOther) this.#damaged(bad, 'the next segment continues from entries that are missing');
      else this.#judge(next);
    });
  }

  /** Checks whether this or any later segment holds a valid record (`isProof`), or at least non-zero bytes (`hasData`). */
  #evidence(segment: number, hadData: boolean, then: (isProof: boolean, hasData: boolean) => void): void {
    if (!this.#segments.has(segment)) {
      then(false, hadData);
      return;
    }
    this.#segments.dataAfter({ segment, offset: 0 }, (data) => {
      let isProof = decodeSegmentHeader(data, segment) !== 'malformed';
      for (const frame of findFrames(data, { segment, offset: 0 })) {
        this.#highestWrite = Math.max(this.#highestWrite, frame.write);
        isProof = true;
      }
      if (isProof) then(true, true);
      else this.#evidence(segment + 1, hadData || data.length > 0, then);
    });
  }

  // ----------------------------------------------------------------------------------------------------- settling

  #settle(end: Place, verdict: Verdict): void {
    const { segment, offset } = end;
    const earlier = this.#files.filter((each) => each.segment < segment);
    settle(this.#segments, end, this.#writeStart, (file, next) => {
      this.#segments.close((each) => each === segment || (next !== null && each === segment + 1));
      const writer = { segment, file, end: offset, next, earlier, adopted: this.#adopted };
      const state = { ...writer, chain: this.#chain, write: this.#highestWrite };
      this.#done({ kind: 'open', verdict, fresh: this.#fresh, writer: state });
    });
  }

  // --------------------------------------------------------------------------------------------------- quarantine

  #damaged(at: Place, why: string): void {
    const tell = (place: Place): void => this.#conclude(place, { kind: 'damaged', at: place, why });
    const beyond = this.#segments.numbers.filter((segment) => segment >= at.segment);
    this.#findBeginning(beyond, () => {
      if (this.#beginsWell()) return tell(at);
      this.#replay.forget();
      this.#chain = 0;
      this.#files = [];
      this.#cut = null;
      tell({ segment: this.#lowest, offset: 0 });
    });
  }

  /** Whether the log starts at segment 1, or a record confirms that the entries before the lowest segment were trimmed. */
  #beginsWell(): boolean {
    return this.#lowest === 1 || (this.#missingTo > 0 && this.#droppedTo >= this.#missingTo);
  }
  /** Searches beyond the damage for the record of the trim. Starts with the newest segment, where it is most likely to be. */
  #findBeginning(segments: number[], then: () => void): void {
    const segment = segments.pop();
    if (this.#beginsWell() || this.#missingTo === 0 || segment === undefined) return then();
    this.#segments.dataAfter({ segment, offset: 0 }, (data) => {
      const frames = [...findFrames(data, { segment, offset: 0 })].filter(({ begins }) => begins);
      this.#droppedTo = Math.max(this.#droppedTo, ...frames.map(({ previous }) => previous.index));
      this.#findBeginning(segments, then);
    });
  }

  /** Quarantines the damaged part, and then truncates the log before it. */
  quarantine(verdict: Verdict & { readonly kind: 'damaged' }, done: (outcome: ScanOutcome) => void): void {
    this.#done = done;
    const { at } = verdict;
    const isAll = at.segment === this.#lowest && at.offset === 0;
    if (isAll) this.#adopted.length = 0;
    const segments = this.#segments;
    const cut = this.#cut;
    const goOnAt = (end: Place): void => this.#settle(end, verdict);
    const truncate = (): void => {
      if (isAll) goOnAt({ segment: 1, offset: 0 });
      else if (cut) segments.cutCompacted(cut, at.offset, () => goOnAt({ segment: cut.compacted.next, offset: 0 }));
      else goOnAt(at.offset > 0 ? at : this.#endBefore(at.segment));
    };
    segments.removeLeftovers(() => segments.quarantineAfter(at, truncate));
  }

  #unsupported({ segment, offset }: Place): void {
    const message = `${segmentName(segment)} at ${offset} was written by a newer version of this program: start the node with that version`;
    this.#done({ kind: 'failed', error: { kind: 'failed', message } });
  }
}
