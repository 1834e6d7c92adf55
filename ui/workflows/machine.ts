/** Turns a published structure into a chart, and finds an instance's states and path in it. Pure. */
import type { ChartView } from '../../actors/observation.ts';
import { type Structure, stateTypes } from '../../client/workflows/inspection.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { cut } from '../actors/arranging.ts';
import { isObject } from '../json.ts';
import { oneLine } from '../messages/rowWindow.ts';

/** A larger machine takes too long to lay out, and nobody could read its chart. */
export const maxStates = 300;
export const maxTransitions = 1_000;
const maxDepth = 20;
const maxInvokes = 20;
const maxTextLength = 2_000;

const isText = (value: unknown): boolean => typeof value === 'string' && value.length <= maxTextLength;
const isBelow = (value: unknown, end: number): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) < end;

/** Whoever may write the stream can put anything there, so every field is checked. */
export function structureIn(value: unknown): Structure | 'malformed' | 'tooLarge' {
  const { states, transitions } = asRecord(value);
  if (!Array.isArray(states) || !Array.isArray(transitions) || states.length === 0) return 'malformed';
  if (states.length > maxStates || transitions.length > maxTransitions) return 'tooLarge';
  const depths: number[] = [];
  for (const [i, state] of states.entries()) {
    const { key, parent, type, initial, invokes } = asRecord(state);
    const hasParent = i === 0 ? parent === null : isBelow(parent, i);
    if (!hasParent || !isText(key) || !stateTypes.some((each) => each === type) || typeof initial !== 'boolean')
      return 'malformed';
    if (!Array.isArray(invokes) || !invokes.every(isInvoke)) return 'malformed';
    const depth = (isBelow(parent, i) ? (depths[parent] ?? 0) : 0) + 1;
    if (depth > maxDepth || invokes.length > maxInvokes) return 'tooLarge';
    depths.push(depth);
  }
  const isTransition = (each: unknown): boolean => {
    const { from, to, event, guard } = asRecord(each);
    return (
      isBelow(from, states.length) && isBelow(to, states.length) && isText(event) && (guard === null || isText(guard))
    );
  };
  return transitions.every(isTransition) ? (value as Structure) : 'malformed';
}
const isInvoke = (each: unknown): boolean =>
  isObject(each) && isText(each.id) && (each.name === null || isText(each.name));

// ---------------------------------------------------------------------------------------------------------- labels

const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
  ['ms', 1],
] as const;

function delayLabel(delay: string): string {
  const unit = units.find(([, ms]) => Number(delay) >= ms && Number(delay) % ms === 0);
  return unit ? `${Number(delay) / unit[1]} ${unit[0]}` : delay;
}

/** XState names an invocation without an id `0.machine.state`, so the name of its state says more. */
export const shortId = (id: string): string => /^\d+\.(?:.*\.)?([^.]*[^.\d][^.]*)$/.exec(id)?.[1] ?? id;

/**
 * Makes XState's generated event names readable, such as `after 30 min` or `charge: done`. They stay English, like a machine's code.
 *
 * @param nameOf Returns the name of the task or child with this id.
 */
export function eventLabel(type: string, nameOf: (id: string) => string = shortId): string {
  const [, kind, rest = ''] =
    /^xstate\.(after|raise|done\.state|(?:done|error)\.(?:actor|action))\.(.*)/s.exec(type) ?? [];
  if (kind === undefined) return type || 'always';
  if (kind === 'after') return `after ${delayLabel(rest.split('.', 1)[0] as string)}`;
  if (kind === 'raise') return rest;
  return kind === 'done.state' ? `${rest.split('.').at(-1)}: done` : `${nameOf(rest)}: ${kind.split('.', 1)[0]}`;
}

const signs = { parallel: '∥ ', history: 'Ⓗ ', atomic: '', compound: '', final: '' };

/** The id of a state in the chart is its index, so that no text of the user's is ever used as a key. */
export function chartOf({ states, transitions }: Structure): ChartView {
  const names = new Map(states.flatMap(({ invokes }) => invokes.map(({ id, name }) => [id, name ?? shortId(id)])));
  const nameOf = (id: string): string => names.get(id) ?? shortId(id);
  return {
    id: '',
    hash: '',
    states: states.map(({ key, parent, type, initial, invokes }, i) => ({
      id: `${i}`,
      parent: parent === null ? null : `${parent}`,
      label: parent === null ? '' : cut(signs[type] + oneLine(key)),
      type,
      initial,
      entry: [],
      exit: [],
      invokes: invokes.map(({ id }) => cut(oneLine(nameOf(id)))),
    })),
    edges: transitions.map(({ from, to, event, guard }, i) => ({
      id: `${i}`,
      from: `${from}`,
      to: `${to}`,
      event: oneLine(eventLabel(event, nameOf)),
      guard: guard === null ? null : oneLine(guard),
      actions: [],
    })),
  };
}

/** The innermost states of a state value, as paths such as `shipping.packing`. */
export function pathsIn(value: unknown, depth = 0): string[] {
  if (typeof value === 'string') return [value];
  if (!isObject(value) || depth > maxDepth) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    const below = pathsIn(inner, depth + 1);
    return below.length === 0 ? [key] : below.map((path) => `${key}.${path}`);
  });
}

// ------------------------------------------------------------------------------------------------- states and path

type States = ReadonlySet<number>;

/** The active states of a state value, or null if the structure lacks one of them. */
export function activeIn({ states }: Structure, value: unknown): States | null {
  const active = new Set<number>();
  const add = (at: number, inner: unknown): boolean => {
    active.add(at);
    const entries = typeof inner === 'string' ? [[inner, {}] as const] : Object.entries(asRecord(inner));
    return entries.every(([name, rest]) => {
      const child = states.findIndex(({ key, parent }) => parent === at && key === name);
      return child >= 0 && add(child, rest);
    });
  };
  return add(0, value) ? active : null;
}

function ancestorsOf({ states }: Structure, state: number): number[] {
  const found: number[] = [];
  for (let at = states[state]?.parent; typeof at === 'number'; at = states[at]?.parent) found.push(at);
  return found;
}

/** A transition's target, the states around it, and the initial states within it. */
function enteredWith(structure: Structure, target: number): States {
  const { states } = structure;
  const within = new Set([target]);
  for (const [i, { parent, initial }] of states.entries())
    if (parent !== null && within.has(parent) && (initial || states[parent]?.type === 'parallel')) within.add(i);
  return new Set([...within, ...ancestorsOf(structure, target)]);
}

const matches = (pattern: string, type: string): boolean =>
  pattern === type || pattern === '*' || (pattern.endsWith('.*') && `${type}.`.startsWith(pattern.slice(0, -1)));

type Transition = Structure['transitions'][number];
const isAutomatic = ({ event }: Transition): boolean => event === '' || event.startsWith('xstate.done.state.');

/**
 * The transitions of one step. A record has only the states before and after it, so they are inferred: first from the step's events,
 * and then from any state that is still unexplained, if only one transition can have led there. The start has no states before it.
 */
export function takenIn(
  structure: Structure,
  from: States | null,
  after: States,
  events: readonly string[],
): Transition[] {
  const { states, transitions } = structure;
  const before = from ?? enteredWith(structure, 0);
  const arrives = ({ to }: Transition): boolean =>
    after.has(states[to]?.type === 'history' ? (states[to].parent ?? 0) : to);
  /** The shortest way that begins with one of these, continues by itself, and ends in an active state. */
  function wayFrom(firsts: readonly Transition[]): Transition[] {
    const ways = firsts.map((first) => [first]);
    const seen = new Set(firsts);
    for (const way of ways) {
      const last = way.at(-1) as Transition;
      if (arrives(last)) return way;
      const entered = enteredWith(structure, last.to);
      for (const next of transitions) {
        if (seen.has(next) || !isAutomatic(next) || !entered.has(next.from)) continue;
        seen.add(next);
        ways.push([...way, next]);
      }
    }
    return [];
  }

  const taken: Transition[] = [];
  const handled = new Set<number>();
  // An inner state handles an event before the states around it, and has a higher index.
  for (const source of [...before].sort((a, b) => b - a)) {
    if (handled.has(source)) continue;
    const own = transitions.filter((each) => each.from === source);
    const byEvent = wayFrom(own.filter(({ event }) => events.some((type) => matches(event, type))));
    const way = byEvent.length > 0 || after.has(source) ? byEvent : wayFrom(own.filter(({ event }) => event === ''));
    taken.push(...way);
    if (way.length > 0) for (const outer of ancestorsOf(structure, source)) handled.add(outer);
  }
  const explained = new Set([...before, ...taken.flatMap(({ to }) => [...enteredWith(structure, to)])]);
  for (const state of after) {
    if (explained.has(state)) continue;
    const [only, ...others] = transitions.filter((each) => each.to === state && explained.has(each.from));
    if (!only || others.some((other) => other.from !== only.from)) continue;
    taken.push(only);
    for (const entered of enteredWith(structure, state)) explained.add(entered);
  }
  return taken;
}

export interface Trail {
  readonly visited: ReadonlySet<string>;
  /** The keys of the arrows. */
  readonly taken: ReadonlySet<string>;
}

/** The states and arrows that these steps went through. */
export function trailOf(
  structure: Structure,
  steps: readonly { readonly state: unknown; readonly triggers: readonly string[]; readonly isStart: boolean }[],
): Trail {
  const visited = new Set<string>();
  const taken = new Set<string>();
  let before: States | null = null;
  for (const { state, triggers, isStart } of steps) {
    const after = activeIn(structure, state);
    const way = after && (before || isStart) ? takenIn(structure, before, after, triggers) : [];
    for (const { from, to } of way) taken.add(`${from}>${to}`);
    for (const each of [...(after ?? []), ...way.map(({ from }) => from)]) visited.add(`${each}`);
    before = after;
  }
  return { visited, taken };
}
