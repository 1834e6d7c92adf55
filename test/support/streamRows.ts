import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import { rangeBelow } from '../../actors/protocol/streams/streamMap.ts';
import type { StreamTable } from '../../actors/protocol/streams/table.ts';

/** All rows by name. A node may have millions, so only tests read them at once. */
export const rowsOf = ({ streams }: Pick<StreamTable, 'streams'>): StreamRow[] =>
  Array.from(streams.within(rangeBelow('')), ({ row }) => row);
