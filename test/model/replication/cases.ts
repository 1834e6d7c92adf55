/**
 * For each rule of the replication model, the smallest world that shows why it is needed. Without the rule, the shortest
 * counterexample has exactly `steps` steps. Crashes are enabled only where they are needed.
 */
import type { BrokenCase } from '../smallWorlds.ts';
import type { ReplicationRule, ReplicationWorld } from './rules.ts';

const lost = /^L3: .* lacks entries committed in /;
const stale = /^a linearizable read shows/;
/** Followers may know a commit before their leader does. */
const ahead = { followersCommit: true, toldAhead: true, crashes: 0 } as const;
const notOnDisks = /^R8: a committed entry is not on the disks/;

export const brokenReplications: readonly BrokenCase<ReplicationRule, ReplicationWorld>[] = [
  { broken: ['promiseIsDurable'], world: { elections: 2, crashes: 1 }, violates: lost, steps: 9 },
  { broken: ['promiseInBothSlots'], world: { elections: 2, rots: 1 }, violates: lost, steps: 9 },
  { broken: ['completionsAreChecked'], world: { elections: 2, slowLog: true }, violates: lost, steps: 10 },
  { broken: ['bestByPosition'], world: {}, violates: lost, steps: 11 },
  { broken: ['winnerAdopts'], world: { elections: 2 }, violates: lost, steps: 8 },
  { broken: ['adoptsWhatWasPromised'], world: { elections: 2, damages: 1 }, violates: lost, steps: 10 },
  { broken: ['readsAfterBarrier'], world: { elections: 2, reads: 1 }, violates: stale, steps: 11 },
  { broken: ['lowerEpochsAreRefused'], world: { elections: 2 }, violates: lost, steps: 8 },
  {
    broken: ['appendNeedsPredecessor'],
    world: { rounds: 1, elections: 2, writes: 1 },
    violates: /^L2: .* share an entry but not what precedes it$/,
    steps: 8,
  },
  { broken: ['sameEntryIsKept'], world: { rounds: 1, elections: 1, writes: 1 }, violates: notOnDisks, steps: 8 },
  { broken: ['ackAfterFsync'], world: { elections: 1, slowLog: true }, violates: notOnDisks, steps: 6 },
  {
    broken: ['commitsWhatItAcknowledged'],
    world: { elections: 2, followersCommit: true },
    violates: /^R8: a node treats an uncommitted entry as committed$/,
    steps: 10,
  },
  {
    broken: ['tellsWhatItsDiskHas'],
    world: { ...ahead, elections: 1, writes: 1, slowLog: true },
    violates: notOnDisks,
    steps: 11,
  },
  { broken: ['tellsAfterBarrier'], world: { ...ahead, elections: 4, entries: 2 }, violates: lost, steps: 15 },
  // R8 is what makes it safe to send a follower the commit index in advance.
  {
    broken: ['commitsWhatItAcknowledged'],
    world: { ...ahead, elections: 1, writes: 1, slowLog: true },
    violates: notOnDisks,
    steps: 11,
  },
  {
    broken: ['readsSeeWhatWasTold'],
    world: { ...ahead, rounds: 1, elections: 1, writes: 1, reads: 1 },
    violates: stale,
    steps: 12,
  },
  {
    broken: ['askerNamesEpoch'],
    world: { ...ahead, rounds: 1, elections: 2, reads: 1, followersAsk: true },
    violates: stale,
    steps: 14,
  },
  { broken: ['leaderCountsItsDisk'], world: { elections: 1, slowLog: true }, violates: notOnDisks, steps: 6 },
  // Figure 8 of Raft's paper (Ongaro and Ousterhout 2014).
  { broken: ['commitsOwnEpoch'], world: { elections: 4 }, violates: lost, steps: 14 },
  { broken: ['readNeedsRound'], world: { elections: 2, reads: 1 }, violates: stale, steps: 12 },
  { broken: ['roundBeginsAfterRead'], world: { elections: 2, reads: 1 }, violates: stale, steps: 15 },
  { broken: ['confirmationNamesEpoch'], world: { elections: 2, reads: 1 }, violates: stale, steps: 14 },
  { broken: ['damagedAbstains'], world: { elections: 2, damages: 1 }, violates: lost, steps: 9 },
  { broken: ['damageIsRemembered'], world: { elections: 2, crashes: 1, damages: 1 }, violates: lost, steps: 10 },
  { broken: ['healsByAgreement'], world: { elections: 2, damages: 1 }, violates: lost, steps: 10 },
  { broken: ['healsUpToFirstEnd'], world: { elections: 2, damages: 1, writes: 1 }, violates: lost, steps: 13 },
  { broken: ['healsOnDisk'], world: { elections: 2, damages: 1, slowLog: true }, violates: lost, steps: 13 },
  // Healing like a damaged node is not enough for a node that has forgotten its promises.
  { broken: ['wipedIsRefused'], world: { elections: 2, wipes: 1, writes: 1 }, violates: lost, steps: 14 },
  { broken: ['wipedIsRefused', 'healsAfterBarrier'], world: { elections: 2, wipes: 1 }, violates: lost, steps: 11 },
  {
    broken: ['wipedIsRefused', 'wipedIsNoticed'],
    world: { elections: 2, wipes: 1 },
    violates: /^L1: epoch 1\.1 has two leaders$/,
    steps: 7,
  },
  {
    broken: ['lamportFollowsLog'],
    world: { elections: 2, crashes: 1, clocks: true },
    violates: /^the log of n1: Lamport time 1 follows 1$/,
    steps: 7,
  },
];
