/**
 * The seeded bugs (mutation testing for the simulator). Each breaks one rule of the protocol by replacing one module. Its own
 * file, `<name>.ts` in this folder, explains what it breaks and why that is dangerous.
 *
 * `measured` is the number of seeds, starting from 1, that the simulator needed to find the bug. If it needs many more, the
 * simulator has become weaker. That seed is tried first, and the tests print a note when it is out of date.
 *
 * Where a row lists a few kinds of faults, those find the bug sooner than all kinds together. Other rows name a scripted scenario
 * (directed.ts, deposed.ts, trimmed.ts, foundDisk.ts, and stories.ts in ../archive, ../compaction and ../fitness), because random faults would need minutes to hit the
 * critical moment, if they ever did.
 *
 * Two bugs are not listed, because other rules mask them. Each ran for over a hundred seeds without a violation:
 * - The match index of an older connection or boot counts (R9). Those entries were synced, so it is valid while that disk is
 *   intact. A node with a damaged disk has no vote (R-D3, R-D4), so no majority can miss the entries that it lost.
 * - A node returns messages above its commit index when asked for a range (R11). Readers only ask up to their read point.
 */
import type { World } from './worlds.ts';

export interface SeededBug {
  readonly name: string;
  /** The name of its file. This differs from its own name if it breaks a second rule with the file of another bug. */
  readonly file: string;
  readonly rule: string;
  /** The replaced module, without its extension. Further modules are replaced by `<name>.<module>.ts`. */
  readonly replaces: string;
  readonly alsoReplaces: readonly string[];
  readonly world: World;
  /** Whether a random simulation uses named streams. */
  readonly streams: boolean;
  /** Whether it is a small run of consumer groups instead (groups/smallRun.ts). */
  readonly groups: boolean | 'controlled';
  /** The maximum number of seeds to try. It leaves a margin, because changes to the simulator change what a seed does. */
  readonly seeds: number;
  readonly measured: number;
  /** At least one violation must match this pattern. */
  readonly shows: RegExp;
}
type Row = readonly [name: string, rule: string, replaces: string, world: World, measured: number, shows: RegExp];

const bug = (
  [name, rule, replaces, world, measured, shows]: Row,
  more: Partial<Pick<SeededBug, 'alsoReplaces' | 'file' | 'groups' | 'seeds' | 'streams'>> = {},
): SeededBug => ({
  name,
  file: name,
  rule,
  replaces,
  world,
  measured,
  shows,
  alsoReplaces: [],
  streams: false,
  groups: false,
  seeds: Math.max(40, 4 * measured),
  ...more,
});
const streams = { streams: true };
const groups = { groups: true };
const controlled = { groups: 'controlled' } as const;

export const seededBugs: readonly SeededBug[] = [
  // Promises and elections
  bug(['promiseBeforeDisk', 'R1', 'actors/store/identityFile', 'all', 1, /^I8/]),
  bug(['promiseForgotten', 'R1, R-D1a', 'protocol/formats/identityRecord', 'all', 1, /^I8/]),
  bug(['halfIsMajority', 'R4, R9', 'protocol/epoch', 'all', 1, /^I5/]),
  bug(['ownLogWins', 'R4, R5', 'protocol/election/ballot', 'longTail', 1, /R7/]),
  bug(['longestLogWins', 'R4', 'protocol/election/ballot', 'longTail', 1, /R7/]),
  bug(['damagedVotes', 'R-D3', 'protocol/election/ballot', 'rottenVoter', 2, /^I4/]),
  bug(['wipedVotes', 'R31, R-D4', 'protocol/election/peerTable', ['wipe', 'power'], 2, /^I14/]),
  bug([
    'majorityForms',
    'R25, R59',
    'actors/membership/formation',
    ['lost majority'],
    2,
    /^I30: \d+ clusters were formed/,
  ]),
  // Replication
  bug(['ackBeforeDisk', 'R8', 'actors/replication/follower', 'all', 1, /^I6/]),
  bug(['leaderCountsItself', 'R9', 'actors/replication/leader/leader', 'all', 7, /^I5/]),
  bug(['commitBeyondMatch', 'R8', 'actors/replication/follower', 'all', 2, /^I9/]),
  bug(['toldAheadOfDisk', 'R8a', 'actors/replication/leader/followers', 'all', 1, /^I5/]),
  bug(['toldBeforeBarrier', 'R8a', 'actors/replication/leader/followers', 'figure8', 3, /^I[34]/]),
  bug(['oldEpochCommits', 'R9', 'actors/replication/leader/leader', 'figure8', 1, /^I[34]/]),
  bug(['otherEpochsAck', 'R9', 'actors/replication/leader/leader', 'lateAcks', 1, /^I5/]),
  bug(['lowerEpochTaken', 'R3, R7', 'actors/replication/pipeline', 'lateAppends', 1, /^I7/], {
    alsoReplaces: ['actors/store/writeQueue'],
  }),
  bug([
    'noPreviousCheck',
    'R7',
    'protocol/logicalLog',
    ['isolate', 'power', 'kill'],
    8,
    /^I2|log continuity:|batch boundary:/,
  ]),
  bug(['sameEpochCut', 'R7', 'actors/replication/follower', ['one-way cut', 'slow disk'], 3, /R7|R8/]),
  bug(['tornTailTaken', 'R-D3', 'protocol/formats/record', ['power', 'slow disk'], 15, /^I[3-9]/], { seeds: 48 }),
  bug(['lamportForgets', 'PROTOCOL §9', 'actors/clock', ['blackout'], 1, /^I10/]),
  // Membership changes
  bug(['committedVotersCount', 'R26', 'protocol/logicalLog', ['change', 'slow disk', 'clog'], 3, /^I[345]/]),
  bug(['newVotersDecide', 'R27', 'protocol/membership/configuration', ['change', 'slow disk', 'clog'], 2, /^I[345]/]),
  bug(['learnersCount', 'R31', 'actors/replication/leader/followers', ['wipe', 'isolate', 'kill'], 7, /^I5/]),
  bug(['promiseToAnyDisk', 'R31', 'protocol/election/ballot', 'foundDisk', 1, /^I1/]),
  bug(['bootsFromOne', 'R31', 'actors/store/startup', ['wipe'], 2, /^H/]),
  bug(['writesItselfOut', 'R30', 'actors/replication/leader/changes', ['change'], 1, /^I17/]),
  bug(['idsGivenAgain', 'R42', 'protocol/membership/rescue', ['rescue', 'isolate', 'cut'], 8, /^H/]),
  // Trimming
  bug(['beginsThoughHeld', 'R34', 'actors/replication/follower', 'endsAtStart', 1, /R7/]),
  bug(['beginningUntold', 'R34', 'protocol/formats/frameCodec', 'beginsAnew', 1, /^§10/]),
  bug(['idsCountedAnew', 'R34', 'protocol/logicalLog', 'beginsAnew', 1, /^I11/]),
  bug(['droppedUncommitted', 'R35', 'actors/replication/core', 'beginsAnew', 1, /^I23/]),
  bug(['unlinkedEarly', 'R35', 'actors/store/segments/segments', 'beginsAnew', 1, /^I24/]),
  bug(['missedIsNotDone', 'R36', 'actors/ingress/sends', 'beginsAnew', 1, /^R10a/]),
  bug(['ageByWallClock', 'R37', 'actors/replication/core', 'keptForAWhile', 1, /^I25/]),
  bug(['lastFileFilled', 'R38', 'protocol/election/ballot', 'fullDisks', 1, /^R38/]),
  bug(['toldKeysUnread', 'R33', 'actors/replication/leader/leader', 'leadsAnew', 2, /^R10a/]),
  // Reads
  bug(['tokenIgnored', 'PROTOCOL §6, §8', 'actors/reads/reads', 'all', 5, /^H(13|14|15|20)/]),
  bug(
    [
      'readBeforeBarrier',
      'R6, PROTOCOL §6',
      'actors/replication/leader/leader',
      ['power', 'kill', 'isolate'],
      28,
      /^H12/,
    ],
    {
      seeds: 40,
    },
  ),
  bug(['readForgetsTold', 'R6a', 'actors/replication/leader/leader', 'toldAhead', 1, /^H12/]),
  bug(['readWithoutRound', 'PROTOCOL §6', 'actors/replication/leader/readRounds', 'deposedReads', 1, /^H12/]),
  bug(['lateRoundConfirms', 'PROTOCOL §6', 'actors/replication/leader/readRounds', 'deposedReads', 1, /^H12/]),
  // Writes
  bug(['unknownIsNotDone', 'R10', 'actors/ingress/ingress', 'all', 1, /^H18/]),
  bug(['greetingForgets', 'R10a, R24', 'actors/replication/leader/leader', ['reset', 'strand'], 2, /^H2/]),
  bug(['forwardsKept', 'R24', 'actors/replication/leader/submissions', ['reset', 'slow disk'], 8, /^H2/]),
  bug(['anyEpochForwards', 'R24', 'actors/replication/leader/leader', ['stall', 'pause', 'strand'], 11, /^H2/]),
  bug(['laneOvertakes', 'R10a, R24', 'actors/ingress/writeOrder', ['stop'], 22, /^H21/]),
  bug(['keysForgotten', 'PROTOCOL §8', 'actors/store/startup', ['blackout', 'failpoint', 'power'], 5, /^H2/], {
    seeds: 140,
  }),
  bug(
    [
      'keysNotAdopted',
      'PROTOCOL §8',
      'actors/replication/leader/deduplicator',
      ['power', 'isolate', 'failpoint'],
      39,
      /^H2/,
    ],
    { seeds: 76 },
  ),
  bug(['keysPushedOut', 'R10c', 'protocol/dedup/keyRoom', 'keyAgain', 1, /^R10a: "again" appears 2/]),
  bug(['runJudgedByLast', 'R10e', 'protocol/dedup/keyTable', ['kill'], 21, /^H2\b/], { seeds: 44 }),
  bug(['partsGoLast', 'R10e', 'actors/replication/leader/submissions', ['slow disk'], 21, /^H21/]),
  bug(['sinceIgnored', 'R10d', 'protocol/dedup/keyTable', 'keyAgain', 2, /^R10a: "again" appears 2/]),
  bug(['keysNotTold', 'R33', 'protocol/dedup/keyCheckpoint', 'keyOfGone', 1, /^R10a: "again" appears 2/]),
  // Named streams
  bug(
    ['decidesOnCommitted', 'R43', 'actors/replication/leader/streams/streamWriter', ['slow disk'], 1, /^H22/],
    streams,
  ),
  bug(
    ['refusesBeforeCommit', 'R44', 'actors/replication/leader/streams/streamWriter', ['slow disk'], 7, /^H22/],
    streams,
  ),
  bug(['conditionsBeforeKey', 'R45', 'actors/replication/leader/deduplicator', ['reset'], 1, /^H22.*its key/], streams),
  bug(['clockCountedTwice', 'R47', 'actors/replication/applier', ['stop'], 12, /^I38:.*early/], streams),
  bug(['keptDuringTrim', 'R77', 'actors/replication/leader/trimming/trimmer', ['trim'], 4, /^I27/], streams),
  bug(
    ['checkpointOfCommitted', 'R49', 'actors/replication/leader/trimming/checkpointer', ['trim'], 11, /^I26/],
    streams,
  ),
  bug(['startPassesTable', 'R49', 'actors/replication/leader/trimming/trimmer', ['trim', 'kill'], 5, /^I26/], streams),
  bug(['imageUnconfirmed', 'R79', 'actors/store/image/tableRecovery', ['trim', 'kill'], 16, /^I26/], streams),
  bug(['servesBeforeStart', 'R50', 'actors/replication/applier', 'copiesStreams', 1, /^I26/], streams),
  bug(['copyDueByPlace', 'R51', 'actors/replication/leader/trimming/copier', ['trim'], 2, /^I27/], streams),
  // Consumer groups. The last four bugs above would break them too.
  bug(['leaseUnchecked', 'R53', 'database/decide/groups/decide', [], 1, /^I28/], groups),
  bug(['grantsOnCommitted', 'R52', 'actors/replication/leader/streams/streamWriter', [], 1, /^I28.*is valid/], {
    ...groups,
    file: 'decidesOnCommitted',
  }),
  bug(
    ['grantsBeforeCommit', 'R52', 'actors/replication/leader/streams/streamWriter', [], 1, /^I28.*not committed/],
    groups,
  ),
  bug(['resultsApart', 'R54', 'database/decide/streams/decide', [], 1, /^H24.*is due/], groups),
  bug(['leaseBeforeKey', 'R54', 'actors/replication/leader/deduplicator', [], 1, /^H24.*its key/], {
    ...groups,
    file: 'conditionsBeforeKey',
  }),
  bug(['renewalIgnored', 'R53', 'database/decide/groups/deadlines', [], 1, /^I29/], groups),
  bug(['oldDeadlineSurvives', 'R55', 'database/decide/groups/deadlines', [], 1, /^I29/], groups),
  bug(['failuresKept', 'R55', 'database/decide/groups/leases', [], 1, /^H26.*healthy/], groups),
  bug(['neverSingle', 'R55', 'database/decide/groups/decide', [], 2, /^H26.*crashed/], groups),
  bug(['oneTry', 'R56', 'database/decide/groups/decide', [], 2, /^H26.*healthy/], groups),
  bug(['gapSkipped', 'R57', 'database/decide/groups/delivery', ['trim'], 1, /^H24/], groups),
  bug(['deadBeforeLost', 'R57', 'database/decide/groups/delivery', ['trim'], 3, /^H26.*healthy/], groups),
  bug(['checkpointWithoutLeases', 'R49', 'database/table/checkpoint', ['trim'], 1, /^I26/], groups),
  bug(['failoverEndsLeases', 'R58', 'database/decide/groups/deadlines', ['stop'], 2, /^I29/], groups),
  bug(['deadlinesForgotten', 'R58', 'database/decide/groups/deadlines', ['stop'], 3, /^H26.*lag/], groups),
  // Timers and job control
  bug(['timerSurvivesFiring', 'R71', 'database/decide/streams/decide', ['stop'], 2, /^I36:.*fired before/], controlled),
  bug(['checkpointWithoutTimers', 'R71', 'database/table/checkpoint', ['trim', 'stop'], 1, /^I26/], controlled),
  bug(['lettersTakenTwice', 'R74', 'database/decide/groups/decide', [], 3, /^I37:.*twice/], controlled),
  // The archive
  bug(['uploadsUncommitted', 'R61', 'actors/archive/localLog', 'isolatedUploader', 1, /^I31/]),
  bug(['overwrites', 'R62', 'actors/archive/uploader', 'carelessStore', 2, /^I31.*overwritten/]),
  bug(['adoptsUnread', 'R63', 'actors/archive/uploader', 'copiedDisks', 1, /^R63: the objects/]),
  bug(['ownEndAfterConflict', 'R63', 'actors/archive/uploader', 'stopsDuringUpload', 1, /^I32/]),
  bug(['trimsByDeltas', 'R64', 'actors/archive/uploader', 'outage', 1, /^I32/]),
  bug(['halfCoveredDelta', 'R65', 'actors/archive/cleaner', 'stopsDuringUpload', 1, /^I33/]),
  bug(['readsEarlierTooFar', 'R66', 'actors/archive/chunkReader', 'restoredEarlier', 1, /^I34/]),
  bug(['outageIsGone', 'R67', 'actors/archive/history', 'outage', 1, /^I34/]),
  bug(['expiresEarlier', 'R68', 'actors/archive/cleaner', 'restoredEarlier', 1, /^I32/]),
  bug(['basesNeverWritten', 'R152', 'actors/archive/rebaser', 'expiredGarbage', 1, /^I47/]),
  bug(['leapsFromPoint', 'R69', 'actors/restore/timelines', 'restoredEarlier', 1, /^I35/]),
  // Compaction
  bug(['horizonPassesCheckpoint', 'R131', 'actors/replication/leader/trimming/horizon', 'slowBackup', 1, /^I41/]),
  bug(['forksForgotten', 'R132', 'database/compaction/judge', 'readsEverywhere', 1, /^I42/]),
  bug(['tableSurvivesCompaction', 'R134', 'database/table/committed', 'missedDeletion', 1, /^I26/]),
  bug(['overlapTakenAsHeld', 'R136', 'protocol/logicalLog', 'missedDeletion', 1, /R8: cannot advance/]),
  bug(['keysCompactedAway', 'R138', 'database/compaction/judge', 'missedDeletion', 1, /^I43/]),
  bug(['renamedBeforeDurable', 'R139', 'actors/store/segments/rewriting', 'interruptedRewrites', 2, /^I45/]),
  bug(['snapshotsIgnored', 'R141', 'database/compaction/openSnapshots', 'slowBackup', 1, /^I44/]),
  bug(['garbageCountsAsLive', 'R143', 'database/compaction/compaction', 'slowBackup', 1, /^I46/]),
  // A sick node
  bug(['believesOwnClock', 'R101', 'actors/runtime/agreedClock', 'clockAhead', 1, /^R101.*early/]),
  bug(['alwaysFit', 'R100', 'protocol/election/fitness', 'slowLeader', 1, /^R100: after 15 s/]),
  bug(['relapsesIgnored', 'R100', 'protocol/election/ballot', 'crashLoop', 1, /^R100: the leader has changed/]),
  bug(['failoverRenewsLeases', 'R58', 'database/table/groups/leaseAges', 'manyFailovers', 1, /^R58: a dead worker/]),
  // Liveness: these bugs are safe, but prevent progress
  bug(['neverProbes', 'R13, R15', 'protocol/election/ballot', ['wall clock'], 1, /^I16/]),
  bug(['neverHandsOver', 'R17', 'protocol/election/ballot', ['kill'], 11, /^I17/]),
  bug(['gateStaysShut', 'R10', 'actors/ingress/gateway', ['isolate'], 1, /^I18/]),
  bug(['neverGoesBack', 'R7, R9', 'protocol/progress', ['isolate', 'power'], 1, /^I19/]),
  bug(['troubleUntold', 'PROTOCOL §6', 'actors/reads/reads', ['isolate', 'blackout'], 9, /^I20/]),
  bug(['changesNeverEnd', 'R28', 'actors/replication/leader/changes', ['change'], 1, /^I22/]),
  bug(['restlessLeader', 'R16', 'protocol/election/ballot', ['wall clock'], 1, /^I21/]),
];
