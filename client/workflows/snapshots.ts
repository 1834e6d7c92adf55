/** What the application sees of an instance in today's machine. Pure. */
import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { frozen } from '../state/states.ts';
import { Actors } from './actors.ts';
import { type Instance, machineStatusOf, rootId } from './instance.ts';
import { renameForToday } from './renaming.ts';
import { actionOf } from './sources.ts';
import { isUnstored, restore } from './values.ts';

/** Only our own copy of the context is frozen. One that is not stored may hold the application's objects. */
export function snapshotOf(machine: AnyStateMachine, instance: Instance): AnyMachineSnapshot {
  const [root] = instance.actors;
  const restored = root
    ? new Actors(machine, instance).snapshotOf(rootId)
    : machine.resolveState({ value: {}, context: {} });
  if (!isUnstored(root?.context)) frozen(restored.context);
  const error = instance.failure && restore(instance.failure.error);
  return Object.freeze({
    ...restored,
    children: { ...restored.children },
    status: machineStatusOf(instance),
    error,
  } as AnyMachineSnapshot);
}

/** Throws if the machine cannot continue the instance. */
export function checkContinues(machine: AnyStateMachine, instance: Instance): void {
  const actors = new Actors(machine, instance);
  for (const { id, status, effects } of instance.actors) {
    for (const effect of effects) if (effect.kind === 'action') actionOf(actors.machineOf(id), effect);
    if (status !== 'active') continue;
    actors.snapshotOf(id);
    renameForToday(actors, id);
  }
}
