/** What a node reports about the compaction of its own files. */

/** Why this node rewrites no file for now. Only the leader knows what holds back the horizon. */
export type CompactionObstacle =
  /** Compaction is turned off at this node. */
  | 'setting'
  /** The node is catching up, so its stream table cannot say what is live. */
  | 'table'
  /** The log is damaged, and must be repaired first. */
  | 'damage'
  /** An older snapshot of the table is open, for example that of a backup. */
  | 'snapshot'
  /** The disk has no space for the new file. */
  | 'space';

export interface CompactionStatus {
  /** An estimate of how much of the log can still be read. Files that have not been sampled count as live. */
  readonly liveBytes: number;
  /** An estimate of the garbage in the files that are at least half dead, whether or not the horizon has passed them yet. */
  readonly reclaimableBytes: number;
  /** The space that rewrites have freed since this process started. */
  readonly freedBytes: number;
  /** The total size of the files that they have written. */
  readonly writtenBytes: number;
  readonly heldBackBy: CompactionObstacle | null;
  /** Why the last rewrite failed, or null if it did not. The old files have stayed, and the node will try again. */
  readonly failure: string | null;
}
