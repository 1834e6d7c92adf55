/**
 * Replaces a run of full files with one compacted file (R139).
 *
 *   write `unfinished-rewrite` > wait until it is due > rename it over the first file > switch the indexes > delete the covered files
 *
 * - The rename is the only step that changes the log. A start deletes an unfinished file, and any covered ones.
 * - Until the rename, the old files keep their summaries and indexes, so a cancelled rewrite costs nothing. Those name the version
 *   that they describe, and so are harmless if a crash leaves them behind (R140).
 * - The new file's stream index stays in memory until the scrubber has verified the file, as that of any other segment does.
 */

import { type Position, samePosition } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { unfinishedRewriteName } from '../../../protocol/formats/fileNames.ts';
import { encodeSegmentHeader, type SegmentHeader } from '../../../protocol/formats/record.ts';
import { invariant, markBefore } from '../../../protocol/logicalLog.ts';
import { type Task, wait } from '../../../protocol/task.ts';
import type { Disk, DiskError, DiskFile, DiskOutcome, Failpoints } from '../../ports.ts';
import type { StreamStore } from '../streams/streamStore.ts';
import { CompactedFileEncoder, compactedFileBytes, type FinishedFile, type Piece } from './compactedFile.ts';
import { type Exchanges, isInRange, type SegmentRange } from './exchanges.ts';
import type { FullFile } from './fullFiles.ts';
import type { Locations } from './locations.ts';
import { compactedLogFile, type LogFiles } from './logFiles.ts';
import type { SegmentReader } from './reader.ts';
import type { Removals } from './removals.ts';
import { readHeader, segmentName } from './segmentFiles.ts';
import type { Pace } from './survey.ts';
import type { Surveys } from './surveys.ts';

/** One step encodes, indexes and writes about this much. */
const pieceBytes = 128 * 1024;

export interface RewritePace extends Pace {
  readonly failpoints: Failpoints;
  /** The finished file waits until this is true. It is asked again after each rest. */
  mayExchange(): boolean;
}

export type RewriteOutcome =
  | { readonly kind: 'exchanged'; readonly bytes: number }
  /** A trim, a replacement of the log, damage or a stop came first. Nothing has changed. */
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'failed'; readonly error: DiskError }
  /** Nobody knows which version the run's name leads to. Its files stay unreadable, and the node must stop (R-D2). */
  | { readonly kind: 'inDoubt'; readonly error: DiskError };
type Setback = Exclude<RewriteOutcome, { kind: 'exchanged' }>;

/** The parts of the log, which goes on changing while a rewrite runs. */
export interface RewrittenLog {
  readonly disk: Disk;
  readonly files: LogFiles;
  readonly locations: Locations;
  readonly exchanges: Exchanges;
  readonly reader: SegmentReader;
  readonly streams: StreamStore;
  readonly surveys: Surveys;
  readonly removals: Removals;
  isOpen(): boolean;
  isTrimmed(segment: number): boolean;
  fullFiles(): readonly FullFile[];
}

const cancelled: Setback = { kind: 'cancelled' };

export function* rewrite(
  log: RewrittenLog,
  run: readonly FullFile[],
  batches: readonly Batch[],
  pace: RewritePace,
): Task<RewriteOutcome> {
  const range = rangeOf(log, run);
  if (!range) return cancelled;
  log.surveys.exclude(range);
  const outcome = yield* new Rewrite(log, range, pace).run(batches);
  if (outcome.kind === 'inDoubt') return outcome;
  if (outcome.kind !== 'exchanged') yield* removeUnfinished(log.disk);
  log.surveys.exclude(null);
  return outcome;
}

/** Returns null if the run is no longer what it was when it was listed. */
function rangeOf(log: RewrittenLog, run: readonly FullFile[]): SegmentRange | null {
  const [first, last] = [run[0], run.at(-1)];
  invariant(!!first?.mayBegin && !!last?.mayEnd, 'R139', 'a run must not be empty, nor be crossed by a truncation');
  const now = log.fullFiles().filter(({ segment }) => segment >= first.segment && segment <= last.segment);
  const isSame = ({ segment, after, endIndex }: FullFile, i: number): boolean =>
    segment === now[i]?.segment && after === now[i].after && endIndex === now[i].endIndex;
  const next = log.files.after(last.segment);
  return next && now[0]?.mayBegin && run.every(isSame) ? { first: first.segment, next: next.segment } : null;
}

const removeUnfinished = (disk: Disk): Task<DiskOutcome> => wait((done) => disk.remove(unfinishedRewriteName, done));

function* piecesOf(batches: readonly Batch[]): Generator<readonly Batch[]> {
  let from = 0;
  let bytes = 0;
  for (const [i, batch] of batches.entries()) {
    bytes += batch.bytes.length;
    if (bytes < pieceBytes && i < batches.length - 1) continue;
    yield batches.slice(from, i + 1);
    from = i + 1;
    bytes = 0;
  }
}

class Rewrite {
  readonly #log: RewrittenLog;
  readonly #range: SegmentRange;
  readonly #pace: RewritePace;

  constructor(log: RewrittenLog, range: SegmentRange, pace: RewritePace) {
    this.#log = log;
    this.#range = range;
    this.#pace = pace;
  }

  get #isCancelled(): boolean {
    const log = this.#log;
    return this.#pace.isStopped || !log.isOpen() || log.isTrimmed(this.#range.first) || log.surveys.keepsDamage;
  }

  *run(batches: readonly Batch[]): Task<RewriteOutcome> {
    const { disk, surveys, locations } = this.#log;
    const encoder = yield* this.#prepare(batches[0]);
    if ('kind' in encoder) return encoder;
    yield* removeUnfinished(disk);
    const bytes = compactedFileBytes(batches);
    const created = yield* wait<DiskOutcome<DiskFile>>((done) => disk.create(unfinishedRewriteName, bytes, done));
    if (!created.ok) return { kind: 'failed', error: created.error };
    this.#pace.failpoints.reach('rewrite.created');
    const finished = yield* this.#fill(created.value, encoder, batches);
    created.value.close();
    if ('kind' in finished) return finished;
    this.#pace.failpoints.reach('rewrite.written');
    yield* wait((done) => surveys.afterExcluded(done));
    // A leader can commit before its own disk has the entries. A restart must not leave it behind its own compaction (R135).
    const isDue = (): boolean => locations.commit >= finished.header.compacted.asOf && this.#pace.mayExchange();
    while (!this.#isCancelled && !isDue()) yield* this.#rest();
    return this.#isCancelled ? cancelled : yield* this.#exchange(finished);
  }

  #rest(): Task {
    return wait((done) => this.#pace.rest(done));
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** Reads the headers at both ends of the run, which the new file must fit. */
  *#prepare(firstBatch: Batch | undefined): Task<CompactedFileEncoder | Setback> {
    const { disk, files, locations } = this.#log;
    const { first, next } = this.#range;
    const own = yield* wait<DiskOutcome<SegmentHeader>>((done) => readHeader(disk, first, done));
    const follower = yield* wait<DiskOutcome<SegmentHeader>>((done) => readHeader(disk, next, done));
    if (this.#isCancelled) return cancelled;
    if (!own.ok) return { kind: 'failed', error: own.error };
    if (!follower.ok) return { kind: 'failed', error: follower.error };
    const before = locations.positionBefore(first);
    // The oldest file may begin with a log that was replaced (R34), or with a tail that was.
    const beginsAnew = firstBatch && !files.before(first) && !samePosition(own.value.begin.position, before);
    const header = beginsAnew ? { ...own.value, begin: markBefore(firstBatch, before) } : own.value;
    const fits = ({ number, begin }: SegmentHeader): boolean =>
      samePosition(begin.position, locations.positionBefore(number));
    const foreign = [header, follower.value].find((each) => !fits(each));
    if (!foreign) return new CompactedFileEncoder(header, follower.value);
    const message = `the file ${segmentName(foreign.number)} has been replaced with another. Restart this node`;
    return { kind: 'failed', error: { kind: 'failed', message } };
  }

  /** What the new file must confirm as trimmed. A missing first segment needs that even if it held only a marker. */
  get #beginning(): Position {
    const { beginning } = this.#log.locations;
    return beginning.index > 0 || this.#log.files.get(1) ? beginning : { ...beginning, index: 1 };
  }

  *#fill(file: DiskFile, encoder: CompactedFileEncoder, batches: readonly Batch[]): Task<FinishedFile | Setback> {
    const write = ({ offset, parts }: Piece): Task<DiskOutcome> => wait((done) => file.write(offset, parts, done));
    const marker = encoder.begin(this.#beginning);
    for (const piece of piecesOf(batches)) {
      if (this.#isCancelled) return cancelled;
      const written = yield* write(encoder.add(piece));
      if (!written.ok) return { kind: 'failed', error: written.error };
      yield* this.#rest();
    }
    const finished = encoder.finish();
    const written = yield* write({ offset: 0, parts: [encodeSegmentHeader(finished.header), ...marker.parts] });
    return written.ok ? finished : { kind: 'failed', error: written.error };
  }

  // --------------------------------------------------------------------------------------------------- exchanging

  *#exchange(finished: FinishedFile): Task<RewriteOutcome> {
    const { disk, files, exchanges, reader, streams, surveys, removals } = this.#log;
    const range = this.#range;
    const { first, next } = range;
    const covered = files.all.map(({ segment }) => segment).filter((segment) => segment > first && segment < next);
    exchanges.begin(range);
    reader.close((segment) => isInRange(segment, range));
    const renamed = yield* wait<DiskOutcome>((done) => disk.rename(unfinishedRewriteName, segmentName(first), done));
    if (!renamed.ok) {
      const unfinished = yield* this.#findUnfinished();
      if (unfinished === 'unknown') return { kind: 'inDoubt', error: renamed.error };
      if (unfinished === 'present') {
        exchanges.end();
        removals.goOn();
        return { kind: 'failed', error: renamed.error };
      }
    }
    this.#pace.failpoints.reach('rewrite.renamed');
    this.#switchTo(finished);
    // The file has its name, but a power cut may take that back. Only a start can tell whether the covered files may go.
    if (!renamed.ok) removals.stop();
    exchanges.end();
    if (renamed.ok) yield* wait((done) => removals.removeCovered(covered, done));
    this.#pace.failpoints.reach('rewrite.exchanged');
    yield* wait((done) => surveys.forget(first, done));
    yield* wait((done) => streams.remove(first, done));
    return renamed.ok
      ? { kind: 'exchanged', bytes: finished.header.compacted.bytes }
      : { kind: 'failed', error: renamed.error };
  }

  /** A rename also fails if it has happened, and the folder could not be synced. */
  *#findUnfinished(): Task<'present' | 'missing' | 'unknown'> {
    const opened = yield* wait<DiskOutcome<DiskFile>>((done) => this.#log.disk.open(unfinishedRewriteName, done));
    if (!opened.ok) return opened.error.kind === 'missing' ? 'missing' : 'unknown';
    opened.value.close();
    return 'present';
  }

  #switchTo({ header, sparseIndex, streams: indexed }: FinishedFile): void {
    const { files, locations, reader, streams } = this.#log;
    const range = this.#range;
    files.replace(range.first, range.next, compactedLogFile(range.first, header.compacted));
    reader.forget();
    // The whole run may have been trimmed during the rename.
    if (this.#log.isTrimmed(range.first)) return;
    locations.replace(range, sparseIndex);
    streams.replace(range, indexed);
  }
}
