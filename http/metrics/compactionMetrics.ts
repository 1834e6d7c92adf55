/** The metrics about compaction. They are absent until the node has read its log. */
import type { NodeStatus } from '../../actors/status.ts';
import { holdCauses } from '../../api/spaceShapes.ts';
import { compactionViewOf } from '../../diagnosis/cluster/space/compaction.ts';
import { counter, type Family, gauge } from './prometheus.ts';

export function compactionFamilies(status: NodeStatus): Family[] {
  const view = compactionViewOf(status);
  if (!view || !status.compaction) return [];
  const { freedBytes, writtenBytes } = status.compaction;
  return [
    gauge('live_bytes', 'Estimated size of the part of the log that can still be read.', view.live_bytes ?? null),
    gauge('reclaimable_bytes', 'Estimated disk space that compaction can free.', view.reclaimable_bytes ?? null),
    counter('compaction_freed_bytes', 'Disk space that compaction has freed.', freedBytes),
    counter('compaction_written_bytes', 'Size of the files that compaction has written.', writtenBytes),
    gauge(
      'compaction_held_back',
      '1 if this cause holds compaction back; distributed-log status says what to do.',
      holdCauses.map((cause) => ({ labels: { cause }, value: Number(view.held_back?.cause === cause) })),
    ),
  ];
}
