/** The cluster as `GET /cluster` shows it. Pure. */
import type { ArchiveProgress, ClusterNode, ClusterStatus } from '../../actors/status.ts';

export interface MemberView
  extends Pick<ClusterNode, 'id' | 'disk' | 'role' | 'release' | 'format' | 'address' | 'missing'> {
  readonly is_leader: boolean;
  readonly is_up: boolean;
  /** The size of the node's log, and the free space on its disk. Null if unknown. */
  readonly log_bytes?: number | null;
  readonly free_bytes?: number | null;
  /** How much the log can grow, and the free space below which the node refuses new data. Absent if unknown. */
  readonly room?: { readonly bytes: number; readonly reserve_bytes: number; readonly segment_bytes: number };
}
export interface RescueView {
  readonly first_id: number;
  readonly next_id: number;
  readonly physical_timestamp: number;
}
export interface ArchiveView {
  readonly timeline: string;
  /** The oldest message that can be read. The cluster's own `first_id` is the oldest one on the nodes' disks. */
  readonly first_id: number;
  readonly seconds: number;
}
/** The response to `GET /cluster/archive`. */
export interface ArchiveProgressView {
  readonly lag_seconds: number | null;
  readonly error: string | null;
}
export interface ClusterView extends Pick<ClusterStatus, 'revision' | 'format' | 'keep'> {
  readonly first_id: number;
  readonly archive?: ArchiveView;
  readonly is_changing: boolean;
  /** The most recent rescue, or null if there has been none. */
  readonly rescue?: RescueView | null;
  readonly nodes: readonly MemberView[];
}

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
