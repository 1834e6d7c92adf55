/** Tells which of the things that log format 11 stores are really in a data folder. */
import type { JobMetadata } from '../../database/schema/jobMetadata.ts';
import type { Operation } from '../../database/schema/operations.ts';
import { batchesIn, writesInFolder } from '../support/storedLog.ts';

const jobFields: readonly (keyof JobMetadata)[] = [
  'relaysCancel',
  'failGroup',
  'hasFailedSibling',
  'dueBy',
  'follows',
  'relay',
  'hasStarted',
  'lastLease',
];
const expected = ['firstOffset', 'managed', 'minimum', 'hasSetCount', 'tenant', 'cost', ...jobFields];

function* usesOfOperation(head: Operation): Iterable<string> {
  if (head.kind === 'group' && head.row.managed) yield 'managed';
  if (head.kind === 'group' && head.row.queue?.minimum) yield 'minimum';
  if (head.kind === 'group' && head.row.queue?.hasSetCount) yield 'hasSetCount';
  if (head.kind === 'tenant') yield 'tenant';
  if (head.kind === 'append' && head.settings?.cost) yield 'cost';
  if (head.kind === 'append' || head.kind === 'mark') yield* jobFields.filter((field) => head.job?.[field]);
}

function* usesIn(dataDir: string): Iterable<string> {
  for (const { configuration } of batchesIn(dataDir)) if (configuration?.firstOffset) yield 'firstOffset';
  for (const { steps } of writesInFolder(dataDir)) for (const { head } of steps) yield* usesOfOperation(head);
}

export function missingUsesOfFormat11(dataDir: string): string[] {
  const uses = new Set(usesIn(dataDir));
  return expected.filter((use) => !uses.has(use));
}
