/**
 * The table of log formats (R40). The nodes of a cluster agree on one format, and use nothing that a later one has added. So a node
 * of an earlier release can read whatever its peers write or send. Each constant names the first format that has a feature.
 *
 * This module imports nothing. The library has its own copies in client/common/limits.ts, and a test compares them.
 *
 * docs/upgrading.md says what users miss in older formats and beside older nodes. Three differences are only internal:
 *
 * - Before format 7, a crash is recognised by the text of its error.
 * - Nodes up to 0.11.0 send no vitals, but they still respect that an unfit node is unelectable.
 * - If a node up to 0.10.0 founds a cluster, the founders agree on a log format only while all of them are connected.
 */

/** The newest format that this release knows. */
export const newestFormat = 10;

/** The oldest format in which this release makes decisions. A leader raises an older log to it before it writes anything else. */
export const floorFormat = 10;
/** The first release that knows the floor format. Nodes of earlier releases are refused. */
export const floorRelease = '0.13.0';

/** The format in which every log begins. */
export const firstFormat = 1;

/** The log holds configurations, so the members can change. */
export const formatOfChanges = 2;

/** A log can start at any index, and can skip ids. Trims and retention need that. */
export const formatOfTrims = 3;

/** One write can hold a run of messages, each with its own key. */
export const formatOfRuns = 4;

/** The log holds named streams. */
export const formatOfStreams = 5;
/** The log can have an archive. */
export const formatOfArchives = 5;

/** The log holds wall times, and so timers, job control, truncation and changes of settings. */
export const formatOfTimers = 6;

/** The log holds shared leases, a stream's place in the ready queue, and groups with a single try. */
export const formatOfSharedLeases = 7;
/** Leaders know claims for several leases, and claims that wait (R80). */
export const formatOfHeldClaims = 7;
/** Leaders can restore the positions of a group (R82). */
export const formatOfRestoredGroups = 7;
/** The log holds tenants, priorities, limits, schedules and finished streams (R83 to R86). */
export const formatOfLimits = 7;

/** The log holds supervised leases (R87, R88), and a first back-off of more than ten minutes. */
export const formatOfSupervision = 8;
/** The leader writes dead letters, and keeps the state of jobs (R89 to R94). */
export const formatOfJobs = 8;
/** A configuration lists the disks that operators have removed (R59). */
export const formatOfRemovedDisks = 8;

/** Leaders know the requests that add or complete many jobs (R95). */
export const formatOfJobBatches = 9;
/** The log holds bulk operations for plain jobs (R97). */
export const formatOfBulkOperations = 9;
/** Leaders know the shortcuts of a write (R98, R99). */
export const formatOfShortcuts = 9;
/** All nodes take a cursor that says when its listing of jobs began. */
export const formatOfListingEnds = 9;
/** Raised limits reach the jobs that have finished, and the runs of schedules are counted apart (R103). */
export const formatOfQueueCleanup = 9;
/** All nodes cope with more than 256 groups. */
export const formatOfManyGroups = 9;
/** The log can say whether a job's worker has chosen its back-off. */
export const formatOfChosenWaits = 9;

/** A worker can say that it never began a job that it releases (R124). */
export const formatOfUnstartedJobs = 10;
/** All leaders allow enough groups for the third one of each queue, which `onDead` takes. */
export const formatOfThreeGroupsPerQueue = 10;
/** A claim can say how many slots its worker has (R123). */
export const formatOfClaimSlots = 10;
/** Checkpoints and restores say when streams became ready (R128). */
export const formatOfReadyTimes = 10;
/** The log holds compacted batches and a horizon (R131). */
export const formatOfCompaction = 10;
/** A job can store steps, be parked, and have a parent. */
export const formatOfSteps = 10;

// These depend on the newest format that a peer's release knows, whichever format the cluster has agreed on.

/** The peer records the founders' format when it forms a cluster. */
export const formatOfFounding = 8;
/** The peer understands the free space that a ping reports. */
export const formatOfRoom = 8;
/** The peer understands vitals. */
export const formatOfVitals = 9;
