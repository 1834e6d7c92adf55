/**
 * A record of 0.10.0 lists only the invocations that are pending. Another one in the same state may have ended, or a deploy may have
 * added it and moved the others. The outcomes in the instance's stream tell which, so this adds them to such a record. Pure.
 */
import type { Actor, Child, Instance } from '../instance.ts';
import type { Message } from '../messages.ts';

const lacksPlace = ({ isInvoked, invoked }: Child): boolean => isInvoked === true && !invoked;
const needsNote = (actor: Actor): boolean =>
  lacksPlace(actor) || actor.effects.some((effect) => effect.kind === 'actor' && lacksPlace(effect));

export class EndedInvocations {
  /** Their names, by the run and the number of the event that started them. */
  readonly #names = new Map<string, Set<string>>();

  add({ type, cause }: Message): void {
    if (typeof type !== 'string' || typeof cause !== 'string') return;
    const name = /^xstate\.(?:done|error)\.actor\.(.*)/s.exec(type)?.[1];
    // A child that was spawned without an id is named after its cause, and there may be thousands of those.
    if (name === undefined || cause.endsWith(`.${name}`)) return;
    const start = cause.slice(0, cause.lastIndexOf('.'));
    this.#names.set(start, (this.#names.get(start) ?? new Set<string>()).add(name));
  }

  /** Call this with each record, in their order. */
  notedIn(instance: Instance): Instance {
    if (this.#names.size > 0 && !instance.actors.some(needsNote)) this.#names.clear();
    if (this.#names.size === 0) return instance;
    const noted = <C extends Child>(child: C): C => {
      const names = lacksPlace(child) && this.#names.get(`${instance.run}.${Number.parseInt(child.id, 10)}`);
      return names ? { ...child, endedBeside: [...new Set([child.endedBeside ?? [], ...names].flat())] } : child;
    };
    const actors = instance.actors.map((actor) => ({
      ...noted(actor),
      effects: actor.effects.map((effect) => (effect.kind === 'actor' ? noted(effect) : effect)),
    }));
    return { ...instance, actors };
  }
}
