/** The messages of a deleted stream count as dead, although its forks still read them (R132). All nodes lose them alike. */
import * as real from '../../../database/compaction/judge.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import { overlaid } from '../library/bugs/seeing.ts';

export * from '../../../database/compaction/judge.ts';

export const liveIn: typeof real.liveIn = (batch, judge, all) => {
  const table = judge.table as StreamTable;
  const hasMessage: typeof table.stored.hasMessage = (name, id, offset) =>
    table.stored.hasMessage(name, id, offset) && !table.get(id)?.isDeleted;
  const stored = overlaid(table.stored, { hasMessage });
  return real.liveIn(batch, { ...judge, table: { stored, appliedTo: table.appliedTo } }, all);
};
