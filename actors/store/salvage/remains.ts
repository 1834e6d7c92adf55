/** Reads what is left of a log from its files, without changing any of them. */

import { comparePositions, type Epoch, type Index } from '../../../protocol/epoch.ts';
import { type Batch, compactedAfter } from '../../../protocol/formats/batch.ts';
import { compactionVersion } from '../../../protocol/formats/encodingVersions.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';
import {
  decodeFrameBatch,
  decodeSegmentHeader,
  findFrames,
  segmentHeaderBytes,
} from '../../../protocol/formats/record.ts';
import type { Task } from '../../../protocol/task.ts';
import type { Disk } from '../../ports.ts';
import { quarantinesAmong, segmentName, segmentsAmong } from '../segments/segmentFiles.ts';
import { listFiles, namesUnder, readFile } from './files.ts';
import { type Frame, Outline, type SegmentFile } from './outline.ts';

const filesUnder = (prefix: string, names: readonly string[]): SegmentFile[] =>
  segmentsAmong(namesUnder(prefix, names)).map((segment) => ({ name: prefix + segmentName(segment), segment }));

/** How many of an ordinary file's frames precede the first gap in its last write. */
function countBeforeTear(frames: readonly Frame[]): number {
  const torn = frames.findIndex(({ write, writeStart, offset }, i) => {
    const before = frames[i - 1];
    const expected = before?.write === write ? before.offset + before.bytes : writeStart || segmentHeaderBytes;
    return write === frames.at(-1)?.write && offset !== expected;
  });
  return torn < 0 ? frames.length : torn;
}

/** A file to read. With `before`, only the batches that end before that index count. */
type Source = SegmentFile & { readonly before?: Index };

/** A power cut can leave any frames of the log's last write. That is no damage, so those after a gap are left out (R-D3). */
function* outlineOf(disk: Disk, files: readonly Source[]): Task<Outline> {
  const outline = new Outline();
  let addRest = (): void => {};
  for (const file of files) {
    const bytes = yield* readFile(disk, file.name);
    const frames = [...findFrames(bytes, { segment: file.segment, offset: 0 })];
    const header = decodeSegmentHeader(bytes, file.segment);
    const compacted = typeof header === 'object' ? header.compacted : undefined;
    outline.asOf = Math.max(outline.asOf, compacted?.asOf ?? 0);
    if (frames.length === 0) continue;
    const add = (frame: Frame): void => {
      const batch = decodeFrameBatch(bytes, frame.offset, frame);
      if (typeof batch === 'string' || (batch && file.before !== undefined && batch.endIndex >= file.before)) return;
      outline.add(file, frame, batch);
    };
    const count = compacted ? frames.length : countBeforeTear(frames);
    addRest();
    frames.slice(0, count).forEach(add);
    addRest = () => frames.slice(count).forEach(add);
  }
  return outline;
}

/** Uncommitted entries do not count, because another outline may have those that replaced them. */
const tableReach = ({ tableEnd, commit }: Outline): Index => Math.min(tableEnd, commit);

/** A log with a checkpoint is better than one without. Next comes the one whose table reaches further, and then the newer one. */
function isBetter(a: Outline, b: Outline): boolean {
  if (a.checkpoint > 0 !== b.checkpoint > 0) return a.checkpoint > 0;
  if (tableReach(a) !== tableReach(b)) return tableReach(a) > tableReach(b);
  return comparePositions(a.last, b.last) > 0;
}

/**
 * Returns the best log that the files yield, or null if the log is not compacted. A node that is still marked as damaged may have set
 * its checkpoint aside (R-D3), so then those files count too.
 */
export function* readCompactedLog(disk: Disk, { format = 1, damaged }: Identity): Task<Outline | null> {
  if (format < compactionVersion) return null;
  const names = yield* listFiles(disk);
  let files = filesUnder('', names);
  const outlines = [yield* outlineOf(disk, files)];
  for (const prefix of damaged ? quarantinesAmong(names).reverse() : []) {
    const aside = filesUnder(prefix, names);
    const [first] = aside;
    if (!first) continue;
    const oldFiles = [...files.filter(({ segment }) => segment < first.segment), ...aside];
    const old = yield* outlineOf(disk, oldFiles);
    // What the node has fetched since may repair the damage.
    outlines.push(yield* outlineOf(disk, [...files, ...aside]));
    // But it may be compacted where the old checkpoint was. Then it can still supply the entries before that, and after the old end.
    const beforeCheckpoint = files.map((file) => ({ ...file, before: old.checkpoint }));
    if (old.checkpoint > 0) outlines.push(yield* outlineOf(disk, [...beforeCheckpoint, ...aside, ...files]));
    outlines.push(old);
    files = oldFiles;
  }
  if (!outlines.some(({ isCompacted }) => isCompacted)) return null;
  const best = outlines.reduce((a, b) => (isBetter(b, a) ? b : a));
  best.nextId = Math.max(...outlines.map(({ nextId }) => nextId));
  best.lamport = Math.max(...outlines.map(({ lamport }) => lamport));
  return best;
}

/** Whether no other voter could repair this node's log. The newest configuration that can still be read tells. */
export function* isOnlyVoter(disk: Disk, { rescue, roster, incarnation }: Identity): Task<boolean> {
  if (rescue) return true;
  for (const file of filesUnder('', yield* listFiles(disk)).reverse()) {
    const { configuration } = yield* outlineOf(disk, [file]);
    if (configuration) return configuration.voters.every((voter) => voter.disk === incarnation);
  }
  return roster !== null && [...roster.values()].every((each) => each === incarnation);
}

/** Visits the surviving batches from an index on. The visitor also gets the epoch of the entry before each. */
export function* walk(
  disk: Disk,
  { spans }: Outline,
  from: Index,
  visit: (batch: Batch, previousEpoch: Epoch) => Task | undefined,
): Task {
  for (const span of spans.filter(({ endIndex }) => endIndex >= from)) {
    const first = Math.max(from, span.firstIndex);
    const bytes = yield* readFile(disk, span.file.name, span.from, span.to);
    for (const frame of findFrames(bytes, { segment: span.file.segment, offset: span.from })) {
      const batch = decodeFrameBatch(bytes, frame.offset - span.from, frame);
      if (!batch || typeof batch === 'string' || batch.endIndex < first || batch.endIndex > span.endIndex) continue;
      const isPart = batch.type === 'compacted' && batch.baseIndex < first;
      const step = isPart ? visit(compactedAfter(batch, first - 1), batch.epoch) : visit(batch, frame.previous.epoch);
      if (step) yield* step;
    }
  }
}
