/** Tells whether a restore is under way. Pure. */

import { rangeBelow } from '../table/streams/streamMap.ts';
import type { Table } from './jobState.ts';

/** `distributed-log restore` keeps a stream with such a name until its last steps. */
const checkpointName = /^restore-[\da-f]{16}$/;

/** The name of the stream which shows that a restore has not finished. */
export function unfinishedRestoreIn(table: Table): string | undefined {
  for (const { row } of table.streams.within(rangeBelow('restore-')))
    if (checkpointName.test(row.name) && !row.isDeleted) return row.name;
  return undefined;
}
