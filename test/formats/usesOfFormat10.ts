/** Tells which of the things that log format 10 stores are really in a data folder. */
import type { JobMetadata } from '../../database/schema/jobMetadata.ts';
import type { Operation } from '../../database/schema/operations.ts';
import { isShortLived } from '../../protocol/dedup/keyPolicy.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { decodeSegmentHeader } from '../../protocol/formats/record.ts';
import { batchesIn, segmentsIn, writesInFolder } from '../support/storedLog.ts';

const jobFields: readonly (keyof JobMetadata)[] = [
  'formerKey',
  'hasSteps',
  'hasStoredStep',
  'parent',
  'detached',
  'isOrphan',
];

/** Only a node's own files have these. An archive holds batches, from which a restore writes ordinary segments. */
export const usesOfFiles = ['compacted file', 'merged file'];
export const usesOfBatches = [
  ...['horizon', 'horizonHold', 'checkpointSizes', 'shortKeyFloor'],
  ...['short-lived key', 'compacted short-lived key', 'compacted lasting key', 'compacted key floor', 'compacted step'],
  ...['readyTimes', 'wakeCount', 'tries', 'usesSteps', 'jobFinished', ...jobFields],
];

function* usesOfBatch(batch: Batch): Iterable<string> {
  const { configuration, compacted } = batch;
  if (configuration?.horizon) yield 'horizon';
  if (configuration?.horizonHold) yield 'horizonHold';
  if (configuration?.checkpointSizes) yield 'checkpointSizes';
  if (configuration?.shortKeyFloor.index) yield 'shortKeyFloor';
  if (batch.keys().some((key) => typeof key === 'string' && isShortLived(key))) yield 'short-lived key';
  for (const { writes } of batch.keyRecords)
    for (const key of writes.keys()) yield isShortLived(key) ? 'compacted short-lived key' : 'compacted lasting key';
  if (compacted?.keyFloors.shortLived.index) yield 'compacted key floor';
  if (compacted?.steps.some(({ contents }) => contents.includes('{"step":'))) yield 'compacted step';
}

function* usesOfOperation(head: Operation): Iterable<string> {
  if (head.kind === 'checkpoint' && head.readyTimes) yield 'readyTimes';
  if (head.kind === 'position' && head.position.wakeCount) yield 'wakeCount';
  if (head.kind === 'position' && head.position.tries !== undefined) yield 'tries';
  if (head.kind === 'group' && head.row.queue?.usesSteps) yield 'usesSteps';
  if (head.kind === 'refused') yield head.reason;
  if (head.kind === 'append' || head.kind === 'mark') yield* jobFields.filter((field) => head.job?.[field]);
}

function* usesIn(dataDir: string): Iterable<string> {
  for (const { segment, bytes } of segmentsIn(dataDir)) {
    const header = decodeSegmentHeader(bytes, segment);
    if (typeof header === 'string' || !header.compacted) continue;
    yield 'compacted file';
    if (header.compacted.next > segment + 1) yield 'merged file';
  }
  for (const batch of batchesIn(dataDir)) yield* usesOfBatch(batch);
  for (const { steps } of writesInFolder(dataDir)) for (const { head } of steps) yield* usesOfOperation(head);
}

/** Those of the expected uses that the folder lacks. Its node may be running. */
export function missingUses(dataDir: string, expected: readonly string[]): string[] {
  const uses = new Set(usesIn(dataDir));
  return expected.filter((use) => !uses.has(use));
}
