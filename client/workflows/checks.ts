/** Refuses the parts of XState that a workflow cannot run durably. Pure. */
import { type AnyActorLogic, type AnyStateMachine, type AnyStateNode, initialTransition, transition } from 'xstate';

const advice: Readonly<Record<string, string>> = {
  'an inline action': 'give it a name in `setup({ actions })`',
  spawn: 'use `invoke` with a promise actor',
  sendTo: "call the other workflow's `send` from a named action",
  emit: 'use a named action, or subscribe to the instance',
  'an actor that is not a promise': 'use `fromPromise`, or start another workflow from a named action',
  'an actor without an implementation': 'add it to `setup({ actors })`',
};
export const notDurable = (where: string, what: string): TypeError =>
  new TypeError(`${where} uses ${what}, which a workflow cannot run durably; ${advice[what]}`);

/** The built-in actions that are refused, with the names under which people know them. */
export const refusedActions: Readonly<Record<string, string>> = {
  'xstate.spawnChild': 'spawn',
  'xstate.sendTo': 'sendTo',
  'xstate.emit': 'emit',
};

const promises = new WeakSet<AnyActorLogic>();

/** XState does not tell the kinds of actors apart. So we see whether this one, without being started, can resolve. */
export function checkActor(where: string, logic: AnyActorLogic | undefined): void {
  if (!logic) throw notDurable(where, 'an actor without an implementation');
  if (promises.has(logic)) return;
  try {
    const [resolved] = transition(logic, initialTransition(logic)[0], { type: 'xstate.promise.resolve' });
    if (resolved.status === 'done' && !('root' in logic)) return void promises.add(logic);
  } catch {
    // Other kinds may throw at such an event.
  }
  throw notDurable(where, 'an actor that is not a promise');
}

/** The machine comes from the application's copy of XState. An old one does not report its delays and actors, which would never run. */
export function checkXState(machine: AnyStateMachine): void {
  const probe: AnyStateMachine = Reflect.construct(machine.constructor, [{ after: { 1: {} } }]);
  if (!initialTransition(probe)[1].some(({ type }) => type === 'xstate.raise'))
    throw new TypeError(
      `the machine ${machine.id} comes from an XState that is too old for workflows; update it to 5.19.0 or later`,
    );
}

/** `assign` and `enqueueActions` may hide more, which the fold refuses when it gets there. */
export function checkDurable(machine: AnyStateMachine, node: AnyStateNode = machine.root): void {
  const where = `the state ${node.id}`;
  const { actions: namedActions, actors } = machine.implementations;
  const transitions = [...[...node.transitions.values()].flat(), ...(node.always ?? []), node.initial];
  for (const action of [...node.entry, ...node.exit, ...transitions.flatMap(({ actions }) => actions)]) {
    const isInline = typeof action === 'function';
    const { type } = Object(isInline ? action : namedActions[typeof action === 'string' ? action : action.type]);
    const what = isInline && type === undefined ? 'an inline action' : refusedActions[type];
    if (what) throw notDurable(where, what);
  }
  for (const { src } of [node.config.invoke ?? []].flat())
    checkActor(where, typeof src === 'string' ? (actors[src] as AnyActorLogic | undefined) : src);
  for (const child of Object.values(node.states)) checkDurable(machine, child);
}
