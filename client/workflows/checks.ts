/** Refuses the parts of XState that a workflow cannot run durably. Pure. */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { asRecord } from '../../protocol/unknown.ts';
import { Holes } from './holes.ts';
import { actionListsOf, invokedBy, isMachine, statesOf } from './matching/parts.ts';
import type { Classes } from './types.ts';
import { restore, storeExactly } from './values.ts';
import { checkVersionOf, initialTransition, transition } from './xstateVersion.ts';

const advice = {
  spawn: 'use `spawnChild` or `invoke`',
  emit: 'use an action, or subscribe to the instance',
  'an actor that is neither a promise nor a machine': 'use `fromPromise`, or a child machine',
  'an actor without an implementation': 'add it to `setup({ actors })`',
  'an actor outside the instance': 'send to it from an action',
};
export const notDurable = (where: string, what: keyof typeof advice): TypeError =>
  new TypeError(`${where} uses ${what}, which a workflow cannot run durably; ${advice[what]}`);

const promises = new WeakSet<AnyActorLogic>();

/** XState does not tell the kinds of actors apart. So we see whether this one, without being started, can resolve. */
export function checkActor(where: string, logic: AnyActorLogic | undefined): void {
  if (!logic) throw notDurable(where, 'an actor without an implementation');
  if (isMachine(logic) || promises.has(logic)) return;
  try {
    const [resolved] = transition(logic, initialTransition(logic)[0], { type: 'xstate.promise.resolve' });
    if (resolved.status === 'done') return void promises.add(logic);
  } catch {
    // Other kinds may throw at such an event.
  }
  throw notDurable(where, 'an actor that is neither a promise nor a machine');
}

/** The machine comes from the application's copy of XState. An old one does not report its delays and actors, which would never run. */
export function checkXState(machine: AnyStateMachine): void {
  checkVersionOf(machine);
  const probe: AnyStateMachine = Reflect.construct(machine.constructor, [{ after: { 1: {} } }]);
  if (!initialTransition(probe)[1].some(({ type }) => type === 'xstate.raise'))
    throw new TypeError(
      `the machine ${machine.id} comes from an XState that is too old for workflows; update it to 5.19.0 or later`,
    );
}

/** `assign` and `enqueueActions` may hide more, which a step refuses when it gets there. */
export function checkDurable(machine: AnyStateMachine, checked = new Set<AnyStateMachine>()): void {
  if (checked.has(machine)) return;
  checked.add(machine);
  withOwnContext(machine);
  const { actions, actors } = machine.implementations;
  const logics: unknown[] = Object.values(actors);
  for (const node of statesOf(machine.root)) {
    const where = `the state ${node.id}`;
    for (const action of actionListsOf(node).flatMap(({ items }) => items)) {
      const resolved = typeof action === 'function' ? action : actions[String(asRecord(action).type ?? action)];
      if (asRecord(resolved).type === 'xstate.emit') throw notDurable(where, 'emit');
    }
    for (const src of invokedBy(node)) {
      const logic = typeof src === 'string' ? (actors[src] as AnyActorLogic | undefined) : src;
      checkActor(where, logic);
      logics.push(logic);
    }
  }
  for (const logic of logics as AnyActorLogic[]) if (logic && isMachine(logic)) checkDurable(logic, checked);
}

export function checkClasses(classes: Classes = {}): void {
  for (const [name, each] of Object.entries(classes))
    if (typeof each?.type?.prototype !== 'object' || typeof each.save !== 'function' || typeof each.load !== 'function')
      throw new TypeError(`classes.${name} needs the class as its type, and the functions save and load`);
}

const copies = new WeakMap<AnyStateMachine, AnyStateMachine>();

/** Returns a machine that gives each instance its own copy of the initial context, because an `assign` might modify it. */
export function withOwnContext(machine: AnyStateMachine): AnyStateMachine {
  const { config, implementations } = machine;
  if (typeof config.context !== 'object') return machine;
  if (!copies.has(machine)) {
    const scope = { holes: new Holes() };
    const stored = storeExactly(config.context, scope, 'context');
    copies.set(
      machine,
      Reflect.construct(machine.constructor, [{ ...config, context: () => restore(stored, scope) }, implementations]),
    );
  }
  return copies.get(machine) as AnyStateMachine;
}
