/**
 * SegmentedLog: the log's batches in segment files, written in groups, read in blocks (R-D1, R-D3).
 *
 *   new > recover --clean, torn--> open
 *                 --damaged--> [the caller makes `damaged` durable] > quarantine > open
 *
 * It knows where bytes lie; what they mean to the protocol, and the newest batches themselves, are the LogicalLog's. The
 * logical log may be ahead of this one by what is being written.
 *
 * A1. One write or mark at a time; the next only after the last has called back. A write is one DiskFile.write, or one
 *     for each segment when the group does not fit into the current one (then each has a write number of its own).
 * A2. 'full' means that nothing was written and nothing has changed: the same call may be made again. 'failed' is for
 *     ever (R-D2): the process must end.
 * A3. A segment is made, pre-zeroed, when the one before it is half full; so a roll waits for it only when the disk is
 *     slower than the writes. It needs no room on the disk later: a full disk stops writes here and nowhere else, and is
 *     known (`hasRoom`) while half a segment is left for what is under way. At its end some room is kept for markers, without
 *     which no file may go.
 * A4. Segments are never reused. A frame replaces what stands behind `previous`, never at or below the commit (R7).
 * A5. A read gives only whole, live, checked batches, the first one with `after + 1`, the others following it without gap.
 * A6. The log may begin anywhere. Files go from the front, the oldest first, behind a marker that says so on disk (R35); and a
 *     batch that `begins` takes the place of the whole log, in one frame (R34). Whoever writes either has made sure that
 *     older releases do not start on this folder (R41).
 */
import type { Disk, DiskError, DiskFile } from '../ports.ts';
import { type Index, type Lamport, type Position, samePosition, start } from '../protocol/epoch.ts';
import type { KeyTable } from '../protocol/keyTable.ts';
import { invariant, type LogMark, logStart, type RecoveredLog } from '../protocol/logicalLog.ts';
import { frameBytes, type Place, segmentHeaderBytes } from '../protocol/record.ts';
import { encodeGroup, type FrameItem, itemBytes, type LogItem } from './group.ts';
import { Locations } from './locations.ts';
import { NextSegment } from './nextSegment.ts';
import { type ReadOutcome, SegmentReader } from './reader.ts';
import { Recovery, type Verdict, type WriterState } from './recovery.ts';
import { type RecoveryReader, Replay } from './replay.ts';
import { segmentName } from './segmentFiles.ts';
import { Summaries } from './summaries.ts';
import { type FullSegment, type Pace, survey } from './survey.ts';

export type { LogItem } from './group.ts';
export type { ReadOutcome } from './reader.ts';
export type { Verdict } from './recovery.ts';
export type { RecoveryReader } from './replay.ts';

export interface SegmentedLogOptions {
  /** Size of a segment's file. Must hold the biggest group that is ever written: see `maxGroupBytes`. */
  readonly segmentBytes: number;
  /** How many bytes of committed batches recovery hands over, beside all the uncommitted ones. */
  readonly cacheBytes: number;
  /**
   * Of whatever summaries of segments depend on beside the log (summary.ts); absent: none are used, and a start reads all that
   * there is.
   */
  readonly stamp?: number;
}
export const defaultSegments: SegmentedLogOptions = { segmentBytes: 32 * 1024 * 1024, cacheBytes: 8 * 1024 * 1024 };

export interface Recovered {
  readonly kind: 'recovered';
  /** After 'damaged' the log is what stands before the damage; `quarantine` must be called before anything else. */
  readonly verdict: Verdict;
  /** For `new LogicalLog`. */
  readonly log: RecoveredLog;
  readonly last: Position;
  readonly lastLamport: Lamport;
  readonly nextId: number;
  readonly commit: Index;
  /**
   * There was no segment at all. With an identity that is bound to a cluster this is a lost log, not a new one: segments
   * are made before a node is bound. The caller must treat it as damage (so does `--memory` after a restart).
   */
  readonly fresh: boolean;
}
export type RecoverOutcome = Recovered | { readonly kind: 'failed'; readonly error: DiskError };
export type WriteOutcome = { readonly kind: 'written' } | Trouble;
export type Trouble = { readonly kind: 'full' | 'failed'; readonly error: DiskError };

/** A3. */
const roomForMarkers = 16 * frameBytes(0);

export class SegmentedLog {
  readonly #disk: Disk;
  readonly #options: SegmentedLogOptions;
  readonly #reader: SegmentReader;
  readonly #summaries: Summaries | null;
  /** Segments that have a summary, or cannot; and those of which nothing else was read yet. */
  readonly #summarized = new Set<number>();
  #unread: number[] = [];
  #recovery: Recovery | null = null;
  /** Damage was found after the start. */
  damageFound = false;
  #damage: (Verdict & { readonly kind: 'damaged' }) | null = null;
  #locations = new Locations();
  #end: LogMark = logStart;
  #state: 'new' | 'recovering' | 'open' | 'failed' = 'new';
  #writing = false;

  #segment = 0;
  /** The lowest that is there, and the lowest that is to stay. */
  #lowest = 1;
  #firstKept = 1;
  #unlinking = false;
  #file: DiskFile | null = null;
  #fileEnd = 0;
  /** By number - 1: where the frames of each segment end. */
  #ends: number[] = [];
  #bytesBefore = 0;
  #chain = 0;
  #write = 0;
  readonly #next: NextSegment;
  #preparedFor = 0;

  constructor(disk: Disk, options: Partial<SegmentedLogOptions> = {}) {
    this.#disk = disk;
    this.#options = { ...defaultSegments, ...options };
    this.#next = new NextSegment(disk, this.#options.segmentBytes);
    this.#reader = new SegmentReader(disk);
    this.#summaries = options.stamp === undefined ? null : new Summaries(disk, options.stamp);
  }

  /** The entry before the first one that can be read here; `start` for a whole log. */
  get beginning(): Position {
    return this.#locations.beginning;
  }
  /** Of the first message behind it. */
  get lowestId(): number {
    return this.#locations.lowestId;
  }
  /** The durable end. */
  get last(): Position {
    return this.#locations.last;
  }
  /** Bytes in use in all segments. */
  get bytes(): number {
    return this.#bytesBefore + this.#fileEnd;
  }
  get segments(): number {
    return this.#segment;
  }
  /** The first entry of the oldest segment that is among the newest `bytes`; of the newest one, if that alone is more. */
  firstWithin(bytes: number): Index {
    return this.#locations.firstWithin(bytes, (segment) => this.#ends[segment - 1] ?? 0);
  }
  /** False while there is no room for the next segment. */
  get hasRoom(): boolean {
    return this.#next.hasRoom;
  }
  /** Called when that changes. */
  set onRoomChanged(hear: () => void) {
    this.#next.onRoomChanged = hear;
  }
  /** What one `write` may take on disk at most: the sum of `frameBytes(batch.bytes.length)`. */
  get maxGroupBytes(): number {
    return this.#options.segmentBytes - segmentHeaderBytes;
  }

  // --------------------------------------------------------------------------------------------------- recovering

  /** Reads the whole log. Once, first. A full disk matters only when there is no segment yet: then it is 'failed'. */
  recover(reader: RecoveryReader, done: (outcome: RecoverOutcome) => void): void {
    invariant(this.#state === 'new', 'A1', `recover while ${this.#state}`);
    this.#state = 'recovering';
    const replay = new Replay(reader, this.#options.cacheBytes);
    const recovery = new Recovery(this.#disk, this.#options.segmentBytes, replay, this.#summaries);
    this.#recovery = recovery;
    recovery.run((outcome) => {
      if (outcome.kind === 'failed') {
        this.#state = 'failed';
        return done(outcome);
      }
      this.#locations = replay.locations;
      this.#end = replay.end;
      if (outcome.kind === 'damaged') this.#damage = outcome.verdict;
      else this.#open(outcome.writer);
      const { position: last, lamport: lastLamport, nextId } = replay.end;
      const log = replay.finish();
      const fresh = outcome.kind === 'open' && outcome.fresh;
      done({ kind: 'recovered', verdict: outcome.verdict, log, last, lastLamport, nextId, commit: log.commit, fresh });
    });
  }

  /** After the verdict 'damaged', and only once `damaged` is durable: puts the damaged part aside, never deletes it. */
  quarantine(done: (outcome: WriteOutcome) => void): void {
    invariant(this.#damage !== null && this.#recovery !== null, 'A1', 'quarantine without damage');
    this.#recovery.quarantine(this.#damage, (outcome) => {
      if (outcome.kind === 'open') {
        this.#damage = null;
        this.#open(outcome.writer);
        if (this.beginning.index === 0) return done({ kind: 'written' });
        // The record that said where the log begins may have stood in the damaged part.
        return this.#begin([{ previous: this.beginning, batch: null, begins: true }], this.#locations.commit, done);
      }
      this.#state = 'failed';
      const message = 'the log is still damaged after the quarantine';
      done({ kind: 'failed', error: outcome.kind === 'failed' ? outcome.error : { kind: 'failed', message } });
    });
  }

  #open(writer: WriterState): void {
    this.#segment = writer.segment;
    this.#lowest = writer.lowest;
    this.#firstKept = writer.lowest;
    this.#file = writer.file;
    this.#fileEnd = writer.end;
    this.#ends = writer.ends;
    this.#unread = [...writer.adopted];
    for (const segment of writer.adopted) this.#summarized.add(segment);
    this.#bytesBefore = writer.ends.reduce((sum, end) => sum + end, -writer.end);
    this.#chain = writer.chain;
    this.#write = writer.write;
    this.#next.file = writer.next;
    this.#recovery = null;
    this.#state = 'open';
    this.#prepareEarly();
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** Appends a group; durable, all of it, when it reports 'written'. `commit` is this node's own, for its next start. */
  write(items: readonly LogItem[], commit: Index, done: (outcome: WriteOutcome) => void): void {
    invariant(items.length > 0, 'A1', 'an empty group');
    this.#begin(items, commit, done);
  }

  /** A frame without a batch that carries the newest commit: when there is nothing to write it with. */
  mark(commit: Index, done: (outcome: WriteOutcome) => void): void {
    this.#begin([{ previous: start, batch: null }], commit, done);
  }

  /** Whether `drop` finds a file. */
  hasFileBefore(first: Index): boolean {
    return (this.#locations.beginningBefore(first)?.before.index ?? 0) > this.beginning.index;
  }
  /**
   * Drops the files that hold nothing but entries before `first`, which is committed. `beginning` is the new one when it calls
   * back 'written', and those entries can be read no more; the files go one after the other while writes go on, and what a crash
   * leaves of them goes with the next call. A write like others (A1, A2); without anything to drop it writes nothing.
   */
  drop(first: Index, commit: Index, done: (outcome: WriteOutcome) => void): void {
    invariant(first <= this.#locations.commit + 1, 'R35', `entries before ${first} are not all committed`);
    const chapter = this.#locations.beginningBefore(first);
    const finish = (outcome: WriteOutcome): void => {
      if (outcome.kind === 'written' && chapter && chapter.segment > this.#firstKept) {
        this.#locations.beginWith(chapter);
        this.#firstKept = chapter.segment;
        this.#reader.forget();
      }
      done(outcome);
      if (outcome.kind === 'written') this.#unlink();
    };
    if (chapter && chapter.before.index > this.beginning.index)
      this.#begin([{ previous: chapter.before, batch: null, begins: true }], commit, finish);
    else finish({ kind: 'written' });
  }

  #begin(items: readonly FrameItem[], commit: Index, done: (outcome: WriteOutcome) => void): void {
    invariant(
      this.#state === 'open' && !this.#writing,
      'A1',
      `a write while ${this.#writing ? 'writing' : this.#state}`,
    );
    let bytes = 0;
    let spare = 0;
    let end = this.#locations.last;
    for (const item of items) {
      const { previous, batch, begins } = item;
      bytes += itemBytes(item);
      if (!batch) continue;
      if (!this.hasRoom) spare = roomForMarkers;
      // A4. Also a batch of the same group may be replaced; that it stands there, `append` asserts.
      const lowest = this.#locations.commit + (begins ? 1 : 0);
      invariant(previous.index >= lowest, 'R7', `an order to replace entries behind ${previous.index}`);
      const follows = begins || samePosition(previous, end) || previous.index < end.index;
      invariant(
        follows && batch.baseIndex === previous.index + 1,
        'A4',
        `a batch ${batch.baseIndex} behind ${end.index}`,
      );
      end = batch.end;
    }
    invariant(bytes <= this.maxGroupBytes, 'A1', `a group of ${bytes} bytes, at most ${this.maxGroupBytes} fit`);
    this.#writing = true;
    const finish = (outcome: WriteOutcome): void => {
      this.#writing = false;
      if (outcome.kind === 'failed') this.#state = 'failed';
      done(outcome);
    };
    if (this.#start() + bytes + spare <= this.#currentFile().bytes) {
      this.#put(items, 0, commit, finish);
      return;
    }
    this.#prepare((outcome) => (outcome.kind === 'written' ? this.#put(items, 0, commit, finish) : finish(outcome)));
  }

  #currentFile(): DiskFile {
    invariant(this.#file !== null, 'A1', 'no segment is open');
    return this.#file;
  }

  /** Where the next frame lies. */
  #start(): number {
    return this.#fileEnd === 0 ? segmentHeaderBytes : this.#fileEnd;
  }

  /** Writes the items from `from` on: into this segment what fits, the rest into the next, which is ready then. */
  #put(items: readonly FrameItem[], from: number, commit: Index, done: (outcome: WriteOutcome) => void): void {
    const file = this.#currentFile();
    let end = this.#start();
    let to = from;
    for (; to < items.length; to++) {
      const after = end + itemBytes(items[to] as FrameItem);
      if (after > file.bytes) break;
      end = after;
    }
    if (to === from) {
      this.#prepare((outcome) => {
        if (outcome.kind !== 'written') {
          done(from === 0 ? outcome : { kind: 'failed', error: outcome.error });
          return;
        }
        this.#roll();
        this.#put(items, from, commit, done);
      });
      return;
    }
    const write = this.#write + 1;
    const at = { segment: this.#segment, offset: this.#fileEnd };
    const group = encodeGroup(items.slice(from, to), { at, write, chain: this.#chain, end: this.#end, commit });
    file.write(this.#fileEnd, group.parts, (outcome) => {
      if (!outcome.ok) {
        // Half a group is durable already: not "nothing has changed" (A2).
        const kind = outcome.error.kind === 'full' && from === 0 ? 'full' : 'failed';
        done({ kind, error: outcome.error });
        return;
      }
      this.#write = write;
      this.#chain = group.chain;
      this.#fileEnd += group.bytes;
      this.#ends[this.#segment - 1] = this.#fileEnd;
      for (let i = from; i < to; i++) {
        const { previous, batch, begins } = items[i] as FrameItem;
        if (!batch) continue;
        if (previous.index !== this.#end.position.index) this.#reader.forget();
        if (begins) this.#beginAnew(previous);
        this.#locations.append(previous, batch, group.places[i - from] as Place);
        this.#end = { position: batch.end, lamport: batch.endLamport, nextId: batch.nextId };
      }
      this.#locations.commitTo(commit);
      if (to < items.length) return this.#put(items, to, commit, done);
      this.#prepareEarly();
      this.#unlink();
      done({ kind: 'written' });
    });
  }

  #beginAnew(previous: Position): void {
    this.#locations.beginAnew(previous);
    this.#firstKept = this.#segment;
  }

  // ----------------------------------------------------------------------------------------------------- segments

  /** A6. One that cannot go now is tried again behind the next write. */
  #unlink(): void {
    if (this.#unlinking || this.#lowest >= this.#firstKept) return;
    this.#unlinking = true;
    this.#reader.close(this.#firstKept);
    const segment = this.#lowest;
    this.#disk.remove(segmentName(segment), (outcome) => {
      this.#unlinking = false;
      if (!outcome.ok && outcome.error.kind !== 'missing') return;
      this.#lowest = segment + 1;
      this.#summarized.delete(segment);
      this.#summaries?.remove(segment, () => {});
      this.#bytesBefore -= this.#ends[segment - 1] ?? 0;
      this.#ends[segment - 1] = 0;
      this.#unlink();
    });
  }

  #roll(): void {
    const next = this.#next.file;
    invariant(
      next !== null && this.#fileEnd > 0,
      'A3',
      'a roll without a prepared segment, or a frame that fits in none',
    );
    this.#currentFile().close();
    this.#bytesBefore += this.#fileEnd;
    this.#segment++;
    this.#file = next;
    this.#fileEnd = 0;
    this.#next.file = null;
  }

  /** Tries again to make the next segment, after there was no room for it. */
  seekRoom(): void {
    if (!this.hasRoom) this.#next.make(this.#segment + 1);
  }

  /** A3. Once for every segment: of a disk that is full then `seekRoom` is to be asked. */
  #prepareEarly(): void {
    if (this.#preparedFor === this.#segment || this.#fileEnd < this.#currentFile().bytes / 2) return;
    this.#preparedFor = this.#segment;
    this.#next.make(this.#segment + 1);
  }

  /** Calls back when the next segment is there. */
  #prepare(done: (outcome: WriteOutcome) => void): void {
    this.#next.make(this.#segment + 1, (error) => {
      if (error) done({ kind: error.kind === 'full' ? 'full' : 'failed', error });
      else done({ kind: 'written' });
    });
  }

  // ------------------------------------------------------------------------------------------------------ reading

  /**
   * Committed batches from the disk, about `maxBytes`, at least one, the first holding `after + 1`; none at the log's end.
   * What is newer than the commit is the LogicalLog's to give. Calls back at once when there is nothing to read, and 'gone' for
   * what stands before the beginning.
   */
  read(after: Index, maxBytes: number, done: (outcome: ReadOutcome) => void): void {
    this.#reader.read({ locations: this.#locations, ends: this.#ends, after, maxBytes, done });
  }

  // ---------------------------------------------------------------------------------------------------- summaries

  /** A full segment that lacks its summary, else one of which the start has read nothing else; null for none. */
  nextToSurvey(): FullSegment | null {
    if (!this.#summaries || this.#state !== 'open') return null;
    const settled = this.#locations.firstSettled((segment) => !this.#summarized.has(segment));
    const unread = settled ? undefined : this.#unread.shift();
    const found = settled ?? (unread === undefined ? null : { segment: unread, isCrossed: false });
    return found && { ...found, end: this.#ends[found.segment - 1] ?? 0 };
  }

  /** Reads it, and writes its summary where it has none. Says what is damaged, or null. */
  survey(full: FullSegment, keys: KeyTable, pace: Pace, done: (why: string | null) => void): void {
    const summaries = this.#summaries as Summaries;
    const { segment } = full;
    const isKnown = this.#summarized.has(segment);
    survey({ ...full, disk: this.#disk, summaries, keys, pace }, (found) => {
      this.#summarized.add(segment);
      if (segment < this.#firstKept || found.kind === 'failed') done(null);
      else if (found.kind === 'damaged') this.distrust(segment, () => done(`segment ${segment}: ${found.why}`));
      else if (isKnown || !found.summary) done(null);
      else summaries.write(segment, found.summary, () => done(null));
    });
  }

  /** There is damage in this segment: the next start must read it. */
  distrust(segment: number, done: () => void): void {
    this.damageFound = true;
    if (this.#summaries) this.#summaries.remove(segment, done);
    else done();
  }

  /** An index to read after, so that the batch with this message is among the first 64 KiB that come. */
  locateId(id: number): Index {
    return this.#locations.indexFor(id);
  }
}
