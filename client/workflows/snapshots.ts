/** What the application sees of an instance in the deployed machine. Pure. */
import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { frozen } from '../state/states.ts';
import { Actors } from './actors.ts';
import { type Instance, machineStatusOf, rootId } from './instance.ts';
import { renameAsDeployed } from './matching/renaming.ts';
import { actionOf, logicOf } from './matching/sources.ts';
import { patched } from './patches.ts';
import type { Classes } from './types.ts';
import { type Loan, restore } from './values.ts';

/** Only our own copy of the context is frozen. One with holes or classes may hold objects that change themselves. */
export function snapshotOf(
  machine: AnyStateMachine,
  instance: Instance,
  classes?: Classes,
  loan?: Loan,
): AnyMachineSnapshot {
  const [root] = instance.actors;
  const restored = root
    ? new Actors(machine, instance, { classes, loan }).snapshotOf(rootId)
    : machine.resolveState({ value: {}, context: {} });
  if (!instance.holes && !classes) frozen(restored.context);
  const error = instance.failure && restore(instance.failure.error);
  return Object.freeze({
    ...restored,
    children: { ...restored.children },
    status: machineStatusOf(instance),
    error,
  } as AnyMachineSnapshot);
}

/** Throws if the machine cannot continue the instance. */
export function checkContinues(machine: AnyStateMachine, instance: Instance, classes?: Classes): void {
  const actors = new Actors(machine, instance, { classes });
  for (const { id, status, context, effects } of instance.actors) {
    for (const effect of effects) {
      if (effect.kind === 'action') actionOf(actors.machineOf(id), effect, actors);
      if (effect.kind === 'actor') logicOf(actors.machineOf(id), effect.src, false, actors);
      const values = effect.kind === 'actor' ? [effect.input] : [effect.event];
      if (effect.kind === 'action') values.push(effect.params, patched(context, effect.context));
      for (const value of values) restore(value, actors);
    }
    if (status === 'active') renameAsDeployed(actors, id);
  }
}
