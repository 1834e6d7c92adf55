/**
 * What a message does to an instance. Pure.
 *
 * XState would give a late outcome to whichever visit of a state is current. So one is passed on only while its effect is pending.
 */
import type { AnyStateMachine } from 'xstate';
import { reasonOf } from '../workers/reasons.ts';
import { Actors } from './actors.ts';
import { cancelled, type Fold, thrownIn } from './history.ts';
import {
  type Actor,
  type Effect,
  type Failure,
  type Found,
  find,
  type Instance,
  isTask,
  machineStatusOf,
  mapEffects,
  rootId,
  withEffect,
} from './instance.ts';
import {
  cancelType,
  canEnd,
  eventOf,
  isEvent,
  isReserved,
  isSetback,
  type Message,
  retryType,
  type Setback,
  startType,
  type TimedMessage,
} from './messages.ts';
import { isMismatch } from './mismatch.ts';
import { checkSize } from './records.ts';
import { Step } from './step.ts';
import { restore, store } from './values.ts';

/** Measuring an instance takes time, so we do it only after a step with more actions than this. */
const manyActions = 100;

/** Throws if this process has no machine of that version. */
export type MachineOf = (version: string) => AnyStateMachine;

/** The fold throws only if the machine cannot continue the instance. What the machine itself throws makes the instance fail. */
export const foldWith =
  (machineOf: MachineOf): Fold =>
  (instance, timed) => {
    const { message } = timed;
    if (message.type === startType) {
      const empty = { run: `${message.run}`, version: message.version as string, count: 0, actors: [] };
      return withEffectsBegun(take(machineOf, empty, timed));
    }
    if (!instance) return null;
    if (!isEvent(message)) return isSetback(message) ? withSetback(instance, message.$setback) : instance;
    const counted = { ...instance, count: instance.count + 1 };
    if (message.type === cancelType) return cancelled(counted);
    return withEffectsBegun(
      message.type === retryType ? retried(machineOf, counted, timed.time) : take(machineOf, counted, timed),
    );
  };

function take(machineOf: MachineOf, instance: Instance, timed: TimedMessage, actions = { next: 0 }): Instance {
  const { message, time } = timed;
  const type = message.type as string;
  const found = effectEndedBy(instance, message);
  const isError = type.startsWith('xstate.error.');
  if (found?.effect.kind === 'action' && !isError) return withEffect(instance, found);
  if (!found && type !== startType && isReserved(type)) return instance;
  if (instance.failure)
    return found && isError ? withEffect(instance, found, held(found.effect)) : keptForRetry(instance, message);
  if (!found && machineStatusOf(instance) !== 'active') return instance;

  const machine = machineOf(instance.version);
  const actors: Actors = new Actors(machine, instance, (to, event) => step.send(to, event));
  const step: Step = new Step(actors, { count: instance.count, time, actions });
  let thrownByTask: unknown;
  try {
    const event = eventOf(message, actors);
    if (isError) thrownByTask = event.error;
    if (found) endEffect(step, actors, found, event);
    else if (type === startType) step.start(machine.id, event.input);
    else step.send(message.$to ?? rootId, event);
    const next = { ...instance, actors: step.finish() };
    if (actions.next > manyActions) checkSize(next);
    return next;
  } catch (error) {
    if (isMismatch(error)) throw error;
    // A task that has thrown runs again when the instance is retried. Any other message is taken again.
    const failure = failureOf(instance.count, error, isError ? [] : [message]);
    if (!isError || error !== thrownByTask) thrownIn.set(failure, error);
    const isHeld = ({ id, kind }: Effect): boolean =>
      kind === 'actor' || (kind === 'action' && id === found?.effect.id);
    return mapEffects({ ...instance, failure }, (effect) => (isHeld(effect) ? held(effect) : effect));
  }
}

function effectEndedBy(instance: Instance, { type, cause }: Message): Found | undefined {
  const prefix = `${instance.run}.`;
  const found =
    typeof cause === 'string' && cause.startsWith(prefix) ? find(instance, cause.slice(prefix.length)) : undefined;
  return found && canEnd(`${type}`, found.effect) ? found : undefined;
}

function endEffect(
  step: Step,
  actors: Actors,
  { actor, effect: { id } }: Found,
  event: ReturnType<typeof eventOf>,
): void {
  const effect = step.takeEffect(actor.id, id);
  if (effect.kind === 'timer') return step.send(effect.to ?? actor.id, restore(effect.event, actors) as never);
  const { output, error } = event;
  if (effect.kind === 'action') {
    if (actor.status !== 'active') throw error;
    return step.fail(actor.id, error);
  }
  const actorId = effect.name;
  if (event.type.startsWith('xstate.error.'))
    step.send(actor.id, { type: `xstate.error.actor.${actorId}`, error, actorId });
  else step.send(actor.id, { type: `xstate.done.actor.${actorId}`, output, actorId });
}

/** An actor's actions run one after another. Its other effects begin at once. */
function withEffectsBegun(instance: Instance): Instance {
  const begun = (actor: Actor): Actor => {
    if (actor.effects.every(({ since }) => since !== undefined)) return actor;
    const firstAction = actor.effects.find(({ kind }) => kind === 'action');
    const begins = (effect: Effect): boolean =>
      effect.since === undefined &&
      !(isTask(effect) && effect.isHeld) &&
      (effect.kind !== 'action' || effect === firstAction);
    return {
      ...actor,
      effects: actor.effects.map((effect) => (begins(effect) ? { ...effect, since: instance.count } : effect)),
    };
  };
  return { ...instance, actors: withoutSpentActors(instance.actors).map(begun) };
}

/** An action's code is found through the machines above it, so those stay for as long as it does. Children come after their parents. */
function withoutSpentActors(actors: readonly Actor[]): Actor[] {
  const needed = new Set<string | undefined>();
  for (const { id, parent, effects, isDetached } of actors.toReversed())
    if (!isDetached || effects.length > 0 || needed.has(id)) needed.add(id).add(parent);
  return actors.filter(({ id }) => needed.has(id));
}

function withSetback(instance: Instance, { cause, kind, error }: Setback): Instance {
  const found = find(instance, cause.slice(instance.run.length + 1));
  if (!found || !isTask(found.effect) || !cause.startsWith(instance.run)) return instance;
  const { retries = 0, crashes = 0, timeouts = 0 } = found.effect.setbacks ?? {};
  const setbacks = {
    retries: retries + Number(kind === 'retry'),
    // A worker first hears of a task's crashes after the second one (R70).
    crashes: kind === 'crash' ? Math.max(crashes + 1, 2) : crashes,
    timeouts: timeouts + Number(kind === 'timeout'),
    error,
  };
  return withEffect(instance, found, { ...found.effect, setbacks });
}

// -------------------------------------------------------------------------------------------------------- failures

const maxErrorLength = 64 * 1024;

function failureOf(count: number, error: unknown, messages: readonly Message[]): Failure {
  const reason = reasonOf(error);
  const stored = store(error);
  const isSmall = JSON.stringify(stored).length <= maxErrorLength;
  return { count, error: isSmall ? stored : store(new Error(reason)), reason, messages: messages.map(withoutRecord) };
}
/** The instance after these messages have crashed its workers. It takes them again when it is retried. */
export function failedBy(error: Error, instance: Instance, messages: readonly Message[]): Instance {
  const failure = failureOf(instance.count, error, [...((instance.failure?.messages ?? []) as Message[]), ...messages]);
  return mapEffects({ ...instance, failure }, (effect) => (effect.kind === 'actor' ? held(effect) : effect));
}
const withoutRecord = ({ $step: _, ...message }: Message): Message => message;
const held = (effect: Effect): Effect => ({ ...effect, since: undefined, isHeld: true }) as Effect;

/** Timers keep running, some promises end before they hear of the failure, and other programs go on appending events. */
function keptForRetry(instance: Instance, message: Message): Instance {
  const failure = instance.failure as Failure;
  return { ...instance, failure: { ...failure, messages: [...failure.messages, withoutRecord(message)] } };
}

function retried(machineOf: MachineOf, instance: Instance, time: number): Instance {
  if (!instance.failure) return instance;
  const released = (effect: Effect): Effect => {
    if (!isTask(effect) || !effect.isHeld) return effect;
    return {
      ...effect,
      isHeld: undefined,
      setbacks: effect.setbacks && { ...effect.setbacks, crashes: 0, timeouts: 0 },
    };
  };
  const actions = { next: 0 };
  return instance.failure.messages.reduce<Instance>(
    (next, message) => take(machineOf, next, { message: message as Message, time }, actions),
    mapEffects({ ...instance, failure: undefined }, released),
  );
}
