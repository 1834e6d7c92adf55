/** The cluster as `GET /cluster` shows it. Pure. */

import type { ArchiveProgress, ClusterStatus } from '../../actors/status.ts';
import type { ClusterView, RescueView } from '../../api/cluster.ts';

export const rescueView = (rescue: ClusterStatus['rescue']): RescueView | null =>
  rescue && { first_id: rescue.firstId, next_id: rescue.nextId, physical_timestamp: rescue.physicalSeconds };

export const roundedLag = (progress: ArchiveProgress | null): number | null =>
  progress?.lagSeconds == null ? null : Math.round(progress.lagSeconds * 1000) / 1000;

export const viewOf = ({
  revision,
  format,
  firstId,
  keep,
  archive,
  isChanging,
  rescue,
  nodes,
}: ClusterStatus): ClusterView => ({
  revision,
  format,
  first_id: firstId,
  keep,
  ...(archive && { archive: { timeline: archive.timeline, first_id: archive.firstId, seconds: archive.seconds } }),
  is_changing: isChanging,
  rescue: rescueView(rescue),
  nodes: nodes.map(({ isLeader, isUp, space, ...node }) => ({
    ...node,
    is_leader: isLeader,
    is_up: isUp,
    log_bytes: space?.log ?? null,
    free_bytes: space?.free ?? null,
    ...(space?.room && {
      room: { bytes: space.room.bytes, reserve_bytes: space.room.reserve, segment_bytes: space.room.segmentBytes },
    }),
  })),
});
