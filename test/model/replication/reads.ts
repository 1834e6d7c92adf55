/**
 * Linearizable reads by read index (PROTOCOL §6). The leader notes its commit index, and then a majority confirms that it leads.
 */

import { ReadRounds } from '../../../actors/replication/leader/readRounds.ts';
import { ownerOf } from '../../../protocol/epoch.ts';
import { votersAre } from '../../support/electorate.ts';
import type { Take } from '../checker.ts';
import { showEpoch } from '../logs.ts';
import { name, type Setting } from './setting.ts';
import {
  following,
  leading,
  noRead,
  type Read,
  readAsked,
  readWaits,
  roundBegun,
  settledRead,
  type World,
} from './state.ts';

export function readSteps(setting: Setting, world: World, i: number, next: Take<World>): void {
  if (world.node(i).role === leading) serveRead(setting, world, i, next);
  if (world.node(i).role === following && setting.size.followersAsk) askLeader(setting, world, i, next);
  confirmRead(setting, world, i, next);
}

/** A read arrives at a follower, which asks the leader and includes the epoch that it has promised. */
function askLeader(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { promised } = world.node(i);
  if (world.read.stage !== noRead || promised === 0) return;
  const mustSee = setting.logs.length(world.committed);
  const asked: Read = {
    stage: readAsked,
    epoch: promised,
    index: 0,
    mustSee,
    confirmed: setting.mayVote(world.node(i)) ? 1 << (i + 1) : 0,
  };
  next(withRead(world, asked), () => `a read arrives at ${name(i)}, which asks the leader`);
}

/** The read index covers the leader's commit index, and whatever a follower may already have committed ahead of it (R6a). */
function readIndex(setting: Setting, world: World, i: number): number {
  const { promised, commit } = world.node(i);
  const { told } = world.term(setting.termOf(promised));
  return setting.rules.readsSeeWhatWasTold ? Math.max(commit, ...told) : commit;
}

function serveRead(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { promised, log, commit } = world.node(i);
  const { read } = world;
  const mustSee = setting.logs.length(world.committed);
  const index = readIndex(setting, world, i);
  const arrived: Read = { stage: readWaits, epoch: promised, index, mustSee, confirmed: 0 };
  const mayRead = !setting.rules.readsAfterBarrier || setting.logs.epochAt(log, commit) === promised;
  if (read.stage === noRead && mayRead) {
    if (!setting.rules.readNeedsRound) next(served(world, arrived), () => `${name(i)} serves a read at once`);
    else next(withRead(world, arrived), () => `a read arrives at ${name(i)}, which begins a round`);
    const early = { ...arrived, stage: roundBegun, index: 0, mustSee: 0 };
    if (!setting.rules.roundBeginsAfterRead) next(withRead(world, early), () => `${name(i)} begins a round`);
  }
  if (read.stage === readAsked && mayRead) {
    const counts = read.epoch === promised || !setting.rules.askerNamesEpoch;
    const heard: Read = { ...read, stage: readWaits, epoch: promised, index, confirmed: counts ? read.confirmed : 0 };
    next(withRead(world, heard), () => `${name(i)} is asked for a read, and begins a round`);
  }
  if (read.epoch !== promised) return;
  if (read.stage === roundBegun)
    next(withRead(world, { ...arrived, confirmed: read.confirmed }), () => `a read arrives at ${name(i)}`);
  if (read.stage === readWaits && isConfirmed(setting, read.confirmed))
    next(served(world, read), () => `${name(i)} serves the read`);
}

function isConfirmed(setting: Setting, confirmed: number): boolean {
  const configuration = votersAre(setting.voters);
  // Pick a node that has not confirmed to play the leader.
  const self = setting.voters.find((id) => (confirmed & (1 << id)) === 0) ?? 0;
  const rounds = new ReadRounds({ self, configuration, isVoter: (id, voter) => voter.id === id });
  rounds.ask(0, 0, 0);
  rounds.begin(0);
  if (rounds.settle().length > 0) return true;
  return setting.voters.some((id) => confirmed & (1 << id) && rounds.confirm(id, rounds.round).length > 0);
}

function served(world: World, { index, mustSee }: Read): World {
  const after = withRead(world, settledRead);
  if (index < mustSee)
    after.broken = `a linearizable read shows ${index} entries, but ${mustSee} were committed before it`;
  return after;
}

function confirmRead(setting: Setting, world: World, i: number, next: Take<World>): void {
  const node = world.node(i);
  const { stage, epoch, confirmed } = world.read;
  if (stage !== roundBegun && stage !== readWaits) return;
  if (!setting.mayVote(node) || ownerOf(epoch) === i + 1 || confirmed & (1 << (i + 1))) return;
  if (epoch < node.promised && setting.rules.confirmationNamesEpoch) return;
  const isNews = epoch > node.promised;
  if (isNews ? setting.size.slowPromise : !setting.promiseIsSaved(node)) return;
  const after = withRead(world, { ...world.read, confirmed: confirmed | (1 << (i + 1)) });
  if (isNews) setting.promise(after.changeNode(i), epoch);
  next(after, () => `${name(i)} confirms the leader of ${showEpoch(epoch)}`);
}

function withRead(world: World, read: Read): World {
  const after = world.copy();
  after.read = read;
  return after;
}
