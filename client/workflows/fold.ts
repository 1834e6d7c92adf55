/**
 * The state of a workflow instance, as a fold of its events. Pure.
 *
 * XState's `transition` returns actions without running them. Those that take time become *effects*: a timer, an invoked promise or a
 * named action. Each ends with an event that names it as its `cause`. XState would give a late event to whichever visit of a state is
 * current, so the fold passes one on only while its effect is still pending.
 */
import {
  type AnyActorLogic,
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type ExecutableActionObject,
  initialTransition,
  transition,
} from 'xstate';
import { checkActor, notDurable, refusedActions } from './checks.ts';

/** An effect's id consists of the run, the number of the event that started it, and its place among that event's actions. */
export type Effect = { readonly id: string; readonly name: string } & (
  | { readonly kind: 'timer'; readonly event: AnyEventObject; readonly delayMs: number }
  | { readonly kind: 'actor'; readonly child: { readonly logic: AnyActorLogic }; readonly input: unknown }
  | { readonly kind: 'action'; readonly action: ExecutableActionObject }
);

export interface Instance {
  /** A random text. It tells this instance from an earlier one with the same id that was deleted. */
  readonly run: string;
  readonly count: number;
  readonly snapshot: AnyMachineSnapshot;
  readonly pending: readonly Effect[];
}

export const startType = 'xstate.init';
export const isReserved = (type: string): boolean => type.startsWith('xstate.') || type === '*';

/** Named actions run one after another, so only the first is in progress. */
export function inProgress(instance: Instance | null): readonly Effect[] {
  const first = instance?.pending.find(({ kind }) => kind === 'action');
  return instance?.pending.filter((effect) => effect.kind !== 'action' || effect === first) ?? [];
}

export const isOver = (instance: Instance | null): boolean =>
  instance !== null && instance.snapshot.status !== 'active' && instance.pending.length === 0;

/** Returns the instance after any message of its stream. It is null until the start. Only `machineOf` can make this throw. */
export function fold(
  instance: Instance | null,
  message: unknown,
  machineOf: (version: unknown) => AnyStateMachine,
): Instance | null {
  const event: AnyEventObject = Object(message);
  if (event.type === startType) return started(machineOf(event.version), event.run, event.input);
  if (!instance || typeof event.type !== 'string') return instance;
  const effect = inProgress(instance).find(({ id }) => id === event.cause && isReserved(event.type));
  const next = { ...instance, count: instance.count + 1, pending: instance.pending.filter((each) => each !== effect) };
  if (!effect && (next.snapshot.status !== 'active' || isReserved(event.type))) return next;
  const hasFailed = event.type.startsWith('xstate.error.');
  try {
    if (!effect) return stepped(next, event);
    if (effect.kind === 'timer') return stepped(next, effect.event);
    if (effect.kind === 'action') return hasFailed ? failed({ ...next, pending: [] }, errorOf(event.error)) : next;
    const outcome = hasFailed ? { error: errorOf(event.error) } : { output: event.output };
    return stepped(next, { type: event.type, ...outcome, actorId: effect.name });
  } catch (error) {
    return failed(next, error);
  }
}

export function started(machine: AnyStateMachine, run: string, input: unknown): Instance {
  const [snapshot, actions] = initialTransition(machine, input);
  const instance = { run, count: 0, snapshot, pending: [] };
  try {
    return snapshot.status === 'error' ? instance : withEffects(instance, {}, snapshot, actions);
  } catch (error) {
    return failed(instance, error);
  }
}

/** Throws what the machine's guards and assignments throw. */
export function stepped(instance: Instance, event: AnyEventObject): Instance {
  const { snapshot } = instance;
  const machine = snapshot.machine as AnyStateMachine;
  // `transition` creates an actor of its logic. With the machine itself, that would repeat the initial transition for every event.
  const logic = { getInitialSnapshot: () => snapshot, transition: machine.transition.bind(machine) };
  return withEffects(instance, snapshot.children, ...transition(logic as unknown as AnyStateMachine, snapshot, event));
}

/** The actions of earlier events still run, because XState would have run them by now. */
const failed = (instance: Instance, error: unknown): Instance => ({
  ...instance,
  snapshot: { ...instance.snapshot, status: 'error', error },
  pending: instance.pending.filter(({ kind }) => kind === 'action'),
});

function withEffects(
  instance: Instance,
  childrenBefore: object,
  snapshot: AnyMachineSnapshot,
  actions: readonly ExecutableActionObject[],
): Instance {
  const where = `the machine ${snapshot.machine.id}`;
  const children = new Set(Object.values(childrenBefore));
  let pending = [...instance.pending];
  for (const [i, action] of actions.entries()) {
    // Timers that are due together fire in the order of their names.
    const id = `${instance.run}.${instance.count}.${`${i}`.padStart(3, '0')}`;
    const { type, exec } = action;
    const params = Object(action.params);
    if (type === 'xstate.raise' && typeof params.delay === 'number')
      pending.push({ kind: 'timer', id, name: params.id ?? id, event: params.event, delayMs: params.delay });
    else if (type === 'xstate.cancel')
      pending = pending.filter(({ kind, name }) => kind !== 'timer' || name !== params.sendId);
    else if (type === 'xstate.spawnChild') {
      const child = params.actorRef;
      checkActor(where, child?.logic);
      children.add(child);
      pending.push({ kind: 'actor', id, name: child.id, child, input: params.input });
    } else if (Object.hasOwn(refusedActions, type)) throw notDurable(where, refusedActions[type] as string);
    else if (!isReserved(type)) {
      if (exec !== snapshot.machine.implementations.actions[type]) throw notDurable(where, 'an inline action');
      pending.push({ kind: 'action', id, name: type, action });
    }
  }
  if (Object.values(snapshot.children).some((child) => !children.has(child))) throw notDurable(where, 'spawn');
  const goesOn = (effect: Effect): boolean =>
    effect.kind === 'action' ||
    (snapshot.status === 'active' && (effect.kind === 'timer' || snapshot.children[effect.name] === effect.child));
  return { ...instance, snapshot, pending: pending.filter(goesOn) };
}

/** The stored form of what a task threw. */
export const storedError = (thrown: unknown): unknown =>
  thrown instanceof Error ? { ...thrown, name: thrown.name, message: thrown.message } : thrown;

function errorOf(stored: unknown): unknown {
  const { name, message } = Object(stored);
  return typeof name === 'string' && typeof message === 'string' ? Object.assign(new Error(message), stored) : stored;
}
