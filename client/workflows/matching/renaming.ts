/**
 * Keeps the pending work of an actor in agreement with its machine. Before a step, it gets the deployed names, or the instance waits. After
 * the step, it records what the next deploy will need for that. Pure.
 *
 * Pending work finds its code like this:
 *
 * - A named action, actor or child machine goes by its name in `setup()`, or by the `id` of its invocation.
 * - An inline function goes by its position, unless its text has moved. If items were only added or only removed, the order of their
 *   texts decides. All functions of one factory have the same text.
 * - A delay goes by its length or name. If that has changed, it is the changed delay with the same transition.
 */
import type { AnyStateNode } from 'xstate';
import type { Actors } from '../actors.ts';
import type { Actor, Child, Effect } from '../instance.ts';
import { isMismatch } from '../mismatch.ts';
import { isDelay } from './delayNames.ts';
import { deployedDelay, recordedDelay } from './delays.ts';
import { type Invocation, invocationsOf } from './invocationPlaces.ts';
import { deployedInvocations } from './invocations.ts';
import { actionOf, logicOf, skipped, sourceOf } from './sources.ts';
import { activeStatesOf, crowdedIn, lacksRegion, statesToEnter } from './states.ts';

/** Returns the new states that an operator has chosen to enter. */
export function renameAsDeployed(actors: Actors, id: string): AnyStateNode[] {
  const { state, effects } = actors.get(id);
  const { answers } = actors;
  const machine = actors.machineOf(id);
  const states = activeStatesOf(machine.root, state);
  const invoked = actors.childrenOf(id).filter(({ isInvoked }) => isInvoked);
  // A child that this step has restored may have ended just now, with its outcome still on the way.
  const hasEnded = (child: Child): boolean =>
    actors.has(child.id) && actors.get(child.id).status !== 'active' && !actors.isRestored(child.id);
  const pending = invoked
    .filter((child) => !hasEnded(child))
    .map((child) => {
      const isMachine = actors.has(child.id);
      const logic = logicOf(machine, child.src, isMachine, actors);
      return { child, isMachine, src: typeof child.src === 'string' ? child.src : logic };
    });
  const invocations = deployedInvocations(pending, invoked.filter(hasEnded), states, answers);
  // A child machine that has ended has no outcome left to deliver. If its name is gone or taken, its state would never stop it.
  const taken = new Set(invocations.values());
  const freeNames = new Set(states.flatMap(invocationsOf).flatMap((each) => (taken.has(each) ? [] : each.name)));
  for (const child of invoked.filter(hasEnded))
    if (!freeNames.has(child.name)) actors.update(child.id, { isDetached: true });
  const sources = new Map(pending.map(({ child, src }) => [child, src]));
  const deployedFields = (child: Child, invocation: Invocation): Partial<Child> => {
    const { name, place, isNamed, src, srcName, logic, systemId } = invocation;
    const fields = { name, systemId, invoked: place, endedBeside: undefined };
    const agrees = sources.get(child) === src;
    // Unless it has an id, the next deploy finds the invocation through the child's code, so the two must agree.
    if (!agrees && !isNamed) return { ...fields, src: sourceOf(machine, 'actors', src, logic, actors) };
    if (!agrees || typeof src === 'string' || !actors.has(child.id)) return fields;
    // An inline machine may outlast many deploys. It gets its place in the deployed machine, or else their changes would add up until it is in doubt.
    return { ...fields, src: sourceOf(machine, 'actors', srcName, logic, actors) };
  };
  const delayNames = effects.filter(isDelay).map(({ name }) => name);
  const renamed = (effect: Effect): Effect => {
    if (isDelay(effect)) return deployedDelay(effect, states, delayNames, answers);
    const invocation = effect.kind === 'actor' && invocations.get(effect);
    return invocation ? { ...effect, ...deployedFields(effect, invocation) } : effect;
  };
  actors.update(id, { effects: effects.map(renamed) });
  for (const [child, invocation] of invocations)
    if (actors.has(child.id)) actors.update(child.id, deployedFields(child, invocation));
  return statesToEnter(machine.root, state, actors.snapshotOf(id).value, answers);
}

/** Records the code that an operator has chosen for pending tasks and children. What is still in doubt stays as it is. */
export function applyChosenCode(actors: Actors, id: string): void {
  // A child that has ended and has nothing left to do may have lost its machine.
  if (actors.get(id).effects.length === 0 && !actors.all.some(({ parent }) => parent === id)) return;
  const machine = actors.machineOf(id);
  const isInDoubt = (find: () => unknown): boolean => {
    try {
      find();
      return false;
    } catch (error) {
      if (isMismatch(error)) return true;
      throw error;
    }
  };
  const withCode = <E extends Effect | Actor>(work: E): E => {
    const kind = 'kind' in work ? work.kind : 'machine';
    if (kind === 'timer') return work;
    const find = (answers?: Actors['answers']) => (): unknown => {
      const scope = { holes: actors.holes, ...(answers && { answers }) };
      return kind === 'action'
        ? actionOf(machine, work as never, scope)
        : logicOf(machine, (work as Child).src, kind === 'machine', scope);
    };
    if (!isInDoubt(find()) || isInDoubt(find(actors.answers))) return work;
    const code = find(actors.answers)();
    return {
      ...work,
      src: code ? sourceOf(machine, kind === 'action' ? 'actions' : 'actors', undefined, code, actors) : skipped,
    };
  };
  actors.update(id, { effects: actors.get(id).effects.map(withCode) });
  for (const child of actors.all) if (child.parent === id) actors.set(withCode(child));
}

/**
 * After the step with this number, makes the delays and invocations agree with the active states. So any difference that a later step
 * finds comes from a deploy.
 *
 * XState can enter a state without having left it, as in a transition to its parent's history state. It can also drop a state without
 * running its exit, or leave a region out of its value, which it fills in when the value is restored.
 */
export function alignWithStates(actors: Actors, id: string, count: number): void {
  const machine = actors.machineOf(id);
  const { state: value, effects } = actors.get(id);
  const named = activeStatesOf(machine.root, value);
  const state = lacksRegion(named) ? machine.resolveState({ value, context: {} }).value : value;
  const states = state === value ? named : activeStatesOf(machine.root, state);
  actors.update(id, {
    state,
    isCrowded: crowdedIn(states) && true,
    effects: effects.flatMap((effect) => (isDelay(effect) ? (recordedDelay(effect, states) ?? []) : effect)),
  });
  markInvocations(actors, id, count, states);
}

/** If a state has invoked a child twice, only the newest counts. */
function markInvocations(actors: Actors, id: string, count: number, states: readonly AnyStateNode[]): void {
  const { effects } = actors.get(id);
  const isNew = (actorId: string): boolean => actorId.startsWith(`${count}.`);
  const places = new Map(states.flatMap(invocationsOf).map(({ name, place }) => [name, place]));
  if (places.size === 0 && isNew(id)) return;
  const children = actors.childrenOf(id);
  const invoked = children.filter((child) => places.has(child.name) && (child.isInvoked || isNew(child.id)));
  const newest = new Map(invoked.map((child) => [child.name, child]));
  const marked = <C extends Child>(child: C): C => {
    if (newest.get(child.name) === child) return { ...child, isInvoked: true, invoked: places.get(child.name) };
    return child.isInvoked ? { ...child, isInvoked: undefined, invoked: undefined } : child;
  };
  actors.update(id, { effects: effects.map((effect) => (effect.kind === 'actor' ? marked(effect) : effect)) });
  for (const child of children) if (actors.has(child.id)) actors.set(marked(child as Actor));
}
