/** The advice about disk space, as `GET /cluster/space` shows it. Each `command` holds the arguments to `distributed-log`. */

export const holdCauses = [
  'setting',
  'failure',
  'damage',
  'space',
  'catching_up',
  'snapshot',
  'follower',
  'archive',
  'trim',
] as const;

/** What holds compaction back. words.ts explains each cause. */
export interface CompactionHold {
  readonly cause: (typeof holdCauses)[number];
  /** The follower that is behind, or the node that has compaction turned off. */
  readonly node?: number;
}

/** Estimates for one node's log, which /health shows too. A node that has compaction turned off makes none. */
export interface CompactionView {
  readonly live_bytes?: number;
  readonly reclaimable_bytes?: number;
  readonly held_back?: CompactionHold;
}

export interface Removal {
  readonly kind: 'see' | 'cancel' | 'clean' | 'discard' | 'truncate' | 'delete';
  readonly command: string;
}
export interface KeptPrefix {
  /** A prefix that ends in a slash, or the name of one stream. */
  readonly prefix: string;
  readonly bytes: number;
  /** The queue whose jobs or dead jobs these are, if any. */
  readonly queue?: string;
  readonly steps: readonly Removal[];
}

/** A size limit to set, and what it would remove besides deleted data. */
export interface LimitStep {
  readonly command: string;
  readonly bytes: number;
  readonly plain_messages: number;
  readonly has_unkept_streams: boolean;
}

/** How to free up space on disks that are full or nearly full. */
export interface RoomAdvice {
  /** Always false, because every running log format can remove messages. */
  readonly needs_upgrade: boolean;
  /** Null if no lower limit would help. */
  readonly limit: LimitStep | null;
  /** The size limit is low enough, so retention frees up space by itself. */
  readonly limit_fits: boolean;
  /** The command that removes the older half of a log of plain messages. */
  readonly trim: string | null;
  /** With this much more free space, each full disk accepts writes even if nothing is removed. 0 if that is unknown. */
  readonly missing_bytes: number;
  /** Whether compaction frees enough without an operator. Absent if it has nothing to free. */
  readonly waiting_helps?: 'enough' | 'partly';
  /** The followers that can store no further entry, so that compaction cannot free their disks. Absent if there is none. */
  readonly stalled_nodes?: readonly number[];
}

/** The kept data is too large for the size limit, or for the disks. */
export interface KeptAdvice {
  readonly bytes: number;
  /** The size at which retention can hold the log. */
  readonly log_bytes: number;
  readonly fills_disks: boolean;
  /** The command that sets a limit which is high enough, if one fits the disks. */
  readonly raise: string | null;
  /** Only those that the caller may read. */
  readonly largest: readonly KeptPrefix[];
}

/** Most of a large log is deleted data, no limit is set, and compaction is off. */
export interface DeletedAdvice {
  readonly bytes: number;
  readonly log_bytes: number;
  readonly limit: LimitStep;
}

/** Dead letters that were discarded or replayed take much of a log that has no limit. */
export interface FinishedLetters {
  readonly stream: string;
  readonly bytes: number;
  /** The command that deletes them. */
  readonly command: string;
}

export interface SpaceAdvice {
  readonly full_nodes: readonly number[];
  readonly room: RoomAdvice | null;
  /** The free space to add on each full disk before a trim can finish, or 0. Only the leader knows it. */
  readonly needed_bytes: number;
  readonly kept: KeptAdvice | null;
  readonly deleted: DeletedAdvice | null;
  /** Absent if it does not apply. */
  readonly finished_letters?: FinishedLetters;
  /** Absent while the node starts. */
  readonly compaction?: CompactionView;
}

export interface SpaceView extends SpaceAdvice {
  /** What frees space in a log that has streams but no plain messages, which `trim` needs. */
  readonly instead_of_trim: LimitStep | null;
  /** The indexes of the first and the last entry. A trim that copies kept streams moves them, even while it frees nothing. */
  readonly start_index: number;
  readonly commit_index: number;
}
