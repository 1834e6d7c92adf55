/** The cluster as `GET /cluster` shows it. Pure. */
import type { ClusterNode, ClusterStatus } from '../../actors/status.ts';

export interface MemberView
  extends Pick<ClusterNode, 'id' | 'disk' | 'role' | 'release' | 'format' | 'address' | 'missing'> {
  readonly is_leader: boolean;
  readonly is_up: boolean;
  /** The size of the node's log, and the free space on its disk. Null if unknown. */
  readonly log_bytes?: number | null;
  readonly free_bytes?: number | null;
}
export interface RescueView {
  readonly first_id: number;
  readonly next_id: number;
  readonly physical_timestamp: number;
}
export interface ClusterView extends Pick<ClusterStatus, 'revision' | 'format' | 'keep'> {
  readonly first_id: number;
  readonly is_changing: boolean;
  /** The most recent rescue, or null if there has been none. */
  readonly rescue?: RescueView | null;
  readonly nodes: readonly MemberView[];
}

export const rescueView = (rescue: ClusterStatus['rescue']): RescueView | null =>
  rescue && { first_id: rescue.firstId, next_id: rescue.nextId, physical_timestamp: rescue.physicalSeconds };

export const viewOf = ({ revision, format, firstId, keep, isChanging, rescue, nodes }: ClusterStatus): ClusterView => ({
  revision,
  format,
  first_id: firstId,
  keep,
  is_changing: isChanging,
  rescue: rescueView(rescue),
  nodes: nodes.map(({ isLeader, isUp, space, ...node }) => ({
    ...node,
    is_leader: isLeader,
    is_up: isUp,
    log_bytes: space?.log ?? null,
    free_bytes: space?.free ?? null,
  })),
});
