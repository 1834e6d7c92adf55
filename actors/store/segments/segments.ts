/**
 * SegmentedLog stores the log's batches in segment files. It writes them by group commit and reads them in blocks (R-D1, R-D3).
 *
 *   new > recover --clean, torn--> open
 *                 --damaged--> [the caller makes `damaged` durable] > quarantine > open
 *
 * It knows where the bytes are. LogicalLog knows what they mean to the protocol and holds the newest batches. The logical log
 * may be ahead of this one by the writes in progress.
 *
 * - Only one write or marker is in flight at a time. A write is one DiskFile.write, or one per segment if the group does not fit
 *   into the current segment. Each of those has its own write number.
 * - 'full' means that nothing was written or changed, so the call can be retried. 'failed' is permanent, and the process must
 *   exit (R-D2).
 * - A segment is created and zero-filled when the previous one is half full, so a roll waits for it only if the disk is slower
 *   than the writes. It needs no more disk space later. A full disk therefore stops writes only here, and is detected (`hasRoom`)
 *   while half a segment is still left for writes in flight. The end of that segment is reserved for markers, because no file
 *   can be deleted without one.
 * - Segments may start small and grow (segmentSizes.ts). A write that is too large for the next one waits for a larger one.
 * - A segment that holds an erasure is closed before it is full, and shortened, so that it can be deleted in time (R-D5).
 * - The log's extent is saved after the first write to a segment and before that is reported, before a segment is shortened,
 *   at a clean stop, and in the background (extentSaver.ts). So it names the newest segment with acknowledged entries, and never
 *   claims more than the disk holds.
 * - Segments are never reused. A frame replaces everything after `previous`, but never a committed entry (R7).
 * - A read returns only complete, live, verified and contiguous batches, starting with the one that holds `after + 1`.
 * - The log may start at any index. Files are deleted oldest first, after a marker has recorded the new start on disk (R35). A
 *   batch with `begins` replaces the whole log in a single frame (R34). Before writing either, the caller must make sure that
 *   older releases refuse to start on this data directory (R41).
 * - Full files may be replaced by a compacted one, beside the writes (rewriting.ts).
 */

import { type Index, type Lamport, type Position, samePosition, start } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Extent } from '../../../protocol/formats/identityRecord.ts';
import { frameBytes, type Place, segmentHeaderBytes } from '../../../protocol/formats/record.ts';
import { invariant, type LogBoundary, logStart, type RecoveredLog } from '../../../protocol/logicalLog.ts';
import type { Task } from '../../../protocol/task.ts';
import type { Disk, DiskError, DiskFile } from '../../ports.ts';
import type { SegmentStart } from '../../runtime/events.ts';
import { type BuiltIndex, StreamStore } from '../streams/streamStore.ts';
import { Exchanges } from './exchanges.ts';
import { type FullFile, listFullFiles } from './fullFiles.ts';
import { encodeGroup, type FrameItem, itemBytes, type LogItem } from './group.ts';
import { Locations } from './locations.ts';
import { type LogFile, LogFiles } from './logFiles.ts';
import { NextSegment } from './nextSegment.ts';
import { Patrol } from './patrol.ts';
import { type ReadOutcome, SegmentReader } from './reader.ts';
import { Recovery, type ScanOutcome, type Verdict, type WriterState } from './recovery.ts';
import { Removals } from './removals.ts';
import { type RecoveryReader, Replay } from './replay.ts';
import { type RewriteOutcome, type RewritePace, rewrite } from './rewriting.ts';
import { allowsSmallSegments, type SegmentSizes, segmentSizeFor } from './segmentSizes.ts';
import { Summaries } from './summaries.ts';
import { type FullSegment, type Pace, survey } from './survey.ts';
import { Surveys } from './surveys.ts';

export type { LogItem } from './group.ts';
export type { ReadOutcome } from './reader.ts';
export type { Verdict } from './recovery.ts';
export type { RecoveryReader } from './replay.ts';

export interface SegmentedLogOptions extends SegmentSizes {
  /** How many bytes of committed batches recovery returns, in addition to all uncommitted ones. */
  readonly cacheBytes: number;
  /** How much of the newest stream batches stays in memory. Default: none. */
  readonly recentStreamBytes?: number;
  /**
   * A fingerprint of the settings that segment summaries depend on (summary.ts). If it is absent, summaries are not used and
   * startup reads every segment.
   */
  readonly stamp?: number;
  /** The extent that was saved last. A log that falls short of it is damaged. */
  readonly extent?: Extent | undefined;
}
export const defaultSegments: SegmentedLogOptions = { segmentBytes: 32 * 1024 * 1024, cacheBytes: 8 * 1024 * 1024 };

export interface Recovered {
  readonly kind: 'recovered';
  /** If 'damaged', the log holds only what precedes the damage, and `quarantine` must be called before anything else. */
  readonly verdict: Verdict;
  /** For `new LogicalLog`. */
  readonly log: RecoveredLog;
  readonly last: Position;
  readonly lastLamport: Lamport;
  readonly nextId: number;
  readonly commit: Index;
  /**
   * True if there were no segments at all. If the identity is bound to a cluster, this is a lost log rather than a new one, since
   * segments are created before binding. The caller must then treat it as damage. This also happens when `--memory` restarts.
   */
  readonly fresh: boolean;
}
export type RecoverOutcome = Recovered | { readonly kind: 'failed'; readonly error: DiskError };
export type WriteOutcome = { readonly kind: 'written' } | RequestError;
export type RequestError = { readonly kind: 'full' | 'failed'; readonly error: DiskError };

/** Keeps the log's extent outside of the segments, since a missing file cannot speak for itself. */
export interface ExtentKeeper {
  readonly extent: Extent | undefined;
  saveExtent(extent: Extent, done: (error: DiskError | null) => void): void;
}

const marker: FrameItem = { previous: start, batch: null };

/** The space at the end of a segment that is reserved for markers while the disk is full. */
const spaceForMarkers = 16 * frameBytes(0);

/** A segment is shortened to whole pages, so that the file system need not rewrite one that holds frames. */
const pageBytes = 4096;

/** The size of a new segment that these items fill. */
const bytesToHold = (items: readonly FrameItem[]): number =>
  items.reduce((sum, item) => sum + itemBytes(item), segmentHeaderBytes);

const fullSpeed: Pace = { rest: (goOn) => goOn(), isStopped: false };

export class SegmentedLog {
  readonly #disk: Disk;
  readonly #options: SegmentedLogOptions;
  readonly #files = new LogFiles();
  readonly #exchanges = new Exchanges();
  readonly #reader: SegmentReader;
  readonly #removals: Removals;
  readonly #summaries: Summaries | null;
  readonly streams: StreamStore;
  readonly surveys: Surveys;
  readonly patrol: Patrol;
  #recovery: Recovery | null = null;
  extentKeeper: ExtentKeeper | null = null;
  #damage: (Verdict & { readonly kind: 'damaged' }) | null = null;
  #locations = new Locations();
  #end: LogBoundary = logStart;
  #state: 'new' | 'recovering' | 'open' | 'failed' = 'new';
  #writing = false;

  #segment = 0;
  /** Segments below this one are waiting to be deleted. */
  #firstKept = 1;
  #file: DiskFile | null = null;
  #fileEnd = 0;
  #chain = 0;
  #write = 0;
  #lastWrite: Place | null = null;
  readonly #next: NextSegment;
  #preparedFor = 0;
  /** The segment that is to be closed early, or 0. */
  #closing = 0;

  constructor(disk: Disk, options: Partial<SegmentedLogOptions> = {}) {
    this.#disk = disk;
    this.#options = { ...defaultSegments, ...options };
    this.#next = new NextSegment(disk, this.#options);
    const files = this.#files;
    const exchanges = this.#exchanges;
    const reader = new SegmentReader(disk, files, exchanges);
    this.#reader = reader;
    this.#summaries = options.stamp === undefined ? null : new Summaries(disk, options.stamp);
    const isTrimmed = (segment: number): boolean => segment < this.#firstKept;
    this.streams = new StreamStore(disk, options.recentStreamBytes ?? 0, {
      reader,
      exchanges,
      isTrimmed,
      buildIndex: (segment, done) => this.#buildIndex(segment, done),
    });
    this.surveys = new Surveys(disk, this.#summaries, this.streams, {
      locations: () => (this.#state === 'open' ? this.#locations : null),
      describe: (segment) => this.#describe(segment),
      isFull: (segment) => segment < this.#segment,
      isTrimmed,
    });
    this.patrol = new Patrol(disk, {
      files,
      // A log in memory has no summaries, and no files that anybody could change.
      lastWrite: () => this.#summaries && this.#lastWrite,
      first: () => this.#firstKept,
      isCurrent: (file) => this.#isCurrent(file),
    });
    this.#removals = new Removals(disk, {
      files,
      reader,
      exchanges,
      isTrimmed,
      forget: (segment) => {
        this.surveys.forget(segment);
        this.streams.remove(segment);
      },
    });
  }

  /** The entry just before the first readable one, or `start` if the log was never trimmed. */
  get beginning(): Position {
    return this.#locations.beginning;
  }
  /** The id of the first readable message. */
  get lowestId(): number {
    return this.#locations.lowestId;
  }
  get lowestLamport(): Lamport {
    return this.#locations.lowestLamport;
  }
  /** The last durable entry. */
  get last(): Position {
    return this.#locations.last;
  }
  /** Bytes in use in all segments. */
  get bytes(): number {
    return this.#files.usedBytes;
  }
  /** The durable end of an open log. */
  get extent(): Extent {
    const segment = this.#segment;
    if (this.#fileEnd > 0 || segment === 1)
      return { segment, offset: this.#fileEnd, fileBytes: this.#currentFile().bytes };
    // Recovery ends before a blank segment.
    const { segment: previous, end: offset } = this.#files.before(segment) ?? { segment: segment - 1, end: 0 };
    return { segment: previous, offset, fileBytes: offset };
  }
  get segments(): number {
    return this.#segment;
  }
  /** The first entry of the newest segments that fit into `bytes`. The newest segment counts even if it alone is larger. */
  firstWithin(bytes: number): Index {
    return this.#locations.firstWithin(bytes, (segment) => this.#files.endOf(segment));
  }
  startsIn(after: Index, upTo: Index): SegmentStart[] {
    return this.#locations.startsIn(after, upTo, (segment) => this.#files.endOf(segment));
  }
  get segmentBytes(): number {
    return this.#options.segmentBytes;
  }
  /** The space that new segments have taken since startup, including one that is still empty. */
  get createdBytes(): number {
    return this.#next.createdBytes;
  }
  get isCreatingSegment(): boolean {
    return this.#next.isUnderWay && this.hasRoom;
  }
  /** How much can be written without another file. */
  get unusedBytes(): number {
    return this.#currentFile().bytes - this.#fileEnd + (this.#next.file?.bytes ?? 0);
  }
  /** False while there is no space for the next segment. */
  get hasRoom(): boolean {
    return this.#next.hasRoom;
  }
  /** Called when `hasRoom` changes. */
  set onRoomChanged(listener: () => void) {
    this.#next.onRoomChanged = listener;
  }
  /** The maximum size of one `write` on disk, measured as the sum of `frameBytes(batch.bytes.length)`. */
  get maxGroupBytes(): number {
    return this.#options.segmentBytes - segmentHeaderBytes;
  }

  // --------------------------------------------------------------------------------------------------- recovering

  /** Reads the whole log. Call it once, before anything else. A full disk makes it fail only if there is no segment yet. */
  recover(reader: RecoveryReader, done: (outcome: RecoverOutcome) => void): void {
    invariant(this.#state === 'new', 'log state', `cannot recover while ${this.#state}`);
    this.#state = 'recovering';
    this.#scan(reader, done);
  }
  #scan(reader: RecoveryReader, done: (outcome: RecoverOutcome) => void): void {
    const replay = new Replay(reader, this.#options.cacheBytes);
    const recovery = new Recovery(this.#disk, this.#options, replay, this.#summaries, this.#options.extent);
    this.#recovery = recovery;
    const finish = (outcome: ScanOutcome): void => {
      if (outcome.kind === 'failed') {
        this.#state = 'failed';
        return done(outcome);
      }
      this.#locations = replay.locations;
      this.streams.index = replay.streams;
      this.#end = replay.end;
      if (outcome.kind === 'damaged') this.#damage = outcome.verdict;
      else this.#open(outcome.writer);
      const { position: last, lamport: lastLamport, nextId } = replay.end;
      const log = replay.finish();
      const fresh = outcome.kind === 'open' && outcome.fresh;
      done({ kind: 'recovered', verdict: outcome.verdict, log, last, lastLamport, nextId, commit: log.commit, fresh });
    };
    recovery.run(finish, () => this.#scan(reader, done));
  }

  /** Moves the damaged part aside without deleting it. Call it after a 'damaged' verdict, once the `damaged` flag is durable. */
  quarantine(done: (outcome: WriteOutcome) => void): void {
    invariant(
      this.#damage !== null && this.#recovery !== null,
      'log state',
      'cannot quarantine a log that is not damaged',
    );
    this.#recovery.quarantine(this.#damage, (outcome) => {
      if (outcome.kind === 'open') {
        this.#damage = null;
        this.#open(outcome.writer);
        if (this.beginning.index === 0) return done({ kind: 'written' });
        // The record of the log's start may have been in the damaged part, so write it again.
        return this.#begin([{ previous: this.beginning, batch: null, begins: true }], this.#locations.commit, done);
      }
      this.#state = 'failed';
      const message = 'the log is still damaged after the quarantine';
      done({ kind: 'failed', error: outcome.kind === 'failed' ? outcome.error : { kind: 'failed', message } });
    });
  }

  #open(writer: WriterState): void {
    this.#segment = writer.segment;
    this.#firstKept = writer.earlier[0]?.segment ?? writer.segment;
    this.#file = writer.file;
    this.#fileEnd = writer.end;
    for (const file of writer.earlier) this.#files.add(file);
    this.#files.add({ segment: writer.segment, end: writer.end, bytes: writer.file.bytes });
    this.surveys.adopted(writer.adopted);
    this.#chain = writer.chain;
    this.#write = writer.write;
    this.#next.file = writer.next;
    this.#recovery = null;
    this.#state = 'open';
    this.#prepareEarly();
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** Appends a group, all of which is durable on 'written'. `commit` is this node's commit index, saved for the next startup. */
  write(items: readonly LogItem[], commit: Index, done: (outcome: WriteOutcome) => void): void {
    invariant(items.length > 0, 'group size', 'cannot write an empty group');
    this.#begin(items, commit, done);
  }

  /** Writes a marker: a frame without a batch, which records the commit index when there is no batch to carry it. */
  mark(commit: Index, done: (outcome: WriteOutcome) => void): void {
    this.#begin([marker], commit, done);
  }

  /** Saves the present end as the log's extent. No write may be in flight. */
  saveEnd(done: (outcome: WriteOutcome) => void): void {
    this.#saveExtent(this.extent, done, () => done({ kind: 'written' }));
  }

  /** Whether `drop` would find a file to delete. */
  hasFileBefore(first: Index): boolean {
    return (this.#locations.beginningBefore(first)?.before.index ?? 0) > this.beginning.index;
  }
  /**
   * Deletes the files that hold only entries before `first`, all of which must be committed. On 'written', `beginning` has moved
   * and those entries can no longer be read. The files are then deleted one by one in the background, and the next call deletes
   * any that a crash left behind. This counts as a write, and can report 'full'. It writes nothing if there is nothing to drop.
   */
  drop(first: Index, commit: Index, done: (outcome: WriteOutcome) => void): void {
    invariant(first <= this.#locations.commit + 1, 'R35', `entries before ${first} are not all committed`);
    const sparseIndex = this.#locations.beginningBefore(first);
    // A first segment with only a marker stays until a record can say that entries were trimmed.
    if (sparseIndex?.before.index === 0) return done({ kind: 'written' });
    const finish = (outcome: WriteOutcome): void => {
      if (outcome.kind === 'written' && sparseIndex) this.#beginAt(sparseIndex.segment);
      done(outcome);
      if (outcome.kind === 'written') this.#removals.goOn();
    };
    if (sparseIndex && sparseIndex.before.index > this.beginning.index)
      this.#begin([{ previous: sparseIndex.before, batch: null, begins: true }], commit, finish);
    else finish({ kind: 'written' });
  }

  /** If that segment has been merged with earlier ones meanwhile, or is about to be, all of those stay. */
  #beginAt(segment: number): void {
    const { current } = this.#exchanges;
    const first = this.#locations.beginningUpTo(current && this.#exchanges.includes(segment) ? current.first : segment);
    if (!first || first.segment <= this.#firstKept) return;
    this.#locations.beginWith(first);
    this.#firstKept = first.segment;
    this.streams.index.dropBefore(first.segment);
    this.#reader.forget();
  }

  #begin(items: readonly FrameItem[], commit: Index, done: (outcome: WriteOutcome) => void): void {
    invariant(
      this.#state === 'open' && !this.#writing,
      'log state',
      `cannot write while ${this.#writing ? 'writing' : this.#state}`,
    );
    let bytes = 0;
    let spare = 0;
    let end = this.#locations.last;
    for (const item of items) {
      const { previous, batch, begins } = item;
      bytes += itemBytes(item);
      if (!batch) continue;
      if (!this.hasRoom) spare = spaceForMarkers;
      // A batch may also replace one from the same group. `append` asserts that `previous` is really in the log.
      const lowest = this.#locations.commit + (begins ? 1 : 0);
      invariant(previous.index >= lowest, 'R7', `cannot replace entries after ${previous.index}`);
      const follows = begins || samePosition(previous, end) || previous.index < end.index;
      invariant(
        follows && batch.baseIndex === previous.index + 1,
        'log continuity',
        `batch ${batch.baseIndex} does not follow ${end.index}`,
      );
      end = batch.end;
    }
    invariant(
      bytes <= this.maxGroupBytes,
      'group size',
      `a group of ${bytes} bytes exceeds the limit of ${this.maxGroupBytes}`,
    );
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
    this.#prepare(items, (outcome) =>
      outcome.kind === 'written' ? this.#put(items, 0, commit, finish) : finish(outcome),
    );
  }

  #currentFile(): DiskFile {
    invariant(this.#file !== null, 'log state', 'no segment is open');
    return this.#file;
  }

  get #newest(): LogFile {
    return this.#files.all.at(-1) as LogFile;
  }

  /** The offset of the next frame. */
  #start(): number {
    return this.#fileEnd === 0 ? segmentHeaderBytes : this.#fileEnd;
  }

  /** Writes the items starting at `from`: those that fit go into this segment, the rest into the next, which is ready by then. */
  #put(items: readonly FrameItem[], from: number, commit: Index, done: (outcome: WriteOutcome) => void): void {
    const file = this.#currentFile();
    const isClosing = this.#closing === this.#segment && this.#fileEnd > 0 && items[from]?.batch;
    if (isClosing && bytesToHold(items.slice(from)) <= (this.#next.file?.bytes ?? 0)) {
      const fileBytes = Math.min(file.bytes, Math.ceil(this.#fileEnd / pageBytes) * pageBytes);
      return this.#saveExtent({ ...this.extent, fileBytes }, done, () =>
        // Recovery accepts either length, so an error here costs only space.
        this.#disk.shorten(file.name, fileBytes, (shortened) => {
          if (shortened.ok) this.#newest.bytes = fileBytes;
          this.#roll();
          this.#put(items, from, commit, done);
        }),
      );
    }
    let end = this.#start();
    let to = from;
    for (; to < items.length; to++) {
      const after = end + itemBytes(items[to] as FrameItem);
      if (after > file.bytes) break;
      end = after;
    }
    if (to === from && this.#fileEnd === 0 && items[from]?.batch) {
      // The first segment is too small for the log's first batch. It gets a marker, because recovery ends at a blank segment.
      return this.#put([marker], 0, this.#locations.commit, (outcome) =>
        outcome.kind === 'written' ? this.#put(items, from, commit, done) : done(outcome),
      );
    }
    if (to === from) {
      this.#prepare(items.slice(from), (outcome) => {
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
        // 'full' promises that nothing has changed, which is no longer true once part of the group is durable.
        const kind = outcome.error.kind === 'full' && from === 0 ? 'full' : 'failed';
        done({ kind, error: outcome.error });
        return;
      }
      this.#write = write;
      this.#lastWrite = group.places[0] as Place;
      this.#chain = group.chain;
      this.#fileEnd += group.bytes;
      this.#newest.end = this.#fileEnd;
      for (let i = from; i < to; i++) {
        const { previous, batch, begins } = items[i] as FrameItem;
        if (!batch) continue;
        if (previous.index !== this.#end.position.index) this.#reader.noteTruncation();
        if (begins) this.#beginAnew(previous);
        this.#locations.append(previous, batch, group.places[i - from] as Place);
        this.streams.written(batch, group.places[i - from] as Place);
        this.#end = { position: batch.end, lamport: batch.endLamport, nextId: batch.nextId };
      }
      this.#locations.commitTo(commit);
      this.streams.index.commitTo(this.#locations.commit);
      if (to < items.length) return this.#put(items, to, commit, done);
      this.#prepareEarly();
      this.#removals.goOn();
      if (this.extentKeeper?.extent?.segment === this.#segment) done({ kind: 'written' });
      else this.saveEnd(done);
    });
  }

  #saveExtent(extent: Extent, fail: (outcome: RequestError) => void, then: () => void): void {
    if (!this.extentKeeper) return then();
    this.extentKeeper.saveExtent(extent, (error) => (error ? fail({ kind: 'failed', error }) : then()));
  }

  #beginAnew(previous: Position): void {
    this.#locations.beginAnew(previous);
    this.streams.index.clear();
    this.#firstKept = this.#segment;
  }

  // ----------------------------------------------------------------------------------------------------- segments

  #roll(): void {
    const next = this.#next.file;
    invariant(
      next !== null && this.#fileEnd > 0,
      'segment rollover',
      'the next segment is not prepared, or the frame is too large for any segment',
    );
    this.#currentFile().close();
    this.#segment++;
    this.#files.add({ segment: this.#segment, end: 0, bytes: next.bytes });
    this.#file = next;
    this.#fileEnd = 0;
    this.#next.file = null;
  }

  /**
   * Starts a new segment with one of the next batches, unless the log could already begin at a segment after this Lamport time.
   * It does nothing on a nearly full disk, where failing to create that segment would stop writes.
   */
  closeAfter(at: Lamport, freeBytes: number): void {
    const newest = this.#locations.beginningBefore(Number.POSITIVE_INFINITY);
    if (!newest || newest.firstLamport > at || freeBytes < 2 * this.#options.segmentBytes) return;
    this.#closing = this.#segment;
    // This segment has not filled up, so the next one need not be larger.
    this.#next.make(this.#segment + 1, segmentSizeFor(this.#currentFile().bytes, this.#options));
  }

  /**
   * Prepares a small segment, which the write of these items will begin. No write may start before `done`. It does nothing if the
   * current segment is that small already, or if the disk has little free space.
   */
  closeBefore(items: readonly LogItem[], freeBytes: number, done: () => void): void {
    const bytes = segmentSizeFor(bytesToHold(items), this.#options);
    const isSmall = this.#currentFile().bytes <= segmentSizeFor(0, this.#options);
    if (isSmall || this.#fileEnd === 0 || !allowsSmallSegments(freeBytes, this.#options)) return done();
    this.#closing = this.#segment;
    this.#next.makeExactly(this.#segment + 1, bytes, done);
  }

  /** Retries creating the next segment after the disk was full. */
  seekRoom(): void {
    if (!this.hasRoom) this.#next.make(this.#segment + 1, this.#nextBytes());
  }

  /** Preallocates the next segment, once per segment. If the disk is full, the caller must retry with `seekRoom`. */
  #prepareEarly(): void {
    if (this.#preparedFor === this.#segment || this.#fileEnd < this.#currentFile().bytes / 2) return;
    this.#preparedFor = this.#segment;
    this.#next.make(this.#segment + 1, this.#nextBytes());
  }

  #nextBytes(neededBytes = 0): number {
    return segmentSizeFor(Math.max(neededBytes, 2 * this.#currentFile().bytes), this.#options);
  }

  /** Calls back when the next segment exists, and can hold these items. */
  #prepare(items: readonly FrameItem[], done: (outcome: WriteOutcome) => void): void {
    const neededBytes = bytesToHold(items);
    this.#next.makeToHold(neededBytes, this.#segment + 1, this.#nextBytes(neededBytes), (error) => {
      if (error) done({ kind: error.kind === 'full' ? 'full' : 'failed', error });
      else done({ kind: 'written' });
    });
  }

  // --------------------------------------------------------------------------------------------------- compacting

  /** The highest commit index that this node's own disk has recorded. */
  get recordedCommit(): Index {
    return this.#locations.commit;
  }

  /** The full files whose entries are all committed and lie before this index, oldest first. */
  fullFilesBefore(before: Index): FullFile[] {
    if (this.#state !== 'open') return [];
    // The saved extent must never name a file that is rewritten, because a start would then miss its old length.
    const newest = Math.min(this.extent.segment, this.extentKeeper?.extent?.segment ?? Number.POSITIVE_INFINITY);
    return listFullFiles({
      files: this.#files,
      locations: this.#locations,
      firstKept: this.#firstKept,
      newest,
      before,
    });
  }

  /** Replaces a run of those files with one that holds these batches, which must stand for the same entries. One runs at a time. */
  rewrite(run: readonly FullFile[], batches: readonly Batch[], pace: RewritePace): Task<RewriteOutcome> {
    const log = {
      disk: this.#disk,
      files: this.#files,
      locations: this.#locations,
      exchanges: this.#exchanges,
      reader: this.#reader,
      streams: this.streams,
      surveys: this.surveys,
      removals: this.#removals,
      isOpen: () => this.#state === 'open',
      isTrimmed: (segment: number) => segment < this.#firstKept,
      fullFiles: () => this.fullFilesBefore(Number.POSITIVE_INFINITY),
    };
    return rewrite(log, run, batches, pace);
  }

  #isCurrent(file: LogFile): boolean {
    const { segment } = file;
    return segment >= this.#firstKept && this.#files.get(segment) === file && !this.#exchanges.includes(segment);
  }

  #describe(segment: number): Omit<FullSegment, 'isCrossed'> | undefined {
    const file = this.#files.get(segment);
    return file && { segment, next: file.compacted?.next ?? segment + 1, end: file.end };
  }

  /** Reads a full segment to build its stream index. Yields null if that fails, or if the file is replaced meanwhile. */
  #buildIndex(segment: number, done: (built: BuiltIndex | null) => void): void {
    const file = this.#files.get(segment);
    const full = this.#describe(segment);
    if (!file || !full) return done(null);
    const summaries = this.#summaries as Summaries;
    survey({ ...full, isCrossed: false, disk: this.#disk, summaries, keys: null, pace: fullSpeed }, (found) =>
      done((found.kind === 'whole' && this.#isCurrent(file) && found.streams) || null),
    );
  }

  // ------------------------------------------------------------------------------------------------------ reading

  /**
   * Reads about `maxBytes` of committed batches from disk, at least one, starting with the batch that holds `after + 1`. At the
   * end of the log it calls back immediately with none. Trimmed entries yield 'gone'. Uncommitted batches come from LogicalLog.
   */
  read(after: Index, maxBytes: number, done: (outcome: ReadOutcome) => void): void {
    this.#reader.read({ locations: this.#locations, after, maxBytes, done });
  }

  /** An index to read after, such that the batch with this message starts within the first 64 KiB. */
  locateId(id: number): Index {
    return this.#locations.indexFor(id);
  }
}
