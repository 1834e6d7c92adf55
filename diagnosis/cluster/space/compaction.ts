/** What a node says about compaction: how much of its log is live, and what keeps it from freeing the rest. Pure. */
import type { NodeStatus } from '../../../actors/status.ts';
import type { ClusterView } from '../../../api/cluster.ts';
import type { CompactionHold, CompactionView } from '../../../api/spaceShapes.ts';
import { advisedShare, voterDisksOf } from './sizeLimit.ts';

type Status = Pick<NodeStatus, 'nodeId' | 'compaction'>;

/** Null until the node has read its log. */
export function compactionViewOf({ nodeId, compaction }: Status): CompactionView | null {
  if (!compaction) return null;
  const hold = holdOf(compaction, nodeId);
  const sizes = {
    live_bytes: Math.round(compaction.liveBytes),
    reclaimable_bytes: Math.round(compaction.reclaimableBytes),
  };
  return { ...(compaction.heldBackBy !== 'setting' && sizes), ...(hold && { held_back: hold }) };
}

/** Of several causes, this names one that needs an operator before one that passes by itself. */
function holdOf(compaction: NonNullable<Status['compaction']>, self: number): CompactionHold | null {
  const { heldBackBy, failure, horizonHold } = compaction;
  if (heldBackBy === 'setting') return { cause: 'setting', node: self };
  if (horizonHold?.cause === 'setting') return horizonHold;
  if (heldBackBy === 'damage' || heldBackBy === 'space') return { cause: heldBackBy };
  if (failure !== null) return { cause: 'failure' };
  if (heldBackBy !== null) return { cause: heldBackBy === 'table' ? 'catching_up' : heldBackBy };
  if (horizonHold === null) return null;
  return horizonHold.cause === 'follower' ? horizonHold : { cause: horizonHold.cause };
}

/** Whether deleted data stays on the disks until an operator changes the setting. */
export const isTurnedOff = (hold: CompactionHold | undefined): hold is CompactionHold => hold?.cause === 'setting';

/** Whether compaction goes on without an operator. An archive that fails is reported as a problem of its own. */
export const goesOnByItself = ({ held_back: hold }: CompactionView): boolean =>
  !hold || ['catching_up', 'snapshot', 'follower', 'archive', 'trim'].includes(hold.cause);

/** The size to which compaction brings the log. All nodes have the same live data, so it holds for this node's peers too. */
export const settledBytesOf = (
  { logBytes }: Pick<NodeStatus, 'logBytes'>,
  { reclaimable_bytes = 0 }: CompactionView,
): number => Math.max(0, (logBytes ?? 0) - reclaimable_bytes);

/**
 * Whether compaction alone brings the log well below the size of every disk, as the node `self` sees it. The leader's log has all live
 * data, so no log needs to be larger than that.
 */
export function shrinksToFit(view: ClusterView, self: number, compaction: CompactionView | undefined): boolean {
  if (!compaction || isTurnedOff(compaction.held_back)) return false;
  const own = view.nodes.find(({ id }) => id === self)?.log_bytes ?? Infinity;
  const leaders = view.nodes.find(({ is_leader }) => is_leader)?.log_bytes ?? Infinity;
  const settled = Math.min(leaders, goesOnByItself(compaction) ? settledBytesOf({ logBytes: own }, compaction) : own);
  return voterDisksOf(view).every(({ bytes }) => settled <= advisedShare * bytes);
}
