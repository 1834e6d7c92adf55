/** Checks every checksum and every join of a timeline, without a cluster. */
import { crc32 } from 'node:zlib';
import { type Boundary, type Head, indexBoundsOf } from '../../database/reading/archiveObject.ts';
import { decodeDirectory } from '../../database/reading/segmentIndex.ts';
import { nameOfChunk } from '../../protocol/archive/names.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { corrupt } from '../archive/bucket.ts';
import { ArchiveError, type Task } from '../archive/tasks.ts';
import { earliestPoint, withAdvice } from './points.ts';
import { missingBefore } from './tail.ts';
import { TimelineReader } from './timelineReader.ts';
import { hasCaughtUp, orDamage, type Source } from './timelines.ts';

/** Reports the bytes of the batches so far, and the share of the entries that they are, from 0 to 1. */
export type OnProgress = (bytes: number, share: number) => void;

export interface Verified {
  readonly earliest: Boundary;
  readonly end: Boundary;
  readonly chunks: number;
  readonly bytes: number;
  /** The timelines from which a cluster reads the history before this one, oldest first. They have not been checked. */
  readonly earlier: readonly string[];
  /** The deltas that were ignored because they continue another history. */
  readonly foreign: readonly string[];
}

function* checkStreamIndex({ bucket }: Source, name: string, head: Head): Task {
  if (head.indexBytes === 0) return;
  const index = yield* bucket.range(name, head.indexOffset, head.indexBytes);
  const blocks = decodeDirectory(index, indexBoundsOf(head));
  const isSound =
    blocks !== 'malformed' &&
    blocks.every(({ fileOffset, bytes, crc }) => crc32(index.subarray(fileOffset, fileOffset + bytes)) === crc);
  if (!isSound) throw corrupt(name, 'its stream index');
}

function* check(source: Source, reader: TimelineReader, onProgress: OnProgress): Task<Verified> {
  const { oldest, end, tail, chunks } = reader;
  const archive = end.configuration?.archive;
  const timelines = archive?.timelines ?? [];
  const own = timelines.find(({ name }) => name === oldest.timeline);
  if (archive && own && oldest.firstIndex > Math.max(archive.start.index, own.start.index))
    throw missingBefore(nameOfChunk(oldest));
  const from = oldest.firstIndex - 1;
  let [bytes, soundTo] = [0, from];
  // biome-ignore lint/correctness/useYield: a visitor may wait, but this one need not.
  function* batches(all: readonly Batch[]): Task<boolean> {
    for (const batch of all) [bytes, soundTo] = [bytes + batch.bytes.length, batch.endIndex];
    onProgress(bytes, Math.min(1, (soundTo - from) / (end.index - from)));
    return false;
  }
  const chunk = (name: string, head: Head): Task => checkStreamIndex(source, name, head);
  const damage = yield* orDamage(reader.walk(from, { batches, chunk }));
  if (damage) throw yield* withAdvice(reader, damage, soundTo);
  if (tail.damage[0]) throw tail.damage[0];
  const earlier = hasCaughtUp(oldest.timeline, end) ? timelines.slice(0, -1).map(({ name }) => name) : [];
  return { earliest: yield* earliestPoint(reader), end, chunks: chunks.length, bytes, earlier, foreign: tail.foreign };
}

/** Throws an `ArchiveError` that names the first bad object. */
export function* verify(source: Source, timeline: string, onProgress: OnProgress = () => {}): Task<Verified> {
  for (let reader = yield* TimelineReader.open(source, timeline); ;) {
    const outcome = yield* orDamage(check(source, reader, onProgress));
    if (!(outcome instanceof ArchiveError)) return outcome;
    // A running cluster may have expired or replaced old chunks in the meantime (R68, R152).
    const { oldest, basesAsOf } = reader;
    if (outcome.kind === 'missing') reader = yield* TimelineReader.open(source, timeline);
    if (reader.oldest.firstIndex <= oldest.firstIndex && reader.basesAsOf <= basesAsOf) throw outcome;
  }
}
