/**
 * Restores a timeline into an empty data folder: a download, and then a rescue (R69, R42).
 *
 *   find the point --> write what is live from its start on --> append the rescue's entry --> open as a node would --> complete
 *
 * The result is the only voter of a new cluster. Its ids and Lamport times leap beyond those of every timeline of the same log.
 */

import type { Boundary } from '../../database/reading/archiveObject.ts';
import { clusterOfTimeline } from '../../protocol/archive/state.ts';
import { type NodeId, start as origin, type Position, samePosition } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { drawId, type Identity } from '../../protocol/formats/identityRecord.ts';
import { LogicalLog } from '../../protocol/logicalLog.ts';
import { Configuration, emptyConfiguration } from '../../protocol/membership/configuration.ts';
import { entryOfRescue, leapFrom, rescued } from '../../protocol/membership/rescue.ts';
import { ArchiveError, attempt, type Task, wait } from '../archive/tasks.ts';
import type { Disk, RandomSource } from '../ports.ts';
import { itemBytes } from '../store/segments/group.ts';
import { type LogItem, type RecoverOutcome, SegmentedLog, type WriteOutcome } from '../store/segments/segments.ts';
import { firstBoots, recoverNode, type StartOutcome } from '../store/startup.ts';
import { compactorAt } from './compacting.ts';
import { type Before, findPoint, RestoreRefused, startAt, withAdvice } from './points.ts';
import { diskFailed, StagedFolder } from './stagedFolder.ts';
import { type Found, TimelineReader } from './timelineReader.ts';
import { type Highest, highestOfLog, isDamage, type Source } from './timelines.ts';
import type { OnProgress } from './verify.ts';

export interface RestoreInput {
  readonly timeline: string;
  /** Null restores everything. */
  readonly before: Before | null;
  /** It may create sparse files, which halves what is written. */
  readonly disk: Disk;
  /** The files that may be in the folder already. */
  readonly tolerated?: readonly string[];
  readonly nodeId: NodeId;
  readonly segmentBytes: number;
  readonly random: RandomSource;
  /** In seconds. */
  readonly wallTime: number;
  /** A log that was compacted is read twice: first to find what is live, and then to copy that. */
  readonly onSurveying?: OnProgress;
  readonly onProgress?: OnProgress;
  /** Reports how many segment files the final check has reached. */
  readonly onChecking?: (segment: number, last: number) => void;
}

export interface Restored extends Found {
  /** Where the timeline ends, which may be after `last`. */
  readonly end: Boundary;
  /** The id that the next message will get. */
  readonly nextId: number;
  readonly bytes: number;
  /** The deltas that were ignored because they continue another history. */
  readonly foreign: readonly string[];
}

const maxGroupBytes = 8 * 1024 * 1024;

/** Writes committed batches in large groups. It gathers the next group while one is being written. */
class LogWriter {
  readonly #source: Source;
  readonly segments: SegmentedLog;
  #group: LogItem[] = [];
  #groupBytes = 0;
  #written: (() => Task) | null = null;

  constructor(source: Source, segments: SegmentedLog) {
    this.#source = source;
    this.segments = segments;
  }

  *add(item: LogItem): Task {
    if (this.#groupBytes + itemBytes(item) > Math.min(maxGroupBytes, this.segments.maxGroupBytes)) yield* this.#send();
    this.#group.push(item);
    this.#groupBytes += itemBytes(item);
  }
  *flush(): Task {
    yield* this.#send();
    yield* this.idle();
  }
  *idle(): Task {
    if (this.#written) yield* this.#written();
  }

  *#send(): Task {
    yield* this.idle();
    if (this.#group.length > 0) this.#written = this.#source.tasks.fork(this.#write(this.#group));
    [this.#group, this.#groupBytes] = [[], 0];
  }
  *#write(group: readonly LogItem[]): Task {
    const commit = (group.at(-1) as LogItem).batch.endIndex;
    const outcome = yield* wait<WriteOutcome>((done) => this.segments.write(group, commit, done));
    if (outcome.kind !== 'written') throw diskFailed(outcome.error.message);
  }
}

/** Visits the batches from the log's start to the point, each with the position before it. */
function* readLog(
  reader: TimelineReader,
  point: Boundary,
  visit: (batch: Batch, previous: Position) => Task | undefined,
  onProgress?: OnProgress,
): Task {
  const from = startAt(point) - 1;
  let [bytes, soundTo, crc] = [0, from, 0];
  const error = yield* attempt(
    reader.walk(from, {
      *batches(batches, before) {
        let previous = before.index === 0 ? origin : before;
        for (const batch of batches) {
          if (batch.endIndex > point.index) return true;
          yield* visit(batch, previous) ?? [];
          [previous, bytes, soundTo, crc] = [batch.end, bytes + batch.bytes.length, batch.endIndex, batch.crc];
        }
        onProgress?.(bytes, (soundTo - from) / (point.index - from));
        return soundTo === point.index;
      },
    }),
  );
  if (error instanceof ArchiveError) throw isDamage(error) ? yield* withAdvice(reader, error, soundTo) : error;
  if (soundTo !== point.index || crc !== point.crc)
    throw new ArchiveError('corrupt', `the objects of the timeline do not lead to its entry ${point.index}`);
}

/** Returns the size of the batches that it has written. */
function* copy(reader: TimelineReader, point: Boundary, writer: LogWriter, input: RestoreInput): Task<number> {
  const compact = yield* compactorAt(point, input.segmentBytes, (visit) =>
    readLog(reader, point, (batch) => void visit(batch), input.onSurveying),
  );
  let bytes = 0;
  let end: Position | undefined;
  function* write(original: Batch, before: Position): Task {
    end ??= before;
    for (const batch of compact(original)) {
      yield* writer.add({ previous: end, batch, ...(bytes === 0 && end.index > 0 && { begins: true }) });
      end = batch.end;
      bytes += batch.bytes.length;
    }
  }
  const error = yield* attempt(readLog(reader, point, write, input.onProgress));
  if (!(error instanceof ArchiveError)) return bytes;
  yield* attempt(writer.idle());
  throw error;
}

function rescueAt(point: Boundary, highest: Highest, input: RestoreInput): { identity: Identity; entry: Batch } {
  const { timeline, nodeId, random, wallTime } = input;
  const gap = { firstId: point.nextId, nextId: leapFrom(highest.nextId), wallTime };
  const [disk, drawn] = [drawId(() => random.next()), drawId(() => random.next())];
  const restored = point.configuration ?? emptyConfiguration;
  const lost: Identity = {
    clusterId: clusterOfTimeline(timeline),
    nodeId,
    incarnation: disk,
    roster: null,
    membership: [nodeId],
    promised: highest.epoch,
    promisedTo: null,
    boot: Math.floor(random.next() * firstBoots),
    damaged: false,
    format: restored.format,
  };
  const { rescue: _, ...identity } = rescued(lost, { gap, last: point, disk, suffix: drawn.slice(0, 8) });
  // Without the old voters, the entry keeps no address of a machine that is gone.
  const newest = new Configuration({ ...restored, voters: [] });
  return {
    identity,
    entry: entryOfRescue(identity, gap, newest, { last: point, lastLamport: highest.lamport, log: {} }),
  };
}

/** Reads the whole folder back with the code that starts a node. */
function* checkFolder(disk: Disk, point: Boundary, entry: Batch, input: RestoreInput): Task {
  const { nodeId, segmentBytes, random, onChecking: onSegment } = input;
  const quiet = { failpoints: { reach: () => {} }, log: { write: () => {} }, memory: false, tailBytes: 0 };
  const keyMemory = { volumes: 1, marks: 1, lastMs: 0 }; // No client writes here, so deduplication can be minimal.
  const outcome = yield* wait<StartOutcome>((done) =>
    recoverNode({ ...quiet, nodeId, voters: [nodeId], disk, segmentBytes, random, keyMemory, onSegment }, done),
  );
  const fail = (why: string): RestoreRefused =>
    new RestoreRefused(`the restored folder fails its check: ${why}. Try another disk`);
  if (outcome.kind === 'failed') throw fail(outcome.reason);
  const { identity, log: recovered } = outcome.recovered;
  const { beginning, last, commit } = new LogicalLog(recovered, 0, identity.roster);
  const isWhole = beginning.index + 1 === startAt(point) && samePosition(last, entry.end) && commit === last.index;
  if (identity.damaged || !isWhole) throw fail('its log is not what was written');
}

/** Throws an `ArchiveError` unless the folder is complete. The folder is not touched before the point has been found. */
export function* restore(source: Source, input: RestoreInput): Task<Restored> {
  const { timeline, segmentBytes } = input;
  const folder = new StagedFolder(input.disk);
  const remains = yield* folder.check(input.tolerated ?? []);
  const reader = yield* TimelineReader.open(source, timeline);
  const found = yield* findPoint(reader, input.before);
  const point = found.last;
  try {
    yield* folder.begin(remains);
    const writer = new LogWriter(source, new SegmentedLog(folder.disk, { segmentBytes }));
    const opened = yield* wait<RecoverOutcome>((done) => writer.segments.recover({}, done));
    if (opened.kind === 'failed') throw diskFailed(opened.error.message);
    const bytes = yield* copy(reader, point, writer, input);
    // This comes as late as possible, in case the old cluster is still running.
    const { identity, entry } = rescueAt(point, yield* highestOfLog(source, timeline, reader.end), input);
    yield* writer.add({ previous: { epoch: point.epoch, index: point.index }, batch: entry });
    yield* writer.flush();
    yield* folder.save(identity);
    yield* folder.allocateAndClose();
    yield* checkFolder(folder.disk, point, entry, input);
    yield* folder.complete();
    return { ...found, end: reader.end, nextId: entry.nextId, bytes, foreign: reader.tail.foreign };
  } finally {
    yield* folder.close();
  }
}
