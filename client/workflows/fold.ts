/**
 * What a message does to an instance. Pure.
 *
 * XState would give a late outcome to whichever visit of a state is current. So one is passed on only while its effect is pending.
 */
import { hashOf } from '../streams/calls.ts';
import { reasonOf } from '../workers/reasons.ts';
import { Actors } from './actors.ts';
import { cancelled, type Fold, thrownIn } from './history.ts';
import { Holes } from './holes.ts';
import {
  type Actor,
  type Effect,
  type Failure,
  type Found,
  find,
  type Hole,
  type Instance,
  isTask,
  machineStatusOf,
  mapEffects,
  rootId,
  withEffect,
} from './instance.ts';
import { functionsIn, plainTextOf } from './matching/texts.ts';
import {
  cancelType,
  canEnd,
  eventOf,
  isEvent,
  isReserved,
  isSetback,
  isStart,
  type Message,
  matchType,
  retryType,
  type Setback,
  startType,
  type TimedMessage,
  withoutStep,
} from './messages.ts';
import { isAdopted } from './migration/adopted.ts';
import { isMismatch } from './mismatch.ts';
import type { MachineOf, Program } from './program.ts';
import { checkSize } from './records.ts';
import { withSharedLists } from './sharedLists.ts';
import { Step } from './step.ts';
import { restore, store } from './values.ts';

/** Measuring an instance takes time, so we do it only after a step with more actions than this. */
const manyActions = 100;

/** The fold throws only if the machine cannot continue the instance. What the machine itself throws makes the instance fail. */
export function foldWith(machineOf: MachineOf, settings: Omit<Program, 'machineOf'> = {}): Fold {
  const program = { ...settings, machineOf, ownActors: new WeakSet<Instance['actors']>() };
  const fold: Fold = (instance, timed) => {
    const next = folded(program, instance, timed);
    const isOwn = isStart(timed.message) || (instance && program.ownActors.has(instance.actors));
    if (next && isOwn && !next.holes && !timed.answers) program.ownActors.add(next.actors);
    return next;
  };
  return Object.assign(fold, { hasText: (version: string, hole: Hole) => hasText(program, version, hole) });
}

interface Folding extends Program {
  /** The actors of the instances whose every step this fold has made. */
  readonly ownActors: WeakSet<Instance['actors']>;
}

function folded(program: Folding, instance: Instance | null, timed: TimedMessage): Instance | null {
  const { message } = timed;
  if (isStart(message)) {
    const empty = { run: `${message.run}`, version: message.version as string, count: 0, actors: [] };
    return withEffectsBegun(take(program, message.values === 'json' ? { ...empty, isJson: true } : empty, timed));
  }
  if (!instance) return null;
  if (!isEvent(message)) return isSetback(message) ? withSetback(instance, message.$setback) : instance;
  const counted = { ...instance, count: instance.count + 1 };
  if (message.type === cancelType) return cancelled(counted);
  return withEffectsBegun((message.type === retryType ? retried : take)(program, counted, timed));
}

function hasText({ machineOf }: Program, version: string, { check, length = 0 }: Hole): boolean {
  return functionsIn(machineOf(version))
    .map(plainTextOf)
    .some((text) => {
      for (let i = 0; i + length <= text.length; i++) if (1 + hashOf(text.slice(i, i + length)) === check) return true;
      return false;
    });
}

function take(program: Folding, instance: Instance, timed: TimedMessage, actions = { next: 0 }): Instance {
  const { message, time, answers, ignoresClasses } = timed;
  const type = message.type as string;
  const found = effectEndedBy(instance, message);
  const isError = type.startsWith('xstate.error.');
  const isMatch = type === matchType;
  if (found?.effect.kind === 'action' && !isError) return withEffect(instance, found);
  if (!found && type !== startType && !isMatch && isReserved(type)) return instance;
  if (instance.failure && !isMatch) return whileFailed(instance, found, message);
  if (!found && !isMatch && machineStatusOf(instance) !== 'active') return instance;

  const machine = program.machineOf(instance.version);
  const actors: Actors = new Actors(machine, instance, {
    classes: program.classes,
    warn: program.warn,
    isOwn: !answers && program.ownActors.has(instance.actors),
    answers,
    ignoresClasses,
    send: (to, event) => step.send(to, event),
  });
  const step: Step = new Step(actors, { count: instance.count, time, actions });
  let thrownByTask: unknown;
  try {
    const event = eventOf(message, actors, takesJson(instance));
    if (isError) thrownByTask = event.error;
    actors.loan.during(() => {
      if (answers) step.applyAnswers();
      if (found) endEffect(step, actors, found, event);
      else if (type === startType) step.start(machine.id, event.input);
      else if (!isMatch) step.deliver(message.$to ?? rootId, event);
    });
    const stepped = step.finish();
    const next = Object.assign({ ...instance, actors: stepped }, actors.holes.usedBy(stepped));
    if (actions.next > manyActions) checkSize(withSharedLists(next));
    return next;
  } catch (error) {
    if (isMismatch(error)) throw error;
    // A task that has thrown runs again when the instance is retried. Any other message is taken again.
    const kept = [...((instance.failure?.messages ?? []) as Message[]), ...(isError ? [] : [message])];
    const failure = failureOf(instance.count, error, kept);
    if (!isError || error !== thrownByTask) thrownIn.set(failure, error);
    const isHeld = ({ id, kind }: Effect): boolean =>
      kind === 'actor' || (kind === 'action' && id === found?.effect.id);
    return mapEffects({ ...instance, failure }, (effect) => (isHeld(effect) ? held(effect) : effect));
  }
}

/** Whether the machine gets its events without their types. */
export const takesJson = (instance: Instance): boolean => instance.isJson === true || isAdopted(instance);

/** An action that throws runs again after the retry. Anything else takes effect then, in its order. */
function whileFailed(instance: Instance, found: Found | undefined, message: Message): Instance {
  if (!found || found.effect.kind === 'timer') return keptForRetry(instance, message);
  const next = withEffect(instance, found, held(found.effect));
  return found.effect.kind === 'action' ? next : keptForRetry(next, message);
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
  if (effect.kind === 'timer' && effect.isForeign) return step.postpone(actor.id, effect);
  if (effect.kind === 'timer') return step.deliver(effect.to ?? actor.id, restore(effect.event, actors) as never);
  const { output, error, isFatal } = event;
  if (isFatal) throw error;
  if (effect.kind === 'action') {
    if (actor.status !== 'active') throw error;
    return step.fail(actor.id, error);
  }
  const actorId = effect.name;
  if (event.type.startsWith('xstate.error.'))
    step.deliver(actor.id, { type: `xstate.error.actor.${actorId}`, error, actorId });
  else step.deliver(actor.id, { type: `xstate.done.actor.${actorId}`, output, actorId });
}

/**
 * An actor's actions run one after another, and timers begin at once. A promise waits for all actions of its own event and of earlier
 * ones. XState would have run those first, and would not start the promise if one of them threw.
 */
function withEffectsBegun(instance: Instance): Instance {
  // The promises of an adopted instance may have been queued without a record.
  const waitsFrom = isAdopted(instance) ? Infinity : oldestActionIn(instance);
  const begun = (actor: Actor): Actor => {
    if (actor.effects.every(({ since }) => since !== undefined)) return actor;
    const firstAction = actor.effects.find(({ kind }) => kind === 'action');
    const begins = (effect: Effect): boolean =>
      effect.since === undefined &&
      !(isTask(effect) && effect.isHeld) &&
      (effect.kind !== 'actor' || eventNumberOf(effect) < waitsFrom) &&
      (effect.kind !== 'action' || effect === firstAction);
    return {
      ...actor,
      effects: actor.effects.map((effect) => (begins(effect) ? { ...effect, since: instance.count } : effect)),
    };
  };
  const actors = withoutSpentActors(instance.actors).map(begun);
  // An action that has ended may have been the last to need a hole.
  return Object.assign({ ...instance, actors }, instance.holes && new Holes(instance).usedBy(actors));
}

const eventNumberOf = ({ id }: Effect): number => Number.parseInt(id, 10);

/** The number of the earliest event that still has an action to run. */
function oldestActionIn({ actors }: Instance): number {
  let oldest = Infinity;
  for (const { effects } of actors) {
    const action = effects.find(({ kind }) => kind === 'action');
    if (action) oldest = Math.min(oldest, eventNumberOf(action));
  }
  return oldest;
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
    // A worker first learns of a task's crashes after the second one (R70).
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
  return { count, error: isSmall ? stored : store(new Error(reason)), reason, messages: messages.map(withoutStep) };
}
/** The instance after these messages have crashed its workers. It takes them again when it is retried. */
export function failedBy(error: Error, instance: Instance, messages: readonly Message[]): Instance {
  const failure = failureOf(instance.count, error, [...((instance.failure?.messages ?? []) as Message[]), ...messages]);
  return mapEffects({ ...instance, failure }, (effect) => (effect.kind === 'actor' ? held(effect) : effect));
}
const held = (effect: Effect): Effect => ({ ...effect, since: undefined, isHeld: true }) as Effect;

/** Timers keep running, promises that had begun go on, and other programs go on appending events. */
function keptForRetry(instance: Instance, message: Message): Instance {
  const failure = instance.failure as Failure;
  return { ...instance, failure: { ...failure, messages: [...failure.messages, withoutStep(message)] } };
}

function retried(program: Folding, instance: Instance, timed: TimedMessage): Instance {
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
  const taken = (before: Instance, message: unknown): Instance => {
    const after = take(program, before, { ...timed, message: message as Message }, actions);
    // Another task has thrown meanwhile, and nothing handles that. It runs again, like the one that made the instance fail.
    const isUnhandled = !before.failure && after.failure?.messages.length === 0 && !thrownIn.has(after.failure);
    return isUnhandled ? before : after;
  };
  return instance.failure.messages.reduce(taken, mapEffects({ ...instance, failure: undefined }, released));
}
