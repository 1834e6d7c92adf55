/**
 * Replication to both voters and learners (R7 to R9, R8a). Anything that a leader has ever sent may arrive at any moment, however
 * late.
 */
import type { Take } from '../checker.ts';
import { type LogId, showEpoch } from '../logs.ts';
import type { Disk } from './rules.ts';
import { message, name, type Setting } from './setting.ts';
import { following, leading, none, type World } from './state.ts';
import { mayAppendMessage, takeNext } from './trimming.ts';

export function replicationSteps(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  for (let t = 0; t < world.terms.length; t++) hearAppend(setting, world, i, t, next);
  const { role, promised } = world.disk(i);
  if (role === leading) {
    write(setting, world, i, next);
    advanceCommit(setting, world, i, next);
    if (setting.size.toldAhead) tellAhead(setting, world, i, next);
  } else if (role === following && promised !== none && setting.size.toldAhead) learnCommit(world, i, next);
}

/** R7: the disk receives the first entry that it lacks. Receiving an entry that it already has would change nothing. */
function hearAppend(setting: Setting, world: World, i: Disk, t: number, next: Take<World>): void {
  const { isOld } = world.disk(i);
  const source = world.term(t).log;
  if (source === none || setting.ownerOf(t) === i || !setting.obeys(world.disk(i), t)) return;
  const taken = takeNext(setting, world.disk(i), source, world.disk(setting.ownerOf(t)).gone);
  if (!taken) return;
  const { index } = taken;
  if (isOld && !setting.isOfOldFormat(setting.logs.prefix(source, index))) return;
  const after = world.copy();
  const disk = after.changeDisk(i);
  disk.promised = t;
  disk.role = following;
  disk.log = taken.log;
  disk.gone = taken.gone;
  const { acks } = world.term(t);
  if ((acks[i] as number) < index) after.changeTerm(t).acks = acks.with(i, index);
  next(
    after,
    () => `${name(i)} accepts entry ${index} of ${showEpoch(setting.epochOf(t))} from ${name(setting.ownerOf(t))}`,
  );
}

function write(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  if (world.counts.writes >= setting.size.writes || !setting.hasRoom(world.disk(i).log)) return;
  if (!mayAppendMessage(setting, world, i)) return;
  const after = world.copy();
  setting.append(after, i, message);
  after.count('writes');
  next(after, () => `${name(i)} appends a message`);
}

/** Commits what a majority has (R9). During a membership change, that takes a majority of both sets (R27). */
function advanceCommit(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { promised, log } = world.disk(i);
  const { acks, commit, shown } = world.term(promised);
  const configuration = setting.configurationIn(log, i, commit);
  const match = (disk: Disk): number => (disk === i ? setting.logs.length(log) : (acks[disk] as number));
  const index = setting.reached(configuration, match);
  if (index <= commit || !isOfTerm(setting, log, index, promised)) return;
  const after = world.copy();
  const term = after.changeTerm(promised);
  term.commit = index;
  term.shown = Math.max(shown, index);
  next(after, () => `${name(i)} commits up to ${index}`);
}

/** R9: a leader counts only entries of its own epoch. */
const isOfTerm = (setting: Setting, log: LogId, index: number, t: number): boolean =>
  setting.logs.epochAt(log, index) === setting.epochOf(t);

/**
 * R8a: once its barrier is committed, the leader tells disk j what will be committed as soon as j has it. During a membership
 * change, j counts only in the sets in which it is a voter.
 */
function tellAhead(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { promised, log } = world.disk(i);
  const { acks, commit, told } = world.term(promised);
  if (commit === 0) return;
  const configuration = setting.configurationIn(log, i, commit);
  const own = setting.logs.length(log);
  for (const j of setting.disks) {
    if (j === i || !configuration.hasVoter(setting.idOf(j), String(j))) continue;
    const match = (disk: Disk): number => (disk === i || disk === j ? own : (acks[disk] as number));
    const index = setting.reachedWith(configuration, j, match);
    if (index <= Math.max(commit, told[j] as number)) continue;
    const after = world.copy();
    after.changeTerm(promised).told = told.with(j, index);
    next(after, () => `${name(i)} tells ${name(j)} to commit ${index} once it has that entry`);
  }
}

/** R8: a follower commits no further than it has acknowledged in this epoch. */
function learnCommit(world: World, i: Disk, next: Take<World>): void {
  const { promised } = world.disk(i);
  const { acks, told, shown } = world.term(promised);
  const index = Math.min(told[i] as number, acks[i] as number);
  if (index <= shown) return;
  const after = world.copy();
  after.changeTerm(promised).shown = index;
  next(after, () => `${name(i)} commits up to ${index}, as it was told`);
}
