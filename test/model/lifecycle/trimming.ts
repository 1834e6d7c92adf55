/**
 * Trimming: how the start of the log moves, and what happens to the entries before it (R32 to R35). The model still refers to the
 * whole log, and `gone` says how many of its first entries a disk has deleted.
 *
 * All messages have the same key, so the log must never hold two. The key checkpoint is part of the entry that moves the start,
 * whereas a real node writes separate entries before it.
 */
import type { Take } from '../checker.ts';
import type { LogId } from '../logs.ts';
import type { Disk } from './rules.ts';
import { message, name, type Setting } from './setting.ts';
import { type DiskState, leading, none, type World } from './state.ts';

const firstStart = 1000;
interface Start {
  /** The first entry that is kept. */
  readonly index: number;
  readonly tellsKey: boolean;
}
const startValue = ({ index, tellsKey }: Start): number => firstStart + index * 2 + (tellsKey ? 1 : 0);
export const startOf = (value: number): Start | undefined =>
  value < firstStart ? undefined : { index: (value - firstStart) >> 1, tellsKey: value % 2 === 1 };

/** The start of the log, according to the newest trim entry up to `end`. */
function startIn({ logs }: Setting, log: LogId, end: number): number {
  for (let index = end; index > 0; index--) {
    const start = startOf(logs.entry(log, index).value);
    if (start) return start.index;
  }
  return 1;
}

/** Whether the entries from `first` to `end` contain the key, in a message or (if `told`) in a checkpoint. */
function knowsKey({ logs }: Setting, log: LogId, first: number, end: number, told = true): boolean {
  for (let index = first; index <= end; index++) {
    const { value } = logs.entry(log, index);
    if (value === message || (told && startOf(value)?.tellsKey)) return true;
  }
  return false;
}

/** A leader appends a message only if it does not find the key in the entries that its disk still has. */
export function mayAppendMessage(setting: Setting, world: World, i: Disk): boolean {
  if (setting.size.trims === 0) return true;
  const { log, gone, promised } = world.disk(i);
  const length = setting.logs.length(log);
  if (knowsKey(setting, log, gone + 1, length, setting.rules.toldCountsAtOnce)) return false;
  return !knowsKey(setting, log, gone + 1, world.term(promised).commit);
}

export function trimmingSteps(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  if (setting.size.trims === 0) return;
  if (world.disk(i).role === leading) moveStart(setting, world, i, next);
  dropFiles(setting, world, i, next);
}

/** R32: the start moves only forward, and not beyond the commit index. Only one trim entry may be uncommitted at a time. */
function moveStart(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { log, promised } = world.disk(i);
  const { commit } = world.term(promised);
  if (world.counts.trims >= setting.size.trims || commit === 0 || !setting.hasRoom(log)) return;
  const start = startIn(setting, log, setting.logs.length(log));
  if (start !== startIn(setting, log, commit)) return;
  for (let index = start + 1; index <= commit; index++) {
    const { keysAreTold, toldIsToldAgain } = setting.rules;
    const tellsKey = keysAreTold && knowsKey(setting, log, start, index - 1, toldIsToldAgain);
    const after = world.copy();
    setting.append(after, i, startValue({ index, tellsKey }));
    after.count('trims');
    next(
      after,
      () => `${name(i)} proposes to start the log at entry ${index}${tellsKey ? ', and checkpoints the key' : ''}`,
    );
  }
}

/** R35: a disk deletes entries only for a trim that is committed, and keeps those that it has not committed itself. */
function dropFiles(setting: Setting, world: World, i: Disk, next: Take<World>): void {
  const { log, gone, promised, role } = world.disk(i);
  if (promised === none) return;
  const term = world.term(promised);
  const committed = role === leading ? term.commit : Math.min(term.shown, term.acks[i] as number);
  const isAgreed = setting.rules.filesGoLast;
  if (isAgreed && term.log === none) return;
  const start = isAgreed ? startIn(setting, term.log, term.shown) : startIn(setting, log, setting.logs.length(log));
  if (start - 1 <= gone || (isAgreed && start - 1 > committed)) return;
  const after = world.copy();
  after.changeDisk(i).gone = start - 1;
  next(after, () => `${name(i)} removes everything before entry ${start}`);
}

/** Returns a disk's state after it receives its next missing entry from `source`, whose first `sent` entries are trimmed. */
export function takeNext(
  setting: Setting,
  { log, gone }: Pick<DiskState, 'log' | 'gone'>,
  source: LogId,
  sent: number,
): { readonly log: LogId; readonly gone: number; readonly index: number } | undefined {
  const { logs, rules } = setting;
  const common = logs.common(log, source);
  const length = logs.length(source);
  const holds = common >= sent;
  // R34: a frame that resets the log may arrive late, when the disk already has the preceding entry and must keep its log.
  if (!holds || (!rules.heldIsKept && sent > 0)) {
    if (!rules.beginsAnew || sent >= length) return undefined;
    return { log: logs.prefix(source, sent + 1), gone: sent, index: sent + 1 };
  }
  const index = Math.min(common + 1, length);
  return { log: index > common ? logs.replace(log, source, index) : log, gone, index };
}
