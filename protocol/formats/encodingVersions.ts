/**
 * The versions that stored batches, configurations and identities carry. Each is the number of the log format that first had the
 * encoding. They are permanent, because every release reads all stored data, and they say nothing about what a leader may decide.
 */

/** Barriers and plain messages. */
export const plainVersion = 1;
/** Configurations, so that the voters can change. */
export const configurationVersion = 2;
/** A log that starts at any index or skips ids, and key checkpoints. */
export const extentVersion = 3;
/** A write that holds a run of messages, each with its own key. */
export const runsVersion = 4;
/** Named streams, and a configuration with an archive. */
export const streamsVersion = 5;
/** A configuration that lists the disks that operators have removed (R59). */
export const removedDisksVersion = 8;
/** Compacted batches, a horizon (R131), and short-lived keys that are counted apart. */
export const compactionVersion = 10;
/** A configuration with the offset to which a restore has skipped. */
export const firstOffsetVersion = 11;
