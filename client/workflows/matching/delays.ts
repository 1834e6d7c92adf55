/**
 * XState names a delay's timer by the delay and the state's id, so a deploy can rename it. This finds the deployed name. Pure.
 *
 * A timer is *foreign* if its state has no such delay. Either a deploy has removed that, or this process is older than the one that set
 * the timer. So it is kept for as long as its state is active, in case another process has the delay.
 */
import type { AnyStateNode } from 'xstate';
import type { Timer } from '../instance.ts';
import { delayByName, delayIn, ownerOf, validAfterOf, withoutOwner } from '../migration/delays.ts';
import { type Answers, chosen } from '../mismatch.ts';
import { asDelayOf, delaysOf, type Match, nameOf } from './delayNames.ts';
import { isLeftBy, pathOf } from './parts.ts';

const isNumber = (delay: string): boolean => !Number.isNaN(Number(delay));

interface ActiveStates {
  readonly byPath: ReadonlyMap<string, AnyStateNode>;
  /** Their delays, by the names of their timers. */
  readonly delays: ReadonlyMap<string, { readonly node: AnyStateNode; readonly delay: string }>;
}
const indexes = new WeakMap<readonly AnyStateNode[], ActiveStates>();

/** All timers of a step look into the same states. */
function indexOf(states: readonly AnyStateNode[]): ActiveStates {
  const known = indexes.get(states);
  if (known) return known;
  const entries = states.flatMap((node) =>
    node.after.map(({ delay, eventType }) => [eventType, { node, delay: `${delay}` }] as const),
  );
  const index = { byPath: new Map(states.map((node) => [pathOf(node), node])), delays: new Map(entries) };
  indexes.set(states, index);
  return index;
}

/** After a step, adds what a later deploy needs to know. Returns undefined if XState has dropped the timer's state without its exit. */
export function recordedDelay(timer: Timer, states: readonly AnyStateNode[]): Timer | undefined {
  if (timer.isForeign) return timer.after && indexOf(states).byPath.has(timer.after.state) ? timer : undefined;
  const found = indexOf(states).delays.get(timer.name);
  if (!found) return undefined;
  return timer.after?.all === delaysOf(found.node) ? timer : asDelayOf(found.node, found.delay, timer);
}

/** The timer under its deployed name. It keeps its time. `names` are those of all the actor's pending delays. */
export function deployedDelay(
  timer: Timer,
  states: readonly AnyStateNode[],
  names: readonly string[],
  answers: Answers,
): Timer {
  const { name } = timer;
  const others = (): ReadonlySet<string> => new Set(names.filter((each) => each !== name));
  const recorded = validAfterOf(timer);
  const node = recorded ? indexOf(states).byPath.get(recorded.state) : ownerOf(name, states);
  if (!node) return withoutOwner(timer, states, others(), answers);
  const own = recorded?.delay ?? delayIn(name, node);
  const { found, candidates } = recorded?.all
    ? byRecord(own, recorded.all, delaysOf(node), timer.isForeign === true)
    : delayByName(own, node, timer, others());
  const delay =
    found ??
    (candidates.length === 0
      ? undefined
      : chosen<string | undefined>(answers, {
          reason: `the pending delay ${own} of the state "${pathOf(node)}" has changed, and it is not clear into which`,
          question: `the pending delay ${own} in ${pathOf(node) || 'the machine'}`,
          options: [...candidates.map((each) => [`it is now ${each}`, each] as const), ['drop it', undefined]],
        }));
  if (delay !== undefined) return asDelayOf(node, delay, timer);
  const moved = candidates.length === 0 && !timer.isForeign && movedDelay(timer, states, others(), answers);
  if (moved) return moved;
  // If the name is taken, an operator has dropped the timer, and it must not fire as the delay that now has its name.
  const foreignName = own in delaysOf(node) ? nameOf(node, `${own} (dropped)`) : name;
  const foreignDelay = foreignName === name ? own : `${own} (dropped)`;
  const event = { type: foreignName };
  const kept = { state: pathOf(node), delay: foreignDelay, all: recorded?.all ?? {} };
  return { ...timer, name: foreignName, type: foreignName, event, after: kept, isForeign: true };
}

/** Another active state may have got the delay. One that leaves its state, and is not pending, cannot have been there before. */
function movedDelay(
  timer: Timer,
  states: readonly AnyStateNode[],
  others: ReadonlySet<string>,
  answers: Answers,
): Timer | undefined {
  const { state, delay: own = '', all } = timer.after ?? {};
  const options = states.flatMap((node) =>
    Object.entries(delaysOf(node))
      .filter(
        ([delay, effect]) =>
          effect === all?.[own] && !others.has(nameOf(node, delay)) && isLeftBy(node, nameOf(node, delay)),
      )
      .map(
        ([delay]) => [`it is now ${delay} in ${pathOf(node) || 'the machine'}`, asDelayOf(node, delay, timer)] as const,
      ),
  );
  if (options.length === 0) return undefined;
  return chosen<Timer | undefined>(answers, {
    reason: `the pending delay ${own} of the state "${state}" may have moved to another state`,
    question: `the pending delay ${own} in ${state || 'the machine'}`,
    options: [...options, ['drop it', undefined]],
  });
}

/** The unchanged delays are matched first, including those that have fired. */
function byRecord(
  own: string,
  before: Readonly<Record<string, number>>,
  now: Readonly<Record<string, number>>,
  isForeign: boolean,
): Match {
  if (own in now && now[own] === before[own]) return { found: own, candidates: [] };
  const added = Object.keys(now).filter((delay) => !(delay in before));
  const removed = Object.keys(before).filter((delay) => !(delay in now));
  const alike = Object.keys(now).filter((delay) => now[delay] === before[own] && now[delay] !== before[delay]);
  if (own in now) {
    const hasMoved = isNumber(own) && alike.length > 0;
    return hasMoved ? { candidates: [own, ...alike] } : { found: own, candidates: [] };
  }
  if (isForeign) return { candidates: [] };
  if (alike.some((delay) => !added.includes(delay))) return { candidates: [...new Set([...alike, ...added])] };
  const rivals = removed.filter((delay) => before[delay] === before[own]);
  if (alike.length === 1 && rivals.length === 1) return { found: alike[0], candidates: [] };
  // A delay with another length and another transition may be an edit or a replacement, so only an operator can tell.
  const isTaken = (old: string, delay: string): boolean =>
    old !== own && before[old] === now[delay] && before[old] !== before[own];
  return { candidates: added.filter((delay) => !removed.some((old) => isTaken(old, delay))) };
}
