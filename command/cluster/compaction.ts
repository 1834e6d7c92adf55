/** The lines of `status` about compaction. Nodes before 0.13.0 report nothing, and are left out. */
import { named } from '../../diagnosis/cluster/clusterAdvice.ts';
import { english, holdLine } from '../../diagnosis/cluster/space/words.ts';
import { called } from '../shared/called.ts';
import type { NodeAnswer } from '../shared/nodes.ts';

/** Gives the sizes at the node with the largest log, and each reason for a delay once. */
export function formatCompaction(nodes: readonly NodeAnswer[]): string {
  const reports = nodes.flatMap(({ health }) =>
    health?.compaction ? { id: health.node_id, ...health.compaction } : [],
  );
  const [largest] = reports.toSorted((a, b) => b.live_bytes + b.reclaimable_bytes - a.live_bytes - a.reclaimable_bytes);
  if (!largest) return '';
  const idsByReason = new Map<string, number[]>();
  for (const { id, held_back: hold } of reports) {
    if (!hold) continue;
    const { text, command } = holdLine(hold);
    const reason = command ? `${text}: ${called} ${command}` : text;
    idsByReason.set(reason, [...(idsByReason.get(reason) ?? []), id]);
  }
  const reasons = [...idsByReason].map(([reason, ids]) =>
    ids.length === nodes.length ? reason : `[${named(ids)}] ${reason}`,
  );
  const sizes = `the log of node ${largest.id}: ${english.sizes(largest.live_bytes, largest.reclaimable_bytes)}`;
  return `${[sizes, ...reasons].join('\n')}\n`;
}
