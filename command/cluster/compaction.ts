/** The lines of `status` about compaction. */

import type { CompactionView } from '../../api/spaceShapes.ts';
import { named } from '../../diagnosis/cluster/clusterAdvice.ts';
import { english, holdText } from '../../diagnosis/cluster/space/words.ts';
import type { NodeAnswer } from '../shared/nodes.ts';

type Report = CompactionView & { readonly id: number };

export function formatCompaction(nodes: readonly NodeAnswer[]): string {
  const reports = nodes.flatMap(({ health }) =>
    health?.compaction ? { id: health.node_id, ...health.compaction } : [],
  );
  return [...formatSizes(reports), ...formatHolds(reports, nodes.length)].map((line) => `${line}\n`).join('');
}

/** The nodes have the same live data, so this shows only the one that has the most to free. */
function formatSizes(reports: readonly Report[]): string[] {
  return reports
    .flatMap(({ id, live_bytes: live, reclaimable_bytes: reclaimable = 0 }) =>
      live === undefined ? [] : { id, live, reclaimable },
    )
    .sort((a, b) => b.reclaimable - a.reclaimable)
    .slice(0, 1)
    .map(({ id, live, reclaimable }) => `the log of node ${id}: ${english.sizes(live, reclaimable)}`);
}

/** Gives each reason once, and names its nodes unless it applies to all. */
function formatHolds(reports: readonly Report[], nodeCount: number): string[] {
  const idsByReason = new Map<string, number[]>();
  for (const { id, held_back: hold } of reports) {
    if (!hold) continue;
    const reason = holdText(hold);
    idsByReason.getOrInsert(reason, []).push(id);
  }
  return [...idsByReason].map(([reason, ids]) => (ids.length === nodeCount ? reason : `[${named(ids)}] ${reason}`));
}
