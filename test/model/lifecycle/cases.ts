/**
 * For each rule of the lifecycle model, the smallest world that shows why it is needed. Without the rule, the shortest
 * counterexample has exactly `steps` steps.
 */
import type { BrokenCase } from '../smallWorlds.ts';
import type { LifecycleRule, LifecycleWorld } from './rules.ts';

const lost = /^L3: .* lacks entries committed in /;
const nobody = /^P1: no node can become leader/;

/** Disk 4 replaces disk 3, which may still believe that it is a voter. */
const exchange = { voters: 123, change: 124, candidates: 23 } as const;
const upgrade = { change: 123, upgrades: true, returns: 1 } as const;

const doubled = /^K1: /;
const trimmed = { change: 0, writes: 2, entries: 5, trims: 1 } as const;

export const brokenLifecycles: readonly BrokenCase<LifecycleRule, LifecycleWorld>[] = [
  { broken: ['countsAtOnce'], world: { ...exchange, writes: 1, entries: 5 }, violates: lost, steps: 20 },
  { broken: ['rosterCounts'], world: exchange, violates: nobody, steps: 0 },
  { broken: ['peersAreNoVoters'], world: { ...exchange, candidates: 24 }, violates: lost, steps: 8 },
  { broken: ['oldSetDecidesToo'], world: exchange, violates: lost, steps: 12 },
  { broken: ['votersPromise'], world: exchange, violates: lost, steps: 8 },
  { broken: ['votersAcknowledge'], world: exchange, violates: lost, steps: 8 },
  { broken: ['toldInItsSets'], world: { ...exchange, toldAhead: true }, violates: lost, steps: 13 },
  { broken: ['oneEntryAtATime'], world: exchange, violates: lost, steps: 13 },
  { broken: ['bestLogSaysWhoVotes'], world: exchange, violates: lost, steps: 16 },
  // The only disk that knows of the change is a voter only in the old set.
  { broken: ['leaversMayLead'], world: { change: 345, candidates: 3, losses: 1 }, violates: nobody, steps: 10 },
  // Disk 3 is no longer a voter, but is the only survivor that knows that the change is complete.
  { broken: ['oneSetCalls'], world: { change: 145, candidates: 1, losses: 2 }, violates: nobody, steps: 15 },
  // Both new voters are lost before the other old voters learn of the change. Those can continue without the leader's log.
  { broken: ['anyQuorumWins'], world: { change: 145, candidates: 1, losses: 2 }, violates: nobody, steps: 10 },
  { broken: ['emptyDiskIsNew'], world: { change: 0, losses: 1 }, violates: lost, steps: 9 },
  // Disk 3 was not lost after all, and campaigns against the disk that replaced it.
  {
    broken: ['promiseNamesDisk'],
    world: { ...exchange, candidates: 234, sameId: true, elections: 3 },
    violates: /^L1: epoch 1\.3 has two leaders$/,
    steps: 15,
  },
  { broken: ['formatIsAgreed'], world: upgrade, violates: /^F1: .* that the cluster has not agreed on$/, steps: 12 },
  { broken: ['refusesNewerFolder'], world: upgrade, violates: lost, steps: 19 },
  { broken: ['keysAreTold'], world: { ...trimmed, candidates: 23 }, violates: doubled, steps: 16 },
  {
    broken: ['toldIsToldAgain'],
    world: { ...trimmed, voters: 1, rounds: 3, elections: 3, entries: 7, trims: 2 },
    violates: doubled,
    steps: 15,
  },
  // Disk 3 wins after resetting its log. It knows the key only from a checkpoint that it has not committed yet.
  { broken: ['toldCountsAtOnce'], world: { ...trimmed, elections: 3, entries: 6 }, violates: doubled, steps: 20 },
  { broken: ['beginsAnew'], world: { ...trimmed, candidates: 23 }, violates: /^P2: /, steps: 11 },
  { broken: ['heldIsKept'], world: { ...trimmed, candidates: 23 }, violates: lost, steps: 15 },
  // The key checkpoint is truncated after the message has already been deleted.
  { broken: ['filesGoLast'], world: { ...trimmed, elections: 3 }, violates: doubled, steps: 19 },
];
