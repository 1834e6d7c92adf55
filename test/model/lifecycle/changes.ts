/**
 * Admin requests, and the two entries of a membership change by joint consensus (R28). A leader that is being removed writes
 * neither entry (R30). Another leader does, because in this model any voter may campaign at any moment.
 */
import type { Take } from '../checker.ts';
import { type Disk, digitsOf } from './rules.ts';
import { name, newFormat, nowIn, type Setting } from './setting.ts';
import { leading, type World } from './state.ts';

export function changeSteps(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { role, log, promised, isOld } = world.disk(i);
  if (role !== leading || isOld || !setting.hasRoom(log)) return;
  const { commit } = world.term(promised);
  // Wait until the leader's barrier is committed, and with it all the entries that it inherited (R6).
  if (commit === 0) return;
  const entries = setting.logs.configurations(log);
  if (setting.size.upgrades) {
    if (entries.newest.format === 1) return agreeOnFormat(setting, world, i, next);
    if (entries.committedAt(commit).format === 1 && setting.rules.formatIsAgreed) return;
  }
  const isOpen = entries.newestIndex > commit && !setting.isOfOldFormat(log);
  if (isOpen && setting.rules.oneEntryAtATime) return;
  const configuration = setting.configurationIn(log, i, commit);
  const voters = nowIn(configuration);
  if (configuration.isSettled) begin(setting, world, i, voters, next);
  else end(setting, world, i, voters, next);
}

/** R40: once every voter is connected and runs the new release, appends an agreement that the previous release can store. */
function agreeOnFormat(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { promised, log } = world.disk(i);
  const { acks } = world.term(promised);
  const speaks = (voter: Disk): boolean => !world.disk(voter).isOld && (voter === i || (acks[voter] as number) > 0);
  if (!nowIn(setting.configurationIn(log, i)).every(speaks)) return;
  const after = world.copy();
  setting.append(after, i, newFormat);
  next(after, () => `${name(i)} proposes the new format`);
}

/** Appends the first entry, with both sets. Each new voter must already have acknowledged an entry from this leader. */
function begin(setting: Setting, world: World, i: Disk, voters: readonly Disk[], next: Take<World>): void {
  const now = setting.changes[world.counts.changes];
  if (!now?.includes(i)) return;
  const { promised } = world.disk(i);
  const { acks } = world.term(promised);
  const isReady = (disk: Disk): boolean =>
    voters.includes(disk) || (!world.disk(disk).isOld && (acks[disk] as number) > 0);
  if (!now.every(isReady)) return;
  const after = world.copy();
  const before = setting.rules.oldSetDecidesToo ? voters : now;
  setting.append(after, i, setting.valueOf(setting.electorate(now, before)));
  after.count('changes');
  next(after, () => `${name(i)} begins to change the voters to ${digitsOf(now)}`);
}

/** Appends the second entry, with only the new set, even if another leader began the change. */
function end(setting: Setting, world: World, i: Disk, voters: readonly Disk[], next: Take<World>): void {
  if (!voters.includes(i)) return;
  const after = world.copy();
  setting.append(after, i, setting.valueOf(setting.electorate(voters)));
  next(after, () => `${name(i)} completes the change of voters`);
}
