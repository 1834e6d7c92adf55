/** Tells whether the stream table stopped because drawn operations contradict each other, as no leader's do. */

import type { Operation } from '../../database/schema/operations.ts';
import { packedIn } from '../../database/schema/packing.ts';
import type { StreamId, StreamRow } from '../../database/schema/rows.ts';
import { streamWritesOf } from '../../database/table/committed.ts';
import type { StreamTable } from '../../database/table/table.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { InvariantViolation } from '../../protocol/logicalLog.ts';

const namedContradictions = /the same name$|a stream lost messages|beyond the tail|out of order$/;

/** Some contradictions have no invariant of their own, and show in a group's counts. They must be found in the batches. */
export function isContradiction(error: unknown, table: StreamTable, batches: readonly Batch[]): boolean {
  if (!(error instanceof InvariantViolation)) return false;
  const writes = batches.flatMap((batch) => streamWritesOf(batch));
  const operations = writes.flatMap(({ steps }) => steps.map(({ head }) => head));
  if (error.message.endsWith('miscounted its lag'))
    return (
      hasStrayLetter(table, operations) ||
      hasDuplicateStream(operations) ||
      hasFutureTail(operations) ||
      changesPattern(operations)
    );
  if (error.message.endsWith('a stream that it does not track')) return hasDuplicateStream(operations);
  return namedContradictions.test(error.message);
}

/** Whether a letter waits in a stream that is not its group's. */
function hasStrayLetter(table: StreamTable, operations: readonly Operation[]): boolean {
  const rows = operations.flatMap((operation) => {
    if (operation.kind === 'checkpoint') return operation.summary?.letters ?? [];
    return operation.kind === 'letters' ? [operation] : [];
  });
  return rows.some(({ group, taken }) =>
    taken
      .flatMap(({ waitsIn }) => table.get(waitsIn) ?? [])
      .some(({ name }) => table.groups.covering(name).every(({ row }) => row.id !== group)),
  );
}

/** Whether a stream is created although it exists, or has another's id. A leader uses the Lamport time of the creation as the id. */
function hasDuplicateStream(operations: readonly Operation[]): boolean {
  const names = new Map<StreamId, string>();
  for (const operation of operations) {
    if (operation.kind === 'delete') for (const id of operation.removed) names.delete(id);
    if (operation.kind === 'append' && operation.settings) {
      if (names.has(operation.id) || [...names.values()].includes(operation.name)) return true;
      names.set(operation.id, operation.name);
    }
    for (const { id, name } of checkpointedIn(operation)) {
      if (names.has(id) && names.get(id) !== name) return true;
      names.set(id, name);
    }
  }
  return false;
}

/** Whether a group starts from now, although an earlier checkpoint has a stream whose tail is not in the past. */
function hasFutureTail(operations: readonly Operation[]): boolean {
  return operations.some((operation, i) => {
    if (operation.kind !== 'group' || !operation.isFromNow) return false;
    const known = operations.slice(0, i).flatMap(checkpointedIn);
    return known.some(({ tail }) => tail >= operation.row.id);
  });
}

/** Whether a group changes the streams that it covers, which a leader refuses. */
function changesPattern(operations: readonly Operation[]): boolean {
  const rows = operations.flatMap((operation) => {
    if (operation.kind === 'checkpoint') return operation.groups;
    return operation.kind === 'group' ? [operation.row] : [];
  });
  return rows.some((row) => rows.some((other) => other.id === row.id && other.streams !== row.streams));
}

function checkpointedIn(operation: Operation): StreamRow[] {
  if (operation.kind !== 'checkpoint') return [];
  const packed = Array.from(packedIn(operation.packed), ({ decode }) => decode());
  return [...operation.streams, ...packed].map(({ row }) => row);
}
