/** Runs the application's code for a task: an action, or a promise actor. */
import { createActor, toPromise } from '../xstateVersion.ts';
import type { Actors } from './actors.ts';
import type { Found, TaskEffect } from './instance.ts';
import { patched } from './patches.ts';
import { actionOf, logicOf } from './sources.ts';
import type { Task } from './types.ts';
import { restore } from './values.ts';

/** By the `self` that XState passes to a promise actor or an action. */
export const runningTasks = new WeakMap<object, Task>();

/** This throws if the machine has lost the task's code. The function that it returns throws what the task throws. */
export function runnerOf(actors: Actors, { actor, effect }: Found<TaskEffect>, task: Task): () => Promise<unknown> {
  const machine = actors.machineOf(actor.id);
  if (effect.kind === 'action') {
    const action = actionOf(machine, effect) as ((info: object, params: unknown) => unknown) | undefined;
    return async () => {
      const context = restore(patched(actor.context, effect.context), actors);
      const info = { context, event: restore(effect.event, actors), ...actors.scopeOf(actor.id) };
      runningTasks.set(info.self, task);
      await action?.(info, restore(effect.params, actors));
    };
  }
  const logic = logicOf(machine, effect.src);
  return () => {
    const promise = createActor(logic, { id: effect.name, input: restore(effect.input, actors) });
    Object.assign(promise.system, actors.registry);
    runningTasks.set(promise, task);
    task.signal.addEventListener('abort', () => promise.stop());
    const output = toPromise(promise);
    promise.start();
    return output;
  };
}
