/**
 * The rules of the replication model, each of which a test can disable, and the parameters that set the size of its world.
 */

/** The description of each rule, keyed by its name for `--break`. The numbers refer to docs/how-it-works.md. */
export const replicationRules = {
  promiseIsDurable: 'R1: a promise is on disk before it is sent',
  promiseInBothSlots: 'R-D1a: a promise is in both slots before it is sent',
  completionsAreChecked: 'R3a: a write that finishes after a higher promise is not acknowledged',
  bestByPosition: 'R4: the most complete log is the one with the greatest position, not the longest',
  winnerAdopts: 'R5: the winner adopts the most complete log among the nodes that promised',
  adoptsWhatWasPromised: 'R5: the winner adopts the log as the promise described it, not what the donor has later',
  readsAfterBarrier: 'R6: a leader serves linearizable reads only when its barrier is committed',
  lowerEpochsAreRefused: 'R7: an APPEND of an epoch below the promise is refused',
  appendNeedsPredecessor: 'R7: an APPEND is accepted only if the log has the preceding entry',
  sameEntryIsKept: 'R7: an entry that is already in the log is kept, with all entries after it',
  ackAfterFsync: 'R8: a follower acknowledges what its disk has confirmed',
  commitsWhatItAcknowledged: 'R8: a follower commits no further than it acknowledged in this epoch',
  tellsWhatItsDiskHas: 'R8a: a leader tells a follower to commit only what is on its own disk',
  tellsAfterBarrier: 'R8a: a leader sends an early commit only when its barrier is committed',
  leaderCountsItsDisk: 'R9: the leader counts itself only after its own fsync',
  commitsOwnEpoch: 'R9: a leader commits by counting only entries of its own epoch',
  readsSeeWhatWasTold: 'R6a: a read sees everything that any follower was told to commit',
  askerNamesEpoch: 'R6a: the node that asks for a read confirms the leader only if it has promised no later epoch',
  readNeedsRound: 'PROTOCOL §6: a read waits until a majority has confirmed the leader',
  roundBeginsAfterRead: 'PROTOCOL §6: only a round that began after the read arrived confirms it',
  confirmationNamesEpoch: 'PROTOCOL §6: a node confirms only the leader whose epoch it has promised',
  damagedAbstains: 'R-D3: a damaged node neither promises nor is counted',
  damageIsRemembered: 'R-D3: damage survives a restart',
  healsByAgreement: 'R-D3: a damaged node votes again only when its log agrees with that of a leader',
  healsUpToFirstEnd: 'R-D3: the logs must agree up to the end that the leader had when it was first heard',
  healsAfterBarrier: 'R-D3: that leader must have committed its barrier without the damaged node',
  healsOnDisk: 'R-D3: the repaired log must be on disk',
  wipedIsRefused: 'R25: a node with an empty disk never votes again under its old identity',
  wipedIsNoticed: 'R-D4: an empty disk is at least treated as damaged',
  lamportFollowsLog:
    'PROTOCOL §9: an entry gets a Lamport time above its predecessor, and a restart restores the clock from the log',
} as const;

export type ReplicationRule = keyof typeof replicationRules;
export type ReplicationRules = Readonly<Record<ReplicationRule, boolean>>;

export const allReplicationRules = Object.fromEntries(
  Object.keys(replicationRules).map((rule) => [rule, true]),
) as ReplicationRules;

export interface ReplicationWorld {
  readonly nodes: number;
  /** The highest round that an epoch may have. */
  readonly rounds: number;
  /** The total number of epochs that may be opened. */
  readonly elections: number;
  /** The total number of client writes, not counting barriers. */
  readonly writes: number;
  /** The maximum length of a log. */
  readonly entries: number;
  readonly crashes: number;
  readonly reads: number;
  /** How often a node finds the end of its log unreadable. */
  readonly damages: number;
  /** How often a node comes back with an empty disk. */
  readonly wipes: number;
  /** How often one of the two promise slots is found unreadable. */
  readonly rots: number;
  /** Whether log writes complete asynchronously, in a separate step. */
  readonly slowLog: boolean;
  /** Whether promises are persisted asynchronously, in a separate step. */
  readonly slowPromise: boolean;
  /** Whether followers also learn the commit index. */
  readonly followersCommit: boolean;
  /** Whether followers may commit an entry before their leader does (R8a). */
  readonly toldAhead: boolean;
  /** Whether linearizable reads also arrive at followers. */
  readonly followersAsk: boolean;
  /** Whether each node has its own Lamport clock, instead of using the last time in its log. */
  readonly clocks: boolean;
}

/** Stands for an unlimited number. */
export const anyNumber = 999;

export const smallReplicationWorld: ReplicationWorld = {
  nodes: 3,
  rounds: 2,
  elections: 3,
  writes: 0,
  entries: 6,
  crashes: anyNumber,
  reads: 0,
  damages: 0,
  wipes: 0,
  rots: 0,
  slowLog: false,
  slowPromise: false,
  followersCommit: false,
  toldAhead: false,
  followersAsk: false,
  clocks: false,
};
