/**
 * Replication (R7-R9). Every APPEND that a leader has ever sent may arrive at any moment, however late.
 */
import { type Epoch, ownerOf, reachedByMajority } from '../../../protocol/epoch.ts';
import type { Take } from '../checker.ts';
import { showEpoch } from '../logs.ts';
import { name, type Setting } from './setting.ts';
import { damaged, following, leading, none, replaced, type World } from './state.ts';

export function replicationSteps(setting: Setting, world: World, i: number, next: Take<World>): void {
  hearAppends(setting, world, i, next);
  if (setting.size.slowLog) finishWrite(setting, world, i, next);
  const { role } = world.node(i);
  if (role === leading) write(setting, world, i, next);
  if (role === leading) advanceCommit(setting, world, i, next);
  if (role === leading && setting.size.toldAhead) tellAhead(setting, world, i, next);
  if (role === following && setting.size.followersCommit) learnCommit(setting, world, i, next);
}

function hearAppends(setting: Setting, world: World, i: number, next: Take<World>): void {
  const node = world.node(i);
  for (let t = 0; t < world.terms.length; t++) {
    const epoch = setting.epochs[t] as Epoch;
    if (world.term(t).log === none || ownerOf(epoch) === i + 1) continue;
    if (epoch < node.promised && setting.rules.lowerEpochsAreRefused) continue;
    if (setting.size.slowPromise && epoch > node.promised) {
      const after = world.copy();
      setting.promise(after.changeNode(i), epoch);
      next(after, () => `${name(i)} hears from the leader of ${showEpoch(epoch)}, and promises that epoch in memory`);
    } else if (setting.promiseIsSaved(node)) hearEntries(setting, world, i, t, next);
  }
}

/** R7: the node may receive any entry whose predecessor it has. */
function hearEntries(setting: Setting, world: World, i: number, t: number, next: Take<World>): void {
  const { log } = world.node(i);
  const source = world.term(t).log;
  for (let index = 1; index <= setting.logs.length(source); index++) {
    const joins = setting.rules.appendNeedsPredecessor
      ? setting.logs.holds(log, setting.logs.positionAt(source, index - 1))
      : setting.logs.length(log) >= index - 1;
    if (!joins) continue;
    const after = world.copy();
    take(setting, after, i, t, index);
    next(after, () => `${name(i)} accepts entry ${index} of ${showEpoch(setting.epochs[t] as Epoch)}`);
  }
}

function take(setting: Setting, world: World, i: number, t: number, index: number): void {
  const epoch = setting.epochs[t] as Epoch;
  const source = world.term(t).log;
  const node = world.changeNode(i);
  if (epoch > node.promised) setting.promise(node, epoch);
  const before = node.log;
  const isThere = setting.logs.epochAt(before, index) === setting.logs.epochAt(source, index);
  if (!isThere || !setting.rules.sameEntryIsKept) setting.setLog(node, setting.logs.replace(before, source, index));
  if (!setting.logs.startsWith(node.log, setting.logs.prefix(before, node.commit)))
    world.broken = 'R7: a committed entry is replaced';
  if (setting.size.clocks) node.clock = Math.max(node.clock, setting.logs.lamport(setting.logs.prefix(source, index)));
  if (node.health === damaged && node.healsAt === none) node.healsAt = setting.logs.length(source);
  if (setting.size.slowLog) {
    node.ackIndex = node.ackEpoch === epoch ? Math.max(node.ackIndex, index) : index;
    node.ackEpoch = epoch;
  }
  if (!setting.size.slowLog || !setting.rules.ackAfterFsync) setting.acknowledge(world, i, t, index);
}

/** The pending disk writes complete. They are acknowledged only if their epoch is still the promised one (R3a). */
function finishWrite(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { log, disk, ackEpoch, ackIndex, promised } = world.node(i);
  if (disk === log && ackEpoch === 0) return;
  const after = world.copy();
  const node = after.changeNode(i);
  node.disk = log;
  node.ackEpoch = 0;
  node.ackIndex = 0;
  const isAnswered = ackEpoch > 0 && (ackEpoch === promised || !setting.rules.completionsAreChecked);
  if (isAnswered) setting.acknowledge(after, i, setting.termOf(ackEpoch), ackIndex);
  next(after, () => `${name(i)} persists its log${isAnswered ? `; it acknowledges ${ackIndex}` : ''}`);
}

function write(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { promised, log } = world.node(i);
  if (world.writes >= setting.size.writes || setting.logs.length(log) >= setting.size.entries) return;
  const after = world.copy();
  const node = after.changeNode(i);
  after.writes++;
  setting.append(node, after.writes);
  after.changeTerm(setting.termOf(promised)).log = node.log;
  next(after, () => `${name(i)} appends write ${after.writes}`);
}

/** R9: the leader commits what a majority has on disk, if that entry is from its own epoch. */
function advanceCommit(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { promised, log, disk, commit: before } = world.node(i);
  const t = setting.termOf(promised);
  const own = setting.logs.length(setting.rules.leaderCountsItsDisk ? disk : log);
  const index = reachedByMajority(replaced(world.term(t).acks, i, own));
  if (index <= before || (setting.logs.epochAt(log, index) !== promised && setting.rules.commitsOwnEpoch)) return;
  const after = world.copy();
  commit(setting, after, i, index);
  after.changeTerm(t).commit = index;
  next(after, () => `${name(i)} commits up to ${index}`);
}

/** Advances node i's commit index. Mutates `world`, which must be a copy. */
function commit(setting: Setting, world: World, i: number, index: number): void {
  const node = world.changeNode(i);
  node.commit = index;
  const term = world.changeTerm(setting.termOf(node.promised));
  term.shown = Math.max(term.shown, index);
  const its = setting.logs.prefix(node.log, index);
  if (setting.logs.startsWith(its, world.committed)) world.committed = its;
  else if (!setting.logs.startsWith(world.committed, its)) world.broken = 'L4: two different entries are committed';
}

/** R8a: the leader tells each follower what will be committed as soon as that follower has it. */
function tellAhead(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { promised, log, disk, commit: plain } = world.node(i);
  if (setting.logs.epochAt(log, plain) !== promised && setting.rules.tellsAfterBarrier) return;
  const t = setting.termOf(promised);
  const { acks, told } = world.term(t);
  const own = setting.logs.length(setting.rules.tellsWhatItsDiskHas ? disk : log);
  for (let j = 0; j < world.nodes.length; j++) {
    if (j === i || !setting.mayVote(world.node(j))) continue;
    const others = acks.filter((_, k) => k !== i && k !== j);
    const index = Math.min(own, reachedByMajority([own, Number.POSITIVE_INFINITY, ...others]));
    if (index <= (told[j] as number)) continue;
    const after = world.copy();
    after.changeTerm(t).told = replaced(told, j, index);
    next(after, () => `${name(i)} tells ${name(j)} to commit ${index} once it has that entry`);
  }
}

/** R8: from an APPEND or a ping, a follower learns the higher of the leader's commit index and the one sent in advance. */
function learnCommit(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { promised, log, commit: before, acknowledged } = world.node(i);
  if (promised === 0 || ownerOf(promised) === i + 1) return;
  const limit = setting.rules.commitsWhatItAcknowledged ? acknowledged : setting.logs.length(log);
  const { commit: plain, told } = world.term(setting.termOf(promised));
  const index = Math.min(Math.max(plain, told[i] as number), limit);
  if (index <= before) return;
  const after = world.copy();
  if (setting.size.toldAhead) commit(setting, after, i, index);
  else after.changeNode(i).commit = index;
  next(after, () => `${name(i)} learns the commit index ${index}`);
}
