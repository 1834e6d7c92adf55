/**
 * Deduplication in the forwarding model (R10b-R10d), where write 2 may be a retry of write 1. A node remembers only the newest
 * key, because a table of one shows the same eviction cases as a table of millions.
 */
import type { Take } from '../checker.ts';
import { gateway, name, type Setting } from './setting.ts';
import { done, leading, pending, type Submission, taggedValue, unknown, type World, writeOf } from './state.ts';

/** The values of entries that other clients wrote: a message without a key, and one with its own key. */
export const otherMessage = 5;
const otherKey = 6;

const hasTheKey = (value: number): boolean => value > 0 && writeOf(value) <= 1;

/** Deduplicates a write before the leader appends it. Returns false if the write has no key or a new one, and may be appended. */
export function deduplicate(setting: Setting, world: World, i: number, first: Submission, next: Take<World>): boolean {
  const { logs, rules, size } = setting;
  if (!size.repeats || first.write > 1) return false;
  const { log, commit } = world.node(i);
  let [known, forgotten, newest] = [0, 0, 0];
  for (let index = 1; index <= logs.length(log); index++) {
    const { value } = logs.entry(log, index);
    if (hasTheKey(value)) known = index;
    const counts = hasTheKey(value) || writeOf(value) === otherKey || !rules.forgetsByKeys;
    if (value === 0 || !counts || index > commit) continue;
    forgotten = newest;
    newest = index;
  }
  if (known > commit) return true; // The retry waits for the original to commit.
  if (known > forgotten) {
    const id = setting.idAt(log, known);
    answer(setting, world, i, first, 'ok', id, next, () => `${name(i)} knows the key: it is message ${id}`);
    return true;
  }
  if (!rules.judgesSince || world.firstTry >= forgotten) return false;
  answer(
    setting,
    world,
    i,
    first,
    'expired',
    0,
    next,
    () => `${name(i)} no longer remembers keys of that age: outcome unknown`,
  );
  return true;
}

function answer(
  setting: Setting,
  world: World,
  i: number,
  first: Submission,
  kind: 'ok' | 'expired',
  id: number,
  next: Take<World>,
  words: () => string,
): void {
  const after = world.copy();
  const node = after.changeNode(i);
  node.queue = node.queue.slice(1);
  if (i !== gateway) setting.reply(after, i, { kind, n: first.n, id });
  else if (world.writes[first.write]?.outcome === pending)
    after.changeWrite(first.write, { outcome: kind === 'ok' ? done : unknown, id, sends: [] });
  next(after, words);
}

/** Other clients write at any leader. The model does not check their responses. */
export function othersWrite(setting: Setting, world: World, i: number, next: Take<World>): void {
  const { counts } = world;
  const { others, otherKeys } = setting.size;
  if (world.node(i).role !== leading) return;
  if (counts.others < others) append(setting, world, i, 'others', next);
  if (counts.otherKeys < otherKeys && (!setting.rules.keysLast || !pushesOutYoung(setting, world, i)))
    append(setting, world, i, 'otherKeys', next);
}

function pushesOutYoung({ logs }: Setting, world: World, i: number): boolean {
  const { log } = world.node(i);
  for (let index = 1; index <= logs.length(log); index++)
    if (hasTheKey(logs.entry(log, index).value)) return world.counts.waits === 0;
  return false;
}

function append(setting: Setting, world: World, i: number, what: 'others' | 'otherKeys', next: Take<World>): void {
  const { logs } = setting;
  const after = world.copy();
  const leader = after.changeNode(i);
  const lamport = logs.length(leader.log) + 1;
  const value = taggedValue(0, 0, what === 'others' ? otherMessage : otherKey);
  leader.log = logs.append(leader.log, { epoch: leader.promised, lamport, value });
  leader.match = leader.match.map((old, at) => (at === i ? lamport : old));
  after.count(what);
  next(after, () => `${name(i)} appends a message from another client${what === 'others' ? '' : ', with a key'}`);
}

/** Lets ten minutes pass. No attempt lasts that long, so this requires that no write is in flight. */
export function timePasses({ size }: Setting, world: World, next: Take<World>): void {
  if (world.counts.waits >= size.waits) return;
  if (world.writes.some(({ outcome, lastN }) => outcome === pending && lastN > 0)) return;
  if (world.nodes.some(({ queue }) => queue.length > 0)) return;
  if (world.lines.some(({ toLeader }) => toLeader.some(({ kind }) => kind === 'forward'))) return;
  const after = world.copy();
  after.count('waits');
  next(after, () => 'ten minutes pass');
}
