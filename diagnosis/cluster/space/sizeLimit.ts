/** Which size limits fit the disks of a cluster, and how to ask for one. Pure. */
import type { ClusterView, MemberView } from '../../../api/cluster.ts';

const bytesInGb = 1e9;
const secondsInDay = 86_400;
/** The share of its space that a log can use, given that segments are deleted whole and the next one is preallocated. */
const usableShare = 0.9;
/** The share that we recommend, which leaves space for other files. A log that is larger without hitting a limit is at risk. */
export const advisedShare = 0.8;
/** The leader's rule for the lowest limit. It is repeated here, because the dashboard cannot load the protocol's codecs. */
const lowest = { bytes: 256 * 1024 ** 2, smallDiskBytes: 1024 ** 3, segments: 2 };

export interface VoterDisk {
  readonly id: number;
  readonly logBytes: number;
  /** The log and the free space together. */
  readonly bytes: number;
  /** Under a higher limit, the node would refuse new data before retention removes anything. */
  readonly maxLimit: number;
}

export const isVoter = ({ role }: MemberView): boolean => role === 'votes' || role === 'joins';

/** Leaves out the voters that have not reported their space. */
export function voterDisksOf({ nodes }: ClusterView): readonly VoterDisk[] {
  return nodes.filter(isVoter).flatMap(({ id, log_bytes: logBytes, free_bytes: free, room }) => {
    if (logBytes == null || free == null) return [];
    const bytes = logBytes + free;
    // Only whole segments are removed, and retention checks the log once that has grown by a sixteenth.
    const belowReserve = room
      ? ((logBytes + room.bytes - room.reserve_bytes - 2 * room.segment_bytes) * 16) / 17
      : bytes;
    return { id, logBytes, bytes, maxLimit: Math.min(usableShare * bytes, belowReserve) };
  });
}

/** The lowest limit that the leader accepts, as a round number. */
export function minLimitOf(view: ClusterView): number {
  const isSmall = voterDisksOf(view).some(({ bytes }) => bytes < lowest.smallDiskBytes);
  const sizes = view.nodes.flatMap(({ room, is_leader }) => room?.segment_bytes ?? (is_leader ? lowest.bytes : []));
  const bytes = isSmall && sizes.length > 0 ? lowest.segments * Math.max(...sizes) : lowest.bytes;
  return rounded(Math.min(lowest.bytes, bytes), Math.ceil);
}

/** Infinity if no disk is known. */
export const maxLimitOf = (view: ClusterView): number =>
  Math.min(...voterDisksOf(view).map(({ maxLimit }) => maxLimit));

/** A round limit that fits every disk with room to spare, but not less than the leader accepts. Null if no disk is known. */
export function advisedLimitOf(view: ClusterView): number | null {
  const limits = voterDisksOf(view).map(({ bytes, maxLimit }) =>
    Math.min(advisedShare * bytes, usableShare * maxLimit),
  );
  return limits.length === 0 ? null : Math.max(minLimitOf(view), rounded(Math.min(...limits), Math.floor));
}

/** Rounds to two digits, or to whole GB if those have more. */
export function rounded(bytes: number, round: (value: number) => number): number {
  const unit = Math.min(bytesInGb, 10 ** Math.floor(Math.log10(Math.max(10, bytes)) - 1));
  return round(bytes / unit) * unit;
}

/** `retention` replaces both limits, so a suggested command has to repeat the one that stays. It takes only whole days. */
function optionsFor({ bytes, seconds }: ClusterView['keep']): string {
  const days = seconds > 0 ? ` --days ${Math.ceil(seconds / secondsInDay)}` : '';
  const gb = bytes > 0 ? ` --gb ${bytes / bytesInGb}` : '';
  return days + gb || ' --all';
}

export const retentionCommand = (limits: ClusterView['keep']): string => `retention${optionsFor(limits)}`;
