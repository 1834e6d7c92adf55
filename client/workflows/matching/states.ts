/** Finds the active and the remembered states of a record in the deployed machine. Pure. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import type { Actor } from '../instance.ts';
import { type Answers, chosen, mismatch } from '../mismatch.ts';
import type { StateValue } from '../types.ts';
import { groupedBy } from './lists.ts';
import { isBelow, pathOf, statesOf } from './parts.ts';

/** The states of a state value. It throws if one of them no longer exists. */
export function activeStatesOf(node: AnyStateNode, value: StateValue | undefined): AnyStateNode[] {
  const inner = typeof value === 'string' ? [[value, undefined] as const] : Object.entries(value ?? {});
  const below = inner.flatMap(([key, rest]) => {
    const child = node.states[key];
    if (child && Object.hasOwn(node.states, key) && child.type !== 'history') return activeStatesOf(child, rest);
    throw mismatch(`the state "${[...node.path, key].join('.')}" no longer exists in the machine ${node.machine.id}`);
  });
  return [node, ...below];
}

/** One of these active states that is not parallel, but has several active children. */
export function crowdedIn(states: readonly AnyStateNode[]): AnyStateNode | undefined {
  const children = groupedBy(states, ({ parent }) => parent);
  return states.find((node) => node.type === 'compound' && (children.get(node)?.length ?? 0) > 1);
}

/** Whether one of these active states is parallel, but has a region that is not among them. */
export function lacksRegion(states: readonly AnyStateNode[]): boolean {
  const regions = states.flatMap((node) => (node.type === 'parallel' ? Object.values(node.states) : []));
  if (regions.length === 0) return false;
  const active = new Set(states);
  return regions.some((region) => region.type !== 'history' && !active.has(region));
}

/** Throws if the recorded state no longer exists, or was parallel and no longer is. */
export function checkState(machine: AnyStateMachine, { state, isCrowded }: Actor, answers: Answers): void {
  const crowded = crowdedIn(activeStatesOf(machine.root, state));
  if (!crowded || isCrowded) return;
  chosen(answers, {
    reason: `the state "${pathOf(crowded)}" is no longer parallel in the machine ${machine.id}`,
    question: `the regions of ${pathOf(crowded) || 'the machine'}`,
    options: [['stay in all of them', undefined]],
  });
}

/**
 * A deploy may give an active state a new region or substates. XState then puts the instance into those without entering them, so it
 * would wait for ever for a task or a delay that nobody has started. Returns the states that an operator has chosen to enter.
 */
export function statesToEnter(
  root: AnyStateNode,
  recorded: StateValue,
  now: StateValue,
  answers: Answers,
): AnyStateNode[] {
  const known = new Set(activeStatesOf(root, recorded));
  const added = activeStatesOf(root, now).filter((node) => !known.has(node));
  // XState enters states in the order in which they are written, which need not be that of a state value.
  added.sort((a, b) => a.order - b.order);
  const hasWork = ({ invoke, after, always = [], type }: AnyStateNode): boolean =>
    invoke.length + after.length > 0 || type === 'final' || always.some(({ guard }) => guard === undefined);
  const busy = added.filter(hasWork).map(pathOf);
  if (busy.length === 0) return [];
  return chosen(answers, {
    reason: `the instance would be in the new state "${busy.join('" and "')}" without having started what that starts`,
    question: `the new state ${busy.join(' and ')}`,
    options: [
      ['enter it now', added],
      ['go on without its actions, tasks and delays', []],
    ],
  });
}

/** XState makes a state's id from its path and the machine's id, unless the application has given it one. */
export function stateWithId(machine: AnyStateMachine, id: string): AnyStateNode | undefined {
  const states = statesOf(machine.root);
  const path = id.startsWith(`${machine.id}.`) ? id.slice(machine.id.length + 1) : /\.(.*)/s.exec(id)?.[1];
  return states.find((node) => node.id === id) ?? states.find((node) => pathOf(node) === path);
}

/** What each history state remembers, under the deployed ids. */
export function historyOf(
  machine: AnyStateMachine,
  history: NonNullable<Actor['history']>,
  answers: Answers,
): Record<string, AnyStateNode[]> {
  const entries = Object.entries(history).map(([id, ids]) => {
    const node = stateWithId(machine, id);
    return { id, ids, node: node?.type === 'history' ? node : undefined };
  });
  const unclaimed = statesOf(machine.root).filter(
    (node) => node.type === 'history' && !entries.some((each) => each.node === node),
  );
  const found: Record<string, AnyStateNode[]> = {};
  for (const { id, ids, node } of entries) {
    const states = ids.map((each) => stateWithId(machine, each));
    const holder = node ?? successorOf(id, states, unclaimed, answers);
    const remembered = holder && (holds(holder, states) ? states : replacementOf(holder, ids, answers));
    if (holder && remembered) found[holder.id] = remembered as AnyStateNode[];
  }
  return found;
}

const holds = ({ parent }: AnyStateNode, states: readonly (AnyStateNode | undefined)[]): boolean =>
  states.every((state) => state && state.type !== 'history' && isBelow(state, parent as AnyStateNode));

/** A history state that is gone has been removed or renamed. All history states of one parent remember the same exit. */
function successorOf(
  id: string,
  states: readonly (AnyStateNode | undefined)[],
  unclaimed: readonly AnyStateNode[],
  answers: Answers,
): AnyStateNode | undefined {
  const candidates = states.every(Boolean) ? unclaimed.filter((node) => holds(node, states)) : unclaimed;
  const [sole] = candidates;
  const parents = states.map((state) => state?.parent);
  if (!sole || (candidates.length === 1 && parents.every((parent) => parent === sole.parent))) return sole;
  return chosen<AnyStateNode | undefined>(answers, {
    reason: `the history state ${id} remembers a state, but is gone or renamed`,
    question: `the history state ${id}`,
    options: [['forget it', undefined], ...candidates.map((node) => [`it is now ${pathOf(node)}`, node] as const)],
  });
}

function replacementOf(holder: AnyStateNode, ids: readonly string[], answers: Answers): AnyStateNode[] | undefined {
  const states = statesOf(holder.parent as AnyStateNode).filter((node) => holds(holder, [node]));
  return chosen<AnyStateNode[] | undefined>(answers, {
    reason: `the history state "${pathOf(holder)}" remembers ${ids.join(' and ')}, which it no longer has`,
    question: `the remembered ${ids.join(' and ')}`,
    options: [
      ['use the default', undefined],
      ...states.map((node) => [`it is now ${pathOf(node)}`, [node]] as [string, AnyStateNode[]]),
    ],
  });
}
