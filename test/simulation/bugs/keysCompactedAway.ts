/** Compaction drops the keys of a batch that has no live message (R138). A repeat of such a write then takes effect twice. */
import * as real from '../../../database/compaction/judge.ts';

export * from '../../../database/compaction/judge.ts';

export const liveIn: typeof real.liveIn = (...given) => {
  const live = real.liveIn(...given);
  return live.steps.length > 0 ? live : { ...live, keyRecords: [] };
};
