/**
 * XState names a state's delays and invocations by their length, their position and the state's id. So a deploy renames them when it
 * changes a delay or adds an invocation. Here the pending ones get their new names, or their outcomes would be dropped in silence. Pure.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { type Actors, activeStatesOf } from './actors.ts';
import type { Actor, Child, Effect, Timer } from './instance.ts';
import { mismatch } from './mismatch.ts';
import { invokedBy, logicOf } from './sources.ts';

const isDelay = ({ kind, name }: Effect): boolean => kind === 'timer' && name.startsWith('xstate.after.');

/**
 * After the step with this number, makes the delays and invocations agree with the active states. So any difference that a later step
 * finds comes from a deploy.
 *
 * XState can enter a state without having left it, as in a transition to its parent's history state. It can also drop a state without
 * running its exit.
 */
export function alignWithStates(actors: Actors, id: string, count: number): void {
  const { state, effects } = actors.get(id);
  const states = activeStatesOf(actors.machineOf(id).root, state);
  const delays = new Set(states.flatMap((node) => node.after.map(({ eventType }) => eventType)));
  actors.update(id, { effects: effects.filter((effect) => !isDelay(effect) || delays.has(effect.name)) });
  markInvocations(actors, id, count, states);
}

/** If a state has invoked a child twice, only the newest counts. */
function markInvocations(actors: Actors, id: string, count: number, states: readonly AnyStateNode[]): void {
  const { effects } = actors.get(id);
  const isNew = (actorId: string): boolean => actorId.startsWith(`${count}.`);
  const names = new Set(states.flatMap((node) => node.invoke.map((each) => each.id)));
  // One step can make thousands of machines, and finding the children of each would take quadratic time.
  if (names.size === 0 && isNew(id)) return;
  const children = actors.childrenOf(id);
  const invoked = children.filter((child) => names.has(child.name) && (child.isInvoked || isNew(child.id)));
  const newest = new Map(invoked.map((child) => [child.name, child]));
  const marked = <C extends Child>(child: C): C => {
    const isInvoked = newest.get(child.name) === child || undefined;
    return isInvoked === child.isInvoked ? child : { ...child, isInvoked };
  };
  actors.update(id, { effects: effects.map((effect) => (effect.kind === 'actor' ? marked(effect) : effect)) });
  for (const child of children) if (actors.has(child.id)) actors.set(marked(child as Actor));
}

export function renameForToday(actors: Actors, id: string): void {
  const { state, effects } = actors.get(id);
  const states = activeStatesOf(actors.machineOf(id).root, state);
  const named = effects.filter((effect) =>
    effect.kind === 'actor' ? effect.isInvoked : effect.name.startsWith('xstate.after.'),
  );
  const timers = named.filter((effect) => effect.kind === 'timer');
  const invoked = [
    ...named.filter((effect) => effect.kind === 'actor'),
    ...actors.machinesOf(id).filter(({ isInvoked }) => isInvoked),
  ];
  const names = new Map([
    ...newDelayNames(states, timers),
    ...newInvocationNames(states, actors.machineOf(id), invoked),
  ]);
  if (names.size === 0) return;
  const renamed = (effect: Effect): Effect => {
    const name = names.get(effect.id);
    if (name === undefined) return effect;
    return effect.kind === 'timer' ? { ...effect, name, type: name, event: { type: name } } : { ...effect, name };
  };
  actors.update(id, { effects: effects.map(renamed) });
  for (const [child, name] of names) if (actors.has(child)) actors.update(child, { name });
}

/** A timer keeps its time. If its state has lost the delay, it fires without effect. */
function* newDelayNames(states: readonly AnyStateNode[], timers: readonly Timer[]): Iterable<[string, string]> {
  const delays = new Map(
    states.flatMap((node) => node.after.map(({ eventType, delay }) => [eventType, { node, delay }] as const)),
  );
  const changed = timers.filter(({ name }) => !delays.has(name));
  for (const { name } of timers) delays.delete(name);
  for (const timer of changed) {
    const left = [...delays];
    const inSameState = left.filter(([, { node }]) => timer.name.endsWith(`.${node.id}`));
    const asLong = left.filter(([, { delay }]) => timer.name.startsWith(`xstate.after.${delay}.`));
    const candidates = inSameState.length > 0 ? inSameState : asLong;
    if (candidates.length > 1) throw mismatch(`several delays of the machine could be the pending ${timer.name}`);
    for (const [name] of candidates) {
      delays.delete(name);
      yield [timer.id, name];
    }
  }
}

function* newInvocationNames(
  states: readonly AnyStateNode[],
  machine: AnyStateMachine,
  invoked: readonly Child[],
): Iterable<[string, string]> {
  const invocations = new Map(
    states.flatMap((node) => invokedBy(node).map((src, i) => [node.invoke[i]?.id as string, src] as const)),
  );
  const isSourceOf = ({ src }: Child, other: unknown): boolean =>
    other === (typeof src === 'string' ? src : logicOf(machine, src));
  const changed = invoked.filter(
    (child) => !(isSourceOf(child, invocations.get(child.name)) && invocations.delete(child.name)),
  );
  for (const child of changed) {
    const [moved] = [...invocations].find(([, src]) => isSourceOf(child, src)) ?? [];
    const name = moved ?? child.name;
    if (!invocations.delete(name))
      throw mismatch(`the machine ${machine.id} no longer invokes the pending ${child.name}`);
    if (moved) yield [child.id, moved];
  }
}
