/**
 * Folds an instance that 0.9.0 has started, and that has no record yet. Pure.
 *
 * 0.9.0 numbered effects by their place among an event's actions, so a deploy that adds one action changes their ids. The effects here
 * get the ids under which they really ran: from their outcomes, from the last state in `snapshots/NAME/ID`, and from the pending timers.
 */
import type { Fold } from '../history.ts';
import { type Effect, type Instance, isTask, machineStatusOf } from '../instance.ts';
import { type Message, outcomeTypeOf } from '../messages.ts';
import { mismatch } from '../mismatch.ts';
import type { StateRecord } from '../types.ts';

/** What the workers of 0.9.0 have left, as of the offset `tail`. */
export interface Evidence {
  readonly tail: string;
  readonly state: StateRecord | undefined;
  readonly timers: readonly Message[];
}

export function adopting(fold: Fold, { tail, state, timers }: Evidence): Fold {
  /** An outcome that names one of these may be late, but does not need another id. */
  const seen = new Set<string>();
  const labelOf = (id: string, type: unknown): string => `${id} ${`${type}`.replace('xstate.error.', 'xstate.done.')}`;
  const aligned = (instance: Instance, { cause, type }: Message): Instance => {
    const id = idOf(instance, cause);
    if (id === undefined || (seen.has(labelOf(id, type)) && !`${type}`.includes('.action.'))) return instance;
    return withRootEffects(instance, (effects) => {
      const alike = effects.filter(
        (each) => isOfSameEvent(each, id) && labelOf(id, outcomeTypeOf(each)) === labelOf(id, type),
      );
      const effect = alike.find((each) => each.id === id) ?? alike[0];
      if (effect) return renumbered(effects, effect, id);
      return effects.map((each) => (each.kind === 'action' && each.id === id ? movedAside(each) : each));
    });
  };

  const adopted: Fold = (before, timed) => {
    if (timed.offset === undefined || timed.offset > tail) return fold(before, timed);
    let instance = fold(before && aligned(before, timed.message), timed);
    if (!instance) return null;
    for (const effect of instance.actors[0]?.effects ?? []) seen.add(labelOf(effect.id, outcomeTypeOf(effect)));
    if (timed.offset === state?.offset) instance = agreeing(instance, state);
    return timed.offset === tail ? timers.reduce(aligned, instance) : instance;
  };
  return Object.assign(adopted, { hasText: fold.hasText });
}

const idOf = ({ run }: Instance, cause: unknown): string | undefined =>
  typeof cause === 'string' && cause.startsWith(`${run}.`) ? cause.slice(run.length + 1) : undefined;
const isOfSameEvent = (effect: Effect, id: string): boolean => effect.id.split('.')[0] === id.split('.')[0];
const movedAside = (effect: Effect): Effect => ({ ...effect, id: `${effect.id}x` });

const withRootEffects = (instance: Instance, change: (effects: readonly Effect[]) => readonly Effect[]): Instance => ({
  ...instance,
  actors: instance.actors.map((actor, i) => (i === 0 ? { ...actor, effects: change(actor.effects) } : actor)),
});

/** Actions run in order. So those before one that has begun were added by a deploy, and must not run for a step of the past. */
function renumbered(effects: readonly Effect[], effect: Effect, id: string): Effect[] {
  const place = effects.indexOf(effect);
  return effects.flatMap((each, i): Effect[] => {
    if (each === effect) return [{ ...each, id }];
    if (each.kind === 'action' && effect.kind === 'action' && i < place) return [];
    return [each.id === id ? movedAside(each) : each];
  });
}

function agreeing(instance: Instance, { state, status, tasks }: StateRecord): Instance {
  const own = JSON.stringify(instance.actors[0]?.state);
  const isSame = machineStatusOf(instance) === status && (status === 'error' || own === JSON.stringify(state));
  if (!isSame)
    throw mismatch(
      `the instance was ${status} in the state ${JSON.stringify(state)} before it had records, but its events now make it ${machineStatusOf(instance)} in ${own}`,
    );
  return withRootEffects(instance, (all) => {
    let effects = all;
    const begun = new Set<string>();
    for (const { id: cause, name } of tasks) {
      const id = idOf(instance, cause) as string;
      const alike = effects.filter(
        (each) => isTask(each) && isOfSameEvent(each, id) && each.name === name && !begun.has(each.id),
      );
      const effect = alike.find((each) => each.id === id) ?? alike[0];
      if (!effect) throw mismatch(`the machine no longer has the pending task ${name}`);
      effects = renumbered(effects, effect, id);
      begun.add(id);
    }
    // Any other task was added by a deploy, unless it waits for a retry or for an earlier action.
    const firstAction = effects.findIndex(
      (effect) => effect.kind === 'action' && (begun.has(effect.id) || effect.isHeld),
    );
    return effects.flatMap((effect, i) => {
      if (begun.has(effect.id)) return [{ ...effect, since: effect.since ?? instance.count }];
      const isWaiting =
        !isTask(effect) || effect.isHeld || (effect.kind === 'action' && firstAction >= 0 && i > firstAction);
      return isWaiting ? [effect] : [];
    });
  });
}
