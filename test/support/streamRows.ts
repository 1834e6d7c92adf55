import type { StreamRow } from '../../database/schema/rows.ts';
import { rangeBelow } from '../../database/table/streams/streamMap.ts';
import type { StreamTable } from '../../database/table/table.ts';

/** All rows by name. A node may have millions, so only tests read them at once. */
export const rowsOf = ({ streams }: Pick<StreamTable, 'streams'>): StreamRow[] =>
  Array.from(streams.within(rangeBelow('')), ({ row }) => row);
