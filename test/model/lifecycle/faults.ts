/**
 * External events for one disk: it is lost (R31), or its node restarts with another release (R40, R41). A plain crash is not a
 * step, because here it has the same effect as a pause.
 */
import type { Take } from '../checker.ts';
import { emptyLogId, type LogId } from '../logs.ts';
import type { Disk } from './rules.ts';
import { name, type Setting } from './setting.ts';
import { DiskState, following, lost, none, type World } from './state.ts';

export function faultSteps(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { size } = setting;
  const { log, promised, isOld } = world.disk(i);
  const { losses, returns } = world.counts;
  if (losses < size.losses && (log !== emptyLogId || promised !== none)) lose(setting, world, i, next);
  if (isOld) restart(setting, world, i, false, next);
  else if (size.upgrades && returns < size.returns) restart(setting, world, i, true, next);
}

function lose(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const after = world.copy();
  const disk = new DiskState();
  disk.role = setting.rules.emptyDiskIsNew ? lost : following;
  after.disks[i] = disk;
  // R9: its earlier acknowledgements no longer count.
  for (const [t, { acks }] of world.terms.entries()) if (acks[i] !== 0) after.changeTerm(t).acks = acks.with(i, 0);
  after.count('losses');
  next(
    after,
    () => `${name(i)} is lost${setting.rules.emptyDiskIsNew ? '' : ', and an empty disk votes in its place'}`,
  );
}

/** R41: a node refuses to start on data that its release cannot read. Otherwise it would truncate that data. */
function restart(setting: Setting, world: World, i: Disk, isOld: boolean, next: Take<World>): void {
  const { log } = world.disk(i);
  const isReadable = !isOld || setting.isOfOldFormat(log);
  if (!isReadable && setting.rules.refusesNewerFolder && isAgreed(setting, world)) return;
  const after = world.copy();
  const disk = after.changeDisk(i);
  disk.isOld = isOld;
  disk.role = following;
  if (!isReadable && !setting.rules.refusesNewerFolder) disk.log = readable(setting, log);
  if (isOld) after.count('returns');
  next(after, () => `${name(i)} is started with the ${isOld ? 'previous release' : 'new release'}`);
}

const isAgreed = (setting: Setting, world: World): boolean =>
  world.terms.some(({ log, shown }) => shown > 0 && setting.logs.configurations(log).committedAt(shown).format > 1);

function readable(setting: Setting, log: LogId): LogId {
  let length = setting.logs.length(log);
  while (!setting.isOfOldFormat(setting.logs.prefix(log, length))) length--;
  return setting.logs.prefix(log, length);
}
