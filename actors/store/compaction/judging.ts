/** Reads full files in paced steps, to sample how much of one is live, or to compact the batches of a run. */
import { Compaction, liveBytesOf } from '../../../database/compaction/compaction.ts';
import type { Judge } from '../../../database/compaction/judge.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { frameBytes } from '../../../protocol/formats/record.ts';
import type { Task } from '../../../protocol/task.ts';
import type { FullFile } from '../segments/fullFiles.ts';
import type { Pacer } from './pacer.ts';

export interface Judging {
  readonly pacer: Pacer;
  /** Returns no batch if the work must be given up. */
  read(after: Index, maxBytes: number): Task<readonly Batch[]>;
  /** The table goes on changing, so every batch needs a new judge. */
  judge(): Judge;
}

/** This is the distance between the marks of a sparse index, so a sample holds the batch that it aims at. */
const sampleBytes = 64 * 1024;
const blockBytes = 512 * 1024;

/** Visits the batches after `after` up to `endIndex`, until `visit` returns false. Returns false if a read was given up. */
function* walk(
  judging: Judging,
  { after, endIndex }: Pick<FullFile, 'after' | 'endIndex'>,
  readBytes: number,
  visit: (batch: Batch) => boolean,
): Task<boolean> {
  for (let upTo = after; upTo < endIndex;) {
    const batches = yield* judging.read(upTo, readBytes);
    if (batches.length === 0) return false;
    for (const batch of batches) {
      if (upTo >= endIndex || !(yield* judging.pacer.work(() => visit(batch)))) return true;
      upTo = batch.endIndex;
    }
  }
  return true;
}

/** Measures about `maxBytes` of a file's batches, starting after this index. */
function* measure(judging: Judging, file: FullFile, after: Index, maxBytes: number) {
  let bytes = 0;
  let liveBytes = 0;
  const range = { after, endIndex: file.endIndex };
  const isRead = yield* walk(judging, range, Math.min(maxBytes, blockBytes), (batch) => {
    const keptBytes = liveBytesOf(batch, judging.judge());
    bytes += frameBytes(batch.bytes.length);
    // Many original batches will share one frame.
    liveBytes += batch.type === 'streams' ? keptBytes : frameBytes(keptBytes);
    return bytes < maxBytes;
  });
  return isRead ? { bytes, liveBytes } : null;
}

/** Estimates what a rewrite would keep of this file. A small one is read in full. Returns null if a read was given up. */
export function* sampleLiveBytes(judging: Judging, file: FullFile, samples: number): Task<number | null> {
  if (file.usedBytes <= samples * sampleBytes)
    return (yield* measure(judging, file, file.after, file.usedBytes))?.liveBytes ?? null;
  let shares = 0;
  for (let i = 0; i < samples; i++) {
    const sample = yield* measure(judging, file, file.indexAt((i + 0.5) / samples), sampleBytes);
    if (!sample) return null;
    if (sample.bytes > 0) shares += sample.liveBytes / sample.bytes;
  }
  return Math.round((shares / samples) * file.usedBytes);
}

/** Returns the batches of the file that replaces this run. It gives up as soon as they take more than `maxBytes`. */
export function* compactRun(
  judging: Judging,
  run: Pick<FullFile, 'after' | 'endIndex'>,
  { batchBytes, maxBytes }: { readonly batchBytes: number; readonly maxBytes: number },
): Task<readonly Batch[] | 'tooLarge' | 'givenUp'> {
  const compaction = new Compaction(batchBytes);
  const batches: Batch[] = [];
  const isRead = yield* walk(judging, run, blockBytes, (batch) => {
    batches.push(...compaction.add(batch, judging.judge()));
    return compaction.bytes <= maxBytes;
  });
  if (!isRead) return 'givenUp';
  return compaction.bytes > maxBytes ? 'tooLarge' : [...batches, ...compaction.finish()];
}
