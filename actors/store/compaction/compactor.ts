/**
 * The compactor decides when this node rewrites its full files, so that deleted data leaves the disk (R131, R143, R150).
 *
 *   a report of the table --> sample a file --> plan --> compact the run's batches --> check --> exchange the files --> plan again …
 *
 * - It has no timer of its own. A pass begins with a report of the table, which also comes without a leader, and ends when it
 *   finds nothing to do.
 * - It judges by one complete table (R132), and gives up a rewrite if that table is discarded.
 * - After a disk error the old files stay, and it tries again later. Only a rename whose outcome is unknown stops the node (R-D2).
 */
import type { StreamSizes } from '../../../database/schema/limits.ts';
import { lastRoomOf } from '../../../database/table/space.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { run, type Task, wait } from '../../../protocol/task.ts';
import type { Clock, Disk, DiskError, DiskOutcome, Failpoints, LogLines } from '../../ports.ts';
import type { TableReport } from '../../runtime/events.ts';
import type { CompactionObstacle, CompactionStatus } from '../../status.ts';
import { reportDamage } from '../scrubber.ts';
import { compactedFileBytes } from '../segments/compactedFile.ts';
import type { FullFile } from '../segments/fullFiles.ts';
import type { ReadOutcome, SegmentedLog } from '../segments/segments.ts';
import { Estimates } from './estimates.ts';
import { compactRun, type Judging, sampleLiveBytes } from './judging.ts';
import { Pacer } from './pacer.ts';
import { deathsIn, PartSweeper } from './partSweeper.ts';
import { isWorthRewriting, planRewrite } from './planner.ts';

export interface CompactorInput {
  readonly segments: SegmentedLog;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: LogLines;
  readonly failpoints: Failpoints;
  readonly sizes: StreamSizes;
  readonly compacts: boolean;
  readonly stopNode: (reason: string) => void;
}

/** What the writer knows about the node. */
export interface NodeCondition {
  readonly isDamaged: boolean;
  readonly isSpaceShort: boolean;
}

/** The horizon usually passes two or three segments at a time. With more garbage than that before it, compaction hurries. */
const backlogSegments = 3;
const restAfterFailureMs = 10_000;
/** A pass looks at every file, so a very large log has fewer passes. */
const restPerFileMs = 0.1;
const commitPollMs = 20;

const sum = <T>(items: readonly T[], of: (item: T) => number): number => items.reduce((n, item) => n + of(item), 0);

export class Compactor {
  readonly #input: CompactorInput;
  readonly #pacer: Pacer;
  readonly #sweeper: PartSweeper;
  readonly #estimates = new Estimates();
  #report: TableReport | null = null;
  #condition: NodeCondition = { isDamaged: false, isSpaceShort: false };
  #isRunning = false;
  /** The state of the log in which the last pass left nothing to do. */
  #settledAt = '';
  #restsUntil = 0;
  /** The segments whose index files have been dropped since the last rewrite. */
  readonly #unindexed = new Set<number>();
  #obstacle: CompactionObstacle | null = null;
  #failure: string | null = null;
  #deadBytes = 0;
  #reclaimableBytes = 0;
  #freedBytes = 0;
  #writtenBytes = 0;
  /** A finished rewrite waits until the disk has recorded this commit index. It is 0 if none waits. */
  awaitedCommit: Index = 0;

  constructor(input: CompactorInput) {
    this.#input = input;
    this.#pacer = new Pacer(input.clock);
    this.#sweeper = new PartSweeper(input.clock, this.#pacer);
  }

  get status(): CompactionStatus {
    const { bytes } = this.#input.segments;
    return {
      liveBytes: Math.max(0, bytes - this.#deadBytes),
      reclaimableBytes: Math.min(bytes, this.#reclaimableBytes),
      freedBytes: this.#freedBytes,
      writtenBytes: this.#writtenBytes,
      heldBackBy: this.#barrier ?? this.#obstacle,
      failure: this.#failure,
    };
  }

  report(report: TableReport, condition: NodeCondition): void {
    const { segments } = this.#input;
    this.#report = report;
    this.#condition = condition;
    const state = `${deathsIn(report)} ${report.commit()} ${segments.recordedCommit} ${segments.bytes}`;
    if (this.#isRunning || !this.#mayGoOn(report) || state === this.#settledAt) return;
    this.#isRunning = true;
    run(this.#pass(), (isSettled) => {
      this.#isRunning = false;
      this.#settledAt = isSettled ? state : '';
    });
  }

  stop(): void {
    this.#pacer.stop();
  }

  /** What rules out all work, even sampling. */
  get #barrier(): CompactionObstacle | null {
    if (!this.#input.compacts) return 'setting';
    if (this.#condition.isDamaged || this.#input.segments.surveys.damageFound) return 'damage';
    return this.#report?.isComplete === false ? 'table' : null;
  }
  /** Whether work that began with this report is still wanted. */
  #mayGoOn({ streams }: TableReport): boolean {
    const isResting = this.#input.clock.now() < this.#restsUntil;
    return !isResting && !this.#pacer.isStopped && this.#barrier === null && this.#report?.streams === streams;
  }

  /**
   * Sampling goes on for as long as it finds garbage, so a large log that is live costs two samples for each report at most.
   * Returns whether nothing is left to do.
   */
  *#pass(): Task<boolean> {
    const { segments, clock } = this.#input;
    const estimates = this.#estimates;
    for (;;) {
      const report = this.#report as TableReport;
      if (!this.#mayGoOn(report)) return false;
      yield* this.#sweeper.sweepIfDue(report, () => this.#mayGoOn(report));
      estimates.version = `${deathsIn(report)} ${this.#sweeper.sweptAt}`;
      // The table can judge only what it has applied. The files after the horizon are sampled, but not rewritten (R131).
      const files = segments.fullFilesBefore((report.streams.lastBatch?.index ?? 0) + 1);
      const hasFoundNew = yield* this.#sample(estimates.nextUnsampled(files), report);
      const hasFoundOld = yield* this.#sample(estimates.nextOutdated(files, clock.now()), report);
      yield* this.#pacer.work(() => this.#takeStock(files, report));
      const beforeHorizon = files.filter(({ endIndex }) => endIndex < report.horizon);
      const hasTried = yield* this.#rewriteNext(beforeHorizon, report);
      if (hasFoundNew || hasFoundOld || hasTried) continue;
      this.#restsUntil = Math.max(this.#restsUntil, clock.now() + restPerFileMs * files.length);
      const isWaiting = this.#obstacle !== null || this.#failure !== null || this.#sweeper.isOutdated(report);
      return !isWaiting && estimates.isUpToDate(files);
    }
  }

  /** Returns whether it has found new garbage. */
  *#sample(file: FullFile | undefined, report: TableReport): Task<boolean> {
    if (!file) return false;
    const estimates = this.#estimates;
    const { version } = estimates;
    const liveBytes = yield* sampleLiveBytes(this.#judgingBy(report), file, estimates.samplesFor(file));
    return liveBytes !== null && estimates.noteSample(file, liveBytes, version, this.#input.clock.now());
  }

  /** Adds up the garbage, and sets the pace by it. */
  #takeStock(files: readonly FullFile[], report: TableReport): void {
    const { segments } = this.#input;
    const estimates = this.#estimates;
    estimates.keepOnly(files);
    const deadBytesOf = (file: FullFile): number => Math.max(0, file.usedBytes - estimates.liveBytesOf(file));
    const worthwhile = files.filter((file) => this.#isHalfDead(file));
    const deadBeforeHorizon = (file: FullFile): number => (file.endIndex < report.horizon ? deadBytesOf(file) : 0);
    // A sample counts every checkpoint as dead, but the log always keeps two after the horizon.
    const keptBytes = 2 * report.streams.table.checkpointBytes;
    const garbageIn = (some: readonly FullFile[]): number =>
      Math.max(sum(some, deadBeforeHorizon), sum(some, deadBytesOf) - keptBytes);
    this.#deadBytes = garbageIn(files);
    this.#reclaimableBytes = garbageIn(worthwhile);
    const backlogBytes = sum(worthwhile, deadBeforeHorizon);
    this.#pacer.isHurried = this.#condition.isSpaceShort || backlogBytes > backlogSegments * segments.segmentBytes;
  }

  #isHalfDead(file: FullFile): boolean {
    const size = { files: 1, bytes: file.bytes, liveBytes: this.#estimates.liveBytesOf(file) };
    return isWorthRewriting(size, this.#input.sizes.fileOverheadBytes);
  }

  #plan(
    files: readonly FullFile[],
    report: TableReport,
    roomBytes = Number.POSITIVE_INFINITY,
  ): readonly FullFile[] | null {
    const { segments, sizes } = this.#input;
    const estimates = this.#estimates;
    const candidates = files.map((file) => ({
      ...file,
      liveBytes: estimates.liveBytesOf(file),
      isReady: estimates.isReady(file, this.#condition.isSpaceShort),
    }));
    const found = planRewrite(candidates, {
      fileOverheadBytes: sizes.fileOverheadBytes,
      maxBytes: Math.min(segments.segmentBytes / 2, roomBytes - sizes.fileOverheadBytes),
      // An age limit deletes only whole files, so a merged one would delay erasure (R78). That limit also bounds their number.
      maxMergedBytes: report.keepSeconds > 0 ? -1 : segments.segmentBytes / 4,
    });
    return found && files.slice(found.from, found.from + found.files);
  }

  /** Returns whether it has tried a rewrite. */
  *#rewriteNext(files: readonly FullFile[], report: TableReport): Task<boolean> {
    if (!this.#mayGoOn(report)) return false;
    if (!this.#plan(files, report)) {
      this.#obstacle = null;
      this.#failure = null;
      return false;
    }
    if (report.snapshots.oldest < report.commit()) return this.#holdBack('snapshot');
    const roomBytes = yield* this.#measureRoom();
    const chosen = this.#plan(files, report, roomBytes);
    if (!chosen) return (yield* this.#dropAnIndex(files)) || this.#holdBack('space');
    this.#obstacle = null;
    return yield* this.#rewrite(chosen, report, roomBytes);
  }
  /** A stream index can be built again, and may leave the space that a rewrite needs. Returns whether one was left to drop. */
  *#dropAnIndex(files: readonly FullFile[]): Task<boolean> {
    const file = files.find((each) => this.#isHalfDead(each) && !this.#unindexed.has(each.segment));
    if (!file) return false;
    this.#unindexed.add(file.segment);
    yield* wait((done) => this.#input.segments.streams.remove(file.segment, () => done()));
    return true;
  }
  #holdBack(obstacle: CompactionObstacle): false {
    this.#obstacle = obstacle;
    return false;
  }

  /** A new file may use the reserve, but must leave the last room (R38). */
  *#measureRoom(): Task<number> {
    const { disk, segments } = this.#input;
    const space = yield* wait<DiskOutcome<{ freeBytes: number; totalBytes: number }>>((done) => disk.space(done));
    if (!space.ok || space.value.totalBytes === 0) return Number.POSITIVE_INFINITY;
    return space.value.freeBytes - Math.max(0, lastRoomOf(segments.segmentBytes) - segments.unusedBytes);
  }

  /** Returns whether the pass should go on. */
  *#rewrite(files: readonly FullFile[], report: TableReport, roomBytes: number): Task<boolean> {
    const { segments, sizes, clock, failpoints } = this.#input;
    const { version } = this.#estimates;
    const first = files[0] as FullFile;
    const range = { after: first.after, endIndex: (files.at(-1) as FullFile).endIndex };
    const bytes = sum(files, (file) => file.bytes);
    const batchBytes = Math.min(sizes.compactedBatchBytes, segments.segmentBytes / 4);
    const maxBytes = Math.min(segments.segmentBytes / 2, roomBytes);
    const batches = yield* compactRun(this.#judgingBy(report), range, { batchBytes, maxBytes });
    if (batches === 'givenUp') return false;

    // The plan rested on samples. Now the true size is known (R143).
    const liveBytes = batches === 'tooLarge' ? Number.POSITIVE_INFINITY : compactedFileBytes(batches);
    const pays = isWorthRewriting({ files: files.length, bytes, liveBytes }, sizes.fileOverheadBytes);
    if (batches === 'tooLarge' || liveBytes > maxBytes || !pays) {
      for (const file of files) this.#estimates.noteMisjudged(file);
      return true;
    }

    const asOf = report.commit();
    if (!(yield* this.#awaitRecorded(asOf, report))) return false;
    // A snapshot that is opened later has at least this commit index, so it need not be waited for (R141).
    if (report.snapshots.oldest < asOf) return this.#holdBack('snapshot');
    const mayGoOn = (): boolean => this.#mayGoOn(report);
    const outcome = yield* segments.rewrite(files, batches, {
      failpoints,
      rest: (goOn) => this.#pacer.sleep(1, goOn),
      mayExchange: () => report.snapshots.oldest >= asOf,
      get isStopped() {
        return !mayGoOn();
      },
    });
    if (outcome.kind === 'failed') this.#fail(outcome.error);
    if (outcome.kind === 'inDoubt') {
      this.stop();
      this.#input.stopNode(`a compacted file may or may not have replaced the old one: ${outcome.error.message}`);
    }
    if (outcome.kind !== 'exchanged') return false;
    this.#estimates.noteRewritten({ segment: first.segment, bytes: outcome.bytes }, version, clock.now());
    this.#noteRewritten(files, bytes, outcome.bytes);
    return true;
  }

  /** A leader may commit what its own disk does not have yet. A restart must not find a file that is newer than its commit (R135). */
  *#awaitRecorded(commit: Index, report: TableReport): Task<boolean> {
    this.awaitedCommit = commit;
    while (this.#mayGoOn(report) && this.#input.segments.recordedCommit < commit)
      yield* wait((done) => this.#pacer.sleep(commitPollMs, done));
    this.awaitedCommit = 0;
    return this.#mayGoOn(report);
  }

  #noteRewritten(files: readonly FullFile[], oldBytes: number, bytes: number): void {
    this.#failure = null;
    this.#unindexed.clear();
    this.#freedBytes += Math.max(0, oldBytes - bytes);
    this.#writtenBytes += bytes;
    const fields = { segment: files[0]?.segment ?? 0, files: files.length, old_bytes: oldBytes, bytes };
    this.#input.log.write('debug', 'segment_compacted', 'compacted a part of the log', fields);
  }

  #fail({ message }: DiskError): void {
    const { clock, log } = this.#input;
    if (this.#failure === null)
      log.write('warn', 'compaction_failed', `compaction failed, and will be tried again. No data is lost: ${message}`);
    this.#failure = message;
    this.#restsUntil = clock.now() + restAfterFailureMs;
  }

  // ------------------------------------------------------------------------------------------------------ judging

  #judgingBy(report: TableReport): Judging {
    return {
      pacer: this.#pacer,
      read: (after, maxBytes) => this.#read(after, maxBytes, report),
      judge: () => ({
        table: report.streams.table,
        asOf: report.commit(),
        namedParts: this.#sweeper.parts,
        keys: report.keys.policy,
      }),
    };
  }

  *#read(after: Index, maxBytes: number, report: TableReport): Task<readonly Batch[]> {
    const { segments, log } = this.#input;
    if (!this.#mayGoOn(report)) return [];
    const read = yield* wait<ReadOutcome>((done) => segments.read(after, maxBytes, done));
    if (!this.#mayGoOn(report)) return [];
    if (read.kind === 'failed') this.#fail(read.error);
    if (read.kind === 'damaged') {
      reportDamage(log, read.at.segment, read.why);
      yield* wait((done) => segments.surveys.distrust(read.at.segment, done));
    }
    return read.kind === 'batches' ? read.batches : [];
  }
}
