/**
 * The rules of the lifecycle model, each of which a test can disable, and the parameters that set the size of its world.
 */

/** The description of each rule, keyed by its name for `--break`. */
export const lifecycleRules = {
  countsAtOnce: 'R26: the newest configuration in a log counts, committed or not',
  rosterCounts: 'R26: before the first configuration, the voters are the nodes that formed the cluster',
  peersAreNoVoters: 'R26: a node that joins later adopts that roster, not its own PEERS',
  oldSetDecidesToo: 'R27: while voters change, a majority of the old set is needed as well',
  votersPromise: 'R27: only the promises of voters are counted',
  votersAcknowledge: 'R27: only the acknowledgements of voters are counted',
  toldInItsSets: 'R8a, R27: a follower that is sent an early commit is counted only in the sets that it votes in',
  oneSetCalls: 'R13, R27: to stand for election, a node asks a majority of one set; to win it needs both',
  oneEntryAtATime: 'R28: the second entry of a change waits until the first is committed',
  bestLogSaysWhoVotes: 'R29: the best log among the promises decides whose promises are counted',
  leaversMayLead: 'R29: a node that votes only in the old set may also lead',
  anyQuorumWins: 'R29: a promise with a better log is ignored if the voters that it names are unreachable',
  emptyDiskIsNew: 'R31: a node whose disk was lost does not vote under its old identity',
  promiseNamesDisk: 'R31: a promise is given to a disk, not to every disk that ever had its node id',
  formatIsAgreed: 'R40: nothing of a new format is written before the agreement on it is committed',
  refusesNewerFolder: 'R41: a release does not start on data that it cannot read',
  keysAreTold: 'R33: the keys of trimmed messages are checkpointed after the new start',
  toldIsToldAgain: 'R33: keys that only a checkpoint before the new start holds are checkpointed again',
  toldCountsAtOnce: 'R33: a new leader accepts no keys until the key checkpoints in its log are committed',
  beginsAnew: 'R34: a follower that needs trimmed entries is sent the whole retained log',
  heldIsKept: 'R34: a follower that has the entry before the new start keeps its log',
  filesGoLast: 'R35: files are removed only when the entry that moves the start is committed',
} as const;

export type LifecycleRule = keyof typeof lifecycleRules;
export type LifecycleRules = Readonly<Record<LifecycleRule, boolean>>;

export const allLifecycleRules = Object.fromEntries(
  Object.keys(lifecycleRules).map((rule) => [rule, true]),
) as LifecycleRules;

/** Sets are written as the digits of their disks: 124 is disks 1, 2 and 4. */
export interface LifecycleWorld {
  /** The initial voters, which are the roster from the cluster's formation. */
  readonly voters: number;
  /** The voters after the first and after the second membership change. 0 means no such change. */
  readonly change: number;
  readonly secondChange: number;
  /** The disks that may campaign. 0 means every voter. */
  readonly candidates: number;
  /** Whether the last disk has the same node id as the one before it. */
  readonly sameId: boolean;
  /** The highest round that an epoch may have. */
  readonly rounds: number;
  readonly elections: number;
  /** The total number of client writes, not counting the leaders' own entries. */
  readonly writes: number;
  /** The maximum length of a log. */
  readonly entries: number;
  /** How many disks are lost for good. */
  readonly losses: number;
  /** Whether followers may commit an entry before their leader does (R8a). */
  readonly toldAhead: boolean;
  /** Whether all nodes start with the previous release, which does not support configuration entries. */
  readonly upgrades: boolean;
  /** How often a node may be downgraded to the previous release. */
  readonly returns: number;
  /** How often the log may be trimmed. With trims, all messages have the same key, which is enough to find duplicates. */
  readonly trims: number;
}

export const smallLifecycleWorld: LifecycleWorld = {
  voters: 123,
  change: 124,
  secondChange: 0,
  candidates: 0,
  sameId: false,
  rounds: 1,
  elections: 2,
  writes: 0,
  entries: 4,
  losses: 0,
  toldAhead: false,
  upgrades: false,
  returns: 0,
  trims: 0,
};

/** A node with a particular disk, numbered from 0. The same node with an empty disk is a different `Disk` (R31). */
export type Disk = number;

export const digitsOf = (disks: readonly Disk[]): string => disks.map((disk) => disk + 1).join('');
export const disksIn = (digits: number): readonly Disk[] =>
  digits === 0 ? [] : [...String(digits)].map((digit) => Number(digit) - 1).sort((a, b) => a - b);
