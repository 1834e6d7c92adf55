/** What must hold of the bucket's size once a healthy cluster has no more clients (I47). */
import { decodeHead } from '../../../database/reading/archiveObject.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { storedBytesAt } from '../compaction/checks.ts';
import type { AuditedTimeline } from './audit.ts';

/**
 * Lets the archive's retention pass twice, with a margin. The chunks and bases that lie between the chunk with the log's start and
 * the newest one may then hold twice as much as the leader's disk.
 */
export function checkBucketSize(cluster: SimulatedCluster, timeline: AuditedTimeline, retentionSeconds: number): void {
  cluster.run(3 * retentionSeconds * 1000);
  const { leader, invariants, bucket } = cluster;
  if (leader === null) return;
  const newest = Math.max(...timeline.chunks.values().map(({ first }) => first));
  let archived = 0;
  for (const [name, bytes] of bucket.objects) {
    const head = name.startsWith(timeline.name) && !name.includes('/deltas/') ? decodeHead(bytes) : 'malformed';
    if (typeof head === 'string' || head.before.index < timeline.configuration.start.index) continue;
    if (head.end.index < newest) for (const block of head.blocks) archived += block.bytes;
  }
  const stored = storedBytesAt(cluster, leader);
  invariants.check(
    archived <= 2 * stored + cluster.segmentBytes,
    'I47',
    () => `after its retention has passed, the archive holds ${archived} bytes of a log that takes ${stored}`,
  );
}
